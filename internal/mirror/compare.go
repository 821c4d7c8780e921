package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/record"
	"odradek/internal/mirror/follow"
	"odradek/internal/mirror/transact"
)

// ErrDifferent means that a mirror does not have the records of its source.
var ErrDifferent = transact.ErrDifferent

// compareTries is how many times the comparison of a partition is attempted. An attempt fails if
// retention deletes records while they are being read.
const compareTries = 3

// largeOffsets is the number of offsets above which a compacted partition counts as large. Large
// partitions are compared one at a time, because a comparison holds all keys in memory.
const largeOffsets = 500_000

// CompareTopics compares the records of the given topics in both clusters, and returns the number
// of records compared. The topics must not be written to during the call. If the logs are not
// equivalent, the error wraps ErrDifferent.
func (l *Link) CompareTopics(ctx context.Context, topics []string) (records int64, err error) {
	return l.compareTopics(ctx, topics, false, new(atomic.Int64))
}

// compareTopics implements CompareTopics. If acceptTrimmed is set, it is not an error that the
// target has deleted its oldest records. done is incremented for each compared partition.
func (l *Link) compareTopics(ctx context.Context, topics []string, acceptTrimmed bool, done *atomic.Int64) (records int64, err error) {
	offsets, err := l.readOffsets(ctx, topics)
	if err != nil {
		return 0, err
	}
	settings, err := describeSettings(ctx, l.sourceClient, topics)
	if err != nil {
		return 0, fmt.Errorf("source: %w", err)
	}
	var partitions []partitionOffsets
	for _, t := range offsets {
		if _, err := settings.of(t.name); err != nil {
			return records, fmt.Errorf("source: topic %s: %w", t.name, err)
		}
		if t.state == stateMissing || t.state == stateRecreated {
			return records, fmt.Errorf("%w: the state of topic %s is %q", ErrDifferent, t.name, t.state)
		}
		partitions = append(partitions, t.partitions...)
	}
	var total atomic.Int64
	var large sync.Mutex
	err = inParallel(ctx, len(partitions), func(ctx context.Context, i int) error {
		p := partitions[i]
		configs := settings[p.Topic].Configs
		if isCompacted(configs) && p.source.End-p.source.Start > largeOffsets {
			large.Lock()
			defer large.Unlock()
		}
		compared, err := l.comparePartition(ctx, p, configs, acceptTrimmed)
		for try := 1; try < compareTries && errors.Is(err, kerr.OffsetOutOfRange); try++ {
			p.source, p.sourceErr = follow.BoundsOf(ctx, l.sourceClient, p.Partition)
			p.target, p.targetErr = follow.BoundsOf(ctx, l.targetClient, p.Partition)
			compared, err = l.comparePartition(ctx, p, configs, acceptTrimmed)
		}
		if err == nil {
			total.Add(compared)
			done.Add(1)
		}
		return err
	})
	return total.Load(), err
}

func (l *Link) comparePartition(ctx context.Context, p partitionOffsets, settings []kadm.Config, acceptTrimmed bool) (records int64, err error) {
	if err := cmp.Or(p.sourceErr, p.targetErr); err != nil {
		return 0, err
	}
	c := comparison{Partition: p.Partition, compacted: isCompacted(settings), sameOffsets: l.sameOffsets, expired: expiry(settings, time.Now())}
	targetFrom := p.target.End
	switch {
	case l.sameOffsets:
		if p.source.End, err = l.commonEnd(ctx, p); err != nil {
			return 0, err
		}
		c.from, c.deletedBefore = max(p.source.Start, p.target.Start), p.target.Start
		targetFrom = c.from
	case p.progress != nil:
		c.from, targetFrom = p.progress.Overlap(p.source.Start, p.target.Start)
		c.deletedBefore = p.progress.DeletedBefore(p.target.Start)
	}
	if acceptTrimmed {
		c.deletedBefore = 0
	}
	read := func(client *kgo.Client, from, to int64) iter.Seq2[*kgo.Record, error] {
		return follow.Records(ctx, client, p.Partition, from, to)
	}
	if !l.sameOffsets || c.compacted {
		return c.compare(read(l.sourceClient, p.source.Start, p.source.End), read(l.targetClient, targetFrom, p.target.End))
	}
	// The batches of a mirror topic are the source's bytes, so they need not be decompressed.
	if _, err := c.compare(read(l.sourceClient, p.source.Start, c.from), read(l.targetClient, 0, 0)); err != nil {
		return 0, err
	}
	theirs := follow.Scan(ctx, l.sourceClient, p.Partition, c.from, p.source.End)
	ours := follow.Scan(ctx, l.targetClient, p.Partition, c.from, p.source.End)
	err = transact.Compare(p.Partition, theirs, ours, "mirror", func(original, copied record.Batch) bool {
		records += int64(original.NumRecords())
		return copied.IsCopyOf(original)
	}, record.Batch.BaseOffset)
	return records, err
}

// commonEnd returns the end offset of a partition and its mirror topic. They may differ only by
// transaction markers, which a source can still append under sizeLimit.
func (l *Link) commonEnd(ctx context.Context, p partitionOffsets) (int64, error) {
	shorter, longer, client := p.target.End, p.source.End, l.sourceClient
	if shorter == longer {
		return shorter, nil
	} else if shorter > longer {
		shorter, longer, client = longer, shorter, l.targetClient
	}
	same, err := hasOnlyMarkers(ctx, client, p.Partition, shorter, longer)
	if err == nil && !same {
		err = fmt.Errorf("%w: %s ends at offset %d on the source and at %d on the target", ErrDifferent, p.Partition, p.source.End, p.target.End)
	}
	return shorter, err
}

func deletesRecords(settings []kadm.Config) bool {
	return strings.Contains(valueOf(settings, "cleanup.policy"), "delete")
}

// expiry returns a function that reports whether a topic's retention settings allow the deletion of
// a record with the given timestamp. If retention.bytes is set, any record may be deleted.
// [Link.Gaps] separately reports deleted records that had not reached retention.ms.
func expiry(settings []kadm.Config, now time.Time) func(timestampMs int64) bool {
	deletes := deletesRecords(settings)
	ms, bytes := parseIntOr(valueOf(settings, "retention.ms"), -1), parseIntOr(valueOf(settings, "retention.bytes"), -1)
	return func(timestampMs int64) bool {
		return deletes && (bytes >= 0 || ms >= 0 && now.UnixMilli()-timestampMs > ms)
	}
}
