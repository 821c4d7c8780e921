package decide

import (
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/config"
	"odradek/broker/metadata"
	"odradek/broker/protocol/restored"
)

// This file compares changes of topics and partitions with the requests for them, and checks that a
// rejection has the cause that its error code states. See effect.

// placeable returns the nodes that accept new replicas.
func placeable(image *metadata.Image) nodeSet {
	return nodeSet(slices.Sorted(maps.Keys(image.Brokers))).where(func(node int32) bool {
		return !image.Brokers[node].Is(metadata.OnlyController) && !image.Brokers[node].Cordoned
	})
}

func countRacks(image *metadata.Image, nodes nodeSet) int {
	racks := map[string]bool{}
	for _, node := range nodes {
		racks[image.Brokers[node].Rack] = true
	}
	return len(racks)
}

// isEven reports whether the counts of the given nodes differ by at most one.
func isEven(counts map[int32]int, nodes nodeSet) bool {
	return !slices.ContainsFunc(nodes, func(a int32) bool {
		return slices.ContainsFunc(nodes, func(b int32) bool { return counts[a] > counts[b]+1 })
	})
}

// placement checks new partitions against the guarantees of the function place.
func (e effect) placement(partitions []*metadata.Partition, factor int) string {
	nodes := placeable(e.before)
	active := nodes.where(inService(e.before))
	racks, leaders, successors := countRacks(e.before, active), map[int32]int{}, map[int32]map[int32]int{}
	for _, partition := range partitions {
		replicas := nodeSet(partition.Replicas)
		up := replicas.where(active.has)
		if len(replicas) != factor || !isSetWithin(replicas, nodes) || len(up) != min(factor, len(active)) || !active.has(replicas[0]) ||
			countRacks(e.before, up) != min(len(up), racks) {
			return fmt.Sprintf("%d replicas are placed on %v; nodes %v accept replicas, and %v are active in %d racks", factor, replicas, nodes, active, racks)
		}
		if leaders[replicas[0]]++; successors[replicas[0]] == nil {
			successors[replicas[0]] = map[int32]int{}
		}
		if len(up) > 1 && racks == 1 {
			successors[replicas[0]][replicas[1]]++
		}
	}
	if !isEven(leaders, active) || slices.ContainsFunc(active, func(node int32) bool { return !isEven(successors[node], active.minus(nodeSet{node})) }) {
		return fmt.Sprintf("the active nodes %v lead %v partitions, with the first followers %v", active, leaders, successors)
	}
	return ""
}

// newPartitions checks partitions that were just created. manual holds their requested replicas, or
// is nil if the controller has placed them.
func (e effect) newPartitions(name string, partitions []*metadata.Partition, factor int, manual [][]int32) string {
	for i, partition := range partitions {
		inSync := nodeSet(partition.Replicas).where(e.before.Active)
		if len(inSync) == 0 || !slices.Equal(partition.ISR, inSync) || partition.Leader != inSync[0] ||
			manual != nil && (!slices.Equal(partition.Replicas, manual[i]) || !isTopicPinned(e.after, name)) {
			return fmt.Sprintf("a new partition of %s is %+v; the requested replicas are %v", name, *partition, manual)
		}
	}
	if manual != nil {
		return ""
	}
	return e.placement(partitions, factor)
}

func (e effect) topicsAsRequested(req *kmsg.CreateTopicsRequest, resp *kmsg.CreateTopicsResponse) string {
	for _, want := range req.Topics {
		i := slices.IndexFunc(resp.Topics, func(result kmsg.CreateTopicsResponseTopic) bool { return result.Topic == want.Topic })
		if i < 0 {
			return fmt.Sprintf("topic %s has no result", want.Topic)
		}
		if defect := e.topicAsRequested(&want, resp.Topics[i].ErrorCode, req.ValidateOnly); defect != "" {
			return defect
		}
	}
	return ""
}

