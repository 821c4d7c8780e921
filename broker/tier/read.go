package tier

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"unsafe"

	"odradek/broker/commitlog"
	"odradek/broker/metadata"
	"odradek/broker/record"
	"odradek/broker/tier/format"
)

// readAheadChunks is the number of chunks that are downloaded ahead of a sequential reader.
const readAheadChunks = 4

// ReadRequest requests tiered records.
type ReadRequest struct {
	Offset int64
	// End is exclusive: the high watermark or the last stable offset.
	End int64
	// MaxBytes limits the size of the records. AtLeastOne allows the first batch to exceed it.
	MaxBytes   int
	AtLeastOne bool
	// Committed requests the aborted transactions.
	Committed bool
}

// Records is the result of a read.
type Records struct {
	// Batches holds complete batches, starting with the one that contains the requested offset or
	// follows it. It is shared with other readers and must not be modified.
	Batches []byte
	// NextOffset is the offset after the last batch. If there is no batch, it is the requested
	// offset, or the end of the tier if compaction has removed everything up to there.
	NextOffset int64
	// Aborted lists the aborted transactions that overlap the batches, by first offset.
	Aborted []commitlog.AbortedTxn
}

// Read returns tiered records from one chunk. The error is a *Pending while a download is running,
// and wraps commitlog.ErrOffsetOutOfRange if the offset is before the log's start. All other errors
// are retriable.
func (l *Leader) Read(t metadata.Tier, req ReadRequest) (Records, error) {
	m, err := l.manifest(t)
	if err != nil {
		return Records{}, err
	}
	if start := max(t.Start, m.Start); req.Offset < start {
		return Records{}, fmt.Errorf("%w: %d is before %d", commitlog.ErrOffsetOutOfRange, req.Offset, start)
	}
	for s := m.SegmentAt(req.Offset); s < len(m.Segments); s++ {
		x, err := l.node.indexes.get(l.indexDownload(m.Segments[s]))
		if err != nil {
			return Records{}, err
		}
		c := x.ChunkAt(req.Offset)
		if c == len(x.Chunks) {
			continue
		}
		download := l.chunkDownload(m.Segments[s], x.Chunks[c])
		chunk, err := l.node.chunks.borrow(download)
		l.readAhead(m.Segments[s:], x, c)
		if err != nil {
			return Records{}, err
		}
		records, err := selectBatches(chunk, req)
		if records.NextOffset >= min(x.Chunks[c].Next, req.End) {
			l.node.chunks.release(download.key)
		}
		if req.Committed && len(records.Batches) > 0 {
			records.Aborted = abortedWithin(req.Offset, records.NextOffset, x.Aborted, m.Aborted)
		}
		return records, err
	}
	return Records{NextOffset: max(req.Offset, m.End)}, nil
}

// selectBatches returns the part of a chunk that a request asks for.
func selectBatches(chunk []byte, req ReadRequest) (Records, error) {
	from, to, next := 0, 0, req.Offset
	for to < len(chunk) {
		batch, _, err := record.Split(chunk[to:])
		if err != nil {
			return Records{}, err
		}
		if batch.LastOffset() < req.Offset {
			to += len(batch)
			from = to
			continue
		}
		tooLarge := to+len(batch)-from > req.MaxBytes && !(req.AtLeastOne && to == from)
		if tooLarge || batch.LastOffset() >= req.End {
			break
		}
		to, next = to+len(batch), batch.NextOffset()
	}
	return Records{Batches: chunk[from:to:to], NextOffset: next}, nil
}

// abortedWithin returns the transactions of the lists that overlap the offsets in [from, end).
//
// Each is returned once, or consumers would drop the producer's next transaction too. Only its marker
// identifies it, because a rebuilt index has the first offset within its segment.
func abortedWithin(from, end int64, lists ...[]format.AbortedTxn) (found []commitlog.AbortedTxn) {
	for _, list := range lists {
		for _, a := range list {
			if a.LastOffset >= from && a.FirstOffset < end {
				found = append(found, commitlog.AbortedTxn{ProducerID: a.ProducerID, FirstOffset: a.FirstOffset, LastOffset: a.LastOffset})
			}
		}
	}
	byFirst := func(a, b commitlog.AbortedTxn) int { return cmp.Compare(a.FirstOffset, b.FirstOffset) }
	slices.SortFunc(found, func(a, b commitlog.AbortedTxn) int {
		return cmp.Or(cmp.Compare(a.LastOffset, b.LastOffset), byFirst(a, b))
	})
	found = slices.CompactFunc(found, func(a, b commitlog.AbortedTxn) bool {
		return a.LastOffset == b.LastOffset && a.ProducerID == b.ProducerID
	})
	slices.SortFunc(found, byFirst)
	return found
}

// readAhead starts to download the chunks that follow chunk c of the first segment, whose index is
// x. It does nothing unless the reader seems to be sequential: it is at the start of a segment, or
// the previous chunk is cached.
func (l *Leader) readAhead(segments []format.Segment, x *format.Index, c int) {
	if c > 0 && !l.node.chunks.contains(cacheKey{segments[0].Stem, x.Chunks[c-1].Position}) {
		return
	}
	for range readAheadChunks {
		if c++; c >= len(x.Chunks) {
			if segments = segments[1:]; len(segments) == 0 {
				return
			}
			var cached bool
			if x, cached = l.node.indexes.prefetch(l.indexDownload(segments[0])); !cached || len(x.Chunks) == 0 {
				return
			}
			c = 0
		}
		l.node.chunks.prefetch(l.chunkDownload(segments[0], x.Chunks[c]))
	}
}

func (l *Leader) indexDownload(s format.Segment) download[*format.Index] {
	return download[*format.Index]{key: cacheKey{stem: s.Stem}, load: func(ctx context.Context) (*format.Index, int64, error) {
		x, err := format.LoadIndex(ctx, l.node.store, l.partition, s)
		if err != nil {
			l.markDamage(ctx, damage{segment: s, err: err})
			return nil, 0, err
		}
		size := cap(x.Chunks)*int(unsafe.Sizeof(format.Chunk{})) + cap(x.Aborted)*int(unsafe.Sizeof(format.AbortedTxn{}))
		return x, int64(size), nil
	}}
}

func (l *Leader) chunkDownload(s format.Segment, c format.Chunk) download[[]byte] {
	return download[[]byte]{key: cacheKey{s.Stem, c.Position}, size: c.Size, load: func(ctx context.Context) ([]byte, int64, error) {
		if err := l.node.fetchRate.wait(ctx, c.Size); err != nil {
			return nil, 0, err
		}
		batches, err := format.LoadChunk(ctx, l.node.store, l.partition, s, c)
		l.markDamage(ctx, damage{segment: s, chunk: &c, err: err})
		return batches, c.Size, err
	}}
}
