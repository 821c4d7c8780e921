package chaos

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"
	"time"
)

// Params are the parameters of a fault. A zero field is unset. The table in kinds.go defines the
// fields that each kind accepts, and their ranges.
type Params struct {
	Clients        bool    `json:"clients,omitempty"`          // links to clients are affected too
	Direction      string  `json:"direction,omitempty"`        // "in" or "out", relative to the targets
	Delay          *Delay  `json:"delay,omitempty"`            // one-way, added to the link's base delay
	BytesPerSecond int64   `json:"bytes_per_second,omitempty"` // in each direction
	Call           int64   `json:"call,omitempty"`             // counted from 1 at the fault's start
	Point          string  `json:"point,omitempty"`            // one of Points, or AnyPoint
	Nth            int64   `json:"nth,omitempty"`              // counted from 1 at the fault's start; absent means 1
	Factor         float64 `json:"factor,omitempty"`           // slowdown factor
	Op             string  `json:"op,omitempty"`               // one of Ops or StoreOps, or a type of request
	Share          float64 `json:"share,omitempty"`            // fraction of the matching calls, up to 1
	Bytes          int64   `json:"bytes,omitempty"`            // free disk space or memory

	Every  Duration `json:"every,omitzero"`   // uptime between crashes
	Step   Duration `json:"step,omitzero"`    // wall clock change; may be negative
	Refuse bool     `json:"refuse,omitempty"` // refuse connections instead of ignoring them
	PPM    int64    `json:"ppm,omitempty"`    // clock drift; may be negative
	Dir    int      `json:"dir,omitempty"`    // counted from 1

	Segments string `json:"segments,omitempty"` // which segments of a log are deleted
	// NewContainer without NewFiles stands for a snapshot that is rolled back without a declaration.
	NewContainer bool `json:"new_container,omitempty"`
	// NewFiles restores a backup as new files, like cp, instead of rolling back a snapshot.
	NewFiles bool   `json:"new_files,omitempty"`
	Swap     bool   `json:"swap,omitempty"`     // nodes get each other's addresses instead of new ones
	Order    string `json:"order,omitempty"`    // how log.dirs changes
	Survivor int    `json:"survivor,omitempty"` // the node on which the quorum is recovered
	Disks    string `json:"disks,omitempty"`    // the disks with which lost voters return

	Settings string `json:"settings,omitempty"` // see BrokerSettings
	Status   int    `json:"status,omitempty"`   // HTTP status of the object store
	Topic    string `json:"topic,omitempty"`    // whose files are slow

	// WithoutMetadata restores a backup without the metadata log and the node's identity.
	WithoutMetadata bool `json:"without_metadata,omitempty"`
}

// A field is a parameter that is set, with its JSON name.
type field struct {
	name  string
	value any
}

// fields returns the parameters that are set, in declaration order.
func (p Params) fields() (set []field) {
	v := reflect.ValueOf(p)
	for i := range v.NumField() {
		if !v.Field(i).IsZero() {
			name, _, _ := strings.Cut(v.Type().Field(i).Tag.Get("json"), ",")
			set = append(set, field{name, v.Field(i).Interface()})
		}
	}
	return set
}

// A param is a field of Params that a kind accepts.
type param struct {
	name     string // JSON name
	need     requirement
	validate validator // unset for a boolean
}

// requirement specifies whether a parameter must be set.
type requirement int

const (
	optional requirement = iota
	required
	alternative // at least one of the kind's alternatives must be set
)

// A validator checks the value of a parameter that is set.
type validator struct {
	values string // describes the valid values
	check  func(value any, c *Cluster) error
}

// accepting returns a validator whose error is the description of the valid values.
func accepting[T any](valid func(T) bool, format string, args ...any) validator {
	values := fmt.Sprintf(format, args...)
	return validator{values, func(value any, _ *Cluster) error { return mustBe(valid(value.(T)), "%s", values) }}
}

func oneOf(names ...string) validator {
	return accepting(func(name string) bool { return slices.Contains(names, name) }, "one of %s", strings.Join(names, ", "))
}

func inRange[T cmp.Ordered](least, most T) validator {
	return accepting(func(v T) bool { return v >= least && v <= most }, "between %v and %v", least, most)
}

func atLeast[T cmp.Ordered](least T) validator {
	return accepting(func(v T) bool { return v >= least }, "at least %v", least)
}