func (e effect) topicAsRequested(want *kmsg.CreateTopicsRequestTopic, code int16, validateOnly bool) string {
	count, factor, nodes := int(want.NumPartitions), int(want.ReplicationFactor), placeable(e.before)
	if count == -1 {
		count = int(e.settings.NumPartitions)
	}
	if factor == -1 {
		initial, _ := e.before.DefaultReplicationFactor(e.settings.Static, e.settings.ReplicationFactor)
		factor = int(initial)
	}
	var manual [][]int32
	if len(want.ReplicaAssignment) > 0 && code == 0 {
		count, manual = len(want.ReplicaAssignment), make([][]int32, len(want.ReplicaAssignment))
		for _, a := range want.ReplicaAssignment {
			manual[a.Partition] = a.Replicas
		}
	}
	switch {
	case code == kerr.TopicAlreadyExists.Code && e.before.Topic(want.Topic) == nil, code == kerr.InvalidPartitions.Code && count > 0,
		code == kerr.InvalidReplicationFactor.Code && factor > 0 && factor <= len(nodes) && slices.ContainsFunc(nodes, e.before.Active):
		return fmt.Sprintf("topic %s with %d partitions and %d replicas gets error code %d without a cause", want.Topic, count, factor, code)
	case code != 0 || validateOnly || restored.IsTopic(want) && e.before.Topic(want.Topic) != nil:
		return ""
	}
	configs, stored := map[string]string{}, map[string]string{}
	for _, c := range want.Configs {
		configs[c.Name] = *c.Value
	}
	if manual != nil {
		configs[config.PinnedTopic] = "true"
	}
	layers := config.Layers{Cluster: e.before.Config(allBrokers), Static: e.settings.Static}
	if configs[config.RemoteStorage] == "" && layers.TiersNewTopics() && !isInternalTopic(want.Topic) {
		configs[config.RemoteStorage] = "true"
	}
	_, grows := configs[config.ReplicationGoal]
	maps.Copy(stored, e.after.TopicConfig(want.Topic))
	partitions := e.after.Topic(want.Topic).Partitions
	if configs[minISRKey]+stored[config.ReplicationGoal] == "" && len(partitions[0].Replicas) == 2 && e.before.HasDefault(metadata.OneOfTwo) && !restored.IsTopic(want) {
		configs[minISRKey], configs[config.LoweredMinISR] = "1", "true"
	}
	delete(configs, restored.GuardKey)
	delete(configs, config.ReplicationGoal)
	delete(stored, config.ReplicationGoal)
	switch {
	case len(partitions) != count || !maps.Equal(configs, stored):
		return fmt.Sprintf("topic %s has %d partitions and the configs %v, want %d and %v", want.Topic, len(partitions), stored, count, configs)
	case grows:
		return ""
	}
	return e.newPartitions(want.Topic, partitions, factor, manual)
}

func (e effect) partitionsAsRequested(req *kmsg.CreatePartitionsRequest, resp *kmsg.CreatePartitionsResponse) string {
	for _, want := range req.Topics {
		i := slices.IndexFunc(resp.Topics, func(result kmsg.CreatePartitionsResponseTopic) bool { return result.Topic == want.Topic })
		if i < 0 {
			return fmt.Sprintf("topic %s has no result", want.Topic)
		}
		old, code := e.before.Topic(want.Topic), resp.Topics[i].ErrorCode
		increases := old != nil && int(want.Count) > len(old.Partitions)
		if code == 0 && !increases || code == kerr.InvalidPartitions.Code && increases || code == kerr.UnknownTopicOrPartition.Code && old != nil {
			return fmt.Sprintf("a count of %d for topic %s gets error code %d", want.Count, want.Topic, code)
		}
		if code != 0 || req.ValidateOnly {
			continue
		}
		var manual [][]int32
		for _, a := range want.Assignment {
			manual = append(manual, a.Replicas)
		}
		added := e.after.Topic(want.Topic).Partitions[len(old.Partitions):]
		if defect := e.newPartitions(want.Topic, added, len(targetOf(old.Partitions[0])), manual); defect != "" {
			return defect
		}
	}
	return ""
}

// deletionsAsRequested checks that exactly the topics that a request names once are deleted.
func (e effect) deletionsAsRequested(req *kmsg.DeleteTopicsRequest) string {
	times := map[*metadata.Topic]int{}
	for _, name := range req.TopicNames {
		times[e.before.Topic(name)]++
	}
	for _, want := range req.Topics {
		switch {
		case want.Topic == nil:
			times[e.before.TopicByID(want.TopicID)]++
		case want.TopicID == [16]byte{}:
			times[e.before.Topic(*want.Topic)]++
		default:
			times[e.before.Topic(*want.Topic)] += 2 // it is invalid to send both
		}
	}
	for topic := range e.before.AllTopics() {
		if deleted := e.after.TopicByID(topic.ID) == nil; deleted != (times[topic] == 1 && !config.IsProtected(e.before.TopicConfig(topic.Name))) {
			return fmt.Sprintf("topic %s is named %d times; deleted: %t", topic.Name, times[topic], deleted)
		}
	}
	return ""
}

