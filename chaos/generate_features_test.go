package chaos

import (
	"reflect"
	"slices"
	"testing"
)

// Nearly every generated plan can have all features, and is otherwise unchanged.
func TestGatherAddsEveryFeature(t *testing.T) {
	const seeds = 300
	had, has := make([]int, len(features)), make([]int, len(features))
	plans := 0
	for seed := range uint64(seeds) {
		generated := generateBySeed(seed, RunDefault) // the faults of tiered plans rule out node operations
		if generated.Activity == nil && generated.Migration == nil {
			plans++
		}
		before := text(t, generated)
		gathered := Gather(generated)
		if text(t, generated) != before {
			t.Fatalf("seed %d: Gather modified its argument", seed)
		}
		if !reflect.DeepEqual(gathered, Gather(generated)) {
			t.Fatalf("seed %d: Gather is not deterministic", seed)
		}
		if err := gathered.Validate(); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		if p := gathered.Promises(); len(lossyTopics(gathered)) > 0 || generated.Promises().Progress && !p.Progress {
			t.Errorf("seed %d: the guarantees were weakened to %+v", seed, p)
		}
		if gathered.Cluster.Nodes != generated.Cluster.Nodes || gathered.Phases != generated.Phases || !reflect.DeepEqual(gathered.Producers[0].Topics, generated.Producers[0].Topics) {
			t.Errorf("seed %d: Gather changed the nodes, the phases or the first producer", seed)
		}
		for i, part := range features {
			if part.has(&generated) {
				had[i]++
			}
			if part.has(&gathered) {
				has[i]++
			}
		}
	}
	if slices.Min(has) < plans*3/4 {
		t.Errorf("of %d plans, %v have each feature, want at least three quarters", plans, has)
	}
	t.Logf("before %v, after %v", had, has)
}

// The source and destination of gathered copiers have no retention or compaction.
func TestGatheredCopiersUseTopicsWithoutCleanup(t *testing.T) {
	for seed := range uint64(150) {
		plan := Gather(Draw(2 * seed)) // Odd seeds have an activity.
		for i := range plan.Cluster.Topics {
			plan.Cluster.Topics[i].FirstOffset = 0 // counts for Trims, but removes no record
		}
		for _, c := range plan.Copiers {
			if plan.Trims(c.From) || plan.Compacts(c.From) || plan.Trims(c.To) || plan.Compacts(c.To) {
				t.Fatalf("seed %d: copies from %s to %s, but one of them has retention or compaction", seed, c.From, c.To)
			}
		}
	}
}
