package decide

import (
	"slices"

	"odradek/broker/metadata"
)

// A partition's last in-sync replicas are the members of its latest ISR that could commit records,
// and any replica that has been in the ISR or ELR since. At least min.insync.replicas of them have
// had every committed record. The other replicas are stale, and an election does not need them.
//
// The ELR alone does not tell the two apart: a node leaves it after a power loss, although its disk
// may have the last copy of a record. So the controller records the stale replicas while the ISR is
// too small to commit. KIP-966 keeps the complement, as the last known ELR.
//
// Without such a record no replica is stale, which is always safe. That is the case after
// DistrustISRs, after a change by a controller of release 0.4.0 or earlier, and after the
// controller's configuration file has raised min.insync.replicas above the size of the ISR. It lasts
// until the ISR can commit again.

// canCommit reports whether a partition's ISR is large enough for the high watermark to advance.
func (p *Plan) canCommit(topic *metadata.Topic, partition *metadata.Partition) bool {
	return len(partition.ISR) == len(partition.Replicas) || len(partition.ISR) >= int(p.topicConfig(topic.Name).MinInsyncReplicas)
}

// lastInSync returns a partition's last in-sync replicas, or all replicas if those are unknown.
func (p *Plan) lastInSync(topic *metadata.Topic, index int32, partition *metadata.Partition) []int32 {
	if p.canCommit(topic, partition) {
		return slices.Concat(partition.ISR, partition.ELR)
	}
	return without(partition.Replicas, p.Image().StaleReplicas(topic.ID, index, partition.PartitionEpoch))
}

// setPartition adds the records for a partition's next state and its stale replicas. lastInSync
// lists the last in-sync replicas before this change.
func (p *Plan) setPartition(topic *metadata.Topic, index int32, next *metadata.Partition, lastInSync []int32) {
	p.add(&metadata.PartitionRecord{TopicID: topic.ID, Index: index, Partition: *next})
	p.recordStale(topic, index, next, lastInSync)
}

// preserveLastInSync is called before min.insync.replicas changes for a topic or the cluster, and the
// function that it returns afterwards. An ISR may then be too small to commit without having changed.
func (p *Plan) preserveLastInSync(resource metadata.ConfigResource) (record func()) {
	var topics []*metadata.Topic
	if resource == allBrokers {
		topics = slices.Collect(p.Image().AllTopics())
	} else if topic := p.Image().Topic(resource.Name); topic != nil && resource.Type == metadata.ResourceTopic {
		topics = append(topics, topic)
	}
	before := map[*metadata.Partition][]int32{}
	for _, topic := range topics {
		for index, partition := range topic.Partitions {
			before[partition] = p.lastInSync(topic, int32(index), partition)
		}
	}
	return func() {
		for _, topic := range topics {
			for index, partition := range topic.Partitions {
				p.recordStale(topic, int32(index), partition, before[partition])
			}
		}
	}
}

func (p *Plan) recordStale(topic *metadata.Topic, index int32, next *metadata.Partition, lastInSync []int32) {
	var stale []int32
	if !p.canCommit(topic, next) {
		stale = without(next.Replicas, slices.Concat(lastInSync, next.ISR, next.ELR))
	}
	if record := p.Image().StaleReplicasRecord(topic.ID, index, next.PartitionEpoch, stale); record != nil {
		p.add(record)
	}
}
