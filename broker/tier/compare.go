package tier

import (
	"bytes"

	"odradek/broker/record"
	"odradek/broker/tier/format"
)

// This file compares the partition's records, in the committed manifest and in the log, with those of
// objects that are not committed.

// compareAt compares the partition's record at an offset with that of m.
func (l *Leader) compareAt(st Status, committed, m *format.Manifest, offset int64) (format.Comparison, error) {
	own, err := l.ownBatchAt(st, committed, offset)
	if err != nil || own == nil {
		return format.FirstLacks, err
	}
	stored, err := l.batchesAt(m, offset)
	if len(stored) == 0 {
		return format.Compare(own, nil, offset), err
	}
	return format.Compare(own, stored[0], offset), err
}

// ownBatchAt returns at least the header of the partition's first batch that ends after offset, from
// the committed manifest or else from the log. It returns nil if neither has that offset.
func (l *Leader) ownBatchAt(st Status, committed *format.Manifest, offset int64) (own record.Batch, err error) {
	if offset < st.Tier.Start {
		return nil, nil
	}
	if stored, err := l.batchesAt(committed, offset); err != nil {
		return nil, err
	} else if len(stored) > 0 {
		return stored[0], nil
	}
	if offset < st.Log.StartOffset() || offset >= st.Log.EndOffset() {
		return nil, nil
	}
	err = st.Log.EachBatch(offset, func(batch record.Batch) bool {
		own = append(own, batch[:record.HeaderSize]...)
		return false
	})
	return own, err
}

// differsWithin reports whether m has other records than the partition among the offsets in [from, end).
// An equal record says nothing about the earlier ones, because a producer can repeat it exactly.
func (l *Leader) differsWithin(st Status, committed, m *format.Manifest, from, end int64) (differs bool, err error) {
	if from = max(from, st.Tier.Start, m.Start); len(committed.Segments) == 0 {
		from = max(from, st.Tier.End, st.Log.StartOffset())
	}
	for from < min(end, m.End, partitionEnd(st)) && !differs && err == nil {
		s := m.Segments[m.SegmentAt(from)]
		var run []record.Batch
		if indexOf(committed, s) < 0 {
			run, err = l.batchesAt(m, from)
		}
		if from = s.Next; len(run) > 0 {
			from = run[len(run)-1].NextOffset()
			differs, err = l.differsFrom(st, committed, run)
		}
	}
	return differs, err
}

// differsFrom reports whether the partition has other records than a run of batches, or of their headers.
func (l *Leader) differsFrom(st Status, committed *format.Manifest, run []record.Batch) (bool, error) {
	var own []record.Batch
	from, end := max(run[0].BaseOffset(), st.Tier.Start), run[len(run)-1].NextOffset()
	for from < end {
		more, err := l.batchesAt(committed, from)
		if err != nil {
			return false, err
		} else if len(more) == 0 {
			break
		}
		own, from = append(own, more...), more[len(more)-1].NextOffset()
	}
	if from = max(from, st.Log.StartOffset()); from < min(end, st.Log.EndOffset()) {
		if err := st.Log.EachBatch(from, func(batch record.Batch) bool {
			own = append(own, bytes.Clone(batch[:record.HeaderSize]))
			return batch.NextOffset() < end
		}); err != nil {
			return false, err
		}
	}
	_, differs := format.FirstDifference(own, run)
	return differs, nil
}

// batchesAt returns the batches of m from offset to the end of that chunk. It returns none if the segment
// has no more, or is damaged.
func (l *Leader) batchesAt(m *format.Manifest, offset int64) ([]record.Batch, error) {
	i := m.SegmentAt(offset)
	if i == len(m.Segments) {
		return nil, nil
	}
	chunk, err := await(l.ctx, func() ([]byte, error) {
		x, err := l.node.indexes.get(l.indexDownload(m.Segments[i]))
		if err != nil || x.ChunkAt(offset) == len(x.Chunks) {
			return nil, err
		}
		return l.node.chunks.get(l.chunkDownload(m.Segments[i], x.Chunks[x.ChunkAt(offset)]))
	})
	if err == nil || format.IsDamage(err) {
		return format.BatchesFrom(chunk, offset), nil
	}
	// A truncated object fails like a broken connection. Only its size tells them apart.
	if stored, listErr := l.node.list(l.ctx, l.partition); listErr == nil && format.IsDamage(stored.checkSegment(l.ctx, m.Segments[i])) {
		return nil, nil
	}
	return nil, err
}

func partitionEnd(st Status) int64 { return max(st.Log.EndOffset(), st.Tier.End) }
