package workload

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/pause"
	"odradek/chaos"
	"odradek/linearizability/history"
)

// tickMin is the minimum time between a producer's wake-ups. Higher rates send several records per
// tick.
const tickMin = 20 * time.Millisecond

// Produce sends records at the plan's rate until ctx is done, and then waits for their
// acknowledgements. seed determines the keys.
func Produce(ctx context.Context, p *Process, plan chaos.Producer, seed uint64) error {
	options, err := producerOptions(plan)
	if err != nil {
		return err
	}
	client, err := p.withProfile(plan.Profile).imitate(plan.Library).client(options...)
	if err != nil {
		return err
	}
	defer client.Close()
	producer := &producer{process: p, plan: plan, client: client, random: rand.New(rand.NewPCG(seed, 0))}
	if plan.Profile != "" && plan.Idempotent || plan.FirstSequence > 0 {
		pipelined, err := newPipeline(client, plan)
		if err != nil {
			return err
		}
		defer pipelined.close()
		producer.client = pipelined
	}
	every := max(tickMin, time.Duration(float64(time.Second)/plan.RecordsPerSecond))
	perTick := plan.RecordsPerSecond * every.Seconds()
	for due := perTick; !producer.done() && pause.For(ctx, every); due += perTick {
		for ; due >= 1 && !producer.done(); due-- {
			producer.send()
		}
	}
	flush, cancel := context.WithTimeout(context.Background(), flushTimeout+p.Grace)
	defer cancel()
	// Sends that are still pending stay open in the history, which correctly marks their outcome as
	// unknown.
	if err := producer.client.Flush(flush); err != nil && !errors.Is(err, context.DeadlineExceeded) {
		return err
	}
	return nil
}

func producerOptions(plan chaos.Producer) ([]kgo.Opt, error) {
	codec, err := compression(plan.Compression)
	if err != nil {
		return nil, err
	}
	options := []kgo.Opt{
		kgo.ProducerLinger(plan.Linger.D()),
		kgo.ProducerBatchMaxBytes(int32(max(plan.BatchBytes, plan.ValueBytes+batchOverhead))),
		kgo.ProducerBatchCompression(codec),
		kgo.RecordPartitioner(kgo.UniformBytesPartitioner(stickyBytes, false, true, nil)),
		kgo.MaxBufferedRecords(2 * recordsBufferedMax),
	}
	// franz-go computes the delivery timeout from record timestamps. A producer that imitates
	// librdkafka sends none, so it gets no timeout.
	if plan.Library != chaos.Librdkafka {
		options = append(options, kgo.RecordDeliveryTimeout(deliveryTimeout))
	}
	if plan.Profile == chaos.SaramaProfile {
		options = append(options, kgo.RecordRetries(saramaRetries))
	}
	if plan.RequestBytes > 0 {
		options = append(options, kgo.BrokerMaxWriteBytes(int32(plan.RequestBytes)))
	}
	if plan.Backoff > 0 {
		options = append(options, kgo.RetryBackoffFn(func(int) time.Duration { return plan.Backoff.D() }), kgo.MetadataMinAge(plan.Backoff.D()))
	}
	switch plan.Acks {
	case "all":
		options = append(options, kgo.RequiredAcks(kgo.AllISRAcks()))
	case "1":
		options = append(options, kgo.RequiredAcks(kgo.LeaderAck()))
	case "0":
		options = append(options, kgo.RequiredAcks(kgo.NoAck()))
	default:
		return nil, fmt.Errorf("acks must be 0, 1 or all, got %q", plan.Acks)
	}
	if !plan.Idempotent {
		options = append(options, kgo.DisableIdempotentWrite(), kgo.MaxProduceRequestsInflightPerBroker(plan.MaxInFlight))
	}
	return options, nil
}

// stickyBytes is how much a producer without keys sends to one partition before it switches. The
// library's 64 KiB would leave most partitions empty in a short run.
const stickyBytes = 2 << 10

// batchOverhead is an upper bound on a batch header plus a record's fields. A batch must fit at
// least one record.
const batchOverhead = 256

