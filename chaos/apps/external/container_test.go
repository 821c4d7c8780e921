package external

import (
	"testing"

	"odradek/chaos"
)

func TestContainerGetsEachFaultWithinTheFaultPhase(t *testing.T) {
	plan := chaos.DrawForApp(1, chaos.RunDefault)
	for plan.Seed = range 100 {
		kinds, free := map[string]bool{}, plan.Phases.Calm
		for _, f := range (&Container{Faults: []string{Pause, Kill}}).Schedule(&plan, "db") {
			if f.At < free || f.For <= 0 || f.At+f.For > plan.Phases.FaultsEnd() {
				t.Errorf("seed %d: got %+v, want a fault between %v and %v", plan.Seed, f, free, plan.Phases.FaultsEnd())
			}
			kinds[f.Kind], free = true, f.At+f.For
		}
		if len(kinds) != 2 {
			t.Errorf("seed %d: got the kinds %v, want both", plan.Seed, kinds)
		}
	}
}
