package workload

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"odradek/broker/base/pause"
	"odradek/chaos"
)

// ProducePacedInputs produces the input records of an app at a pace that await sets, as [Pace.Await]
// does. Every record is written exactly once, and each partition receives its records in order. Keys
// are hashed to partitions as in Kafka's Java client.
//
// It retries until ctx is done, and returns nil when all records have been acknowledged. It does not
// use p.History. topics must include the topics of all inputs.
func ProducePacedInputs(ctx context.Context, p *Process, inputs []chaos.Input, topics []chaos.AppTopic, await func(context.Context, float64) float64) error {
	client, err := p.client(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.MaxBufferedRecords(chaos.InputRecordsMax))
	if err != nil {
		return err
	}
	// An idempotent producer waits for a batch in flight even after ctx is done, until it is closed.
	stop := context.AfterFunc(ctx, client.Close)
	defer func() {
		if stop() {
			client.Close()
		}
	}()
	// Each partition has its own sender, so that an unavailable one does not hold up the others.
	senders, sending := errgroup.WithContext(ctx)
	for _, topic := range topics {
		for _, queue := range scheduleInputs(inputs, topic) {
			senders.Go(func() error { return sendInputs(sending, client, queue, await) })
		}
	}
	return senders.Wait()
}

// A scheduledRecord is an input record, and the share of its input that precedes it.
type scheduledRecord struct {
	position float64
	record   kgo.Record
}

// scheduleInputs returns the records for each partition of a topic, in the order of their positions.
func scheduleInputs(inputs []chaos.Input, topic chaos.AppTopic) [][]scheduledRecord {
	queues := make([][]scheduledRecord, topic.Partitions)
	byKey := kgo.StickyKeyPartitioner(nil).ForTopic(topic.Name)
	for _, input := range inputs {
		if input.Topic != topic.Name {
			continue
		}
		for i := range input.Len() {
			record := kgo.Record{Topic: topic.Name, Partition: int32(i % topic.Partitions)}
			if record.Key, record.Value = input.Record(i); record.Key != nil {
				record.Partition = int32(byKey.Partition(&record, topic.Partitions))
			}
			headers := input.RecordHeaders(i)
			for _, name := range slices.Sorted(maps.Keys(headers)) {
				record.Headers = append(record.Headers, kgo.RecordHeader{Key: name, Value: []byte(headers[name])})
			}
			position := float64(i) / float64(input.Len())
			queues[record.Partition] = append(queues[record.Partition], scheduledRecord{position, record})
		}
	}
	for _, queue := range queues {
		slices.SortStableFunc(queue, func(a, b scheduledRecord) int { return cmp.Compare(a.position, b.position) })
	}
	return queues
}

// sendInputs produces the records of one partition. The client retries most errors itself. It gives
// up only on records that were not written, and then also on all later records of the partition, so
// sending those again keeps the order and duplicates nothing.
func sendInputs(ctx context.Context, client *kgo.Client, queue []scheduledRecord, await func(context.Context, float64) float64) error {
	var failure error
	for len(queue) > 0 {
		if failure != nil {
			pause.For(ctx, retryBackoffMax)
		}
		share := await(ctx, queue[0].position)
		if ctx.Err() != nil {
			first := queue[0].record
			return fmt.Errorf("%d input records for %s-%d were not acknowledged: %w", len(queue), first.Topic, first.Partition, cmp.Or(failure, ctx.Err()))
		}
		var records []*kgo.Record
		for len(records) == 0 || len(records) < len(queue) && queue[len(records)].position < share {
			record := queue[len(records)].record
			records = append(records, &record)
		}
		results := client.ProduceSync(ctx, records...)
		if failure = results.FirstErr(); isRejected(failure) {
			return fmt.Errorf("topic %s rejects an input record: %w", queue[0].record.Topic, failure)
		}
		for _, result := range results {
			if result.Err == nil {
				queue = queue[1:]
			}
		}
	}
	return nil
}

// isRejected reports whether err is caused by the record itself, so that a retry cannot succeed.
func isRejected(err error) bool {
	return errors.Is(err, kerr.MessageTooLarge) || errors.Is(err, kerr.RecordListTooLarge) || errors.Is(err, kerr.InvalidRecord)
}
