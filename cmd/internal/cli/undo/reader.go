package undo

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/protocol/fetchrpc"
	"odradek/broker/record"
	"odradek/cmd/internal/cli/remote"
)

// reader reads the committed records of a partition, from next to end.
type reader struct {
	client     *kgo.Client
	topic      string
	index      int32
	next, end  int64
	fetchBytes int32
	// uncommitted includes the records of open and aborted transactions.
	uncommitted bool
	// producerTimestamps gives records the timestamps that they had before a leader set LogAppendTime.
	producerTimestamps bool
	// skips, unless it is nil, selects batches whose records are left out.
	skips batchFilter
	// omitted holds further records that are left out.
	omitted map[position]bool
	// records holds those before next that the caller has not taken yet.
	records []*kgo.Record
}

type batchFilter func(ctx context.Context, index int32, batch record.Batch) (bool, error)

// position identifies a record of a topic.
type position struct {
	index  int32
	offset int64
}

// fill reads until r.records has a record, or the partition has no more. It may be repeated after an error.
func (r *reader) fill(ctx context.Context) error {
	for len(r.records) == 0 && r.next < r.end {
		if err := r.advance(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (r *reader) advance(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, chunkTimeout)
	defer cancel()
	records, next, err := r.read(ctx)
	for err == nil && next == r.next { // a tiered record is being downloaded
		records, next, err = r.read(ctx)
	}
	if err == nil {
		r.records, r.next = slices.DeleteFunc(records, func(each *kgo.Record) bool { return each.Offset >= r.end || r.omitted[position{r.index, each.Offset}] }), next
	}
	return err
}

// read uses no consumer, which would not report that it has passed offsets without records.
func (r *reader) read(ctx context.Context) (records []*kgo.Record, next int64, err error) {
	resp, err := remote.Metadata(ctx, r.client, r.topic)
	if err != nil || len(resp.Topics) != 1 {
		return nil, 0, cmp.Or[error](err, kerr.UnknownTopicOrPartition)
	}
	if err := kerr.ErrorForCode(resp.Topics[0].ErrorCode); err != nil {
		return nil, 0, err
	}
	for _, p := range resp.Topics[0].Partitions {
		if p.Partition != r.index || p.Leader < 0 {
			continue
		}
		req := fetchrpc.Request(time.Second, fetchrpc.From{Topic: r.topic, TopicID: resp.Topics[0].TopicID, Partition: r.index, Offset: r.next, MaxBytes: r.fetchBytes})
		isolation := kgo.ReadUncommitted()
		if !r.uncommitted {
			req.IsolationLevel, isolation = 1, kgo.ReadCommitted()
		}
		batches, err := fetchrpc.Send(ctx, r.client.Broker(int(p.Leader)), req)
		if err != nil {
			return nil, 0, err
		}
		if r.producerTimestamps {
			restoreTimestamps(batches.RecordBatches)
		}
		fetched, next := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{Partition: r.index, Offset: r.next, IsolationLevel: isolation}, batches, kgo.DefaultDecompressor(), nil)
		if fetched.Err == nil && r.skips != nil {
			fetched.Records, fetched.Err = r.filter(ctx, batches.RecordBatches, fetched.Records)
		}
		return fetched.Records, next, fetched.Err
	}
	return nil, 0, kerr.LeaderNotAvailable
}

// restoreTimestamps undoes LogAppendTime, which changes only a batch's header.
func restoreTimestamps(batches []byte) {
	for batch, rest, err := record.Split(batches); err == nil; batch, rest, err = record.Split(rest) {
		if batch.TimestampType() == record.LogAppendTime && batch.Verify() == nil {
			batch.SetCreateTime()
		}
	}
}

// filter applies r.skips to the records of the batches, of which the last may be incomplete.
func (r *reader) filter(ctx context.Context, batches []byte, records []*kgo.Record) ([]*kgo.Record, error) {
	for batch, rest, err := record.Split(batches); err == nil; batch, rest, err = record.Split(rest) {
		if skipped, err := r.skips(ctx, r.index, batch); err != nil {
			return nil, err
		} else if skipped {
			records = slices.DeleteFunc(records, func(each *kgo.Record) bool {
				return batch.BaseOffset() <= each.Offset && each.Offset <= batch.LastOffset()
			})
		}
	}
	return records, nil
}
