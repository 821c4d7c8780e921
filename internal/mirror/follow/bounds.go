package follow

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/internal/mirror/stall"
)

// ListedBounds holds the start and end offsets of many partitions. Unlike BoundsOf, it does not
// provide topic IDs.
type ListedBounds struct {
	starts, ends kadm.ListedOffsets
	// Unreachable is the error of a partition whose leader is missing or has not responded.
	Unreachable error
}

// ListBounds lists the bounds of all partitions of topics. A partition whose leader is missing or
// does not respond has an error of its own.
func ListBounds(ctx context.Context, client *kgo.Client, topics []string) (listed ListedBounds, err error) {
	if len(topics) == 0 {
		return listed, nil
	}
	admin := kadm.NewClient(client)
	if listed.starts, err = listed.byPartition(admin.ListStartOffsets(ctx, topics...)); err == nil {
		stall.Progress(ctx)
		listed.ends, err = listed.byPartition(admin.ListEndOffsets(ctx, topics...))
		stall.Progress(ctx)
	}
	return listed, cmp.Or(err, ctx.Err())
}

// byPartition moves the errors of failed shards to their partitions, unless all shards have failed.
func (l *ListedBounds) byPartition(listed kadm.ListedOffsets, err error) (kadm.ListedOffsets, error) {
	shards, ok := errors.AsType[*kadm.ShardErrors](err)
	if !ok || shards.AllFailed {
		return listed, err
	}
	for _, shard := range shards.Errs {
		request, ok := shard.Req.(*kmsg.ListOffsetsRequest)
		if !ok {
			return listed, err
		}
		l.Unreachable = shard.Err
		for _, topic := range request.Topics {
			if listed[topic.Topic] == nil {
				listed[topic.Topic] = map[int32]kadm.ListedOffset{}
			}
			for _, p := range topic.Partitions {
				listed[topic.Topic][p.Partition] = kadm.ListedOffset{Topic: topic.Topic, Partition: p.Partition, Err: shard.Err}
			}
		}
	}
	return listed, nil
}

// Partitions returns the number of a topic's partitions.
func (l ListedBounds) Partitions(topic string) (count int32) {
	for index := range l.ends[topic] {
		count = max(count, index+1)
	}
	return count
}

// Of returns the bounds of a partition, or the reason why they are not known.
func (l ListedBounds) Of(p Partition) (Bounds, error) {
	start, hasStart := l.starts.Lookup(p.Topic, p.Index)
	end, hasEnd := l.ends.Lookup(p.Topic, p.Index)
	err := cmp.Or(start.Err, end.Err)
	if !hasStart || !hasEnd {
		err = kerr.UnknownTopicOrPartition
	}
	if err != nil {
		return Bounds{}, fmt.Errorf("offsets of %s: %w", p, err)
	}
	return Bounds{Start: start.Offset, End: end.Offset}, nil
}
