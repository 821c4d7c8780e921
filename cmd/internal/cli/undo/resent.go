package undo

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/protocol/changes"
	"odradek/broker/record"
)

// A deletion fails the writes that are waiting, although the deleted topic may have them, and their
// producers send them to a later topic of that name. The append omits such a retry. Equal contents alone
// would prove nothing, because a producer may send the same record twice. But each omitted record has its
// own twin in an earlier topic that was never acknowledged, so every acknowledgement keeps a record.

// doubtOffsets is how many of a partition's last records may be failed writes if its former leader is down.
const doubtOffsets = 10_000

// earlierTopic is a topic that had the name before an append's source: the target, or an older source.
type earlierTopic struct {
	id, name string
	// starts and ends delimit the records that producers have written to it. They are nil if it is deleted.
	starts, ends []int64
}

// failedRecords holds what is known about the failed writes that no twin has been found for.
type failedRecords struct {
	// partitions holds the partition of each such record, by its fingerprint.
	partitions map[uint64][]int32
	// doubts explains, by fingerprint, why a record can't be told from an acknowledged one.
	doubts map[uint64]string
}

// findResent returns the records of the source that repeat a failed write. It goes through all topics in
// their order, so that a failed write explains only one record, whichever sources remain to be appended.
func (f *retryFilter) findResent(ctx context.Context, source earlierTopic) (resent map[position]bool, err error) {
	failed := failedRecords{map[uint64][]int32{}, map[uint64]string{}}
	for _, t := range f.earlier {
		if _, err := f.takeTwins(ctx, t.earlierTopic, failed); err != nil {
			return nil, err
		}
		if err := f.addFailed(ctx, t.earlierTopic, failed); err != nil {
			return nil, err
		}
	}
	if resent, err = f.takeTwins(ctx, source, failed); err != nil || len(failed.doubts) == 0 {
		return resent, err
	}
	doubt := ""
	err = f.scanHead(ctx, source, f.isRetry, func(at position, r *kgo.Record) {
		if reason := failed.doubts[fingerprint(r, true)]; reason != "" && !resent[at] {
			doubt = fmt.Sprintf("The record at offset %d of partition %d of %s equals an earlier one, and is appended although it may be a retry: %s.", at.offset, at.index, source.name, reason)
		}
	})
	if doubt != "" {
		f.addRecordConflict("%s", doubt)
	}
	return resent, err
}

// takeTwins returns one equal record of a topic for each failed one that has any, which it removes.
func (f *retryFilter) takeTwins(ctx context.Context, t earlierTopic, failed failedRecords) (map[position]bool, error) {
	if len(failed.partitions) == 0 {
		return nil, nil
	}
	twins, taken := map[uint64][]position{}, map[position]bool{}
	err := f.scanHead(ctx, t, nil, func(at position, r *kgo.Record) {
		if hash := fingerprint(r, true); failed.partitions[hash] != nil {
			twins[hash] = append(twins[hash], at)
		}
	})
	for hash, found := range twins {
		if failed.partitions[hash] = matchTwins(failed.partitions[hash], found, taken); len(failed.partitions[hash]) == 0 {
			delete(failed.partitions, hash)
		}
	}
	return taken, err
}

// matchTwins adds one twin to taken for each of the equal records that have failed in the partitions, and
// returns the partitions for which none is left. A retry may go to another partition. The same one comes
// first, because retryFilter.isRetry may skip that twin.
func matchTwins(partitions []int32, twins []position, taken map[position]bool) (unmatched []int32) {
	for _, index := range partitions {
		if at := slices.IndexFunc(twins, func(p position) bool { return p.index == index }); at >= 0 {
			taken[twins[at]] = true
			twins = slices.Delete(twins, at, at+1)
		} else {
			unmatched = append(unmatched, index)
		}
	}
	elsewhere := min(len(unmatched), len(twins))
	for _, twin := range twins[:elsewhere] {
		taken[twin] = true
	}
	return unmatched[elsewhere:]
}

// addFailed adds the failed records that a topic has. It leaves out transactions, which may have been aborted.
func (f *retryFilter) addFailed(ctx context.Context, t earlierTopic, failed failedRecords) error {
	byNode, err := changes.CallAll[changes.Destination](ctx, f.client, changes.OpDestination, changes.Target{TopicID: t.id, Name: t.name})
	if err != nil {
		return err
	}
	byPartition, absent := map[int32][]changes.FailedWrite{}, map[int32]int32{}
	for _, d := range byNode {
		for _, w := range d.FailedWrites {
			byPartition[w.Partition] = append(byPartition[w.Partition], w)
		}
		for index, leader := range d.LastLeaders {
			if _, responded := byNode[leader]; leader >= 0 && !responded {
				absent[int32(index)] = leader
			}
		}
	}
	if t.ends == nil {
		if len(failed.partitions)+len(byPartition)+len(absent) > 0 {
			f.addRecordConflict("Records of %s that a producer has retried may be appended twice, because the older topic %s is deleted.", f.source.currentName(), t.name)
		}
		clear(failed.partitions) // That topic may have had their twins.
		return nil
	}
	for index := range int32(len(t.ends)) {
		writes, from := byPartition[index], t.ends[index]
		leader, unknown := absent[index]
		if unknown {
			from -= doubtOffsets
		}
		for _, w := range writes {
			from = min(from, w.FirstOffset)
		}
		r := reader{topic: t.name, index: index, next: max(from, t.starts[index]), end: t.ends[index], uncommitted: true}
		// Under another leader epoch, an offset holds another write.
		r.skips = func(_ context.Context, _ int32, batch record.Batch) (bool, error) {
			return batch.IsTransactional() || !unknown && !slices.ContainsFunc(writes, func(w changes.FailedWrite) bool {
				return w.LeaderEpoch == batch.PartitionLeaderEpoch() && w.FirstOffset <= batch.BaseOffset() && batch.BaseOffset() <= w.LastOffset
			}), nil
		}
		err := f.scanProduced(ctx, r, func(_ position, each *kgo.Record) {
			switch hash := fingerprint(each, true); {
			case unknown:
				failed.doubts[hash] = fmt.Sprintf("only node %d knows, which was the leader at the deletion, and does not respond", leader)
			case each.Timestamp.UnixMilli() == record.NoTimestamp:
				failed.doubts[hash] = "without a timestamp, a retry looks like a key's return to that value"
			default:
				failed.partitions[hash] = append(failed.partitions[hash], index)
			}
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// scanHead visits the first records of each of a topic's partitions, among which the retries are.
func (f *retryFilter) scanHead(ctx context.Context, t earlierTopic, skips batchFilter, visit func(position, *kgo.Record)) error {
	for index, start := range t.starts {
		r := reader{topic: t.name, index: int32(index), next: start, end: min(t.ends[index], start+retrySearchOffsets), skips: skips}
		if err := f.scanProduced(ctx, r, visit); err != nil {
			return err
		}
	}
	return nil
}

// scanProduced visits a reader's records, with the timestamps that their producers gave them.
func (f *retryFilter) scanProduced(ctx context.Context, r reader, visit func(position, *kgo.Record)) error {
	r.client, r.fetchBytes, r.producerTimestamps = f.client, chunkBytes, true
	for r.next < r.end {
		if err := r.advance(ctx); err != nil {
			return err
		}
		for _, each := range r.records {
			visit(position{r.index, each.Offset}, each)
		}
	}
	return nil
}
