package undo

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/internal/cli/remote"
	"odradek/internal/protocol/fetchrpc"
)

const (
	// chunkBytes is how much is read and written at a time, within chunkTimeout.
	chunkBytes   = 1 << 20
	chunkTimeout = time.Minute
)

// copier appends the committed records of a partition to another topic.
type copier struct {
	client   *kgo.Client
	from, to string
	index    int32
	next     int64 // the records before it are acknowledged, so a retry continues there
	end      int64
	keys     *keyPlacer
	rules    *targetRules
}

// inspect counts the records before end and shows their keys to c.keys, without advancing the caller's
// copier. It fails if the target would reject one.
func (c copier) inspect(ctx context.Context) (count int64, err error) {
	for c.next < c.end {
		records, next, err := c.readChunk(ctx)
		if err != nil {
			return 0, err
		}
		now := time.Now()
		for _, r := range records {
			if problem, setting := c.rules.check(r, now); problem != "" {
				return 0, fmt.Errorf("the record at offset %d of partition %d is %s; first run: odradek config alter --topic %s --add-config %s",
					r.Offset, c.index, problem, c.to, setting)
			}
			if err := c.keys.observe(ctx, r.Key, c.index); err != nil {
				return 0, err
			}
		}
		count, c.next = count+int64(len(records)), next
	}
	return count, nil
}

func (c *copier) readChunk(ctx context.Context) ([]*kgo.Record, int64, error) {
	ctx, cancel := context.WithTimeout(ctx, chunkTimeout)
	defer cancel()
	records, next, err := c.read(ctx)
	for err == nil && next == c.next { // a tiered record is being downloaded
		records, next, err = c.read(ctx)
	}
	return records, next, err
}

func (c *copier) copyChunk(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, chunkTimeout)
	defer cancel()
	records, next, err := c.readChunk(ctx)
	if err != nil {
		return err
	}
	for i, r := range records {
		records[i] = &kgo.Record{Topic: c.to, Partition: c.keys.place(r.Key, c.index), Key: r.Key, Value: r.Value, Headers: r.Headers, Timestamp: r.Timestamp}
		if c.rules.needsKeys && r.Key == nil {
			records[i].Key = []byte{}
		}
	}
	if err := c.client.ProduceSync(ctx, records...).FirstErr(); err != nil {
		return err
	}
	c.next = next
	return nil
}

// read uses no consumer, which would not report that it has passed offsets without records.
func (c *copier) read(ctx context.Context) (records []*kgo.Record, next int64, err error) {
	resp, err := remote.Metadata(ctx, c.client, c.from)
	if err != nil || len(resp.Topics) != 1 {
		return nil, 0, cmp.Or[error](err, kerr.UnknownTopicOrPartition)
	}
	if err := kerr.ErrorForCode(resp.Topics[0].ErrorCode); err != nil {
		return nil, 0, err
	}
	for _, p := range resp.Topics[0].Partitions {
		if p.Partition != c.index || p.Leader < 0 {
			continue
		}
		req := fetchrpc.Request(time.Second, fetchrpc.From{Topic: c.from, TopicID: resp.Topics[0].TopicID, Partition: c.index, Offset: c.next, MaxBytes: chunkBytes})
		req.IsolationLevel = 1
		batches, err := fetchrpc.Send(ctx, c.client.Broker(int(p.Leader)), req)
		if err != nil {
			return nil, 0, err
		}
		fetched, next := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{Offset: c.next, IsolationLevel: kgo.ReadCommitted()}, batches, kgo.DefaultDecompressor(), nil)
		return fetched.Records, next, fetched.Err
	}
	return nil, 0, kerr.LeaderNotAvailable
}
