package chaos

import (
	"slices"
	"testing"
	"time"
)

func TestVariationsStayWithinTheFaultModel(t *testing.T) {
	t.Parallel()
	for i, stored := range corpus() {
		before, moreClients, triggers, otherFaults := text(t, stored), false, false, false
		for seed := range uint64(20) {
			total := []time.Duration{RunMin, RunDefault, 5 * time.Minute}[seed%3]
			p := vary(&stored, seed, phasesOf(total))
			if err := p.Validate(); err != nil || !p.Promises().Progress || len(p.Promises().MayLoseAcksAll) > 0 {
				t.Fatalf("plan %d, seed %d: got error %v and the promises %+v, want progress and no loss", i, seed, err, p.Promises())
			}
			if slices.ContainsFunc(stored.Schedule, func(f Fault) bool { return !p.Schedule.has(f.Kind) }) {
				t.Errorf("plan %d, seed %d: got the faults %v, want every kind in %v", i, seed, p.Schedule, stored.Schedule)
			}
			moreClients = moreClients || len(p.Side.Each()) > len(stored.Side.Each())
			triggers = triggers || p.Schedule.Waits()
			otherFaults = otherFaults || slices.ContainsFunc(p.Schedule, func(f Fault) bool { return !f.After.waits() && !stored.Schedule.has(f.Kind) })
		}
		if !moreClients || !triggers || !otherFaults {
			t.Errorf("plan %d: got more clients %t, triggers %t, other faults %t; want each in some variation", i, moreClients, triggers, otherFaults)
		}
		if text(t, stored) != before {
			t.Errorf("plan %d was modified by its variations", i)
		}
	}
}

func TestSeedsVaryEveryStoredPlan(t *testing.T) {
	t.Parallel()
	varied := map[*Plan]bool{}
	for seed, turn := range seedsOf("corpus", 300) {
		stored := variant(corpus(), turn)
		p := Draw(seed)
		if err := p.Validate(); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
		if slices.EqualFunc(generateBySeed(seed, RunDefault).Schedule, vary(stored, seed, phasesOf(RunDefault)).Schedule, func(a, b Fault) bool { return a.At == b.At }) {
			varied[stored] = true
		}
	}
	if len(varied) != len(corpus()) {
		t.Errorf("300 seeds vary %d stored plans, want all %d", len(varied), len(corpus()))
	}
}
