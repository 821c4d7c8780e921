package coord

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/record"
)

// ReplayUntil replays the records that the shard of a key has written up to a time, which must be in
// the past, into another machine. It costs at most as much as loading the shard. complete is false if
// compaction has removed any of those records. Since it removes a key's oldest records first, the
// machine may then lack a key, but has no wrong value.
func (r *Runtime[M]) ReplayUntil(ctx context.Context, key string, untilMs int64, into Machine) (complete bool, err error) {
	r.mu.RLock()
	s := r.shards[PartitionFor(key, max(r.partitionCount, 1))]
	r.mu.RUnlock()
	if s == nil {
		return false, kerr.NotCoordinator
	}
	partition, err := r.cfg.Partition(s.topicID, s.index)
	if err != nil {
		return false, err
	}
	var records, end int64
	_, _, err = s.replayLog(partition, into, nil, func(batch record.Batch) bool {
		if batch.MaxTimestamp() > untilMs || ctx.Err() != nil {
			end = batch.BaseOffset()
			return true
		}
		records, end = records+int64(batch.NumRecords()), batch.NextOffset()
		return false
	})
	if err == nil {
		err = ctx.Err()
	}
	return records == end, err
}