func (e effect) elections(req *kmsg.ElectLeadersRequest, resp *kmsg.ElectLeadersResponse) string {
	if resp.ErrorCode != 0 {
		return ""
	}
	codes, times := map[*metadata.Partition]int16{}, map[*metadata.Partition]int{}
	for _, topic := range req.Topics {
		for _, index := range topic.Partitions {
			times[e.before.Topic(topic.Topic).Partition(index)]++
		}
	}
	for _, topic := range resp.Topics {
		for _, result := range topic.Partitions {
			codes[e.before.Topic(topic.Topic).Partition(result.Partition)] = result.ErrorCode
		}
	}
	return e.everyPartition(fmt.Sprintf("an election of type %d", req.ElectionType), func(c partitionEffect) bool {
		code, listed := codes[c.old]
		preferred := c.old.Replicas[0]
		needed := c.old.Leader == metadata.NoLeader || req.ElectionType == electionPreferred && c.old.Leader != preferred
		switch {
		case times[c.old] > 1:
			return true
		case times[c.old] == 0 && (req.Topics != nil || !needed):
			return !listed && c.unchanged()
		case req.ElectionType == electionPreferred && e.canPrefer(c) && !c.old.Reassigning() && c.next.Leader != preferred:
			return false
		}
		return listed && (code == kerr.ElectionNotNeeded.Code) != needed && (code != 0) == c.unchanged()
	})
}

// directoryReports checks the effect of a node's reports of full, damaged, lost and healthy replicas.
func (e effect) directoryReports(req *kmsg.AssignReplicasToDirsRequest, resp *kmsg.AssignReplicasToDirsResponse) string {
	node, reports := req.BrokerID, map[*metadata.Partition][]metadata.UUID{}
	if e.isCurrent(node, req.BrokerEpoch) != (resp.ErrorCode == 0) {
		return fmt.Sprintf("error code %d for epoch %d of %+v", resp.ErrorCode, req.BrokerEpoch, e.before.Brokers[node])
	}
	for _, directory := range req.Directories {
		for _, topic := range directory.Topics {
			for _, each := range topic.Partitions {
				old := e.before.TopicByID(topic.TopicID).Partition(each.Partition)
				reports[old] = append(reports[old], directory.ID)
			}
		}
	}
	layers := config.Layers{Cluster: e.before.Config(allBrokers), Static: e.settings.Static}
	return e.everyPartition(fmt.Sprintf("a report from node %d", node), func(c partitionEffect) bool {
		switch {
		case resp.ErrorCode != 0 || len(reports[c.old]) == 0 || !slices.Contains(c.old.Replicas, node):
			return c.unchanged()
		case len(reports[c.old]) > 1 || c.old.Leader == metadata.NoLeader || c.old.Reassigning() || !e.before.Active(c.old.Leader):
			return true
		}
		directory, others := reports[c.old][0], nodeSet(c.old.ISR).minus(nodeSet{node})
		switch {
		case directory == LostDirectory:
			return e.keepsOthersInSync(c, node)
		case directory != FullDirectory && directory != DamagedDirectory, directory == DamagedDirectory && c.old.Leader != node:
			return c.unchanged()
		case c.old.Leader == node:
			yields := !e.canLead(c, node) && slices.ContainsFunc(others, func(other int32) bool { return e.canLead(c, other) })
			return (c.next.Leader != node) == yields && slices.Equal(c.next.ISR, c.old.ISR)
		case len(others) >= min(int(layers.Topic(e.before.TopicConfig(c.topic.Name)).MinInsyncReplicas), len(c.old.Replicas)):
			return others.equals(c.next.ISR) && c.next.LeaderEpoch == c.old.LeaderEpoch
		}
		return nodeSet(c.old.ISR).equals(c.next.ISR)
	})
}

