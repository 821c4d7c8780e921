package browse

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/semaphore"

	"odradek/broker/protocol/recordsize"
	"odradek/broker/record"
)

// A fetch response of a few megabytes can decompress to gigabytes, and a decoded record or header
// can take twenty times the memory of its encoding. A response therefore stays encoded until its
// records are needed, and is then decoded one batch and one record at a time.
const (
	// smallBatchMax is the largest decompressed size at which a batch is read without acquiring the
	// largeBatch semaphore.
	smallBatchMax = 4 << 20
	// batchMax is the maximum decompressed size of a batch. Larger batches are omitted.
	batchMax = 64 << 20
	// decodedHeadersMax is the maximum number of headers decoded per record.
	decodedHeadersMax = 10_000
)

// largeBatch limits the process to one decompressed batch larger than smallBatchMax at a time.
var largeBatch = semaphore.NewWeighted(1)

// batch holds the record batches of one partition from one fetch response.
type batch struct {
	topic     string
	partition int32
	wanted    Range
	encoded   []encodedBatch
	outcomes  outcomes
	unlimited bool  // batchMax and decodedHeadersMax do not apply
	offsets   int64 // number of offsets covered; compacted topics have fewer records
	bytes     int
}

type encodedBatch struct {
	record.Batch
	outcome Outcome
}

// split appends to b.encoded the complete record batches in data that overlap b.wanted. It returns
// the offset after the last batch that it parsed.
func (b *batch) split(data []byte) (next int64, err error) {
	next = b.wanted.From
	for len(data) > 0 && next < b.wanted.To {
		var each record.Batch
		if each, data, err = record.Split(data); errors.Is(err, record.ErrTruncated) {
			break
		}
		if err == nil {
			err = each.Verify()
		}
		if err != nil {
			return 0, err
		}
		if outcome := b.outcomes.next(each); !each.IsControl() && each.NextOffset() > next {
			b.encoded = append(b.encoded, encodedBatch{each, outcome})
		}
		next = max(next, each.NextOffset())
	}
	return next, nil
}

func tooLarge(partition int32, offsets Range) error {
	return fmt.Errorf("the batch with offsets %d to %d of partition %d is larger than %d MiB when decompressed; use odradek consume",
		offsets.From, offsets.To-1, partition, batchMax>>20)
}

// each calls visit for each record in b.wanted, in order. A record batch that decompresses to more
// than batchMax is skipped, and its offsets are passed to omit. The semaphore large is held while a
// batch larger than smallBatchMax is visited. visit must not retain the record's bytes.
func (b batch) each(ctx context.Context, large *semaphore.Weighted, visit func(*kgo.Record, Outcome) error, omit func(Range) error) error {
	for _, encoded := range b.encoded {
		err := b.eachOf(ctx, large, encoded, visit)
		switch {
		case errors.Is(err, record.ErrTooLarge):
			err = omit(Range{max(encoded.BaseOffset(), b.wanted.From), min(encoded.NextOffset(), b.wanted.To)})
		case errors.Is(err, record.ErrCorrupt):
			err = fmt.Errorf("%s-%d, offset %d: %w", b.topic, b.partition, encoded.BaseOffset(), err)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (b batch) eachOf(ctx context.Context, large *semaphore.Weighted, encoded encodedBatch, visit func(*kgo.Record, Outcome) error) error {
	bodyMax, headers := batchMax, int32(decodedHeadersMax)
	if b.unlimited {
		bodyMax, headers = recordsize.Max, math.MaxInt32
	}
	body, err := encoded.Body(smallBatchMax)
	if errors.Is(err, record.ErrTooLarge) {
		if err := large.Acquire(ctx, 1); err != nil {
			return err
		}
		defer large.Release(1)
		body, err = encoded.Body(max(bodyMax, len(encoded.Batch)))
	}
	if err != nil {
		return err
	}
	records := kbin.Reader{Src: body}
	for range encoded.NumRecords() {
		if err := ctx.Err(); err != nil {
			return err
		}
		r, ok := decodeRecord(encoded.Batch, records.VarintBytes(), headers)
		switch {
		case !ok:
			return fmt.Errorf("%w: a record is incomplete", record.ErrCorrupt)
		case r.Offset >= b.wanted.To:
			return nil
		case r.Offset >= b.wanted.From:
			r.Topic, r.Partition = b.topic, b.partition
			if err := visit(r, encoded.outcome); err != nil {
				return err
			}
		}
	}
	return nil
}

// decodeRecord decodes one record, in the format that package record documents. Unlike that
// package, it decodes at most the given number of headers.
func decodeRecord(of record.Batch, data []byte, headers int32) (*kgo.Record, bool) {
	in := kbin.Reader{Src: data}
	in.Int8() // attributes
	timeMs := of.BaseTimestamp() + in.Varlong()
	if of.TimestampType() == record.LogAppendTime {
		timeMs = of.MaxTimestamp()
	}
	r := &kgo.Record{Timestamp: time.UnixMilli(timeMs), Offset: of.BaseOffset() + int64(in.Varint()), Key: in.VarintBytes(), Value: in.VarintBytes()}
	r.LeaderEpoch, r.Attrs = of.PartitionLeaderEpoch(), kgo.NewRecordAttrs(kgo.RecordAttrsOpts{TimestampType: int8(of.TimestampType()), Transactional: of.IsTransactional()})
	for n := min(in.Varint(), headers); n > 0 && in.Ok(); n-- {
		r.Headers = append(r.Headers, kgo.RecordHeader{Key: in.VarintString(), Value: in.VarintBytes()})
	}
	return r, in.Ok()
}
