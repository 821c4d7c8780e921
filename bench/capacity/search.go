package capacity

import (
	"math"
	"slices"

	"odradek/bench"
)

// A Probe is a request to measure a rate, in records per second.
type Probe struct {
	Rate int `json:"rate"`
	// Confirmation makes the run ConfirmationFactor times as long. Buffers, caches and quotas absorb a
	// short overload.
	Confirmation bool `json:"confirmation,omitempty"`
}

// ConfirmationFactor is how many times longer a confirmation is measured than another step.
const ConfirmationFactor = 6

// Apply returns the workload that measures the probe.
func (p Probe) Apply(w bench.Workload) bench.Workload {
	w.Rate = p.Rate
	if p.Confirmation {
		w.Seconds *= ConfirmationFactor
	}
	return w
}

// A Step is a measured probe.
type Step struct {
	Probe
	Achieved     float64 `json:"achieved_per_s"`
	MiBPerSecond float64 `json:"achieved_mib_per_s"`
	RateMissed   bool    `json:"rate_missed,omitempty"`
	Disconnected bool    `json:"disconnected,omitempty"`
	// Latency is what a limit applies to. It ends at a concurrent consumer, or without one at the
	// acknowledgement, like Acknowledged.
	Latency      bench.Percentiles `json:"latency_ms"`
	Acknowledged bench.Percentiles `json:"acknowledged_ms"`
	// GeneratorCores is the CPU usage of the load generator, and Busy that of its machine, from 0 to 1.
	// Both are 0 if the system does not report them. Bottleneck is that of [bench.Part].
	GeneratorCores float64 `json:"generator_cores"`
	Busy           float64 `json:"machine_busy"`
	Bottleneck     string  `json:"bottleneck"`
	Replicas       int     `json:"replicas"`
}

// Step returns the step that a run of the probe has measured.
func (p Probe) Step(r *bench.Result) Step {
	s := Step{
		Probe: p, Achieved: r.Produce.PerSecond(), MiBPerSecond: r.Produce.MiBPerSecond(), RateMissed: r.RateMissed, Disconnected: r.Disconnected,
		Latency: r.ProduceMs, Acknowledged: r.ProduceMs, Busy: r.Produce.Busy, Bottleneck: r.Produce.Bottleneck(), Replicas: r.Replicas,
	}
	if r.Produce.Seconds > 0 {
		s.GeneratorCores = r.Produce.Client / r.Produce.Seconds
	}
	if r.Workload.ReadsConcurrently() {
		s.Latency = r.EndToEndMs
	}
	return s
}

// Precision is the ratio of a failed to a sustained rate at which a search stops.
const Precision = 1.1

// A Search finds the highest rate that is sustained. It doubles or halves the rate until one step has
// passed and another has failed, and then bisects. It has no state except the steps that it is given.
type Search struct {
	// First is the first rate. The search tries none below Min, and none above Max unless that is 0.
	First, Min, Max int
	// P99Ms is the limit of latency, or 0 for none.
	P99Ms float64
	// Coarse omits the bisection.
	Coarse bool
	// Confirm accepts a rate only after a confirmation, and repeats a failed step that looks like an outlier.
	Confirm bool
}

// Sustains reports whether a step has kept its rate and the limit of latency.
func (s Search) Sustains(step Step) bool {
	return !step.RateMissed && step.Latency.Count > 0 && (s.P99Ms == 0 || step.Latency.P99 <= s.P99Ms)
}

// Bracket returns the highest sustained step, and the lowest failed one. A step that does not exist has the
// rate 0. Of several steps at one rate, the last counts.
func (s Search) Bracket(steps []Step) (sustained, failed Step) {
	latest := map[int]Step{}
	for _, step := range steps {
		latest[step.Rate] = step
	}
	for _, step := range latest {
		if !s.Sustains(step) && (failed.Rate == 0 || step.Rate < failed.Rate) {
			failed = step
		}
	}
	for _, step := range latest {
		if step.Rate > sustained.Rate && (failed.Rate == 0 || step.Rate < failed.Rate) {
			sustained = step
		}
	}
	return sustained, failed
}

// Best returns the result of a finished search. Its rate is 0 if none was sustained.
func (s Search) Best(steps []Step) Step {
	if s.Confirm {
		steps = confirmations(steps)
	}
	sustained, _ := s.Bracket(steps)
	return sustained
}

func confirmations(steps []Step) []Step {
	return slices.DeleteFunc(slices.Clone(steps), func(step Step) bool { return !step.Confirmation })
}

// Next returns the probe that follows some steps. ok is false if the search has finished.
func (s Search) Next(steps []Step) (next Probe, ok bool) {
	sustained, failed := s.Bracket(steps)
	low, high := sustained.Rate, failed.Rate
	switch {
	case len(steps) == 0:
		next.Rate = s.capped(s.First)
		return next, true
	case steps[len(steps)-1].Confirmation:
		next = Probe{Rate: s.nextConfirmation(confirmations(steps)), Confirmation: true}
	case high == 0 && s.capped(2*low) > low:
		next.Rate = s.capped(2 * low)
	case low == 0:
		next.Rate = high / 2
	case !s.Coarse && farApart(low, high):
		next.Rate = (low + high) / 2
	case s.Confirm && s.isOutlier(high, steps):
		next.Rate = high
	case s.Confirm:
		next = Probe{Rate: low, Confirmation: true}
	}
	return next, next.Rate >= max(s.Min, 1)
}

func farApart(low, high int) bool { return float64(high) > Precision*float64(low) && high > low+1 }

func (s Search) capped(rate int) int {
	if s.Max > 0 {
		return min(rate, s.Max)
	}
	return rate
}

// isOutlier reports whether a rate has failed once, after which several steps have approached it and all
// have passed. A single pause of a broker would otherwise end the search far too low.
func (s Search) isOutlier(rate int, steps []Step) bool {
	first := slices.IndexFunc(steps, func(step Step) bool { return step.Rate == rate })
	later := steps[first+1:]
	return first >= 0 && len(later) >= 2 && !slices.ContainsFunc(later, func(step Step) bool { return !s.Sustains(step) })
}

// nextConfirmation returns the rate of the next confirmation, or 0 if none is needed. Confirmations are long,
// so from the second failure on, the distance between them grows until one passes.
func (s Search) nextConfirmation(earlier []Step) int {
	sustained, failed := s.Bracket(earlier)
	switch {
	case sustained.Rate > 0 && farApart(sustained.Rate, failed.Rate):
		return (sustained.Rate + failed.Rate) / 2
	case sustained.Rate > 0:
		return 0
	}
	rate := float64(failed.Rate) / math.Pow(Precision, math.Exp2(max(float64(len(earlier)-2), 0)))
	if failed.RateMissed {
		rate = min(rate, failed.Achieved)
	}
	return min(int(math.Ceil(rate)), failed.Rate-1)
}
