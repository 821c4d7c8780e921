package groups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Committed returns where a group goes on. Share groups keep their start, from which on records may be unread.
func Committed(ctx context.Context, client *kgo.Client, g Group) (kadm.Offsets, error) {
	admin, offsets := kadm.NewClient(client), kadm.Offsets{}
	if g.Type != Share {
		answers, err := admin.FetchOffsets(ctx, g.Group)
		return validOffsets(answers), err
	}
	answers, err := admin.DescribeShareGroupOffsets(ctx, g.Group)
	if err = cmp.Or(err, answers[g.Group].Err); err != nil {
		return nil, err
	}
	for topic, partitions := range answers[g.Group].Offsets {
		for index, each := range partitions {
			if each.Err == nil && each.StartOffset >= 0 {
				offsets.AddOffset(topic, index, each.StartOffset, each.LeaderEpoch)
			}
		}
	}
	return offsets, nil
}

// validOffsets leaves out errors and the partitions without a committed offset.
func validOffsets(responses kadm.OffsetResponses) kadm.Offsets {
	offsets := kadm.Offsets{}
	responses.Each(func(o kadm.OffsetResponse) {
		if o.Err == nil && o.At >= 0 {
			offsets.Add(o.Offset)
		}
	})
	return offsets
}

// Commit commits offsets as an administrator does, without a member.
func Commit(ctx context.Context, client *kgo.Client, g Group, offsets kadm.Offsets) error {
	admin := kadm.NewClient(client)
	if g.Type != Share {
		answers, err := admin.CommitOffsets(ctx, g.Group, offsets)
		return cmp.Or(err, answers.Error())
	}
	answers, err := admin.AlterShareGroupOffsets(ctx, g.Group, offsets)
	for _, partitions := range answers {
		for _, each := range partitions {
			err = cmp.Or(err, each)
		}
	}
	return err
}

// DeleteOffsets deletes offsets for partitions. A share group loses those for whole topics.
func DeleteOffsets(ctx context.Context, client *kgo.Client, g Group, wanted kadm.TopicsSet) (kadm.DeleteOffsetsResponses, error) {
	admin := kadm.NewClient(client)
	if g.Type != Share {
		return admin.DeleteOffsets(ctx, g.Group, wanted)
	}
	answers, err := admin.DeleteShareGroupOffsets(ctx, g.Group, wanted.Topics()...)
	deleted := kadm.DeleteOffsetsResponses{}
	for topic, partitions := range wanted {
		deleted[topic] = map[int32]error{}
		for index := range partitions {
			deleted[topic][index] = answers[topic]
		}
	}
	return deleted, err
}

// Place is a partition in which a group is to go on elsewhere.
type Place struct {
	Topic      string
	Partition  int32
	Start, End int64
	// At is the first record at or after the moment that was asked for. It is End if there is none, or no moment.
	At int64
	// Committed is where the group would go on now; -1 when it has no offset.
	Committed int64
}

// Next returns the offsets at which a group is to go on in the wanted partitions, or in all of a topic if none are named. choose says it for each; the result
// is kept between the partition's start and end. A zero moment is none.
func Next(ctx context.Context, client *kgo.Client, committed kadm.Offsets, wanted kadm.TopicsSet, moment time.Time, choose func(Place) (int64, error)) (kadm.Offsets, error) {
	admin := kadm.NewClient(client)
	starts, err := admin.ListStartOffsets(ctx, wanted.Topics()...)
	if err != nil {
		return nil, err
	}
	ends, err := admin.ListEndOffsets(ctx, wanted.Topics()...)
	if err != nil {
		return nil, err
	}
	at := ends
	if !moment.IsZero() {
		if at, err = admin.ListOffsetsAfterMilli(ctx, moment.UnixMilli(), wanted.Topics()...); err != nil {
			return nil, err
		}
	}
	for _, topic := range wanted.Sorted() {
		for _, index := range topic.Partitions {
			if _, there := ends.Lookup(topic.Topic, index); !there {
				return nil, fmt.Errorf("topic %s has no partition %d", topic.Topic, index)
			}
		}
	}
	next := kadm.Offsets{}
	ends.Each(func(end kadm.ListedOffset) {
		if parts := wanted[end.Topic]; len(parts) > 0 {
			if _, named := parts[end.Partition]; !named {
				return
			}
		}
		start, _ := starts.Lookup(end.Topic, end.Partition)
		found, _ := at.Lookup(end.Topic, end.Partition)
		failed := errors.Join(end.Err, start.Err, found.Err)
		p := Place{end.Topic, end.Partition, start.Offset, end.Offset, found.Offset, -1}
		if before, known := committed.Lookup(end.Topic, end.Partition); known {
			p.Committed = before.At
		}
		to := int64(0)
		if failed == nil {
			to, failed = choose(p)
		}
		if failed != nil {
			err = errors.Join(err, fmt.Errorf("%s-%d: %w", end.Topic, end.Partition, failed))
			return
		}
		next.AddOffset(end.Topic, end.Partition, min(max(to, start.Offset), end.Offset), -1)
	})
	return next, err
}