func compression(name string) (kgo.CompressionCodec, error) {
	switch name {
	case "", "none":
		return kgo.NoCompression(), nil
	case "gzip":
		return kgo.GzipCompression(), nil
	case "snappy":
		return kgo.SnappyCompression(), nil
	case "lz4":
		return kgo.Lz4Compression(), nil
	case "zstd":
		return kgo.ZstdCompression(), nil
	}
	return kgo.CompressionCodec{}, fmt.Errorf("compression must be none, gzip, snappy, lz4 or zstd, got %q", name)
}

// recordSender is a franz-go client or a pipeline.
type recordSender interface {
	Produce(ctx context.Context, r *kgo.Record, promise func(*kgo.Record, error))
	BufferedProduceRecords() int64
	Flush(ctx context.Context) error
}

type producer struct {
	process *Process
	plan    chaos.Producer
	client  recordSender
	random  *rand.Rand
	sent    int
}

// done reports whether the producer has sent all its planned records.
func (p *producer) done() bool { return p.plan.Records > 0 && p.sent >= p.plan.Records }

// send produces one record asynchronously. It does nothing if too many records are already
// buffered: sending without limit to an unreachable cluster would only test the client's memory.
func (p *producer) send() {
	if p.client.BufferedProduceRecords() >= recordsBufferedMax {
		return
	}
	topic := p.plan.Topics[p.sent%len(p.plan.Topics)]
	value := p.process.Name + "-" + strconv.Itoa(p.sent)
	p.sent++
	record := &kgo.Record{Topic: topic, Value: padded(value, p.plan.ValueBytes)}
	if p.plan.Library == chaos.Librdkafka {
		record.Timestamp = noTimestamp
	}
	event := history.Event{Op: history.Send, Topic: topic, Partition: -1, Value: value, Acks: acks(p.plan.Acks), Idempotent: p.plan.Idempotent}
	if p.plan.Keys > 0 {
		event.Key = "k" + strconv.Itoa(p.random.IntN(p.plan.Keys))
		record.Key = []byte(event.Key)
	}
	if p.plan.Tombstones > 0 && p.random.Float64() < p.plan.Tombstones {
		event.Tombstone = true
		record.Value, record.Headers = nil, []kgo.RecordHeader{{Key: tombstoneHeader, Value: []byte(value)}}
	}
	id := p.process.invoke(event)
	p.client.Produce(context.Background(), record, func(r *kgo.Record, err error) {
		switch {
		case err == nil && event.Acks == history.AcksNone:
			p.process.end(id, history.Send, history.OK, history.Event{Partition: r.Partition, Offset: -1})
		case neverSent(err):
			p.process.end(id, history.Send, history.Fail, history.Event{Error: err.Error()})
		default:
			p.process.delivered(id, r, err)
		}
	})
}

// neverSent reports whether err proves that no broker has the record. Any other error may hide an
// attempt whose response was lost.
func neverSent(err error) bool {
	return errors.Is(err, kgo.ErrMaxBuffered) || errors.Is(err, kerr.MessageTooLarge)
}

func acks(name string) history.Acks {
	switch name {
	case "0":
		return history.AcksNone
	case "1":
		return history.AcksOne
	}
	return history.AcksAll
}

// padded returns value, followed by a space and padding up to size bytes.
func padded(value string, size int) []byte {
	if len(value) >= size {
		return []byte(value)
	}
	out := bytes.Repeat([]byte{'.'}, size)
	copy(out, value)
	out[len(value)] = ' '
	return out
}

// tombstoneHeader is the header that identifies a record without a value.
const tombstoneHeader = "value"

// identity returns the unique part of a record's value, or of a tombstone's header.
func identity(record *kgo.Record) string {
	value := record.Value
	for _, h := range record.Headers {
		if value == nil && h.Key == tombstoneHeader {
			value = h.Value
		}
	}
	unique, _, _ := bytes.Cut(value, []byte{' '})
	return string(unique)
}
