package format

import (
	"bufio"
	"fmt"
	"hash/crc32"
	"io"
	"slices"
	"time"

	"odradek/broker/commitlog"
	"odradek/broker/record"
)

// Builder derives the description and the index of a segment from its batches.
type Builder struct {
	// Segment describes the batches that were added so far.
	Segment Segment
	// Index has their chunks. The caller adds the aborted transactions.
	Index Index
	// Epochs lists the leader epochs of the batches.
	Epochs Epochs
	// Next is the offset after the last batch, or Segment.Base if there is none.
	Next int64
	// AcceptsEpoch, if not nil, checks the leader epoch of each batch.
	AcceptsEpoch func(record.Batch) bool

	chunkBytes int64
	emptiedMs  int64 // the greatest timestamp of a batch without records
}

// NewBuilder starts a segment for the offsets from base up to next, which the leader of the given
// epoch writes.
func NewBuilder(base, next int64, leaderEpoch int32, chunkBytes int64) *Builder {
	return &Builder{
		Segment: Segment{
			Stem: NewStem(base, leaderEpoch), Base: base, Next: next,
			MaxTimestamp: record.NoTimestamp, CreatedMs: time.Now().UnixMilli(),
		},
		Next: base, chunkBytes: chunkBytes,
	}
}

// Add verifies the segment's next batch and adds it. The first batch may start before the segment,
// because a log can start within a batch.
func (b *Builder) Add(batch record.Batch) error {
	if err := batch.Verify(); err != nil {
		return err
	}
	overlaps := b.Segment.Size > 0 && batch.BaseOffset() < b.Next
	if overlaps || batch.NextOffset() <= b.Next || batch.NextOffset() > b.Segment.Next {
		return fmt.Errorf("%w: offsets %d to %d are not between %d and %d", record.ErrCorrupt, batch.BaseOffset(), batch.LastOffset(), b.Next, b.Segment.Next)
	}
	if b.AcceptsEpoch != nil && !b.AcceptsEpoch(batch) {
		return fmt.Errorf("%w: the batch at offset %d can't have leader epoch %d", record.ErrCorrupt, batch.BaseOffset(), batch.PartitionLeaderEpoch())
	}
	if n := len(b.Index.Chunks); n == 0 || b.Index.Chunks[n-1].Size >= b.chunkBytes {
		b.Index.Chunks = append(b.Index.Chunks, Chunk{Position: b.Segment.Size, MaxTimestamp: record.NoTimestamp})
	}
	c := &b.Index.Chunks[len(b.Index.Chunks)-1]
	c.Next, c.Size = batch.NextOffset(), c.Size+int64(len(batch))
	c.Checksum = crc32.Update(c.Checksum, castagnoli, batch)
	c.MaxTimestamp = max(c.MaxTimestamp, maxTimestamp(batch))

	b.Epochs = b.Epochs.With(Epoch{batch.PartitionLeaderEpoch(), batch.BaseOffset()})
	b.Segment.Size += int64(len(batch))
	b.Segment.MaxTimestamp = max(b.Segment.MaxTimestamp, c.MaxTimestamp)
	if batch.NumRecords() == 0 && batch.MaxTimestamp() > b.emptiedMs {
		b.emptiedMs, b.Segment.CreatedMs = batch.MaxTimestamp(), batch.MaxTimestamp()
	}
	b.Next = c.Next
	return nil
}

// AddAll adds the batches in the next size bytes of content, and passes each to visit, which must not
// keep it. After an error, the builder has the batches before the one that failed.
func (b *Builder) AddAll(content io.Reader, size int64, visit func(record.Batch)) error {
	in := bufio.NewReader(content)
	var batch []byte
	for left := size; left > 0; left -= int64(len(batch)) {
		header, err := in.Peek(int(min(left, record.HeaderSize)))
		if err != nil {
			return err
		}
		n, err := record.PeekSize(header)
		if err != nil || int64(n) > left {
			return fmt.Errorf("%w: no batch at position %d", ErrCorrupt, b.Segment.Size)
		}
		batch = slices.Grow(batch[:0], n)[:n]
		if _, err := io.ReadFull(in, batch); err != nil {
			return err
		}
		if err := b.Add(batch); err != nil {
			return fmt.Errorf("%w: %v", ErrCorrupt, err)
		}
		visit(batch)
	}
	return nil
}

// AddMarker adds a marker that ends a producer's transaction, and appends it to the segment's content.
// Its timestamp is that of an existing record, so that lookups by time are unchanged.
func (b *Builder) AddMarker(content []byte, outcome record.ControlType, of commitlog.SnapshotProducer, offset int64, leaderEpoch int32) ([]byte, error) {
	batch, err := record.MarkerBatch(record.Marker{Type: outcome, CoordinatorEpoch: max(of.CoordinatorEpoch, 0)}, of.ID, of.Epoch, of.LastTimestamp)
	if err != nil {
		return nil, err
	}
	batch.SetBaseOffset(offset)
	batch.SetPartitionLeaderEpoch(leaderEpoch)
	return append(content, batch...), b.Add(batch)
}

// markerBytesMax limits the decompressed size of a control batch.
const markerBytesMax = 64 << 10

// IsAbort reports whether a control batch is an abort marker.
func IsAbort(batch record.Batch) bool {
	for r, err := range batch.Records(markerBytesMax) {
		marker, ok, _ := record.ParseMarker(r) // ok is false after an error
		return err == nil && ok && marker.Type == record.ControlAbort
	}
	return false
}

// maxTimestamp returns the greatest timestamp of a batch's readable records.
func maxTimestamp(batch record.Batch) int64 {
	if batch.NumRecords() == 0 {
		return record.NoTimestamp
	}
	latest, known := batch.LatestTimestamp()
	if known {
		return latest
	}
	for r, err := range commitlog.StampsOf(batch) {
		if err != nil {
			break
		}
		latest = max(latest, r.Timestamp)
	}
	return latest
}
