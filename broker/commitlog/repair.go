package commitlog

import (
	"context"
	"fmt"
	"io"
	"slices"

	"odradek/broker/record"
)

// A CopyFunc supplies the batches of a damaged range by calling add for each, in order. They must
// be verified, and lie within the range. Offsets that it leaves out become a gap in the log, as
// after compaction.
type CopyFunc func(d Damage, add func(record.Batch) error) error

// Repair rewrites the segment with the given base offset: its intact batches are kept, and each
// damaged range is replaced by what supply adds. The new segment takes the old one's place as a
// [Replacement] does, so a crash leaves one or the other, and no other replacement may run at the
// same time. An active segment is sealed first.
//
// Errors: those of supply, of Replace and of Commit. After an error the segment is unchanged.
func (l *Log) Repair(ctx context.Context, base int64, supply CopyFunc) error {
	if err := l.sealUpTo(base); err != nil {
		return err
	}
	s, err := l.pinFirst(base, func(s *segment) bool { return s.base == base })
	if err == nil && s == nil {
		err = fmt.Errorf("%w: no segment %d", ErrChanged, base)
	}
	if err != nil {
		return err
	}
	defer s.file.release()
	replacement, err := l.Replace(base, s.next, scanWindow)
	if err != nil {
		return err
	}
	r := repair{replacement, s}
	v := newVerifier(s, uncached{s.file})
	defer v.release()
	_, err = v.walk(s.start(), s.size,
		func(batch record.Batch) error {
			if err := ctx.Err(); err != nil {
				return err
			}
			return r.Append(batch)
		},
		func(d Damage) error {
			l.noteDamage(s, d)
			return r.restore(d, supply)
		})
	if err == nil && r.pinned[0].file != s.file {
		err = fmt.Errorf("%w: segment %d", ErrChanged, base)
	}
	if err != nil {
		r.Discard()
		return err
	}
	return r.Commit()
}

// sealUpTo makes the segment with the given base offset sealed and durable.
func (l *Log) sealUpTo(base int64) error {
	l.writer.Lock()
	err := l.usable()
	if s := l.active(); err == nil && s.base == base && s.size > 0 {
		err = l.roll()
	}
	l.writer.Unlock()
	if err != nil {
		return err
	}
	l.turn.take()
	defer l.turn.leave()
	l.mu.RLock()
	err = l.usable()
	l.mu.RUnlock()
	if err != nil {
		return err
	}
	return l.seal()
}

// HasLocalCopy reports whether Repair needs no other replica for a damaged range, because either
// the page cache or the medium still has it intact.
func (l *Log) HasLocalCopy(d Damage) bool {
	s, _ := l.pinFirst(d.Segment, func(s *segment) bool { return s.base == d.Segment })
	if s == nil {
		return false // the log is closed, or the segment is gone
	}
	defer s.file.release()
	return s.isIntact(d, s.file) || s.isIntact(d, uncached{s.file})
}

// isIntact reports whether file has intact batches in the place of d.
func (s *pinnedSegment) isIntact(d Damage, file io.ReaderAt) bool {
	return s.eachIn(d, file, func(record.Batch) error { return nil }) == nil
}

// eachIn visits the batches that file has in the place of d. It fails if any is damaged there too.
func (s *pinnedSegment) eachIn(d Damage, file io.ReaderAt, visit func(record.Batch) error) error {
	v := newVerifier(s, file)
	defer v.release()
	at, err := v.walk(boundary{d.StartOffset, d.Position}, max(d.end()-1, d.Position), visit, Damage.err)
	if err == nil && at.position != d.end() {
		err = d.err()
	}
	return err
}

// repair is the replacement of one damaged segment.
type repair struct {
	*Replacement
	segment *pinnedSegment
}

// restore appends what takes the place of a damaged range.
func (r repair) restore(d Damage, supply CopyFunc) error {
	if r.segment.isIntact(d, r.segment.file) {
		return r.segment.eachIn(d, r.segment.file, r.Append)
	}
	err := supply(d, func(batch record.Batch) error {
		if batch.BaseOffset() < r.fresh.nextOffset || batch.NextOffset() > d.EndOffset {
			return fmt.Errorf("%w: batch %d to %d in a copy of %d to %d", ErrNotContiguous, batch.BaseOffset(), batch.LastOffset(), r.fresh.nextOffset, d.EndOffset-1)
		}
		if batch.IsControl() && batch.NumRecords() == 0 {
			if _, needed := r.abortedAt(batch.BaseOffset()); needed {
				return nil // the source has compacted the marker, and this log may still need it
			}
		}
		if err := r.bridge(batch.BaseOffset()); err != nil {
			return err
		}
		return r.Append(batch)
	})
	if err != nil {
		return err
	}
	return r.bridge(d.EndOffset)
}

// bridge appends what the log can't do without in a gap that ends at offset end:
//
//   - the marker of each aborted transaction, without which its records would count as committed;
//   - a batch at the start of each leader epoch, from which followers build their epoch history;
//   - a batch at the segment's last offset, so that the next segment follows without a gap.
func (r repair) bridge(end int64) error {
	needed := []int64{r.next - 1}
	for _, a := range r.aborted {
		needed = append(needed, a.LastOffset)
	}
	for _, e := range r.segment.epochs.entries {
		needed = append(needed, e.start)
	}
	needed = slices.DeleteFunc(needed, func(offset int64) bool { return offset < r.fresh.nextOffset || offset >= end })
	slices.Sort(needed)
	for _, offset := range slices.Compact(needed) {
		batch, err := r.placeholder(offset)
		if err != nil {
			return err
		}
		batch.SetBaseOffset(offset)
		batch.SetPartitionLeaderEpoch(max(r.segment.epochs.at(offset), 0))
		if err := r.Append(batch); err != nil {
			return err
		}
	}
	return nil
}

// placeholder returns the abort marker that was at an offset, or else a batch without records.
func (r repair) placeholder(offset int64) (record.Batch, error) {
	if a, ok := r.abortedAt(offset); ok {
		return record.MarkerBatch(record.Marker{Type: record.ControlAbort}, a.ProducerID, 0, record.NoTimestamp)
	}
	b := record.NewBuilder()
	b.Append(record.Record{Timestamp: record.NoTimestamp})
	batch, err := b.Build()
	if err != nil {
		return nil, err
	}
	return batch.Compacted(nil, record.NoDeleteHorizon)
}

// abortedAt returns the aborted transaction whose marker is at an offset.
func (r repair) abortedAt(offset int64) (AbortedTxn, bool) {
	i := slices.IndexFunc(r.aborted, func(a AbortedTxn) bool { return a.LastOffset == offset })
	if i < 0 {
		return AbortedTxn{}, false
	}
	return r.aborted[i], true
}
