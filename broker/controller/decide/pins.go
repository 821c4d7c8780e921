package decide

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/balance"
	"odradek/broker/config"
	"odradek/broker/metadata"
)

// Pins keep the automatic balancer from undoing an operator's replica placement.
//
//   - A topic is pinned when a request specifies its replicas explicitly. The balancer doesn't move
//     the replicas of a pinned topic.
//   - A node is pinned when a manual reassignment removes replicas from it and leaves it with fewer
//     than the average. The balancer would otherwise start to refill the node at that point.
//     Pinning only empty nodes would be too late, because operators empty a node in several steps.
//
// Pins are written in the same batch as the placement, so every later controller has them.

var allBrokers = metadata.ConfigResource{Type: metadata.ResourceBroker}

func isTopicPinned(image *metadata.Image, name string) bool {
	value := image.TopicConfig(name)[config.PinnedTopic]
	return strings.EqualFold(strings.TrimSpace(value), "true")
}

func pinnedNodes(image *metadata.Image) []int32 {
	return config.ParseNodes(image.Config(allBrokers)[config.PinnedNodes])
}

// isPlanned reports whether a reassignment comes from package balance, and not from an operator's
// own choice of replicas.
func isPlanned(topic *kmsg.AlterPartitionAssignmentsRequestTopic) bool {
	return hasTag(&topic.UnknownTags, balance.PlannedTag)
}

func (p *Plan) pinTopic(name string) {
	if !isTopicPinned(p.Image(), name) {
		resource := metadata.ConfigResource{Type: metadata.ResourceTopic, Name: name}
		p.add(&metadata.ConfigRecord{Resource: resource, Key: config.PinnedTopic, Value: "true"})
	}
}

// replicaGains holds the net number of replicas that a request gives each node.
type replicaGains map[int32]int

func (g replicaGains) add(before, after *metadata.Partition) {
	for _, id := range without(before.Replicas, before.Removing) {
		g[id]--
	}
	for _, id := range without(after.Replicas, after.Removing) {
		g[id]++
	}
}

// updateNodePins updates the nodes to which the balancer must not move replicas, after a
// reassignment request. It pins a node if manual moves have left it with fewer replicas than the
// average. It unpins a node that gains replicas. manual holds the gains from the operator's own
// moves, and other holds those from moves planned by package balance and from cancellations.
func (p *Plan) updateNodePins(manual, other replicaGains) {
	pinned := slices.DeleteFunc(pinnedNodes(p.Image()), func(id int32) bool { return manual[id]+other[id] > 0 })
	losers := slices.DeleteFunc(slices.Collect(maps.Keys(manual)), func(id int32) bool {
		broker := p.Image().Brokers[id]
		return manual[id] >= 0 || broker == nil || !broker.Serves()
	})
	if len(losers) > 0 {
		replicas, total := countReplicas(p.Image())
		for _, id := range losers {
			if replicas[id] < max(total/p.Image().Servers(), 1) {
				pinned = append(pinned, id)
			}
		}
	}
	p.setNodes(config.PinnedNodes, pinned)
}

// countReplicas counts the replicas that nodes will have when all reassignments are complete.
func countReplicas(image *metadata.Image) (byNode map[int32]int, total int) {
	byNode = map[int32]int{}
	for topic := range image.AllTopics() {
		for _, partition := range topic.Partitions {
			for _, id := range partition.Replicas {
				if !slices.Contains(partition.Removing, id) {
					byNode[id]++
					total++
				}
			}
		}
	}
	return byNode, total
}

// unlistNode ends the pin and the maintenance of an unregistered node, because another node may get its ID.
func (p *Plan) unlistNode(id int32) {
	p.setNodes(config.PinnedNodes, without(pinnedNodes(p.Image()), []int32{id}))
	p.setNodes(config.MaintenanceNodes, without(inMaintenance(p.Image()), []int32{id}))
}

// setNodes sets a note that lists nodes.
func (p *Plan) setNodes(key string, ids []int32) {
	slices.Sort(ids)
	if ids = slices.Compact(ids); slices.Equal(ids, config.ParseNodes(p.Image().Config(allBrokers)[key])) {
		return
	}
	items := make([]string, len(ids))
	for i, id := range ids {
		items[i] = strconv.Itoa(int(id))
	}
	p.add(&metadata.ConfigRecord{Resource: allBrokers, Key: key, Value: strings.Join(items, ","), Remove: len(ids) == 0})
}
