package replica

import (
	"cmp"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/invariant"
	"odradek/broker/record"
)

// This file compares what a node writes to checkpoints, or sends to the controller and to repairing
// replicas, with its source. All of it needs invariant.Expensive.

// verifyCheckpoint verifies that the content of a checkpoint file decodes to its entries. Otherwise
// the next start would silently ignore the file.
func verifyCheckpoint(content []byte, entries []checkpointEntry) error {
	if !invariant.Expensive() {
		return nil
	}
	stored, err := parseCheckpoint(content)
	if err != nil || len(stored) != len(entries) || slices.ContainsFunc(entries, func(e checkpointEntry) bool { return stored[e.partitionName] != e.offset }) {
		return invariant.Violated("replica/checkpoint-encoding", "%v decodes to %v, with error %v", entries, stored, err)
	}
	return nil
}

// verifyLosses verifies that a request reports each event once, and as a loss only if it is one.
func (s *lossSender) verifyLosses(req *kmsg.AssignReplicasToDirsRequest, batch []lossEvent) error {
	if !invariant.Expensive() {
		return nil
	}
	type report struct {
		partitionKey
		lost bool
	}
	surplus := map[report]int{}
	for _, each := range batch {
		surplus[report{each.partition.key(), each.lost}]--
	}
	for _, directory := range req.Directories {
		for _, topic := range directory.Topics {
			for _, each := range topic.Partitions {
				surplus[report{partitionKey{topic.TopicID, each.Partition}, directory.ID == LostDirectory}]++
			}
		}
	}
	for _, n := range surplus {
		if n != 0 || req.BrokerID != s.manager.cfg.NodeID {
			return invariant.Violated("replica/loss-is-reported", "%+v differs from the events by %v", *req, surplus)
		}
	}
	return nil
}

// noteCopied records a batch of a copy for verifyCoverage.
func (r *rangeCopy) noteCopied(batch record.Batch) {
	if invariant.Expensive() {
		r.copied = append(r.copied, offsetRange{batch.BaseOffset(), batch.NextOffset()})
	}
}

// verifyCoverage verifies that the copied batches and the lost ranges are disjoint and within the
// damage. Unless the log may have gaps, they must cover it from offset first on.
func (r *rangeCopy) verifyCoverage(first int64, lost []offsetRange) error {
	if !invariant.Expensive() {
		return nil
	}
	ranges := slices.Concat(r.copied, lost)
	slices.SortFunc(ranges, func(a, b offsetRange) int { return cmp.Compare(a.start, b.start) })
	next, valid := r.damage.StartOffset, true
	for _, each := range ranges {
		valid = valid && each.start >= next && each.start < each.end && (r.gaps || each.start <= max(next, first))
		next = each.end
	}
	if !valid || next > r.damage.EndOffset || !r.gaps && max(next, first) < r.damage.EndOffset {
		return invariant.Violated("replica/repair-covers-damage", "%+v from offset %d has the copies %v and the losses %v", r.damage, first, r.copied, lost)
	}
	return nil
}
