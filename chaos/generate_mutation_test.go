package chaos

import (
	"bytes"
	"reflect"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// Repeated mutations of a gathered plan are valid, keep its guarantees, survive a round trip
// through a file, and depend only on the seed.
func TestMutationsAreValidAndDeterministic(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		plan, mate := Gather(Draw(rapid.Uint64Max(2000).Draw(t, "plan"))), Gather(Draw(rapid.Uint64Max(2000).Draw(t, "mate")))
		for range rapid.IntRange(1, 5).Draw(t, "generations") {
			seed := rapid.Uint64().Draw(t, "seed")
			before := text(t, plan)
			mutated := Mutate(seed, plan, mate)
			if text(t, plan) != before {
				t.Fatal("Mutate modified its argument")
			}
			if !reflect.DeepEqual(mutated, Mutate(seed, plan, mate)) {
				t.Fatal("the same seed yields different mutations")
			}
			back, err := ReadPlan(bytes.NewReader([]byte(text(t, mutated))))
			if err != nil {
				t.Fatal(err)
			}
			if !reflect.DeepEqual(back, mutated) {
				t.Fatalf("the plan changed in a round trip:\n%+v\n%+v", mutated, back)
			}
			if p := mutated.Promises(); len(lossyTopics(mutated)) > 0 || plan.Promises().Progress && !p.Progress {
				t.Fatalf("the guarantees were weakened to %+v", p)
			}
			if len(mutated.Schedule) > max(mutatedFaultsMax, len(plan.Schedule)) {
				t.Fatalf("got %d faults, more than the limit", len(mutated.Schedule))
			}
			plan = mutated
		}
	})
}

// Every type of change occurs, and the rest of the plan is kept.
func TestMutationsMakeEveryTypeOfChange(t *testing.T) {
	plan, mate := Draw(2), Draw(3)
	seen := map[string]int{}
	for seed := range uint64(500) {
		m := Mutate(seed, plan, mate)
		note := func(what string, is bool) {
			if is {
				seen[what]++
			}
		}
		note("more faults", len(m.Schedule) > len(plan.Schedule))
		note("fewer faults", len(m.Schedule) < len(plan.Schedule))
		note("a fault of the mate's", slices.ContainsFunc(m.Schedule, func(f Fault) bool { return holds(mate.Schedule, f) && !holds(plan.Schedule, f) }))
		note("a new fault", slices.ContainsFunc(m.Schedule, func(f Fault) bool { return !holds(mate.Schedule, f) && !holds(plan.Schedule, f) }))
		note("another producer", !reflect.DeepEqual(m.Producers, plan.Producers))
		note("another consumer", !reflect.DeepEqual(m.Consumers, plan.Consumers))
		note("other times", m.Cluster.session() != plan.Cluster.session())
		if m.Seed != plan.Seed || m.Cluster.Nodes != plan.Cluster.Nodes || m.Phases != plan.Phases ||
			m.Cluster.Topics[0].ReplicationFactor != plan.Cluster.Topics[0].ReplicationFactor {
			t.Fatalf("seed %d: the cluster's shape changed to %+v", seed, m.Cluster)
		}
	}
	for _, what := range []string{
		"more faults", "fewer faults", "a fault of the mate's", "a new fault", "another producer", "another consumer", "other times",
	} {
		if seen[what] < 5 {
			t.Errorf("%s: %d times in 500, want at least 5", what, seen[what])
		}
	}
	t.Log(seen)
}

func holds(s Schedule, f Fault) bool {
	return slices.ContainsFunc(s, func(g Fault) bool { return reflect.DeepEqual(f, g) })
}

// Mutations respect the durability limits: without syncs, two nodes never both lose power.
func TestMutationsStayWithinTheLimits(t *testing.T) {
	plan := Draw(2)
	if plan.Cluster.allDurable() || plan.Cluster.Nodes < 3 {
		t.Fatal("the test needs a plan in which power losses can lose records")
	}
	plan.Schedule = Schedule{{At: seconds(6), For: seconds(1), Kind: PowerLoss, Target: Node(1)}}
	mate := plan
	mate.Schedule = Schedule{
		{At: seconds(10), For: seconds(1), Kind: PowerLoss, Target: Node(2)}, {At: seconds(20), For: seconds(1), Kind: Crash, Target: Node(3)},
	}
	for seed := range uint64(500) {
		m := Mutate(seed, plan, mate)
		if lost := lossyTopics(m); len(lost) > 0 {
			t.Fatalf("seed %d may lose acks=all records of %v: %v", seed, lost, m.Schedule)
		}
	}
}

// A topic may have no settings of its own.
func TestMutateHandlesATopicWithoutSettings(t *testing.T) {
	plan := Draw(2)
	for i := range plan.Cluster.Topics {
		plan.Cluster.Topics[i].Config = nil
	}
	for seed := range uint64(300) {
		Mutate(seed, plan, Draw(3))
	}
}
