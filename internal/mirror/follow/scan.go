package follow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/pause"
	"odradek/broker/record"
	"odradek/internal/mirror/stall"
)

// scanTries is the number of consecutive fetch failures after which reading fails.
const scanTries = 20

// Scan yields the raw batches of a partition whose base offsets are in [from, to). The first batch
// may start earlier if it contains from.
func Scan(ctx context.Context, client *kgo.Client, p Partition, from, to int64) iter.Seq2[record.Batch, error] {
	return func(yield func(record.Batch, error) bool) {
		size := int32(PartBytes)
		for failures := 0; from < to; {
			fetched, err := scanAt(ctx, client, p, from, size)
			var next chunk
			if err == nil {
				next, err = parseChunk(fetched, from)
			}
			if err != nil {
				failures++
				if failures < scanTries && !errors.Is(err, kerr.OffsetOutOfRange) && pause.For(ctx, min(pauseMin<<failures, pauseMax)) {
					continue
				}
				yield(nil, fmt.Errorf("read %s from offset %d: %w", p, from, err))
				return
			}
			failures = 0
			if len(next.batches) == 0 {
				size = min(2*size, partBytesMax) // The next batch is larger than size, or there is none yet.
			}
			for rest := next.batches; len(rest) > 0; {
				batch, tail, _ := record.Split(rest) // parseChunk has verified that the batches are complete.
				if batch.BaseOffset() >= to || !yield(batch, nil) {
					return
				}
				rest = tail
			}
			if next.next > from {
				stall.Progress(ctx)
			}
			from = next.next
		}
	}
}

// scanAt fetches once from the partition's leader.
func scanAt(ctx context.Context, client *kgo.Client, p Partition, from int64, size int32) ([]byte, error) {
	leader, id, err := leaderOf(ctx, client, p)
	if err != nil {
		return nil, err
	}
	one := fetch{node: leader, wait: fetchWait, parts: []*part{{Partition: p, id: id, bytes: size}}, from: []int64{from}}
	results, err := requestRecords(ctx, client, &one)
	if err != nil {
		return nil, err
	}
	result, err := find(results, p.Topic, id, p.Index)
	return result.batches, cmp.Or(err, result.err)
}

// HasOldFormat reports whether the record at an offset is in the format of Kafka 0.10 or earlier.
func HasOldFormat(ctx context.Context, client *kgo.Client, p Partition, offset int64) (bool, error) {
	fetched, err := scanAt(ctx, client, p, offset, record.HeaderSize)
	_, formatErr := record.PeekSize(fetched)
	return errors.Is(formatErr, record.ErrUnsupportedMagic), err
}
