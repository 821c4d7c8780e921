package proc

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/pause"
	"odradek/broker/protocol/fetchrpc"
	"odradek/chaos"
	"odradek/chaos/apps/traffic"
)

const (
	// settleMax is how long the final read waits for the last records to be replicated, and for the
	// markers of the last transactions. Lost records and abandoned transactions use it up.
	settleMax = 10 * time.Second
	// Limits of one response, and of the contents of a partition.
	fetchBytesMax     = 8 << 20
	partitionBytesMax = 256 << 20
)

var errTooLarge = fmt.Errorf("it holds more than %d bytes", partitionBytesMax)

// readContents reads the final contents of all topics, including those that the app has created.
func (a *appRun) readContents(ctx context.Context) error {
	metadata, err := kadm.NewClient(a.watch.client).Metadata(ctx)
	if err != nil {
		return err
	}
	acknowledged := map[traffic.Partition]int64{} // the offset after the last acknowledged record
	a.tap.with(func(o *traffic.Observer, _ time.Duration) {
		o.Log().Final = map[traffic.Partition]traffic.Contents{}
		for _, p := range o.Log().Produces {
			if p.BaseOffset >= 0 {
				acknowledged[p.Partition] = max(acknowledged[p.Partition], p.BaseOffset+int64(len(p.Records)))
			}
		}
	})
	settleBy := time.Now().Add(settleMax)
	for _, topic := range metadata.Topics.Sorted() {
		if traffic.Internal(topic.Topic) {
			continue
		}
		compacted := slices.ContainsFunc(a.plan.App.Topics, func(t chaos.AppTopic) bool {
			return t.Name == topic.Topic && strings.Contains(t.Config["cleanup.policy"], "compact")
		})
		for _, index := range topic.Partitions.Numbers() {
			p := traffic.Partition{Topic: topic.Topic, Index: index}
			log := partitionLog{partition: p, id: topic.ID}
			err := log.read(ctx, a.watch, acknowledged[p], settleBy)
			a.tap.with(func(o *traffic.Observer, _ time.Duration) {
				if err == nil {
					err = o.SetFinal(p, log.batches, log.start, compacted)
				}
				if err != nil {
					o.MarkIncomplete(fmt.Sprintf("the final contents of %s are unknown: %v", p, err))
				}
			})
		}
	}
	return nil
}

// A partitionLog collects the raw batches of a partition, with aborted records and markers.
type partitionLog struct {
	partition   traffic.Partition
	id          [16]byte
	batches     []byte
	start, next int64
}

// read fetches up to the high watermark. Until settleBy, it also waits for that to reach end, and
// for open transactions to finish.
func (l *partitionLog) read(ctx context.Context, w *watch, end int64, settleBy time.Time) error {
	for {
		before := l.next
		leader, _ := w.leader(l.partition.Topic, int(l.partition.Index))
		highWatermark, stable, err := l.fetch(ctx, w.client.Broker(leader))
		switch {
		case len(l.batches) > partitionBytesMax:
			return errTooLarge
		case err == nil && l.next >= highWatermark && (stable >= max(highWatermark, end) || time.Now().After(settleBy)):
			return nil
		case ctx.Err() != nil:
			return errors.Join(err, ctx.Err())
		case l.next == before:
			pause.For(ctx, watchEvery)
		}
	}
}

// fetch appends the complete batches of one response. It returns the partition's high watermark and
// last stable offset.
func (l *partitionLog) fetch(ctx context.Context, leader *kgo.Broker) (highWatermark, stable int64, err error) {
	if l.next == 0 {
		if err := l.findStart(ctx, leader); err != nil {
			return 0, 0, err
		}
	}
	req := fetchrpc.Request(0, fetchrpc.From{Topic: l.partition.Topic, TopicID: l.id, Partition: l.partition.Index, Offset: l.next, MaxBytes: fetchBytesMax})
	req.MaxBytes = fetchBytesMax
	got, err := fetchrpc.Send(ctx, leader, req)
	if err != nil {
		return 0, 0, err
	}
	if got.ErrorCode == kerr.OffsetOutOfRange.Code { // retention has overtaken the read
		l.batches, l.next = nil, 0
	}
	const prefixBytes = 12 // the base offset and the length, which Length does not include
	for data := got.RecordBatches; ; {
		var batch kmsg.RecordBatch
		if batch.ReadFrom(data) != nil || batch.Length <= 0 || prefixBytes+int(batch.Length) > len(data) {
			return got.HighWatermark, got.LastStableOffset, kerr.ErrorForCode(got.ErrorCode)
		}
		size := prefixBytes + int(batch.Length)
		l.batches, data = append(l.batches, data[:size]...), data[size:]
		l.next = batch.FirstOffset + int64(batch.LastOffsetDelta) + 1
	}
}

// findStart positions the read at the log start offset.
func (l *partitionLog) findStart(ctx context.Context, leader *kgo.Broker) error {
	const earliest = -2
	part := kmsg.NewListOffsetsRequestTopicPartition()
	part.Partition, part.Timestamp = l.partition.Index, earliest
	req := kmsg.NewPtrListOffsetsRequest()
	req.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: l.partition.Topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{part}}}
	resp, err := req.RequestWith(ctx, leader)
	if err != nil {
		return err
	}
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return errors.New("the list of offsets does not have the partition")
	}
	got := resp.Topics[0].Partitions[0]
	if got.ErrorCode == 0 {
		l.start, l.next = got.Offset, got.Offset
	}
	return kerr.ErrorForCode(got.ErrorCode)
}
