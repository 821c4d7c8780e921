package decide

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/metadata"
)

// AlterPartitionReassignments starts or cancels partition reassignments (KIP-455). Each partition
// is handled independently.
//
// A reassignment needs no state outside the partition. The partition gets both the old and the new
// replicas. The change that adds the last new replica to the ISR also removes the old replicas (see
// partitionChange). So a reassignment survives controller failovers, and a failed node only delays
// it. A cancellation restores the original replicas, but may reorder them: the replicas that the
// reassignment would have kept come first.
//
// A reassignment may replace one that is in progress. Kafka then treats the replicas that the first
// reassignment added as original replicas, so a later cancellation keeps them. Here they still
// count as added. If the new target omits them, they are removed immediately, unless they may be needed
// for a repair. Then they count as original replicas, as in Kafka.
func (p *Plan) AlterPartitionReassignments(req *kmsg.AlterPartitionAssignmentsRequest) *kmsg.AlterPartitionAssignmentsResponse {
	resp := req.ResponseKind().(*kmsg.AlterPartitionAssignmentsResponse)
	resp.AllowReplicationFactorChange = req.AllowReplicationFactorChange
	manual, other := replicaGains{}, replicaGains{}
	for _, rt := range req.Topics {
		result := kmsg.NewAlterPartitionAssignmentsResponseTopic()
		result.Topic = rt.Topic
		for _, rp := range rt.Partitions {
			one := kmsg.NewAlterPartitionAssignmentsResponseTopicPartition()
			one.Partition = rp.Partition
			before := p.Image().Topic(rt.Topic).Partition(rp.Partition)
			f := p.reassign(rt.Topic, rp.Partition, rp.Replicas, req.AllowReplicationFactorChange)
			if f == nil {
				gains := other
				if rp.Replicas != nil && !isPlanned(&rt) {
					gains = manual
					p.pinTopic(rt.Topic)
				}
				gains.add(before, p.Image().Topic(rt.Topic).Partition(rp.Partition))
			}
			one.ErrorCode, one.ErrorMessage = f.wire()
			result.Partitions = append(result.Partitions, one)
		}
		resp.Topics = append(resp.Topics, result)
	}
	p.updateNodePins(manual, other)
	return resp
}

// reassign moves one partition to target. A nil target cancels the reassignment in progress.
func (p *Plan) reassign(name string, index int32, target []int32, anyFactor bool) *failure {
	topic := p.Image().Topic(name)
	if topic == nil {
		return failf(kerr.UnknownTopicOrPartition, "Unable to find a topic named %s.", name)
	}
	partition := topic.Partition(index)
	if partition == nil {
		return failf(kerr.UnknownTopicOrPartition, "Unable to find partition %s:%d.", name, index)
	}
	c := p.change(topic, partition)
	if target == nil {
		if f := cancel(c, topic, index); f != nil {
			return f
		}
	} else {
		if f := p.checkReplicas(target); f != nil {
			return f
		}
		if now := len(partition.Replicas) - len(partition.Removing); !anyFactor && len(target) != now {
			return failf(kerr.InvalidReplicationFactor, "The replication factor is changed from %d to %d", now, len(target))
		}
		retarget(c, target)
	}
	p.commit(topic, index, c)
	p.dropGoal(name)
	return nil
}

// cancel reverts a partition to the replicas that it had before its reassignment. The added
// replicas are marked for removal, and are removed immediately unless they may be needed for a repair.
//
// As in Kafka, the cancellation fails if only added replicas are in sync, unless unclean leader
// election is enabled. In that case it succeeds, but loses no records: the added replicas stay
// until the original replicas have caught up.
func cancel(c *partitionChange, topic *metadata.Topic, index int32) *failure {
	old := c.old
	if !old.Reassigning() {
		return failf(kerr.NoReassignmentInProgress, "No partition reassignment is in progress for %s:%d.", topic.Name, index)
	}
	complete := slices.Concat(old.ISR, old.ELR)
	if len(complete) > 0 && len(without(complete, old.Adding)) == 0 && c.election != electUnclean {
		return failf(kerr.InvalidReplicaAssignment, "Unable to revert partition assignment for %s:%d because it would require an unclean leader election.", topic.Name, index)
	}
	if len(old.ISR) == 0 && !slices.Contains(old.Adding, old.LastKnownLeader) && len(without(old.ELR, old.Adding)) == len(old.ELR) {
		// Remove the added replicas now. Without a leader, no ISR change would ever remove them. It
		// is safe, because none of them is in the ELR or is the last known leader.
		c.replicas, c.adding, c.removing = without(old.Replicas, old.Adding), nil, nil
		return nil
	}
	c.replicas = append(without(old.Replicas, old.Adding), old.Adding...)
	c.adding, c.removing = nil, old.Adding
	return nil
}

// retarget starts a reassignment to target, replacing any in progress.
func retarget(c *partitionChange, target []int32) {
	original := without(c.old.Replicas, c.old.Adding)
	abandoned := without(c.old.Adding, target)
	c.adding = without(target, original)
	c.removing = without(original, target)
	c.replicas = slices.Concat(target, c.removing)
	if c.mayServeRepair(abandoned) {
		c.removing = append(c.removing, abandoned...)
		c.replicas = append(c.replicas, abandoned...)
	}
}

// ListPartitionReassignments lists the reassignments in progress, for all partitions or the
// requested ones. Partitions that don't exist or are not being reassigned are omitted.
func (p *Plan) ListPartitionReassignments(req *kmsg.ListPartitionReassignmentsRequest) *kmsg.ListPartitionReassignmentsResponse {
	resp := req.ResponseKind().(*kmsg.ListPartitionReassignmentsResponse)
	if len(req.Topics) == 0 {
		for topic := range p.Image().AllTopics() {
			addReassignments(resp, topic, indexesOf(topic))
		}
	}
	for _, requested := range req.Topics {
		if topic := p.Image().Topic(requested.Topic); topic != nil {
			addReassignments(resp, topic, requested.Partitions)
		}
	}
	return resp
}

func addReassignments(resp *kmsg.ListPartitionReassignmentsResponse, topic *metadata.Topic, indexes []int32) {
	result := kmsg.NewListPartitionReassignmentsResponseTopic()
	result.Topic = topic.Name
	for _, index := range indexes {
		partition := topic.Partition(index)
		if partition == nil || !partition.Reassigning() {
			continue
		}
		one := kmsg.NewListPartitionReassignmentsResponseTopicPartition()
		one.Partition, one.Replicas = index, partition.Replicas
		one.AddingReplicas, one.RemovingReplicas = partition.Adding, partition.Removing
		result.Partitions = append(result.Partitions, one)
	}
	if len(result.Partitions) > 0 {
		resp.Topics = append(resp.Topics, result)
	}
}

func indexesOf(topic *metadata.Topic) []int32 {
	indexes := make([]int32, len(topic.Partitions))
	for i := range indexes {
		indexes[i] = int32(i)
	}
	return indexes
}
