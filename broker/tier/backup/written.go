package backup

import (
	"context"
	"time"

	"odradek/broker/metadata"
	"odradek/broker/protocol/backuprpc"
)

// unknownEnd is the Partition.Written of a partition whose leader did not respond.
const unknownEnd = -1

// queryTimeout limits the wait for a query without which a backup is still useful, so that one
// unavailable partition or node hardly delays it.
const queryTimeout = 3 * time.Second

// writtenResult is the result of backuprpc.Written for a partition.
type writtenResult struct {
	HighWatermark int64 `json:"high_watermark"`
	failure
}

func (s *Service) localWritten(_ context.Context, keys []partitionKey) ([]writtenResult, error) {
	results := make([]writtenResult, len(keys))
	for i, key := range keys {
		leader, err := s.cfg.Leader(metadata.UUID(key.Topic), key.Index)
		if err == nil {
			_, results[i].HighWatermark, err = leader.Offsets()
		}
		if err != nil {
			results[i].Error = err.Error()
		}
	}
	return results, nil
}

// collectWritten reads the high watermarks of the clients' topics in img. It includes those that are
// not tiered, because they may be by the time of a restore.
func (s *Service) collectWritten(ctx context.Context, img *metadata.Image) map[partitionKey]writtenResult {
	var keys []partitionKey
	for topic := range img.AllTopics() {
		if holdsClientRecords(topic.Name) {
			keys = append(keys, keysOf(topic)...)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	return forLeaders(ctx, s, keys, func(ctx context.Context, node int32, keys []partitionKey) ([]writtenResult, error) {
		return call[[]writtenResult](ctx, s, node, backuprpc.Written, keys)
	}, func(err error) writtenResult { return writtenResult{failure: failure{err.Error()}} })
}

// addWritten sets Partition.Written. It stays 0 for a partition that was created after written was
// collected, and for one whose later upload of all records makes up for a failed query.
func (b *Backup) addWritten(written map[partitionKey]writtenResult, uploads map[partitionKey]uploadResult) {
	b.HasWritten = true
	for _, t := range b.Topics {
		for i := 0; i < len(t.Partitions) && !t.Deleted(); i++ {
			key := partitionKey{t.ID, int32(i)}
			upload, flushed := uploads[key]
			if result := written[key]; !result.failed() {
				t.Partitions[i].Written = result.HighWatermark
			} else if !flushed || upload.failed() || upload.Unstable > 0 {
				t.Partitions[i].Written = unknownEnd
			}
		}
	}
}
