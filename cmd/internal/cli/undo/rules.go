package undo

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/config"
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
type targetRules struct {
	needsKeys                  bool
	messageBytes, segmentBytes int64
	// compresses is set if the leader compresses each batch, which may enlarge it.
	compresses        bool
	beforeMs, afterMs int64
}

// readRules sets a.rules, and fails if the target would reject any record, regardless of its contents.
func (a *appender) readRules(ctx context.Context, partitions []kmsg.MetadataResponseTopicPartition) error {
	topic := a.source.DisplacedFrom
	described, err := kadm.NewClient(a.client).DescribeTopicConfigs(ctx, topic)
	resource, missing := described.On(topic, nil)
	if err := cmp.Or(err, missing, resource.Err); err != nil {
		return fmt.Errorf("read the settings of %s: %w", topic, err)
	}
	settings := map[string]string{}
	for _, c := range resource.Configs {
		settings[c.Key] = c.MaybeValue()
	}
	number := func(key string) int64 {
		n, failure := strconv.ParseInt(settings[key], 10, 64)
		if failure != nil {
			err = fmt.Errorf("read %s of %s: %w", key, topic, failure)
		}
		return n
	}
	a.rules = targetRules{
		needsKeys: strings.Contains(settings["cleanup.policy"], "compact"), messageBytes: number("max.message.bytes"), segmentBytes: number("segment.bytes"),
		compresses: settings["compression.type"] != "producer" && settings["compression.type"] != "uncompressed", beforeMs: math.MaxInt64, afterMs: math.MaxInt64,
	}
	if settings["message.timestamp.type"] != "LogAppendTime" {
		a.rules.beforeMs, a.rules.afterMs = number(timestampBeforeKey), number(timestampAfterKey)
	}
	inSyncMin := int(number(remote.MinISRKey))
	if err != nil {
		return err
	}
	a.batchLimits.Store(topic, int32(a.rules.batchBytesMax()))
	if settings[config.MirrorSource] != "" {
		return fmt.Errorf("%s is a mirror topic, which takes records only from its mirror; first run odradek mirror promote", topic)
	}
	for _, p := range partitions {
		if len(p.ISR) < min(inSyncMin, len(p.Replicas)) {
			return remote.Reword(remote.ErrNoLeader, fmt.Sprintf("%s-%d has fewer in-sync replicas than min.insync.replicas; odradek doctor shows why", topic, p.Partition))
		}
	}
	if a.rules.needsKeys {
		addf(&a.Conflicts, "%s is compacted. If a key was written after the replacement, compaction deletes that value in favour of the appended, older one. "+
			"Records without a key get an empty one, so only the last of them remains.", topic)
	}
	for _, key := range []string{config.KeySchemaValidation, config.ValueSchemaValidation} {
		if strings.EqualFold(settings[key], "true") {
			addf(&a.Conflicts, "%s validates schemas, which can't be checked in advance, so the append would stop at a record without a registered schema. "+
				"To admit all records, first run: odradek config alter --topic %[1]s --add-config %s=false", topic, key)
		}
	}
	return nil
}

// batchBytesMax returns the size of the largest uncompressed batch that the topic certainly accepts.
func (t *targetRules) batchBytesMax() int64 {
	limit := min(t.messageBytes, t.segmentBytes)
	if t.compresses {
		limit -= limit/64 + 64 // more than any codec's framing
	}
	return limit
}

// check returns why the topic would reject a record, if it would, and a setting that admits it.
func (t *targetRules) check(r *kgo.Record, now time.Time) (problem, setting string) {
	size, ageMs := batchBytes(r), now.UnixMilli()-r.Timestamp.UnixMilli()
	switch {
	case size > t.batchBytesMax():
		return "too large without compression", fmt.Sprintf("max.message.bytes=%d,segment.bytes=%d", max(2*size, t.messageBytes), max(2*size, t.segmentBytes))
	case r.Timestamp.UnixMilli() == record.NoTimestamp:
	case t.beforeMs < math.MaxInt64 && ageMs > t.beforeMs-min(t.beforeMs/4, ageMarginMs):
		return fmt.Sprintf("too old for %s=%d, or soon will be", timestampBeforeKey, t.beforeMs), fmt.Sprint(timestampBeforeKey, "=", int64(math.MaxInt64))
	case -ageMs > t.afterMs:
		return fmt.Sprintf("too far in the future for %s=%d", timestampAfterKey, t.afterMs), fmt.Sprint(timestampAfterKey, "=", int64(math.MaxInt64))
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
