package decide

import (
	"slices"
	"strconv"

	"odradek/broker/config"
	"odradek/broker/metadata"
)

// growTopics adds replicas to the topics that were created with fewer than their
// config.ReplicationGoal. It is called when a node is unfenced.
func (p *Plan) growTopics() {
	if p.Image().Servers() < 2 {
		return // every topic of a single broker may have a goal
	}
	for resource, set := range p.Image().ConfigsOfType(metadata.ResourceTopic) {
		if set[config.ReplicationGoal] != "" {
			p.growTopic(resource)
		}
	}
}

// growTopic adds replicas to a topic's partitions, up to its replication goal or the number of
// available nodes. It deletes the goal once all partitions have reached it. New replicas prefer
// unused racks, and the preferred leaders are spread over the replicas.
func (p *Plan) growTopic(resource metadata.ConfigResource) {
	goal, err := strconv.Atoi(p.Image().Config(resource)[config.ReplicationGoal])
	if err != nil || resource.Type != metadata.ResourceTopic {
		return
	}
	defer p.expect(grown(resource.Name, goal))()
	nodes := byRack(p.Image(), true)
	topic := p.Image().Topic(resource.Name)
	reached := true
	for index, partition := range topic.Partitions {
		replicas := without(partition.Replicas, partition.Removing)
		if len(replicas) >= goal || len(nodes) == 0 {
			reached = reached && len(replicas) >= goal
			continue
		}
		racks := map[string]bool{}
		for _, id := range replicas {
			if broker := p.Image().Brokers[id]; broker != nil {
				racks[broker.Rack] = true
			}
		}
		first := index % len(nodes)
		target := extend(slices.Clone(replicas), racks, goal, slices.Concat(nodes[first:], nodes[:first]))
		reached = reached && len(target) >= goal
		if len(target) > len(replicas) {
			preferred := index % len(target)
			c := p.change(topic, partition)
			retarget(c, slices.Concat(target[preferred:], target[:preferred]))
			if p.commitOrSkip(topic, int32(index), c) {
				reached = false
			}
		}
	}
	if reached {
		p.dropGoal(resource.Name)
	}
}

// dropGoal deletes a topic's replication goal, because it was reached or an operator has reassigned
// the topic.
func (p *Plan) dropGoal(topic string) {
	resource := metadata.ConfigResource{Type: metadata.ResourceTopic, Name: topic}
	if _, set := p.Image().Config(resource)[config.ReplicationGoal]; set {
		p.add(&metadata.ConfigRecord{Resource: resource, Key: config.ReplicationGoal, Remove: true})
	}
}