func above[T cmp.Ordered](bound, most T) validator {
	return accepting(func(v T) bool { return v > bound && v <= most }, "greater than %v and at most %v", bound, most)
}

// directories returns a validator that accepts the number of one of a node's log directories, if it
// is at least from. Directory 1 holds the metadata log.
func directories(from int) validator {
	return validator{fmt.Sprintf("between %d and the number of log directories", from), func(value any, c *Cluster) error {
		most := max(c.Dirs, 1)
		return mustBe(value.(int) >= from && value.(int) <= most, "between %d and %d, the number of log directories", from, most)
	}}
}

func clusterTopics() validator {
	const values = "one of the cluster's topics"
	return validator{values, func(value any, c *Cluster) error { return mustBe(c.HasTopic(value.(string)), values) }}
}

func delays(most time.Duration) validator {
	return validator{fmt.Sprintf("a distribution of delays, with a mean of at most %s", Duration(most)), func(value any, _ *Cluster) error {
		return value.(*Delay).check(Duration(most))
	}}
}

func mustBe(is bool, format string, args ...any) error {
	if is {
		return nil
	}
	return fmt.Errorf("must be "+format, args...)
}

// checkParams validates the parameters of a fault.
func (r *kindSpec) checkParams(p Params, c *Cluster) error {
	set := p.fields()
	has := func(name string) bool { return slices.ContainsFunc(set, func(f field) bool { return f.name == name }) }
	var names, alternatives []string
	chosen := false
	for _, param := range r.params {
		names = append(names, param.name)
		switch {
		case param.need == required && !has(param.name):
			return fmt.Errorf("%s needs %s", r.kind, param.name)
		case param.need == alternative:
			alternatives = append(alternatives, param.name)
			chosen = chosen || has(param.name)
		}
	}
	if alternatives != nil && !chosen {
		return fmt.Errorf("%s needs %s", r.kind, strings.Join(alternatives, " or "))
	}
	for _, f := range set {
		i := slices.Index(names, f.name)
		if i < 0 {
			return fmt.Errorf("%s does not accept the parameter %s; its parameters are: %s", r.kind, f.name, cmp.Or(strings.Join(names, ", "), "none"))
		}
		if check := r.params[i].validate.check; check != nil {
			if err := check(f.value, c); err != nil {
				return fmt.Errorf("%s %w, got %v", f.name, err, f.value)
			}
		}
	}
	return nil
}

// A Delay is a distribution of delays: "constant" (always Mean), "exponential" (with mean Mean) or
// "bimodal" (Slow with probability SlowShare, otherwise Mean).
type Delay struct {
	Distribution string   `json:"distribution"`
	Mean         Duration `json:"mean"`
	Slow         Duration `json:"slow,omitzero"`
	SlowShare    float64  `json:"slow_share,omitempty"`
}

// String names the distribution and its mean.
func (d *Delay) String() string { return d.Distribution + " " + d.Mean.String() }

// Sample returns the delay for the random numbers u and v, both uniform in [0,1).
func (d Delay) Sample(u, v float64) time.Duration {
	switch d.Distribution {
	case "exponential":
		// The delay is capped at ten times the mean. A connection stuck in the tail of the
		// distribution would be a different kind of fault.
		return time.Duration(float64(d.Mean) * min(-math.Log1p(-u), 10))
	case "bimodal":
		if v < d.SlowShare {
			return d.Slow.D()
		}
	}
	return d.Mean.D()
}

func (d *Delay) check(most Duration) error {
	valid := func(v Duration) bool { return v > 0 && v <= most }
	switch {
	case !slices.Contains([]string{"constant", "exponential", "bimodal"}, d.Distribution):
		return errors.New("distribution must be one of constant, exponential, bimodal")
	case !valid(d.Mean):
		return fmt.Errorf("mean must be greater than 0 and at most %s", most)
	case d.Distribution != "bimodal" && (d.Slow != 0 || d.SlowShare != 0):
		return errors.New("slow and slow_share are only valid for the bimodal distribution")
	case d.Distribution == "bimodal" && (!valid(d.Slow) || !(d.SlowShare > 0 && d.SlowShare < 1)):
		return fmt.Errorf("slow (%s) must be greater than 0 and at most %s, and slow_share (%v) strictly between 0 and 1", d.Slow, most, d.SlowShare)
	}
	return nil
}
