package follow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/passing"
	"odradek/broker/base/pause"
	"odradek/broker/protocol/fetchrpc"
	"odradek/internal/mirror/stall"
)

// Bounds are a partition's log start offset and high watermark.
type Bounds struct {
	TopicID    [16]byte
	Start, End int64
}

// BoundsOf returns the bounds of a partition, without using cached metadata. The error of a missing
// topic is kerr.UnknownTopicOrPartition.
func BoundsOf(ctx context.Context, client *kgo.Client, p Partition) (bounds Bounds, err error) {
	err = retry(ctx, func() error {
		leader, id, err := leaderOf(ctx, client, p)
		if err != nil {
			return err
		}
		results, err := requestBounds(ctx, client, &fetch{node: leader, parts: []*part{{Partition: p}}})
		if err != nil {
			return err
		}
		result, err := find(results, p.Topic, id, p.Index)
		if errors.Is(result.err, kerr.UnknownTopicOrPartition) {
			return kerr.LeaderNotAvailable // The leader does not know the new topic yet.
		}
		bounds = Bounds{TopicID: id, Start: result.start, End: result.high}
		return cmp.Or(err, result.err)
	})
	stall.Progress(ctx)
	return bounds, err
}

// errNoProgress means that a fetch returned nothing although the log should have more.
var errNoProgress = errors.New("a transaction is still open, or the log is shorter than expected")

// Records yields the committed records of a partition with offsets in [from, to), without control
// records. Unlike a consumer, it also stops if compaction has removed the last of these offsets.
func Records(ctx context.Context, client *kgo.Client, p Partition, from, to int64) iter.Seq2[*kgo.Record, error] {
	return func(yield func(*kgo.Record, error) bool) {
		decompressor := kgo.DefaultDecompressor()
		for from < to {
			var fetched kgo.FetchPartition
			var next int64
			err := retry(ctx, func() error {
				response, err := fetchCommitted(ctx, client, p, from)
				if err != nil {
					return err
				}
				options := kgo.ProcessFetchPartitionOpts{Offset: from, IsolationLevel: kgo.ReadCommitted(), Topic: p.Topic, Partition: p.Index}
				if fetched, next = kgo.ProcessFetchPartition(options, response, decompressor, nil); fetched.Err == nil && next <= from {
					return errNoProgress
				}
				return fetched.Err
			})
			if err != nil {
				yield(nil, fmt.Errorf("read %s from offset %d: %w", p, from, err))
				return
			}
			stall.Progress(ctx)
			for _, r := range fetched.Records {
				if r.Offset >= to || !yield(r, nil) {
					return
				}
			}
			from = next
		}
	}
}

// fetchCommitted fetches once from the partition's leader, as a read_committed consumer does.
func fetchCommitted(ctx context.Context, client *kgo.Client, p Partition, from int64) (*kmsg.FetchResponseTopicPartition, error) {
	leader, id, err := leaderOf(ctx, client, p)
	if err != nil {
		return nil, err
	}
	req := fetchRequest(&fetch{wait: fetchWait, parts: []*part{{Partition: p, id: id, bytes: PartBytes}}, from: []int64{from}})
	req.IsolationLevel = 1
	return fetchrpc.Send(ctx, client.Broker(int(leader)), req)
}

// leaderOf returns a partition's leader and its topic's ID.
func leaderOf(ctx context.Context, client *kgo.Client, p Partition) (leader int32, id [16]byte, err error) {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{{Topic: &p.Topic}}
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return -1, id, err
	}
	for _, topic := range resp.Topics {
		if err := kerr.ErrorForCode(topic.ErrorCode); err != nil {
			return -1, id, err
		}
		for _, partition := range topic.Partitions {
			if partition.Partition == p.Index && partition.Leader >= 0 {
				return partition.Leader, topic.TopicID, nil
			}
		}
	}
	return -1, id, kerr.LeaderNotAvailable
}

// retry makes up to scanTries attempts, unless the error is permanent. A missing topic is
// a result that callers act on.
func retry(ctx context.Context, attempt func() error) error {
	for failures := 1; ; failures++ {
		err := attempt()
		permanent := passing.IsPermanent(err) || errors.Is(err, kerr.UnknownTopicOrPartition)
		if err == nil || permanent || failures == scanTries || !pause.For(ctx, min(pauseMin<<failures, pauseMax)) {
			return err
		}
	}
}
