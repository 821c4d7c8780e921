package capacity

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"odradek/bench"
)

// A Plan holds the parameters of a study.
type Plan struct {
	Clusters []Cluster `json:"clusters"`
	// Sample names the source of the user's records, if there is one.
	Sample string `json:"sample,omitempty"`
	// P99Ms is the limit of latency.
	P99Ms float64 `json:"p99_limit_ms"`
	// Seconds is how long a step is measured, after its lead-in.
	Seconds float64 `json:"step_seconds"`
	// FirstRate is where the first search starts, or 0 for the default.
	FirstRate int `json:"first_rate,omitempty"`
	Rounds    int `json:"rounds"`
	// MaxGiB limits what a step writes, and thereby the rates.
	MaxGiB float64     `json:"max_gib"`
	Vary   []Variation `json:"vary,omitempty"`
}

// A Cluster is one side of a study. It holds no credentials.
type Cluster struct {
	Name    string   `json:"name"`
	Servers []string `json:"bootstrap_servers"`
	ID      string   `json:"cluster_id"`
	Brokers int      `json:"brokers"`
	// Security is the protocol, and the SASL mechanism if there is one.
	Security string `json:"security"`
	// Local is set if the brokers have loopback addresses, and so share the load generator's machine.
	Local    bool           `json:"local,omitempty"`
	Workload bench.Workload `json:"workload"`
}

// A Variation is one of [bench.SettingKeys], and the values to try.
type Variation struct {
	Key    string   `json:"key"`
	Values []string `json:"values"`
}

// A Setting has one value for each variation of a plan.
type Setting map[string]string

// ClustersMax and ValuesMax are what a chart can tell apart.
const ClustersMax, ValuesMax = 4, 8

const (
	// leadInShare is the length of a step's lead-in, relative to Plan.Seconds.
	leadInShare = 0.6
	// recordOverhead is about what a record adds to its contents on disk, if it has a batch of its own.
	recordOverhead = 100
	// The default first rate is the lower of these.
	firstRecordsPerSecond, firstBytesPerSecond = 1000, 1 << 20
	// descentMax is the factor by which a search may go below the first rate of its study.
	descentMax = 32
	// warmupWindowsMax ends a warm-up that does not settle.
	warmupWindowsMax = 24
)

// Check returns an error if a run of the plan would be invalid.
func (p Plan) Check() error {
	for i, v := range p.Vary {
		if slices.ContainsFunc(p.Vary[:i], func(earlier Variation) bool { return earlier.Key == v.Key }) {
			return fmt.Errorf("%s is varied twice: list all its values once", v.Key)
		}
		if len(v.Values) > ValuesMax {
			return fmt.Errorf("%s may have at most %d values, got %d", v.Key, ValuesMax, len(v.Values))
		}
	}
	for _, c := range p.Clusters {
		if c.Workload.BacklogSeconds > 0 || c.Workload.ColdBacklog {
			return errors.New("a workload with a backlog has no steady latency")
		}
		settings := []Setting{p.firstSetting()}
		for _, v := range p.Vary {
			for _, value := range v.Values {
				settings = append(settings, p.firstSetting().with(v.Key, value))
			}
		}
		for _, setting := range settings {
			w, err := p.workload(c, setting)
			if err != nil {
				return err
			}
			if p.search(w).Max < 1 {
				return fmt.Errorf("%g GiB per step is too little for one record per second", p.MaxGiB)
			}
		}
	}
	return nil
}

// firstSetting has the first value of each variation.
func (p Plan) firstSetting() Setting {
	setting := Setting{}
	for _, v := range p.Vary {
		setting[v.Key] = v.Values[0]
	}
	return setting
}

func (s Setting) with(key, value string) Setting {
	changed := Setting{key: value}
	for other, kept := range s {
		if other != key {
			changed[other] = kept
		}
	}
	return changed
}

// Describe lists a setting's values in the order of the variations.
func (p Plan) Describe(setting Setting) string {
	var pairs []string
	for _, v := range p.Vary {
		pairs = append(pairs, v.Key+"="+setting[v.Key])
	}
	return strings.Join(pairs, " ")
}

// workload returns what a step runs on a cluster, apart from its rate.
func (p Plan) workload(c Cluster, setting Setting) (bench.Workload, error) {
	w := c.Workload
	for _, v := range p.Vary {
		if err := w.Set(v.Key, setting[v.Key]); err != nil {
			return w, err
		}
	}
	w.Rate, w.Records, w.WarmupSeconds, w.LeadInSeconds, w.Seconds = 1, 0, 0, math.Round(leadInShare*p.Seconds*1000)/1000, p.Seconds
	if w.Read == "" || w.Read == "after" {
		w.Read = "beside"
	}
	w, err := w.Checked()
	w.FitBatch()
	return w, err
}

// search returns the search for a workload, with the limits of the plan.
func (p Plan) search(w bench.Workload) Search {
	size := w.MeanBytes() + recordOverhead
	if w.Sample != nil {
		size = int(w.Sample.Bytes)/w.Sample.Records + recordOverhead
	}
	longest := w.LeadInSeconds + ConfirmationFactor*w.Seconds
	s := Search{P99Ms: p.P99Ms, Max: int(min(p.MaxGiB*(1<<30)/longest/float64(size), 1e9))}
	s.First = min(cmp.Or(p.FirstRate, min(firstRecordsPerSecond, firstBytesPerSecond/size+1)), s.Max)
	s.Min = s.First / descentMax
	return s
}

// Sustains reports whether a step has kept its rate and the limit of latency.
func (p Plan) Sustains(step Step) bool { return Search{P99Ms: p.P99Ms}.Sustains(step) }

// Settings returns the number of settings that are tried on each cluster.
func (p Plan) Settings() int {
	n := 1
	for _, v := range p.Vary {
		n += len(v.Values) - 1
	}
	return n
}

// StepDuration returns how long a step writes, unless it is a confirmation.
func (p Plan) StepDuration() time.Duration {
	return time.Duration((1 + leadInShare) * p.Seconds * float64(time.Second))
}

// The usual lengths in steps, for estimates. That of a search includes the rests after overloads.
const usualSearchSteps, usualWarmupSteps = 8, 8

// stepOverhead is about how long it takes to create, connect to and erase a topic.
const stepOverhead = time.Second

// estimate returns the usual duration of some searches, warm-ups and confirmations.
func (p Plan) estimate(searches, warmups, confirmations int) time.Duration {
	steps := time.Duration(searches*usualSearchSteps + warmups*usualWarmupSteps + confirmations)
	return steps*(p.StepDuration()+stepOverhead) + time.Duration(float64(confirmations)*(ConfirmationFactor-1)*p.Seconds*float64(time.Second))
}
