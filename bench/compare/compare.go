package compare

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"odradek/bench"
)

// Sample holds repeated measurements of one quantity for one side of a comparison, one per round.
type Sample []float64

// Median returns the median, or 0 for an empty sample.
func (s Sample) Median() float64 {
	if len(s) == 0 {
		return 0
	}
	sorted := slices.Sorted(slices.Values(s))
	middle := len(sorted) / 2
	if len(sorted)%2 == 1 {
		return sorted[middle]
	}
	return (sorted[middle-1] + sorted[middle]) / 2
}

// Spread returns half the range of the sample, relative to its median.
func (s Sample) Spread() float64 {
	if len(s) == 0 || s.Median() == 0 {
		return 0
	}
	return (slices.Max(s) - slices.Min(s)) / 2 / math.Abs(s.Median())
}

// Measure is a quantity by which runs are compared, such as produce throughput. Each yields one Row
// per workload.
type Measure struct {
	Name string // the prefix of the row's name
	Unit string
	// Of returns a run's value and its broker CPU-seconds per GiB. ok is false if the measure does
	// not apply to the run.
	Of func(*bench.Result) (figure, cpu float64, ok bool)
	// Bound returns the run's bottleneck.
	Bound func(*bench.Result) string
}

// Measures lists all measures by which runs are compared.
var Measures = []Measure{
	{"produce", "MiB/s", partOf((*bench.Part).MiBPerSecond, produce), boundOf(produce)},
	{"consume", "MiB/s", partOf((*bench.Part).MiBPerSecond, consume), boundOf(consume)},
	{"produce_p99", "ms", latency(func(r *bench.Result) bench.Percentiles { return r.ProduceMs }, 99), boundOf(produce)},
	{"produce_p50", "ms", latency(func(r *bench.Result) bench.Percentiles { return r.ProduceMs }, 50), boundOf(produce)},
	{"end_to_end_p99", "ms", latency(func(r *bench.Result) bench.Percentiles { return r.EndToEndMs }, 99), boundOf(produce)},
	{"end_to_end_p50", "ms", latency(func(r *bench.Result) bench.Percentiles { return r.EndToEndMs }, 50), boundOf(produce)},
	{"write_gap", "ms", inPhase(1, func(p bench.Phase) float64 { return p.WriteGapMs }), boundOf(produce)},
	{"read_gap", "ms", inPhase(1, func(p bench.Phase) float64 { return p.ReadGapMs }), boundOf(produce)},
	{"produce_p99_before", "ms", inPhase(0, func(p bench.Phase) float64 { return p.Produce.P99 }), boundOf(produce)},
	{"produce_p99_during", "ms", inPhase(1, func(p bench.Phase) float64 { return p.Produce.P99 }), boundOf(produce)},
	{"produce_p99_after", "ms", inPhase(2, func(p bench.Phase) float64 { return p.Produce.P99 }), boundOf(produce)},
	{"end_to_end_p99_during", "ms", inPhase(1, func(p bench.Phase) float64 { return p.EndToEnd.P99 }), boundOf(produce)},
	{"loaded_rss", "MiB", memory, func(*bench.Result) string { return "" }},
}

// inPhase returns a Measure.Of function for a statistic of one phase: before (0), during (1) or
// after (2) the faults.
func inPhase(phase int, of func(bench.Phase) float64) func(*bench.Result) (float64, float64, bool) {
	return func(r *bench.Result) (figure, cpu float64, ok bool) {
		if len(r.Phases) <= phase {
			return 0, 0, false
		}
		return of(r.Phases[phase]), 0, true
	}
}

// memory returns the brokers' resident memory at the end of a run. It applies only to runs without
// a rate limit.
func memory(r *bench.Result) (figure, cpu float64, ok bool) {
	return float64(r.Broker.RSSBytes) / (1 << 20), 0, r.Broker.RSSBytes > 0 && r.Workload.Rate == 0
}

func produce(r *bench.Result) *bench.Part { return &r.Produce }
func consume(r *bench.Result) *bench.Part { return &r.Consume }

func boundOf(part func(*bench.Result) *bench.Part) func(*bench.Result) string {
	return func(r *bench.Result) string { return part(r).Bound }
}

func partOf(figure func(*bench.Part) float64, part func(*bench.Result) *bench.Part) func(*bench.Result) (float64, float64, bool) {
	return func(r *bench.Result) (float64, float64, bool) {
		p := part(r)
		return figure(p), p.BrokerCPUPerGiB(), p.Records > 0 && r.Workload.Rate == 0
	}
}

