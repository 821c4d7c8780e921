package decide

import (
	"maps"
	"math/rand/v2"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/metadata"
)

// place chooses the replicas of new partitions, with the guarantees of Kafka's
// StripedReplicaPlacer. Preferred leaders are assigned round-robin over the active nodes,
// alternating between racks. A partition's other replicas are assigned round-robin too, or by
// placeAcrossRacks if there are several racks.
//
// A node that is fenced or in maintenance gets a replica only if there are too few other nodes, and is
// never the preferred leader. Cordoned nodes get no replicas.
func place(image *metadata.Image, count int, replicationFactor int, random *rand.Rand) ([][]int32, *failure) {
	active, fenced := byRack(image, true), byRack(image, false)
	if len(active) == 0 {
		return nil, failf(kerr.InvalidReplicationFactor, "Unable to replicate the partition %d time(s): All brokers are currently fenced, or have all their log directories cordoned.", replicationFactor)
	}
	if placeable := len(active) + len(fenced); replicationFactor > placeable {
		return nil, failf(kerr.InvalidReplicationFactor, "Unable to replicate the partition %d time(s): The target replication factor of %d cannot be reached because only %d broker(s) are registered or some brokers have all their log directories cordoned.",
			replicationFactor, replicationFactor, placeable)
	}
	start := random.IntN(len(active))
	if len(groupByRack(active)) > 1 {
		return placeAcrossRacks(rotated(active, start), fenced, count, replicationFactor), nil
	}
	assignments := make([][]int32, count)
	for i := range assignments {
		round := (start + i) / len(active)
		leader := (start + i) % len(active)
		// Rotate the followers on each pass over the nodes. A leader's partitions then have
		// different followers, so its load spreads over all nodes if it fails.
		followers := rotated(rotated(active, leader)[1:], round)
		assignments[i] = spread(active[leader], followers, fenced, replicationFactor)
	}
	return assignments, nil
}

// placeAcrossRacks assigns leaders in the order of active. The racks then take turns to supply a
// partition's followers. The order of the racks, and of their nodes, rotates between passes over the
// leaders, so that a leader's partitions fail over to different nodes.
//
// A complete pass over racks of equal size is even by symmetry. In any other pass, each rack
// supplies the node that has the fewest replicas of the new partitions.
func placeAcrossRacks(active, fenced []*metadata.Broker, count, replicationFactor int) [][]int32 {
	load := map[int32]int{}
	for i := range count {
		load[active[i%len(active)].ID]++
	}
	assignments := make([][]int32, count)
	for i := range assignments {
		racks, round := groupByRack(rotated(active, i)), i/len(active)
		leader := racks[0][0]
		symmetric := round < count/len(active) && !slices.ContainsFunc(racks, func(nodes []*metadata.Broker) bool { return len(nodes) != len(racks[0]) })
		racks = append(rotated(racks[1:], round), racks[0][1:]) // the leader's rack has had its turn
		for j := range racks {
			racks[j] = rotated(racks[j], round/(len(racks)-1))
			if !symmetric {
				slices.SortStableFunc(racks[j], func(a, b *metadata.Broker) int { return load[a.ID] - load[b.ID] })
			}
		}
		assignments[i] = spread(leader, interleave(racks), fenced, replicationFactor)
		for _, id := range assignments[i][1:] {
			load[id]++
		}
	}
	return assignments
}

// spread picks the n replicas of a partition whose preferred leader is first. It prefers active
// nodes to fenced ones. Within each group, it prefers nodes on racks that the partition doesn't use
// yet.
func spread(first *metadata.Broker, active, fenced []*metadata.Broker, n int) []int32 {
	return extend([]int32{first.ID}, map[string]bool{first.Rack: true}, n, active, fenced)
}

// extend adds nodes to replicas until there are n, or no nodes are left. It uses the pools in
// order, and within each pool prefers nodes on unused racks. racks holds the racks that are already
// used.
func extend(replicas []int32, racks map[string]bool, n int, pools ...[]*metadata.Broker) []int32 {
	for _, nodes := range pools {
		for _, otherRack := range []bool{true, false} {
			for _, node := range nodes {
				if len(replicas) >= n {
					return replicas
				}
				if slices.Contains(replicas, node.ID) || otherRack && racks[node.Rack] {
					continue
				}
				replicas = append(replicas, node.ID)
				racks[node.Rack] = true
			}
		}
	}
	return replicas
}

// byRack lists the nodes that accept new replicas, interleaved by rack: either those that are in
// service, or the others.
func byRack(image *metadata.Image, active bool) []*metadata.Broker {
	var nodes []*metadata.Broker
	serves := inService(image)
	for _, id := range slices.Sorted(maps.Keys(image.Brokers)) {
		if broker := image.Brokers[id]; broker.Serves() && !broker.Cordoned && serves(id) == active {
			nodes = append(nodes, broker)
		}
	}
	slices.SortStableFunc(nodes, func(a, b *metadata.Broker) int { return strings.Compare(a.Rack, b.Rack) })
	return interleave(groupByRack(nodes))
}

// groupByRack returns the nodes of each rack. Racks and nodes keep the order in which they appear.
func groupByRack(nodes []*metadata.Broker) (racks [][]*metadata.Broker) {
	index := map[string]int{}
	for _, node := range nodes {
		if i, known := index[node.Rack]; known {
			racks[i] = append(racks[i], node)
		} else {
			index[node.Rack] = len(racks)
			racks = append(racks, []*metadata.Broker{node})
		}
	}
	return racks
}

// interleave lists the first node of each rack, then the second of each, and so on.
func interleave(racks [][]*metadata.Broker) (list []*metadata.Broker) {
	for turn := 0; ; turn++ {
		before := len(list)
		for _, nodes := range racks {
			if turn < len(nodes) {
				list = append(list, nodes[turn])
			}
		}
		if len(list) == before {
			return list
		}
	}
}

// rotated returns a copy of list that starts at index n, modulo its length, and wraps around.
func rotated[T any](list []T, n int) []T {
	n %= max(len(list), 1)
	return slices.Concat(list[n:], list[:n])
}

func joinHostPort(host string, port int32) string {
	return net.JoinHostPort(host, strconv.Itoa(int(port)))
}
