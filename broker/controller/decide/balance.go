package decide

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"odradek/broker/balance"
	"odradek/broker/config"
	"odradek/broker/metadata"
)

// The active controller moves replicas automatically to balance the cluster (package balance).
// These moves are ordinary reassignments, which are also listed in the topic's
// config.MovingReplicas. From that list, brokers know which replicas to throttle, and a new active
// controller knows which moves it may cancel.

// Balancing returns the configuration of automatic balancing.
func (p *Plan) Balancing() config.Balancing { return p.layers().Balancing() }

// IsCalm reports whether every broker is up, every replica is in sync, and no partition is being
// reassigned.
func (p *Plan) IsCalm() bool {
	if !p.AllUp() {
		return false
	}
	for topic := range p.Image().AllTopics() {
		for _, partition := range topic.Partitions {
			if partition.Leader == metadata.NoLeader || len(partition.ISR) < len(partition.Replicas) || partition.Reassigning() {
				return false
			}
		}
	}
	return true
}

// AllUp reports whether every registered broker is unfenced, and neither shutting down nor in maintenance.
func (p *Plan) AllUp() bool {
	resting := inMaintenance(p.Image())
	for id, broker := range p.Image().Brokers {
		if broker.Serves() && (!p.Image().Active(id) || resting.has(id)) {
			return false
		}
	}
	return true
}

// PlanMoves returns the moves that balance a cluster, given each broker's disk usage. It is slow
// for thousands of partitions.
func PlanMoves(image *metadata.Image, disks map[int32]balance.Disks, tolerance float64) []balance.Move {
	var nodes []balance.Node
	pinned := pinnedNodes(image)
	for id, broker := range image.Brokers {
		if broker.Serves() {
			nodes = append(nodes, balance.Node{
				ID: id, Rack: broker.Rack, Total: disks[id].Total, Used: disks[id].Used,
				Closed: broker.Cordoned || !image.Active(id) || slices.Contains(pinned, id),
			})
		}
	}
	var partitions []balance.Partition
	for topic := range image.AllTopics() {
		isPinned := isTopicPinned(image, topic.Name)
		for index, partition := range topic.Partitions {
			each := balance.Partition{Topic: topic.Name, Index: int32(index), Replicas: without(partition.Replicas, partition.Removing), Pinned: isPinned}
			for _, id := range partition.Replicas {
				each.Bytes = max(each.Bytes, disks[id].Replica(topic.Name, int32(index)))
			}
			partitions = append(partitions, each)
		}
	}
	return balance.Balance(nodes, partitions, tolerance).Moves
}

// StartMoves starts a reassignment for each move, and lists the new replicas in the topic's
// config.MovingReplicas. It skips a move that has become outdated since it was planned: the
// partition's replicas have changed, or the topic or a destination node has been pinned (see
// pins.go).
func (p *Plan) StartMoves(moves []balance.Move) {
	defer p.expect(movesStarted(moves))()
	moving, pinned := map[string][]string{}, pinnedNodes(p.Image())
	for _, move := range moves {
		topic := p.Image().Topic(move.Topic)
		partition := topic.Partition(move.Index)
		if partition == nil || !slices.Equal(partition.Replicas, move.From) {
			continue
		}
		if isTopicPinned(p.Image(), move.Topic) || slices.ContainsFunc(move.Added(), func(id int32) bool { return slices.Contains(pinned, id) }) {
			continue
		}
		for _, id := range move.Added() {
			moving[move.Topic] = append(moving[move.Topic], fmt.Sprintf("%d:%d", move.Index, id))
		}
		c := p.change(topic, partition)
		retarget(c, move.To)
		p.commit(topic, move.Index, c)
	}
	for topic := range p.Image().AllTopics() {
		if pairs := moving[topic.Name]; pairs != nil {
			p.setMovingReplicas(topic.Name, pairs)
		}
	}
}

// SettleMoves removes the finished replica moves from a topic's config.MovingReplicas, and returns
// how many moves are still in progress. If cancels is set, it also cancels the moves in progress,
// and returns 0.
func (p *Plan) SettleMoves(name string, cancels bool) (moving int) {
	topic := p.Image().Topic(name)
	if topic == nil {
		return 0
	}
	defer p.expect(movesSettled(name, cancels))()
	var left []string
	listed := p.movingReplicas(name)
	for _, pair := range listed {
		index, node := parsePair(pair)
		partition := p.Image().Topic(name).Partition(index)
		if partition == nil || !slices.Contains(partition.Adding, node) {
			continue // finished, or replaced by another reassignment
		}
		if !cancels {
			left = append(left, pair)
			continue
		}
		c := p.change(topic, partition)
		if cancel(c, topic, index) == nil {
			p.commit(topic, index, c)
		}
	}
	if len(left) < len(listed) {
		p.setMovingReplicas(name, left)
	}
	return len(left)
}

// movingReplicas returns the entries of a topic's config.MovingReplicas, each as partition:node.
func (p *Plan) movingReplicas(topic string) []string {
	return splitList(p.Image().TopicConfig(topic)[config.MovingReplicas])
}

func (p *Plan) setMovingReplicas(topic string, pairs []string) {
	p.add(&metadata.ConfigRecord{
		Resource: metadata.ConfigResource{Type: metadata.ResourceTopic, Name: topic}, Key: config.MovingReplicas,
		Value: strings.Join(pairs, ","), Remove: len(pairs) == 0,
	})
}

// parsePair parses an entry of config.MovingReplicas, which has the form partition:node. It returns
// -1 for either value if that value is not a number.
func parsePair(pair string) (index, node int32) {
	number := func(text string) int32 {
		n, err := strconv.ParseInt(text, 10, 32)
		if err != nil {
			return -1
		}
		return int32(n)
	}
	left, right, _ := strings.Cut(pair, ":")
	return number(left), number(right)
}
