package workload

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Positions in a batch; package record documents the layout.
const leaderEpochAt, crcAt, attributesAt, maxTimestampAt, recordsAt = 12, 17, 21, 35, 61

func updateCRC(batch []byte) {
	binary.BigEndian.PutUint32(batch[crcAt:], crc32.Checksum(batch[attributesAt:], crc32.MakeTable(crc32.Castagnoli)))
}

// promisedRecord is a record, and the function that receives its outcome.
type promisedRecord struct {
	*kgo.Record
	done func(error)
}

// batchQueue holds a pipeline's batches for one partition, from the oldest one without an outcome.
type batchQueue struct {
	topicPartition
	topicID  [16]byte
	leader   int32
	epoch    int16
	sequence int32 // of the next batch that is sent for the first time
	batches  []*queuedBatch
}

type queuedBatch struct {
	records        []promisedRecord
	body           []byte // the encoded records
	encoded        []byte // set by the first attempt
	due            time.Time
	attempts       int
	inFlight, done bool
	sentAsOldest   bool // all earlier batches were done when the latest attempt started
}

func (b *queuedBatch) size() int { return recordsAt + len(b.body) }

// tryAppend appends a record, unless the batch would then have several and exceed sizeMax.
func (b *queuedBatch) tryAppend(r promisedRecord, sizeMax int) bool {
	record := kmsg.Record{OffsetDelta: int32(len(b.records)), Key: r.Key, Value: r.Value}
	if len(b.records) > 0 {
		record.TimestampDelta64 = r.Timestamp.UnixMilli() - b.records[0].Timestamp.UnixMilli()
	}
	for _, h := range r.Headers {
		record.Headers = append(record.Headers, kmsg.Header{Key: h.Key, Value: h.Value})
	}
	record.Length = int32(len(record.AppendTo(nil)) - 1) // a length of 0 takes one byte
	body := record.AppendTo(b.body)
	if len(b.records) > 0 && recordsAt+len(body) > sizeMax {
		return false
	}
	b.records, b.body = append(b.records, r), body
	return true
}

// add appends a record to the last batch if that is still open, and otherwise to a new one.
func (q *batchQueue) add(r promisedRecord, batchBytes int, linger time.Duration) {
	r.Partition = q.partition
	if n := len(q.batches); n > 0 && q.batches[n-1].attempts == 0 {
		if q.batches[n-1].tryAppend(r, batchBytes) {
			return
		}
		q.batches[n-1].due = time.Now()
	}
	b := &queuedBatch{due: time.Now().Add(linger)}
	b.tryAppend(r, batchBytes)
	q.batches = append(q.batches, b)
}

// next returns the batch to send next among the oldest window batches, or nil. A batch is retried
// only when it is the oldest.
func (q *batchQueue) next(window int) *queuedBatch {
	i := slices.IndexFunc(q.batches, func(b *queuedBatch) bool { return !b.inFlight && !b.done })
	if i < 0 || i >= window || i > 0 && q.batches[i].attempts > 0 {
		return nil
	}
	return q.batches[i]
}

// start marks a batch as in flight, and returns its bytes.
func (q *batchQueue) start(b *queuedBatch, producerID int64, compressor kgo.Compressor) []byte {
	b.inFlight, b.sentAsOldest = true, b == q.batches[0]
	if b.attempts++; b.attempts > 1 {
		return b.encoded
	}
	n := int32(len(b.records))
	batch := kmsg.RecordBatch{
		PartitionLeaderEpoch: -1, Magic: 2, LastOffsetDelta: n - 1, NumRecords: n, Records: b.body,
		FirstTimestamp: b.records[0].Timestamp.UnixMilli(), MaxTimestamp: b.records[n-1].Timestamp.UnixMilli(),
		ProducerID: producerID, ProducerEpoch: q.epoch, FirstSequence: q.sequence,
	}
	q.sequence = (q.sequence + n) & math.MaxInt32
	if compressor != nil {
		if compressed, codec := compressor.Compress(new(bytes.Buffer), b.body); codec > 0 && len(compressed) < len(b.body) {
			batch.Records, batch.Attributes = compressed, int16(codec)
		}
	}
	b.encoded = encodeBatch(&batch)
	return b.encoded
}

// encodeBatch encodes a batch with its length and CRC.
func encodeBatch(batch *kmsg.RecordBatch) []byte {
	batch.Length = int32(recordsAt - leaderEpochAt + len(batch.Records))
	encoded := batch.AppendTo(nil)
	updateCRC(encoded)
	return encoded
}

// resultIn returns the partition's base offset or error in a response.
func (q *batchQueue) resultIn(resp *kmsg.ProduceResponse) (int64, error) {
	for _, topic := range resp.Topics {
		for _, result := range topic.Partitions {
			if result.Partition == q.partition && (topic.Topic == q.topic || topic.Topic == "" && topic.TopicID == q.topicID) {
				return result.BaseOffset, kerr.ErrorForCode(result.ErrorCode)
			}
		}
	}
	return 0, errors.New("the response lacks the partition")
}

func (q *batchQueue) acknowledge(b *queuedBatch, baseOffset int64) {
	for i, r := range b.records {
		r.Offset = baseOffset + int64(i)
	}
	q.finish(b, nil)
}

// giveUp reports an unknown outcome for every batch that was sent, and starts the next epoch.
// Sending these batches again in that epoch could duplicate them.
func (q *batchQueue) giveUp(cause error) {
	for len(q.batches) > 0 && q.batches[0].attempts > 0 {
		q.finish(q.batches[0], fmt.Errorf("the producer gave up after: %v", cause))
	}
	q.epoch, q.sequence = q.epoch+1, 0
}

func (q *batchQueue) finish(b *queuedBatch, err error) {
	b.done = true
	for _, r := range b.records {
		r.done(err)
	}
	for len(q.batches) > 0 && q.batches[0].done {
		q.batches = q.batches[1:]
	}
}
