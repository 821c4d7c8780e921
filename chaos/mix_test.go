package chaos

import (
	"iter"
	"slices"
	"testing"
)

func kindOf(seed uint64) string { return PlanKindOf(seed, RunDefault).Name }

// seedsOf yields the seeds below a limit whose plans are of a kind, each with its turn.
func seedsOf(name string, limit uint64) iter.Seq2[uint64, uint64] {
	return func(yield func(seed, turn uint64) bool) {
		for seed := range limit {
			if kind, turn := selectKind(seed, RunDefault); kind.Name == name && !yield(seed, turn) {
				return
			}
		}
	}
}

func TestConsecutiveSeedsHaveEachKindInTurn(t *testing.T) {
	for _, first := range []uint64{1, 1234, 1 << 40} {
		turns := map[string][]uint64{}
		for seed := first; seed < first+2*MixSeeds; seed++ {
			kind, turn := selectKind(seed, RunDefault)
			turns[kind.Name] = append(turns[kind.Name], turn)
		}
		for _, kind := range PlanKinds() {
			if got := turns[kind.Name]; uint64(len(got)) != 2*kind.seeds || got[len(got)-1]-got[0] != 2*kind.seeds-1 {
				t.Errorf("from seed %d, the kind %s has the turns %v, want %d consecutive ones", first, kind.Name, got, 2*kind.seeds)
			}
		}
	}
}

func TestHundredSeedsPlanEveryIngredient(t *testing.T) {
	t.Parallel()
	for _, first := range []uint64{1, 1000, 1 << 30} {
		missing := Ingredients()
		for seed := first; seed < first+MixSeeds; seed++ {
			p := Draw(seed)
			var faults []Outcome
			for _, f := range p.Schedule {
				faults = append(faults, Outcome{Fault: f, Nodes: []int{1}})
			}
			used := p.Ingredients(faults)
			missing = slices.DeleteFunc(missing, func(name string) bool { return slices.Contains(used, name) })
		}
		if len(missing) > 0 {
			t.Errorf("the seeds from %d lack %q", first, missing)
		}
	}
}
