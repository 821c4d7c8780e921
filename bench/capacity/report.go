package capacity

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"odradek/bench"
	"odradek/bench/compare"
)

// A Report holds what a study has measured and, once that is complete, its conclusions. It has neither the
// content of records nor credentials.
type Report struct {
	// Answer is the result in one sentence.
	Answer   string    `json:"answer,omitempty"`
	Outcomes []Outcome `json:"clusters,omitempty"`
	// Ratios compare the first cluster with each other.
	Ratios []Ratio `json:"ratios,omitempty"`
	// Method explains how the figures were measured.
	Method  []string      `json:"method,omitempty"`
	Command string        `json:"command"`
	Began   time.Time     `json:"began"`
	Machine bench.Machine `json:"machine"` // of the load generator
	Sample  *bench.Sample `json:"sample,omitempty"`
	Plan    Plan          `json:"plan"`
	Trials  []*Trial      `json:"trials"`
}

// An Outcome is the result for one cluster.
type Outcome struct {
	Cluster string `json:"name"`
	// Sustained is the confirmation of the median round, or the lower of two. Its rate is 0 if there is none.
	Sustained Step `json:"sustained"`
	// Rates has the confirmed rate of each round.
	Rates []int `json:"rates"`
	// Limit is what ended that round's search, and Explanation says so in full.
	Limit       Limit  `json:"limit"`
	Explanation string `json:"explanation"`
	// Properties is the measured setting, as the lines of a producer's properties file.
	Properties []string `json:"properties"`
	Warnings   []string `json:"warnings,omitempty"`
	// Median is that round.
	Median *Trial `json:"-"`
}

// spreadMax is the factor by which a cluster's rounds may differ. More shows that something has disturbed them.
const spreadMax = 2

func (o Outcome) isErratic() bool { return slices.Max(o.Rates) > spreadMax*slices.Min(o.Rates) }

func (o Outcome) describeSpread() string {
	return fmt.Sprintf("the rounds of %s differ too much, from %s to %s records/s", o.Cluster, Count(slices.Min(o.Rates)), Count(slices.Max(o.Rates)))
}

// A Limit is what has ended a search.
type Limit string

// The limits. Unless it is one of the first two, the cluster may sustain more.
const (
	ByCluster       Limit = "cluster"        // or the network; the generator had CPU time to spare
	BySharedMachine Limit = "shared-machine" // the brokers and the generator saturated one machine
	ByGenerator     Limit = "generator"
	ByOtherPrograms Limit = "other-programs" // on the generator's machine
	ByOutage        Limit = "outage"         // a broker closed connections during the failed step
	BySize          Limit = "size"           // Plan.MaxGiB
	ByUnknown       Limit = "unknown"        // the system does not report the generator's CPU time
)

// outsideLimits names the limits that keep a rate from being the cluster's.
var outsideLimits = map[Limit]string{
	ByGenerator: "the load generator", ByOtherPrograms: "other programs on the generator's machine", BySize: "the cap on a topic's size", ByOutage: "lost connections",
}

// A Ratio is the first cluster's rate divided by that of another.
type Ratio struct {
	To string `json:"to"`
	// Factor is that of the medians, and Low and High are the extremes for any two rounds.
	Factor float64 `json:"factor,omitempty"`
	Low    float64 `json:"low,omitempty"`
	High   float64 `json:"high,omitempty"`
	// Withheld is why the method allows no ratio, if it does not.
	Withheld string `json:"withheld,omitempty"`
}

func (r *Report) cluster(name string) Cluster {
	return r.Plan.Clusters[slices.IndexFunc(r.Plan.Clusters, func(c Cluster) bool { return c.Name == name })]
}

// Workload returns what the steps of a trial have run, apart from their rates.
func (r *Report) Workload(t *Trial) bench.Workload {
	w, _ := r.Plan.workload(r.cluster(t.Cluster), t.Setting) // Plan.Check has accepted each value.
	return w
}

// Of returns a cluster's trials of one stage.
func (r *Report) Of(cluster string, stage Stage) []*Trial {
	return slices.DeleteFunc(slices.Clone(r.Trials), func(t *Trial) bool { return t.Cluster != cluster || t.Stage != stage })
}

