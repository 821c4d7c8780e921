package chaos

import (
	"iter"
	"testing"
)

func kindOf(seed uint64) string { return PlanKindOf(seed, RunDefault).Name }

// seedsOf yields the seeds below a limit whose plans are of a kind, each with its turn.
func seedsOf(name string, limit uint64) iter.Seq2[uint64, uint64] {
	return func(yield func(seed, turn uint64) bool) {
		for seed := range limit {
			if kind, turn := selectKind(PlanKinds(), seed, RunDefault); kind.Name == name && !yield(seed, turn) {
				return
			}
		}
	}
}

func TestShortCampaignHasEveryKindOfPlan(t *testing.T) {
	seen := map[string]bool{}
	for seed := range uint64(300) {
		seen[kindOf(seed)] = true
	}
	for _, kind := range PlanKinds() {
		if !seen[kind.Name] {
			t.Errorf("none of the first 300 seeds has a plan of the kind %s", kind.Name)
		}
	}
}