// latency returns a Measure.Of function for a latency percentile. It applies only to runs with a
// fixed rate, because latency is otherwise mostly time in the client's buffer. Runs with faults use
// inPhase instead.
func latency(of func(*bench.Result) bench.Percentiles, percentile float64) func(*bench.Result) (float64, float64, bool) {
	return func(r *bench.Result) (float64, float64, bool) {
		figure := of(r).P50
		if percentile == 99 {
			figure = of(r).P99
		}
		return figure, r.Produce.BrokerCPUPerGiB(), r.Workload.Rate > 0 && of(r).Count > 0 && len(r.Phases) == 0
	}
}

// Row is one line of a comparison.
type Row struct {
	Name, Unit           string
	Ours, Peer           Sample
	OursCPU, PeerCPU     Sample // broker CPU-seconds per GiB
	OursBound, PeerBound string // the most frequent bottleneck
	incomparable         bool   // see Group.Differences
}

// moreIsBetter reports whether the row is a rate. For times and memory, less is better.
func (r Row) moreIsBetter() bool { return strings.HasSuffix(r.Unit, "/s") }

// Better returns the factor by which Ours outperforms Peer, and its range over the rounds. ok is
// false if the sides are incomparable, or if one is empty or has a value that is not positive.
func (r Row) Better() (factor, low, high float64, ok bool) {
	ours, peer := r.Ours, r.Peer
	if !r.moreIsBetter() {
		ours, peer = peer, ours
	}
	return r.medianRatio(ours, peer)
}

// Cheaper is like Better for the brokers' CPU time per GiB.
func (r Row) Cheaper() (factor, low, high float64, ok bool) {
	return r.medianRatio(r.PeerCPU, r.OursCPU)
}

// medianRatio returns the ratio of the medians of a and b. low and high are the smallest and
// largest ratio between any value of a and any value of b.
func (r Row) medianRatio(a, b Sample) (factor, low, high float64, ok bool) {
	if r.incomparable || len(a) == 0 || len(b) == 0 || slices.Min(a) <= 0 || slices.Min(b) <= 0 {
		return 0, 0, 0, false
	}
	return a.Median() / b.Median(), slices.Min(a) / slices.Max(b), slices.Max(a) / slices.Min(b), true
}

// Rows compares two sides' runs of one workload.
func Rows(name string, ours, peer []*bench.Result) []Row {
	var rows []Row
	for _, m := range Measures {
		row := Row{Name: m.Name + "_" + name, Unit: m.Unit}
		row.Ours, row.OursCPU, row.OursBound = m.of(ours)
		row.Peer, row.PeerCPU, row.PeerBound = m.of(peer)
		if len(row.Ours) > 0 && len(row.Peer) > 0 {
			rows = append(rows, row)
		}
	}
	return rows
}

func (m Measure) of(results []*bench.Result) (figures, cpus Sample, bound string) {
	count := map[string]int{}
	for _, r := range results {
		if figure, cpu, ok := m.Of(r); ok {
			figures, cpus = append(figures, figure), append(cpus, cpu)
			if count[m.Bound(r)]++; count[m.Bound(r)] > count[bound] {
				bound = m.Bound(r)
			}
		}
	}
	return figures, cpus, bound
}

// Line formats the row for scripts. cpu_ratio is "-" if no CPU time was measured, and spread is "-"
// after a single round.
func (r Row) Line() string {
	line := fmt.Sprintf("row=%s ours=%s peer=%s ratio=%s cpu_ratio=%s spread=%s unit=%s",
		r.Name, number(r.Ours.Median()), number(r.Peer.Median()), r.quotient(r.Ours, r.Peer), r.quotient(r.OursCPU, r.PeerCPU),
		r.spread("-"), r.Unit)
	if len(r.OursCPU) > 0 && r.OursCPU.Median() > 0 {
		line += fmt.Sprintf(" ours_cpu=%.2f peer_cpu=%.2f", r.OursCPU.Median(), r.PeerCPU.Median())
	}
	if r.OursBound != "" {
		line += fmt.Sprintf(" ours_limit=%s peer_limit=%s", r.OursBound, r.PeerBound)
	}
	return line + fmt.Sprintf(" rounds=%d", min(len(r.Ours), len(r.Peer)))
}

// spread formats the larger of the two sides' spreads. If both sides have only one round, it
// returns the placeholder in none.
func (r Row) spread(none string) string {
	if max(len(r.Ours), len(r.Peer)) < 2 {
		return none
	}
	return fmt.Sprintf("%.2f", max(r.Ours.Spread(), r.Peer.Spread()))
}

// number formats v with about three significant digits.
func number(v float64) string {
	switch {
	case math.Abs(v) >= 100:
		return fmt.Sprintf("%.0f", v)
	case math.Abs(v) >= 10:
		return fmt.Sprintf("%.1f", v)
	default:
		return fmt.Sprintf("%.2f", v)
	}
}

func (r Row) quotient(ours, peer Sample) string {
	if r.incomparable || peer.Median() == 0 || len(ours) == 0 {
		return "-"
	}
	return fmt.Sprintf("%.3f", ours.Median()/peer.Median())
}