// Purpose names a trial among those of its cluster.
func (r *Report) Purpose(t *Trial) string {
	switch t.Stage {
	case Tuning:
		return r.Plan.Describe(t.Setting)
	case Final:
		return fmt.Sprint("round ", t.Round)
	}
	return string(t.Stage)
}

// Limit returns what has ended a finished trial.
func (r *Report) Limit(t *Trial) Limit {
	switch failed := t.Failed; {
	case failed.Rate == 0:
		return BySize
	case failed.Disconnected:
		return ByOutage
	case failed.Busy == 0 && failed.GeneratorCores == 0:
		return ByUnknown
	case failed.Bottleneck == "client":
		return ByGenerator
	case failed.Bottleneck == "waiting":
		return ByCluster
	case r.cluster(t.Cluster).Local:
		return BySharedMachine
	}
	return ByOtherPrograms
}

func (r *Report) conclude() {
	r.Outcomes, r.Ratios = nil, nil
	for _, c := range r.Plan.Clusters {
		rounds := r.Of(c.Name, Final)
		median := slices.SortedStableFunc(slices.Values(rounds), func(a, b *Trial) int { return a.Best.Rate - b.Best.Rate })[(len(rounds)-1)/2]
		o := Outcome{
			Cluster: c.Name, Median: median, Sustained: median.Best, Limit: r.Limit(median),
			Explanation: r.explanation(median), Properties: properties(r.Workload(median)), Warnings: r.warnings(median),
		}
		for _, t := range rounds {
			o.Rates = append(o.Rates, t.Best.Rate)
		}
		if o.isErratic() {
			o.Warnings = append(o.Warnings, "Don't rely on this rate, because "+o.describeSpread()+". Look for other load, and measure again.")
		}
		r.Outcomes = append(r.Outcomes, o)
	}
	for _, other := range r.Outcomes[1:] {
		r.Ratios = append(r.Ratios, r.ratio(r.Outcomes[0], other))
	}
	r.Answer, r.Method = r.answer(), r.method()
}

// Differences lists the fields in which the workload of a cluster differs from the first cluster's.
func (p Plan) Differences(c Cluster) []string {
	first, _ := p.workload(p.Clusters[0], p.firstSetting()) // Check has accepted both.
	other, _ := p.workload(c, p.firstSetting())
	return compare.Differences(&bench.Result{Workload: first}, &bench.Result{Workload: other})
}

// ratio compares two clusters, each at its best setting. Those may differ, but not in what a producer gets.
func (r *Report) ratio(first, other Outcome) Ratio {
	guarantees := func(o Outcome) *bench.Result {
		w := r.Workload(o.Median)
		return &bench.Result{Workload: bench.Workload{Acks: w.Acks, RecordBytes: w.MeanBytes(), ReplicationFactor: int16(o.Median.Steps[0].Replicas)}}
	}
	differences := r.Plan.Differences(r.cluster(other.Cluster))
	if len(differences) == 0 {
		differences = compare.Differences(guarantees(first), guarantees(other))
	}
	ratio := Ratio{To: other.Cluster, Withheld: NoRatio(r.rounds(first.Cluster), r.rounds(other.Cluster))}
	switch {
	case len(differences) > 0:
		ratio.Withheld = "the runs differ in " + strings.Join(differences, ", ")
	case slices.Min(first.Rates) == 0 || slices.Min(other.Rates) == 0:
		ratio.Withheld = "a round sustained no rate"
	case first.isErratic():
		ratio.Withheld = first.describeSpread()
	case other.isErratic():
		ratio.Withheld = other.describeSpread()
	case r.Plan.Rounds == 1:
		ratio.Withheld = "a single round does not show how much the rates vary"
	case ratio.Withheld == "":
		ratio.Factor = float64(first.Sustained.Rate) / float64(other.Sustained.Rate)
		ratio.Low = float64(slices.Min(first.Rates)) / float64(slices.Max(other.Rates))
		ratio.High = float64(slices.Max(first.Rates)) / float64(slices.Min(other.Rates))
	}
	return ratio
}

func (r *Report) rounds(cluster string) (rounds []Round) {
	for _, t := range r.Of(cluster, Final) {
		rounds = append(rounds, Round{Turn: Turn{cluster, t.Round}, Run: t.Run, Warmup: t.Warmup, LimitedBy: outsideLimits[r.Limit(t)]})
	}
	return rounds
}
