package capacity

import (
	"testing"

	"odradek/bench"
)

// queue is a model of a cluster. Its latency is a delay plus a wait that grows as the rate nears its limit.
func queue(probe Probe, limit int, delayMs float64) Step {
	step := Step{Probe: probe, Achieved: float64(min(probe.Rate, limit)), RateMissed: probe.Rate > limit, Latency: bench.Percentiles{P99: 5000, Count: 1}}
	if probe.Rate < limit {
		step.Latency.P99 = delayMs + float64(probe.Rate)/float64(limit-probe.Rate)
	}
	return step
}

func runSearch(t *testing.T, s Search, model func(Probe) Step) (steps []Step) {
	t.Helper()
	for probe, more := s.Next(steps); more; probe, more = s.Next(steps) {
		if steps = append(steps, model(probe)); len(steps) > 20 || probe.Rate < s.Min || s.Max > 0 && probe.Rate > s.Max {
			t.Fatalf("%+v took too many steps, or left its range: %v", s, steps)
		}
	}
	return steps
}

func requireNear(t *testing.T, got, want int) {
	t.Helper()
	if got > want || float64(got)*Precision < float64(want)-1 {
		t.Errorf("found %d records/s, want at most %d, and within the precision", got, want)
	}
}

func TestSearchFindsTheRateAtWhichLatencyReachesTheLimit(t *testing.T) {
	for _, confirm := range []bool{false, true} {
		for limit := 40; limit < 500_000; limit = limit * 9 / 8 {
			// A wait of 3 ms is that of three quarters of the limit.
			s := Search{First: 1000, Min: 10, P99Ms: 23, Confirm: confirm}
			best := s.Best(runSearch(t, s, func(p Probe) Step { return queue(p, limit, 20) }))
			if requireNear(t, best.Rate, limit*3/4); best.Confirmation != confirm {
				t.Errorf("limit %d: got %+v, want a confirmation: %v", limit, best, confirm)
			}
		}
	}
}

func TestSearchStaysWithinItsRange(t *testing.T) {
	for delayMs, want := range map[float64]int{1: 3000, 60: 0} {
		s := Search{First: 1000, Min: 100, Max: 3000, P99Ms: 50, Confirm: true}
		if best := s.Best(runSearch(t, s, func(p Probe) Step { return queue(p, 1e6, delayMs) })); best.Rate != want {
			t.Errorf("with a delay of %v ms: found %d records/s, want %d", delayMs, best.Rate, want)
		}
	}
}

// A quota or a cache lets a short step exceed the limit.
func TestConfirmationRejectsABurst(t *testing.T) {
	for _, keepsRate := range []bool{false, true} {
		s := Search{First: 1000, Min: 10, P99Ms: 1000, Confirm: true}
		requireNear(t, s.Best(runSearch(t, s, func(p Probe) Step {
			step := queue(p, map[bool]int{false: 9000, true: 4000}[p.Confirmation], 1)
			step.RateMissed = step.RateMissed && !keepsRate
			return step
		})).Rate, 4000)
	}
}

func TestOnePauseDoesNotEndTheSearch(t *testing.T) {
	s, count := Search{First: 1000, Min: 10, P99Ms: 100, Confirm: true}, 0
	requireNear(t, s.Best(runSearch(t, s, func(p Probe) Step {
		count++
		return queue(p, 20_000, map[bool]float64{false: 1, true: 500}[count == 2])
	})).Rate, 19_800)
}

func TestStepWithoutLatenciesFails(t *testing.T) {
	if (Search{P99Ms: 50}).Sustains(Step{Probe: Probe{Rate: 1}}) {
		t.Error("a step that measured no latency passed")
	}
}
