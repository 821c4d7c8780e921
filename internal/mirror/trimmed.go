package mirror

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/internal/mirror/follow"
	"odradek/internal/mirror/transact"
)

// trimmedCopies returns the offset ranges that the target has deleted too early: the source still
// has the records, and they have not reached retention.ms. This can happen on a target that assigns
// its own offsets. Copies are batched and compressed again there, so they can exceed
// retention.bytes although the originals do not.
func (l *Link) trimmedCopies(ctx context.Context, offsets []topicOffsets) ([]Gap, error) {
	var suspects []partitionOffsets
	var topics []string
	for _, t := range offsets {
		for _, p := range t.partitions {
			if p.progress == nil || len(p.progress.Runs) == 0 {
				continue
			}
			if err := errors.Join(p.sourceErr, p.targetErr); err != nil {
				return nil, err
			}
			if at, _ := p.progress.Translate(p.source.Start); p.target.Start > at || p.source.Start < p.progress.Runs[0].Source {
				suspects, topics = append(suspects, p), append(topics, t.name)
			}
		}
	}
	settings, err := describeSettings(ctx, l.sourceClient, slices.Compact(topics))
	if err != nil {
		return nil, fmt.Errorf("source: %w", err)
	}
	gaps := make([]Gap, len(suspects))
	err = inParallel(ctx, len(suspects), func(ctx context.Context, i int) error {
		configs, err := settings.of(suspects[i].Topic)
		if err == nil && deletesRecords(configs) {
			gaps[i], err = l.trimmedCopy(ctx, suspects[i], configs)
		}
		if errors.Is(err, kerr.OffsetOutOfRange) {
			// Return a new error, because OffsetOutOfRange counts as permanent and a retry may
			// succeed.
			return fmt.Errorf("%s: records were deleted while they were read", suspects[i].Partition)
		}
		return err
	})
	return slices.DeleteFunc(gaps, func(g Gap) bool { return g.From >= g.To }), err
}

// trimmedCopy returns the offsets of one partition that the target has deleted too early. The gap
// is empty if the target has a copy of the source's first unexpired record.
func (l *Link) trimmedCopy(ctx context.Context, p partitionOffsets, settings []kadm.Config) (gap Gap, err error) {
	// The target has copies of all source offsets from sourceKnown on, and of none before lost.
	// Progress has no offset mapping for the range in between, so records there are matched by
	// content.
	sourceKnown, targetKnown := p.progress.Overlap(p.source.Start, p.target.Start)
	lost, from := p.progress.DeletedBefore(p.target.Start), p.source.Start
	if ms := parseIntOr(valueOf(settings, "retention.ms"), -1); ms >= 0 {
		if from, err = offsetSince(ctx, l.sourceClient, p.Partition, time.Now().UnixMilli()-ms); err != nil {
			return gap, fmt.Errorf("source: %w", err)
		}
	}
	first, err := findRecord(ctx, l.sourceClient, p.Partition, max(from, p.source.Start), sourceKnown, nil)
	if err != nil || first == nil {
		return gap, err
	}
	gap = Gap{Topic: p.Topic, Partition: p.Index, From: first.Offset, To: lost, AtTarget: true}
	if isCompacted(settings) {
		return gap, nil // a record that is not found may have been superseded
	}
	if first.Offset >= lost {
		if from, err = offsetSince(ctx, l.targetClient, p.Partition, first.Timestamp.UnixMilli()); err != nil {
			return gap, fmt.Errorf("target: %w", err)
		}
		if copied, err := findRecord(ctx, l.targetClient, p.Partition, max(from, p.target.Start), targetKnown, first); err != nil || copied != nil {
			return Gap{}, err
		}
	}
	gap.To = sourceKnown
	oldest, err := findRecord(ctx, l.targetClient, p.Partition, p.target.Start, targetKnown, nil)
	if err != nil || oldest == nil {
		return gap, err
	}
	original, err := findRecord(ctx, l.sourceClient, p.Partition, max(first.Offset+1, lost), sourceKnown, oldest)
	if original != nil {
		gap.To = original.Offset
	}
	return gap, err
}

// findRecord returns the first committed record in [from, to) that equals like, or nil. If like is
// nil, any record matches.
func findRecord(ctx context.Context, client *kgo.Client, p follow.Partition, from, to int64, like *kgo.Record) (*kgo.Record, error) {
	for r, err := range follow.Records(ctx, client, p, from, to) {
		if err != nil || like == nil || transact.SameRecord(like, r) {
			return r, err
		}
	}
	return nil, nil
}

// offsetSince returns the offset of the first record with a timestamp of at least timestampMs, or
// math.MaxInt64 if there is none.
func offsetSince(ctx context.Context, client *kgo.Client, p follow.Partition, timestampMs int64) (int64, error) {
	partition := kmsg.NewListOffsetsRequestTopicPartition()
	partition.Partition, partition.Timestamp = p.Index, max(timestampMs, 0)
	request := kmsg.NewPtrListOffsetsRequest()
	request.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: p.Topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{partition}}}
	offsets, err := requestOffsets(ctx, client, request, 1)
	if offsets[p] < 0 {
		return math.MaxInt64, err
	}
	return offsets[p], err
}
