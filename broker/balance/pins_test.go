package balance

import (
	"slices"
	"testing"

	"pgregory.net/rapid"
)

func TestPinnedPartitionsMoveOnlyOffLeavingNodes(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		c := drawCluster(t)
		for i := range c.partitions {
			c.partitions[i].Pinned = rapid.Bool().Draw(t, "pinned")
		}
		for _, move := range Balance(c.nodes, c.partitions, tolerance).Moves {
			for at, id := range move.From {
				if c.partitions[move.Index].Pinned && move.To[at] != id && !c.nodes[id].Leaving {
					t.Fatalf("pinned %s, want the replica on node %d to stay", &move, id)
				}
			}
		}
	})
}

func TestLastResortGetsOnlyWhatOthersCannotTake(t *testing.T) {
	nodes := []Node{{ID: 1, Leaving: true}, {ID: 2}, {ID: 3, LastResort: true}}
	partitions := []Partition{{Topic: "single", Replicas: []int32{1}}, {Topic: "pair", Replicas: []int32{1, 2}}}
	want := map[string][]int32{"single": {2}, "pair": {3, 2}}
	plan := Drain(nodes, partitions, nil)
	if len(plan.Moves) != len(want) {
		t.Fatalf("got moves %v, want %v", plan.Moves, want)
	}
	for _, move := range plan.Moves {
		if !slices.Equal(move.To, want[move.Topic]) {
			t.Errorf("%s goes to %v, want %v", move.Topic, move.To, want[move.Topic])
		}
	}
}
