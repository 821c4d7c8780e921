package follow

import (
	"errors"
	"fmt"
	"math"

	"odradek/broker/record"
)

// errFormat means that records are malformed, or in the message format of Kafka 0.10 and earlier.
var errFormat = errors.New("the records are not in Kafka's current batch format")

// A chunk holds complete batches of a partition, in offset order.
type chunk struct {
	batches []byte
	// from is the fetch offset, and next is the offset after the last batch.
	from, next int64
	// records counts the records, without control records. newest is their latest timestamp, in
	// milliseconds.
	records, newest int64
}

// parseChunk returns the complete batches at the start of the data that was fetched from an offset.
//
// The target appends a chunk to one segment, which spans at most 2^31 offsets, and starts where the
// previous one ends. Kafka's compaction can leave a wider gap. The chunk is then one empty batch in
// the gap, and the next fetch continues after it.
func parseChunk(fetched []byte, from int64) (chunk, error) {
	c := chunk{from: from, next: from, newest: -1}
	lastOffsetMax := from + math.MaxInt32
	for rest := fetched; ; {
		batch, tail, err := record.Split(rest)
		if errors.Is(err, record.ErrTruncated) {
			c.batches = fetched[:len(fetched)-len(rest)]
			return c, nil
		}
		if err != nil {
			return c, fmt.Errorf("%w: offset %d: %w", errFormat, c.next, err)
		}
		lastOffsetMax = min(lastOffsetMax, batch.BaseOffset()+math.MaxInt32)
		if batch.LastOffset() > lastOffsetMax {
			c.batches = fetched[:len(fetched)-len(rest)]
			if len(c.batches) == 0 {
				filler := record.EmptyBatch(min(lastOffsetMax, batch.BaseOffset()-1), batch.MaxTimestamp())
				c.batches, c.next = filler, filler.NextOffset()
			}
			return c, nil
		}
		c.next = batch.NextOffset()
		if !batch.IsControl() {
			c.records += int64(batch.NumRecords())
			c.newest = max(c.newest, batch.MaxTimestamp())
		}
		rest = tail
	}
}
