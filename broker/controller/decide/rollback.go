package decide

import (
	"slices"

	"odradek/broker/metadata"
)

// Floor holds lower bounds for new leader epochs and producer IDs after a rollback of the metadata.
// The lost metadata may have assigned values below these bounds, and logs and clients still hold
// them. They must not be assigned again: replicas would confuse the records of two leaders with the
// same epoch, and leaders would confuse the batches of two producers with the same ID.
type Floor struct {
	// LeaderEpoch and ProducerID are the smallest values that are certainly unused.
	LeaderEpoch int32 `json:"leader_epoch"`
	ProducerID  int64 `json:"producer_id"`
}

// producerIDFloorMax caps Floor.ProducerID, so that new producer IDs stay below the range that is
// reserved for mirrored producers (commitlog.ForeignProducers).
const producerIDFloorMax = 1<<40 - 1<<34

// FloorOf returns the floor above all leader epochs and producer IDs in an image.
func FloorOf(image *metadata.Image) Floor {
	floor := Floor{ProducerID: image.NextProducerID}
	for topic := range image.AllTopics() {
		for _, partition := range topic.Partitions {
			floor.LeaderEpoch = max(floor.LeaderEpoch, partition.LeaderEpoch+1)
		}
	}
	return floor
}

// Max returns the field-wise maximum of f and other.
func (f Floor) Max(other Floor) Floor {
	return Floor{max(f.LeaderEpoch, other.LeaderEpoch), max(f.ProducerID, other.ProducerID)}
}

// RaiseTo raises the leader epochs of all partitions and the next producer ID to a floor. It also
// records the floor of the epochs, because they may have been assigned again before it was known.
func (p *Plan) RaiseTo(floor Floor) {
	defer p.expect(raisedTo(floor))()
	if next := min(floor.ProducerID, producerIDFloorMax); next > p.Image().NextProducerID {
		p.add(&metadata.ProducerIDsRecord{Next: next})
	}
	epoch := min(floor.LeaderEpoch, leaderEpochMax)
	p.RecordFloor(metadata.AllNodes, floor)
	for topic := range p.Image().AllTopics() {
		for index, partition := range topic.Partitions {
			if partition.LeaderEpoch < epoch {
				next := *partition
				next.LeaderEpoch, next.PartitionEpoch = epoch, next.PartitionEpoch+1
				p.setPartition(topic, int32(index), &next, p.lastInSync(topic, int32(index), partition))
			}
		}
	}
}

// RecordFloor records the floor of the metadata that a node has given up.
func (p *Plan) RecordFloor(node int32, floor Floor) {
	if epoch := min(floor.LeaderEpoch, leaderEpochMax); epoch > p.Image().LeaderEpochFloor(node) {
		p.add(metadata.LeaderEpochFloorRecord(node, epoch))
	}
}

// noteElected is called with the report of a partition's new leader, or nil if it has none.
func (p *Plan) noteElected(log *ReplicaLog) {
	if log != nil && log.UnknownHistory && log.EndOffset > 0 {
		epoch := max(log.LeaderEpoch, min(log.LatestEpoch, leaderEpochMax)+1)
		p.unknownFloor = p.unknownFloor.Max(Floor{LeaderEpoch: epoch})
	}
}

// RaiseAboveUnknownLogs must follow the plan's last election. A new leader whose node lost its metadata
// may have reused epochs without being able to report a floor. This raises one for it, so that its
// followers compare their records.
func (p *Plan) RaiseAboveUnknownLogs() {
	if p.unknownFloor != (Floor{}) {
		p.RaiseTo(p.unknownFloor)
	}
}

// mayBeOfLostHistory reports whether a node's log may end with records that were written under
// metadata which the quorum has lost. A partition below the floor was created after the loss.
func mayBeOfLostHistory(image *metadata.Image, node int32, log *ReplicaLog) bool {
	floor := image.LeaderEpochFloor(node)
	return log.UnknownHistory || floor > 0 && log.LastEpoch() < floor && floor <= log.LeaderEpoch
}

// lostElectionsMax is the number of leader epochs that DistrustISRs skips. It is an assumed upper
// bound on the elections per partition that a metadata rollback has lost.
const lostElectionsMax = 1000

// DistrustISRs clears the leader, ISR and ELR of every partition. It is called when the metadata is
// older than the partition logs, as after a restore from a backup. An ISR may then list replicas
// that have since fallen behind, even without knowing it, and any replica may have been the leader.
//
// Each partition later gets a leader by comparing the logs of all replicas (see recovery.go). Its
// leader epoch skips ahead, past any epoch that the lost metadata may have used.
func (p *Plan) DistrustISRs() { p.DistrustISRsOf(everyISR) }

func everyISR(metadata.UUID, int32, *metadata.Partition) bool { return true }

// DistrustISRsOf is like DistrustISRs for the selected partitions.
func (p *Plan) DistrustISRsOf(selected func(topicID metadata.UUID, index int32, partition *metadata.Partition) bool) {
	defer p.expect(distrusted(selected))()
	p.distrustKept()
	for topic := range p.Image().AllTopics() {
		for index, partition := range topic.Partitions {
			if !selected(topic.ID, int32(index), partition) {
				continue
			}
			next := *partition
			if next.Leader != metadata.NoLeader {
				next.LastKnownLeader = next.Leader
			} else if len(next.ELR) > 0 {
				registered := slices.IndexFunc(next.ELR, func(node int32) bool { return p.Image().Brokers[node] != nil })
				next.LastKnownLeader = next.ELR[max(registered, 0)]
			}
			next.Leader, next.ISR, next.ELR = metadata.NoLeader, nil, nil
			next.LeaderEpoch, next.PartitionEpoch = max(next.LeaderEpoch, min(next.LeaderEpoch, leaderEpochMax)+lostElectionsMax), next.PartitionEpoch+1
			p.setPartition(topic, int32(index), &next, next.Replicas)
		}
	}
}

// Abandon unregisters a node whose disk is presumed lost. Unlike UnregisterBroker, it keeps the
// node ID in the voter list, for the node's replacement.
func (p *Plan) Abandon(id int32) {
	if broker := p.Image().Brokers[id]; broker != nil {
		p.add(&metadata.RemoveBrokerRecord{ID: id, Epoch: broker.Epoch})
		p.leave(id, departure{})
	}
}

// StartBranch makes the plan's batch start a new branch of the metadata history. Branches let nodes
// detect a rollback of the metadata (see package metadata, history.go).
func (p *Plan) StartBranch() {
	for _, record := range p.base.StartBranch(metadata.FormatID(p.newUUID())) {
		p.add(record)
	}
}
