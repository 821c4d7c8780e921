package decide

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"odradek/broker/metadata"
)

// With racks of equal size and the same number of leaders on each node, the replicas are even too.
func TestPlacementAcrossRacksIsEven(t *testing.T) {
	random := newWorld().random
	for _, c := range []struct{ racks, nodes int }{{2, 4}, {2, 6}, {3, 3}, {3, 6}, {3, 9}, {4, 4}, {4, 12}} {
		image := metadata.NewImage()
		for id := range int32(c.nodes) {
			image.Brokers[id] = &metadata.Broker{ID: id, Rack: fmt.Sprint(int(id) % c.racks)}
		}
		for factor := 2; factor <= min(c.nodes, 4); factor++ {
			for passes := 1; passes <= 6; passes++ {
				assignments, _ := place(image, passes*c.nodes, factor, random)
				load, successors := map[int32]int{}, map[int32]bool{}
				for _, replicas := range assignments {
					for _, id := range replicas {
						load[id]++
					}
					if replicas[0] == 0 {
						successors[replicas[1]] = true
					}
				}
				if slices.Max(slices.Collect(maps.Values(load))) != passes*factor {
					t.Errorf("%+v, factor %d: replicas by node = %v, want %d each", c, factor, load, passes*factor)
				}
				if passes > 1 && len(successors) < 2 {
					t.Errorf("%+v, factor %d: all %d partitions of node 0 fail over to %v", c, factor, passes, successors)
				}
			}
		}
	}
}

func TestPlacementIsEvenWithinEachRack(t *testing.T) {
	random := newWorld().random
	for _, racks := range []string{"aabbcc", "aaabbc", "aaaabbbccd"} { // one letter per node
		image := metadata.NewImage()
		for id, rack := range racks {
			image.Brokers[int32(id)] = &metadata.Broker{ID: int32(id), Rack: string(rack)}
		}
		for count := 1; count <= 30; count++ {
			assignments, _ := place(image, count, 3, random)
			load := map[int32]int{}
			for _, id := range slices.Concat(assignments...) {
				load[id]++
			}
			for _, rack := range []byte("abc") {
				if !isEven(load, placeable(image).where(func(id int32) bool { return racks[id] == rack })) {
					t.Errorf("racks %s, %d partitions: replicas by node = %v, want rack %c to be even", racks, count, load, rack)
				}
			}
		}
	}
}
