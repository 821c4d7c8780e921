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

// Params are the parameters of a fault. A field is absent if it is zero. The table of kinds (kinds.go) has the fields
// that each kind takes, and their ranges.
type Params struct {
	Clients        bool    `json:"clients,omitempty"`          // links to clients are hit as well
	Direction      string  `json:"direction,omitempty"`        // "in" or "out", seen from the targets
	Delay          *Delay  `json:"delay,omitempty"`            // one way, added to the link's own
	BytesPerSecond int64   `json:"bytes_per_second,omitempty"` // each way
	Call           int64   `json:"call,omitempty"`             // counted from 1 at the fault's start
	Point          string  `json:"point,omitempty"`            // one of Points
	Nth            int64   `json:"nth,omitempty"`              // counted from 1 at the fault's start; absent means 1
	Factor         float64 `json:"factor,omitempty"`           // times as long
	Op             string  `json:"op,omitempty"`               // one of Ops
	Share          float64 `json:"share,omitempty"`            // of all such calls, up to 1
	Bytes          int64   `json:"bytes,omitempty"`            // of room on a disk or in memory

	Every  Duration `json:"every,omitzero"`   // that a process runs
	Step   Duration `json:"step,omitzero"`    // of a calendar; may be negative
	Refuse bool     `json:"refuse,omitempty"` // connects, instead of no answer
	PPM    int64    `json:"ppm,omitempty"`    // of a clock's speed; may be negative
	Dir    int      `json:"dir,omitempty"`    // counted from 1

	Segments string `json:"segments,omitempty"`  // which segments of a log are deleted
	NewFiles bool   `json:"new_files,omitempty"` // restored files are new ones, as after cp; otherwise as after a snapshot's rollback
	Swap     bool   `json:"swap,omitempty"`      // nodes get each other's addresses instead of new ones
	Order    string `json:"order,omitempty"`     // how log.dirs changes
	Survivor int    `json:"survivor,omitempty"`  // the node on which the quorum is recovered
	Disks    string `json:"disks,omitempty"`     // with which lost voters return
}

// A field is one that is set, by its name in a plan's file.
type field struct {
	name  string
	value any
}

// fields lists those that are set, in the order of their declaration.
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

// A param is a field of Params that a kind takes.
type param struct {
	name   string // in a plan's file
	need   need
	values values // that it may have; nil for any
}

// need says whether a parameter has to be there.
type need int

const (
	never  need = iota // it may be left out
	always             // it has to be there
	either             // one of the kind's parameters that say this has to be there
)

// values hold a parameter that is set, of its own type, against what is allowed. Errors say what that is.
type values func(value any, c *Cluster) error

func oneOf(names ...string) values {
	return func(value any, _ *Cluster) error {
		return allowed(slices.Contains(names, value.(string)), "%s", strings.Join(names, ", "))
	}
}

func from[T cmp.Ordered](least, most T) values {
	return func(value any, _ *Cluster) error {
		return allowed(value.(T) >= least && value.(T) <= most, "%v to %v", least, most)
	}
}

func atLeast[T cmp.Ordered](least T) values {
	return func(value any, _ *Cluster) error { return allowed(value.(T) >= least, "%v and above", least) }
}

func above[T cmp.Ordered](bound, most T) values {
	return func(value any, _ *Cluster) error {
		return allowed(value.(T) > bound && value.(T) <= most, "more than %v and at most %v", bound, most)
	}
}

// directories are those of a node from a number on. The first has the quorum's log.
func directories(from int) values {
	return func(value any, c *Cluster) error {
		most := max(c.Dirs, 1)
		return allowed(value.(int) >= from && value.(int) <= most, "%d to %d, as many as a node has", from, most)
	}
}

func delays(most time.Duration) values {
	return func(value any, _ *Cluster) error { return value.(*Delay).check(Duration(most)) }
}

func allowed(is bool, format string, args ...any) error {
	if is {
		return nil
	}
	return fmt.Errorf("allowed are "+format, args...)
}

// checkParams says what is wrong with the parameters of a fault.
func (r *row) checkParams(p Params, c *Cluster) error {
	set := p.fields()
	has := func(name string) bool { return slices.ContainsFunc(set, func(f field) bool { return f.name == name }) }
	var names, alternatives []string
	chosen := false
	for _, param := range r.params {
		names = append(names, param.name)
		switch {
		case param.need == always && !has(param.name):
			return fmt.Errorf("%s needs %s", r.kind, param.name)
		case param.need == either:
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
			return fmt.Errorf("%s does not take %s: allowed are %s", r.kind, f.name, cmp.Or(strings.Join(names, ", "), "none"))
		}
		if holds := r.params[i].values; holds != nil {
			if err := holds(f.value, c); err != nil {
				return fmt.Errorf("%s %v: %w", f.name, f.value, err)
			}
		}
	}
	return nil
}

// A Delay is a distribution of delays: "constant" (Mean always), "exponential" (of mean Mean) or "bimodal" (Slow for a
// share of SlowShare, otherwise Mean).
type Delay struct {
	Distribution string   `json:"distribution"`
	Mean         Duration `json:"mean"`
	Slow         Duration `json:"slow,omitzero"`
	SlowShare    float64  `json:"slow_share,omitempty"`
}

// String names the distribution and its mean.
func (d *Delay) String() string { return d.Distribution + " " + d.Mean.String() }

// Sample returns a delay for u and v, both uniform in [0,1). The caller has the random generator.
func (d Delay) Sample(u, v float64) time.Duration {
	switch d.Distribution {
	case "exponential":
		// Cut at ten means: one connection that waits for the tail of the distribution is a fault of another kind.
		return time.Duration(float64(d.Mean) * min(-math.Log1p(-u), 10))
	case "bimodal":
		if v < d.SlowShare {
			return d.Slow.D()
		}
	}
	return d.Mean.D()
}

func (d *Delay) check(most Duration) error {
	inRange := func(v Duration) bool { return v > 0 && v <= most }
	switch {
	case !slices.Contains([]string{"constant", "exponential", "bimodal"}, d.Distribution):
		return errors.New("distribution: allowed are constant, exponential, bimodal")
	case !inRange(d.Mean):
		return fmt.Errorf("mean: allowed are more than 0 and at most %s", most)
	case d.Distribution != "bimodal" && (d.Slow != 0 || d.SlowShare != 0):
		return errors.New("slow and slow_share: allowed for bimodal only")
	case d.Distribution == "bimodal" && (!inRange(d.Slow) || !(d.SlowShare > 0 && d.SlowShare < 1)):
		return fmt.Errorf("slow %s, slow_share %v: allowed are more than 0 and at most %s, and a share between 0 and 1", d.Slow, d.SlowShare, most)
	}
	return nil
}