// reassignmentResults checks which reassignments are accepted, and the pins that they leave.
func (e effect) reassignmentResults(req *kmsg.AlterPartitionAssignmentsRequest, resp *kmsg.AlterPartitionAssignmentsResponse) string {
	brokers := nodeSet(slices.Collect(maps.Keys(e.before.Brokers))).where(func(node int32) bool { return e.before.Brokers[node].Serves() })
	seen, manual, other := map[*metadata.Partition]bool{}, map[string]bool{}, false
	for i, topic := range req.Topics {
		for j, want := range topic.Partitions {
			old, code := e.before.Topic(topic.Topic).Partition(want.Partition), resp.Topics[i].Partitions[j].ErrorCode
			var correct bool
			switch {
			case old == nil:
				correct = code == kerr.UnknownTopicOrPartition.Code
			case seen[old]:
				return ""
			case want.Replicas == nil:
				correct = old.Reassigning() != (code == kerr.NoReassignmentInProgress.Code)
			default:
				keepsFactor := req.AllowReplicationFactorChange || len(want.Replicas) == len(targetOf(old))
				correct = (code == 0) == (len(want.Replicas) > 0 && isSetWithin(want.Replicas, brokers) && keepsFactor)
			}
			if _, hasGoal := e.after.TopicConfig(topic.Topic)[config.ReplicationGoal]; !correct || code == 0 && hasGoal {
				return fmt.Sprintf("the target %v of %s-%d (%+v) gets error code %d; the topic has a goal: %t", want.Replicas, topic.Topic, want.Partition, old, code, hasGoal)
			}
			if seen[old] = true; code == 0 && want.Replicas != nil && !isPlanned(&topic) {
				manual[topic.Topic] = true
			} else if code == 0 {
				other = true
			}
		}
	}
	for topic := range e.before.AllTopics() {
		if pinned := isTopicPinned(e.after, topic.Name); pinned != (manual[topic.Name] || isTopicPinned(e.before, topic.Name)) {
			return fmt.Sprintf("topic %s is pinned: %t; it was reassigned manually: %t", topic.Name, pinned, manual[topic.Name])
		}
	}
	if len(manual) > 0 && other {
		return "" // the images don't show which moves a node's gain comes from
	}
	return e.nodePins(brokers, len(manual) > 0)
}

// nodePins checks the pinned nodes after reassignments that were all manual, or all not.
func (e effect) nodePins(brokers nodeSet, manual bool) string {
	gains, counts, total := map[int32]int{}, map[int32]int{}, 0
	for topic := range e.after.AllTopics() {
		for index, partition := range topic.Partitions {
			for _, node := range targetOf(partition) {
				gains[node], counts[node], total = gains[node]+1, counts[node]+1, total+1
			}
			for _, node := range targetOf(e.before.TopicByID(topic.ID).Partitions[index]) {
				gains[node]--
			}
		}
	}
	for _, node := range slices.Sorted(slices.Values(brokers)) {
		want := gains[node] <= 0 && slices.Contains(pinnedNodes(e.before), node) || manual && gains[node] < 0 && counts[node] < max(total/len(brokers), 1)
		if slices.Contains(pinnedNodes(e.after), node) != want {
			return fmt.Sprintf("node %d gains %d replicas and has %d of %d, and the pinned nodes are %v", node, gains[node], counts[node], total, pinnedNodes(e.after))
		}
	}
	return ""
}

func (e effect) listedReassignments(req *kmsg.ListPartitionReassignmentsRequest, resp *kmsg.ListPartitionReassignmentsResponse) string {
	requested, listed := map[*metadata.Partition]bool{}, map[*metadata.Partition]*kmsg.ListPartitionReassignmentsResponseTopicPartition{}
	for _, topic := range req.Topics {
		for _, index := range topic.Partitions {
			requested[e.before.Topic(topic.Topic).Partition(index)] = true
		}
	}
	for _, topic := range resp.Topics {
		for _, each := range topic.Partitions {
			listed[e.before.Topic(topic.Topic).Partition(each.Partition)] = &each
		}
	}
	return e.everyPartition("the list is wrong for a request that", func(c partitionEffect) bool {
		got := listed[c.old]
		if len(req.Topics) > 0 && !requested[c.old] || len(c.old.Adding)+len(c.old.Removing) == 0 {
			return got == nil
		}
		return got != nil && slices.Equal(got.Replicas, c.old.Replicas) && slices.Equal(got.AddingReplicas, c.old.Adding) && slices.Equal(got.RemovingReplicas, c.old.Removing)
	})
}
