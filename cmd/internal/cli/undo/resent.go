package undo

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"odradek/broker/protocol/changes"
	"odradek/broker/record"
)

// findResent returns the records of the source that repeat a write which the deletion has failed, and
// which the target has nevertheless. Equal contents alone would prove nothing, because a producer may
// send the same record twice. But each omitted record has its own twin in the target that was never
// acknowledged, so every acknowledgement keeps a record.
func (a *appender) findResent(ctx context.Context, starts, ends map[int32]kadm.ListedOffset) (map[position]bool, error) {
	if a.target.LogAppendTime { // Without its timestamp, a retry looks like a key's later return to that value.
		return nil, nil
	}
	failed, err := a.readFailedWrites(ctx)
	if err != nil || len(failed) == 0 {
		return nil, err
	}
	twins := map[uint64][]position{}
	for index := range int32(len(ends)) {
		start := starts[index].Offset
		r := reader{client: a.client, topic: a.source.currentName(), index: index, next: start, end: min(ends[index].Offset, start+retrySearchOffsets), fetchBytes: chunkBytes}
		for r.next < r.end {
			if err := r.advance(ctx); err != nil {
				return nil, err
			}
			for _, each := range r.records {
				if hash := a.target.fingerprint(each); failed[hash] != nil {
					twins[hash] = append(twins[hash], position{index, each.Offset})
				}
			}
		}
	}
	resent := map[position]bool{}
	for hash, partitions := range failed {
		matchTwins(partitions, twins[hash], resent)
	}
	return resent, nil
}

// matchTwins adds one twin to resent for each of the equal records that have failed in the partitions. A
// retry may go to another partition. The same one comes first, because retryFilter.isRetry may skip that twin.
func matchTwins(partitions []int32, twins []position, resent map[position]bool) {
	unmatched := 0
	for _, index := range partitions {
		if at := slices.IndexFunc(twins, func(p position) bool { return p.index == index }); at >= 0 {
			resent[twins[at]] = true
			twins = slices.Delete(twins, at, at+1)
		} else {
			unmatched++
		}
	}
	for _, twin := range twins[:min(unmatched, len(twins))] {
		resent[twin] = true
	}
}

// readFailedWrites returns the partition of each failed record that the target has, by its fingerprint. It
// leaves out transactions, which may have been aborted.
func (a *appender) readFailedWrites(ctx context.Context) (map[uint64][]int32, error) {
	name := a.source.DisplacedFrom
	byNode, err := changes.CallAll[changes.Destination](ctx, a.client, changes.OpDestination, changes.Target{TopicID: a.claim.TargetID, Name: name})
	if err != nil {
		return nil, err
	}
	byPartition := map[int32][]changes.FailedWrite{}
	for _, d := range byNode {
		for _, w := range d.FailedWrites {
			byPartition[w.Partition] = append(byPartition[w.Partition], w)
		}
	}
	starts, ends, err := a.bounds(ctx, name)
	if err != nil {
		return nil, err
	}
	failed := map[uint64][]int32{}
	for index, writes := range byPartition {
		r := reader{client: a.client, topic: name, index: index, next: ends[index].Offset, fetchBytes: chunkBytes, uncommitted: true}
		for _, w := range writes {
			r.next, r.end = min(r.next, w.FirstOffset), max(r.end, w.LastOffset+1)
		}
		r.next, r.end = max(r.next, starts[index].Offset), min(r.end, ends[index].Offset)
		// Under another leader epoch, an offset holds another write.
		r.skips = func(_ context.Context, _ int32, batch record.Batch) (bool, error) {
			return batch.IsTransactional() || !slices.ContainsFunc(writes, func(w changes.FailedWrite) bool {
				return w.LeaderEpoch == batch.PartitionLeaderEpoch() && w.FirstOffset <= batch.BaseOffset() && batch.BaseOffset() <= w.LastOffset
			}), nil
		}
		for r.next < r.end {
			if err := r.advance(ctx); err != nil {
				return nil, err
			}
			for _, each := range r.records {
				hash := a.target.fingerprint(each)
				failed[hash] = append(failed[hash], index)
			}
		}
	}
	return failed, nil
}
