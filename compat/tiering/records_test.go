package tiering

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/testutil"
	"odradek/broker/protocol/fetchrpc"
	"odradek/broker/record"
)

// valueBytes makes two records fit into a segment of the smallest size that Kafka allows.
const valueBytes = 400_000

// The special timestamps of ListOffsets.
const (
	latest = -1 - iota
	earliest
	maxTimestamp
	earliestLocal
	latestTiered
	earliestPendingUpload
)

// valueOf returns the value that belongs to a key, so that a reader can verify it.
func valueOf(key []byte) []byte { return bytes.Repeat(key, valueBytes/len(key)) }

// batch returns a batch with the partition's next record. Record n has the key "kn".
func (p *player) batch(b *record.Builder, atMs int64) record.Batch {
	key := fmt.Appendf(nil, "k%d", p.produced[p.partition])
	p.produced[p.partition]++
	b.Append(record.Record{Timestamp: p.baseMs + atMs, Key: key, Value: valueOf(key)})
	batch, err := b.Build()
	testutil.Must(p.t, err)
	return batch
}

// produce appends batches of one record each. Record n has the timestamp 10n.
func (p *player) produce(batches int) {
	p.t.Helper()
	for range batches {
		p.produceAt(10 * p.produced[p.partition])
	}
}

func (p *player) produceAt(ms int64) {
	p.t.Helper()
	p.send(nil, p.batch(record.NewBuilder(), ms))
}

// send produces a batch and notes the response.
func (p *player) send(transactionalID *string, batch record.Batch) {
	p.t.Helper()
	p.atLeader("produce", func(leader *kgo.Broker, id [16]byte) error {
		req := kmsg.NewPtrProduceRequest()
		req.TransactionID, req.Acks, req.TimeoutMillis = transactionalID, -1, 30_000
		req.Topics = []kmsg.ProduceRequestTopic{{Topic: p.topic, TopicID: id, Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: p.partition, Records: batch}}}}
		resp, err := req.RequestWith(p.ctx, leader)
		if err != nil {
			return err
		}
		result := resp.Topics[0].Partitions[0]
		if err := transient(result.ErrorCode); err != nil || result.ErrorCode == kerr.ConcurrentTransactions.Code {
			return kerr.ErrorForCode(result.ErrorCode)
		}
		p.note("produce: %s, offset %d, log start %d", outcome(kerr.ErrorForCode(result.ErrorCode)), result.BaseOffset, result.LogStartOffset)
		return nil
	})
}

// producer is an idempotent producer, or a transactional one if it has a transactional ID.
type producer struct {
	*player
	transactionalID *string
	id              int64
	epoch           int16
	sequence        int32
}

// newProducer returns a producer, which is transactional unless the name is empty.
func (p *player) newProducer(name string) *producer {
	p.t.Helper()
	w := &producer{player: p}
	if name != "" {
		w.transactionalID = new(p.topic + name)
	}
	p.retry("get a producer ID", func() error {
		req := kmsg.NewPtrInitProducerIDRequest()
		req.TransactionalID, req.TransactionTimeoutMillis = w.transactionalID, 900_000
		resp, err := req.RequestWith(p.ctx, p.client)
		if err != nil {
			return err
		}
		w.id, w.epoch = resp.ProducerID, resp.ProducerEpoch
		return kerr.ErrorForCode(resp.ErrorCode)
	})
	return w
}

// write produces the producer's next batch and returns it.
func (w *producer) write() record.Batch {
	w.t.Helper()
	b := record.NewBuilder()
	b.ProducerID, b.ProducerEpoch, b.BaseSequence, b.Transactional = w.id, w.epoch, w.sequence, w.transactionalID != nil
	w.sequence++
	batch := w.batch(b, 10*w.produced[w.partition])
	w.send(w.transactionalID, batch)
	return batch
}

// end commits or aborts the transaction, and waits until its marker is at the given offset.
func (w *producer) end(commit bool, marker int64) {
	w.t.Helper()
	w.retry("end the transaction", func() error {
		req := kmsg.NewPtrEndTxnRequest()
		req.TransactionalID, req.ProducerID, req.ProducerEpoch, req.Commit = *w.transactionalID, w.id, w.epoch, commit
		resp, err := req.RequestWith(w.ctx, w.client)
		if err == nil && resp.ErrorCode == 0 {
			w.id, w.epoch, w.sequence = resp.ProducerID, resp.ProducerEpoch, 0
			return nil
		}
		return cmp.Or(err, kerr.ErrorForCode(resp.ErrorCode))
	})
	w.note("end a transaction with commit=%t", commit)
	w.await(latest, marker+1)
}

// lookUp sends ListOffsets for a special timestamp, or for one that counts from p.baseMs.
func (p *player) lookUp(timestamp int64, isolation int8) (result kmsg.ListOffsetsResponseTopicPartition) {
	p.t.Helper()
	if timestamp >= 0 {
		timestamp += p.baseMs
	}
	p.atLeader("list offsets", func(leader *kgo.Broker, _ [16]byte) error {
		req, partition := kmsg.NewPtrListOffsetsRequest(), kmsg.NewListOffsetsRequestTopicPartition()
		partition.Partition, partition.Timestamp = p.partition, timestamp
		req.IsolationLevel, req.Topics = isolation, []kmsg.ListOffsetsRequestTopic{{Topic: p.topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{partition}}}
		resp, err := req.RequestWith(p.ctx, leader)
		if err != nil {
			return err
		}
		result = resp.Topics[0].Partitions[0]
		return transient(result.ErrorCode)
	})
	return result
}

