package undo

import (
	"context"
	"fmt"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/protocol/changes"
	"odradek/broker/record"
	"odradek/cmd/internal/cli/remote"
)

const (
	timestampBeforeKey = "message.timestamp.before.max.ms"
	timestampAfterKey  = "message.timestamp.after.max.ms"
	// ageMarginMs is the most by which a record must be younger than the limit, because it ages while the
	// earlier ones are appended.
	ageMarginMs = 3_600_000
)

// targetRules holds what the settings of a topic require of the records that are appended to it.
type targetRules struct{ changes.Destination }

// describeTarget describes a topic that has the name, or would get it back.
func (u *undoer) describeTarget(ctx context.Context, id, name string) (targetRules, error) {
	d, err := changes.CallAny[changes.Destination](ctx, u.client, changes.OpDestination, changes.Target{TopicID: id, Name: name})
	return targetRules{d}, explainOldRelease(err)
}

// checkWritable fails if the topic would reject any record, regardless of its contents.
func (t *targetRules) checkWritable(topic string, partitions []kmsg.MetadataResponseTopicPartition) error {
	if t.Mirror {
		return fmt.Errorf("%s is a mirror topic, which takes records only from its mirror; first run odradek mirror promote", topic)
	}
	for _, p := range partitions {
		if len(p.ISR) < min(t.InSyncMin, len(p.Replicas)) {
			return remote.Reword(remote.ErrNoLeader, fmt.Sprintf("%s-%d has fewer in-sync replicas than min.insync.replicas; odradek doctor shows why", topic, p.Partition))
		}
	}
	return nil
}

// batchBytesMax returns the size of the largest uncompressed batch that the topic certainly accepts.
func (t *targetRules) batchBytesMax() int64 {
	limit := min(t.MessageBytes, t.SegmentBytes)
	if t.Compresses {
		limit -= limit/64 + 64 // more than any codec's framing
	}
	return limit
}

// check returns why the topic would reject a record, if it would, and a setting that admits it.
func (t *targetRules) check(r *kgo.Record, now time.Time) (problem, setting string) {
	size, ageMs := batchBytes(r), now.UnixMilli()-r.Timestamp.UnixMilli()
	switch {
	case size > t.batchBytesMax():
		return "too large without compression", fmt.Sprintf("max.message.bytes=%d,segment.bytes=%d", max(2*size, t.MessageBytes), max(2*size, t.SegmentBytes))
	case t.LogAppendTime, r.Timestamp.UnixMilli() == record.NoTimestamp:
	case t.BeforeMs < math.MaxInt64 && ageMs > t.BeforeMs-min(t.BeforeMs/4, ageMarginMs):
		return fmt.Sprintf("too old for %s=%d, or soon will be", timestampBeforeKey, t.BeforeMs), fmt.Sprint(timestampBeforeKey, "=", int64(math.MaxInt64))
	case -ageMs > t.AfterMs:
		return fmt.Sprintf("too far in the future for %s=%d", timestampAfterKey, t.AfterMs), fmt.Sprint(timestampAfterKey, "=", int64(math.MaxInt64))
	}
	return "", ""
}

// batchBytes returns an upper bound for the size of a batch with only this record.
func batchBytes(r *kgo.Record) int64 {
	const batchOverhead, headerOverhead = 100, 10
	size := batchOverhead + len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		size += headerOverhead + len(h.Key) + len(h.Value)
	}
	return int64(size)
}