// await waits until a special timestamp stands for the given offset.
func (p *player) await(timestamp, offset int64) {
	p.t.Helper()
	p.retry(fmt.Sprintf("wait until timestamp %d is at offset %d", timestamp, offset), func() error {
		if got := p.lookUp(timestamp, 0); got.Offset != offset || got.ErrorCode != 0 {
			return fmt.Errorf("it is at offset %d, with error code %d", got.Offset, got.ErrorCode)
		}
		return nil
	})
}

// awaitTiered waits until exactly the records before an offset are tiered and no longer local.
func (p *player) awaitTiered(end int64) {
	p.t.Helper()
	p.await(latestTiered, end-1)
	p.await(earliestLocal, end)
}

// offsets notes the results of ListOffsets for the given timestamps, or for all special ones.
func (p *player) offsets(timestamps ...int64) {
	p.t.Helper()
	if len(timestamps) == 0 {
		timestamps = []int64{latest, earliest, maxTimestamp, earliestLocal, latestTiered, earliestPendingUpload}
	}
	for _, timestamp := range timestamps {
		got := p.lookUp(timestamp, 0)
		if got.Timestamp >= 0 {
			got.Timestamp -= p.baseMs
		}
		p.note("list offsets %d: %s, offset %d, epoch %d, timestamp %d", timestamp, outcome(kerr.ErrorForCode(got.ErrorCode)), got.Offset, got.LeaderEpoch, got.Timestamp)
	}
}

// epochEnds notes the results of OffsetForLeaderEpoch.
func (p *player) epochEnds(epochs ...int32) {
	p.t.Helper()
	for _, epoch := range epochs {
		p.atLeader("look up an epoch", func(leader *kgo.Broker, _ [16]byte) error {
			req, partition := kmsg.NewPtrOffsetForLeaderEpochRequest(), kmsg.NewOffsetForLeaderEpochRequestTopicPartition()
			partition.Partition, partition.LeaderEpoch = p.partition, epoch
			req.ReplicaID = -1
			req.Topics = []kmsg.OffsetForLeaderEpochRequestTopic{{Topic: p.topic, Partitions: []kmsg.OffsetForLeaderEpochRequestTopicPartition{partition}}}
			resp, err := req.RequestWith(p.ctx, leader)
			if err != nil {
				return err
			}
			got := resp.Topics[0].Partitions[0]
			if got.ErrorCode == 0 {
				p.note("end of epoch %d: epoch %d, offset %d", epoch, got.LeaderEpoch, got.EndOffset)
			}
			return kerr.ErrorForCode(got.ErrorCode)
		})
	}
}

// read describes how a consumer fetches.
type read struct {
	from      int64
	committed bool
	// maxBytes is the size limit of each fetch. The default is larger than any topic.
	maxBytes int32
}

func (p *player) fetch(offset int64, r read) (result kmsg.FetchResponseTopicPartition) {
	p.t.Helper()
	p.atLeader("fetch", func(leader *kgo.Broker, id [16]byte) error {
		from := fetchrpc.From{Topic: p.topic, TopicID: id, Partition: p.partition, Offset: offset, MaxBytes: cmp.Or(r.maxBytes, 16<<20)}
		req := fetchrpc.Request(200*time.Millisecond, from)
		req.MaxBytes = from.MaxBytes
		if r.committed {
			req.IsolationLevel = 1
		}
		resp, err := req.RequestWith(p.ctx, leader)
		if err != nil || resp.ErrorCode != 0 {
			return cmp.Or(err, kerr.ErrorForCode(resp.ErrorCode))
		}
		result = resp.Topics[0].Partitions[0]
		if result.ErrorCode == 0 && len(result.RecordBatches) == 0 && offset < r.end(result) {
			return fmt.Errorf("no records at offset %d", offset) // the download is still running
		}
		return transient(result.ErrorCode)
	})
	return result
}

// end returns the offset up to which the consumer can read.
func (r read) end(response kmsg.FetchResponseTopicPartition) int64 {
	if r.committed {
		return response.LastStableOffset
	}
	return response.HighWatermark
}

// consume reads to the end of the partition. It notes the records that an application would get, as
// OFFSET:KEY/EPOCH, and the distinct results of the fetches. How many batches each fetch returns is
// the broker's choice.
func (p *player) consume(r read) {
	p.t.Helper()
	var records, results []string
	for offset := r.from; ; {
		response := p.fetch(offset, r)
		results = append(results, fmt.Sprintf("%s, log start %d, stable %d, high watermark %d",
			outcome(kerr.ErrorForCode(response.ErrorCode)), response.LogStartOffset, response.LastStableOffset, response.HighWatermark))
		if response.ErrorCode != 0 {
			break
		}
		options := kgo.ProcessFetchPartitionOpts{Offset: offset}
		if r.committed {
			options.IsolationLevel = kgo.ReadCommitted()
		}
		fetched, next := kgo.ProcessFetchPartition(options, &response, kgo.DefaultDecompressor(), nil)
		testutil.Must(p.t, fetched.Err)
		for _, each := range fetched.Records {
			if !bytes.Equal(each.Value, valueOf(each.Key)) {
				p.t.Errorf("offset %d does not have the value that was produced with key %s", each.Offset, each.Key)
			}
			records = append(records, fmt.Sprintf("%d:%s/%d", each.Offset, each.Key, each.LeaderEpoch))
		}
		if next >= r.end(response) {
			break
		}
		if next <= offset {
			p.t.Fatalf("the fetch at offset %d returned %d bytes without a complete batch", offset, len(response.RecordBatches))
		}
		offset = next
	}
	p.note("consume %+v: %v: %s", r, records, strings.Join(slices.Compact(results), "; "))
}

// consumeFrom consumes from each of the given offsets.
func (p *player) consumeFrom(offsets ...int64) {
	p.t.Helper()
	for _, offset := range offsets {
		p.consume(read{from: offset})
	}
}
