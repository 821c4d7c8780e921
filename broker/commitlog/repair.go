package commitlog

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	"odradek/broker/record"
)

// A CopyFunc supplies replacement batches for a damaged range by calling add for each, in order.
// The batches must already be verified and must lie within the range. Offsets for which it supplies
// no batch become a gap in the log, as after compaction. A repair calls the function twice for each
// range.
type CopyFunc func(d Damage, add func(record.Batch) error) error

// CopySize is the size of the copy of a damaged range.
type CopySize struct {
	Bytes int64
	empty int64 // the bytes of batches without records
}

// Add counts a batch of the copy.
func (s *CopySize) Add(batch record.Batch) {
	s.Bytes += int64(len(batch))
	if batch.NumRecords() == 0 {
		s.empty += int64(len(batch))
	}
}

// Matches reports whether the copy has exactly the size of the damaged range, and so has its
// records. It also does if batches without records make the difference: compaction leaves one at
// the end of a segment, and replicas end their segments at different offsets.
func (s CopySize) Matches(d Damage) bool {
	return d.Length > 0 && !d.Outdated && (s.Bytes == d.Length || s.Bytes-s.empty == d.Length)
}

// Repair rewrites the segment with the given base offset. It keeps the intact batches, and replaces
// each damaged range with the batches from supply. An active segment is sealed first. The new
// segment is installed as a [Replacement], so a crash leaves either the old or the new segment, and
// no other replacement may run at the same time.
//
// Errors: ErrMarkerUnknown, and those of supply, of Replace and of Commit. After an error other
// than ErrStorage and ErrClosed, the segment is unchanged.
func (l *Log) Repair(ctx context.Context, base int64, supply CopyFunc) error {
	if err := l.sealUpTo(base); err != nil {
		return err
	}
	s, err := l.pinSegment(base)
	if err == nil && s == nil {
		err = fmt.Errorf("%w: no segment %d", ErrChanged, base)
	}
	if err != nil {
		return err
	}
	defer s.file.release()
	if err := l.damage.checkDigest(s, s.file); err != nil {
		return err
	}
	planned, markers, err := l.findLostMarkers(ctx, s, supply)
	if err != nil {
		return err
	}
	replacement, err := l.Replace(base, s.next, scanWindow)
	if err != nil {
		return err
	}
	replacement.isRepair = true
	r := repair{replacement, s, planned, markers}
	gaps, err := l.damage.eachRepaired(ctx, s, supply, r.add)
	if err == nil {
		err = r.bridge(s.next)
	}
	if err == nil && (r.pinned[0].file != s.file || !slices.Equal(gaps, planned)) {
		err = fmt.Errorf("%w: segment %d or its copy", ErrChanged, base)
	}
	if err != nil {
		r.Discard()
		return err
	}
	if err := r.Commit(); err != nil {
		return err
	}
	l.writer.Lock()
	defer l.writer.Unlock()
	l.syncer.lock()
	defer l.syncer.unlock()
	if err := l.usable(); err != nil {
		return err
	}
	if err := l.reloadDamagedProducers(); err != nil {
		return err
	}
	// The supplied batches may have been compacted, and a compacted segment needs a producer
	// snapshot at its end. The repair succeeds even if the snapshot can't be written.
	if s.next <= l.syncer.recovery.offset && l.segments[l.segmentAt(base)] == r.output && r.output.nextOffset == s.next {
		if err := l.producers.ensureSnapshot(s.next); err != nil && !errors.Is(err, ErrDamaged) {
			l.logger.Warn("writing the producer snapshot after a repair failed", "dir", l.dir, "offset", s.next, "error", err)
		}
	}
	return l.audit.checkRepaired(s.next)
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
	l.syncer.lock()
	defer l.syncer.unlock()
	l.mu.RLock()
	err = l.usable()
	l.mu.RUnlock()
	if err != nil {
		return err
	}
	return l.syncer.seal()
}

// HasLocalCopy reports whether Repair can fix a damaged range without another replica. That is the
// case if the range is still intact in either the page cache or on the disk.
func (l *Log) HasLocalCopy(d Damage) bool {
	s, _ := l.pinSegment(d.Segment)
	if s == nil {
		return false // the log is closed, or the segment is gone
	}
	defer s.file.release()
	return s.isIntact(d, s.file) || s.isIntact(d, uncached{s.file})
}

// isIntact reports whether all batches in the byte range of d are intact when read through file.
func (s *pinnedSegment) isIntact(d Damage, file io.ReaderAt) bool {
	return s.eachIn(d, file, func(record.Batch) error { return nil }) == nil
}

// eachIn visits the batches in the byte range of d, reading them through file. It fails if any of
// them is damaged.
func (s *pinnedSegment) eachIn(d Damage, file io.ReaderAt, visit func(record.Batch) error) error {
	v := newVerifier(s, file)
	defer v.release()
	at, err := v.walk(boundary{d.StartOffset, d.Position}, max(d.end()-1, d.Position), visit, Damage.err)
	if err == nil && at.position != d.end() {
		err = d.err()
	}
	return err
}

// eachRepaired visits the batches of the repaired segment in order: the intact ones, and a copy for
// each damaged range. It returns the offset ranges for which the copies have no records, as
// determined by eachSupplied.
func (t *damageTracker) eachRepaired(ctx context.Context, s *pinnedSegment, supply CopyFunc, visit func(record.Batch) error) (gaps []gap, err error) {
	v := newVerifier(s, uncached{s.file})
	defer v.release()
	_, err = v.walk(s.start(), s.size,
		func(batch record.Batch) error {
			if err := ctx.Err(); err != nil {
				return err
			}
			return visit(batch)
		},
		func(d Damage) error {
			if t.note(s, d); s.isIntact(d, s.file) {
				return s.eachIn(d, s.file, visit)
			}
			found, err := eachSupplied(d, supply, visit)
			gaps = append(gaps, found...)
			return err
		})
	return gaps, err
}

// eachSupplied visits the batches that supply provides for a damaged range, and returns the offset
// ranges that they leave empty. It returns none if their size matches that of the damaged
// range. A marker batch that compaction has emptied counts as a gap, since this log may still need
// the marker.
func eachSupplied(d Damage, supply CopyFunc, visit func(record.Batch) error) (gaps []gap, err error) {
	next, size := d.StartOffset, CopySize{}
	leaveOut := func(end int64) {
		if end > next {
			gaps = append(gaps, gap{next, end})
		}
	}
	err = supply(d, func(batch record.Batch) error {
		if batch.BaseOffset() < next || batch.NextOffset() > d.EndOffset {
			return fmt.Errorf("%w: batch %d to %d in a copy of %d to %d", ErrNotContiguous, batch.BaseOffset(), batch.LastOffset(), next, d.EndOffset-1)
		}
		if batch.IsControl() && batch.NumRecords() == 0 {
			leaveOut(batch.NextOffset())
		} else {
			leaveOut(batch.BaseOffset())
		}
		next = batch.NextOffset()
		size.Add(batch)
		return visit(batch)
	})
	if leaveOut(d.EndOffset); size.Matches(d) {
		return nil, err
	}
	return gaps, err
}

// repair is the replacement of one damaged segment.
type repair struct {
	*Replacement
	segment *pinnedSegment
	gaps    []gap
	markers map[int64]lostMarker // to be recreated, by offset
}

// add appends the segment's next batch.
func (r repair) add(batch record.Batch) error {
	if _, recreated := r.markers[batch.BaseOffset()]; recreated {
		return nil
	}
	if err := r.bridge(batch.BaseOffset()); err != nil {
		return err
	}
	return r.Append(batch)
}

// bridge appends the batches that the log requires in a gap that ends at offset end:
//
//   - the markers that transactions need (see markerSearch);
//   - a batch at the start of each leader epoch, from which followers build their epoch history;
//   - a batch at the segment's last offset, so that the next segment follows without a gap.
func (r repair) bridge(end int64) error {
	if end <= r.output.nextOffset {
		return nil
	}
	needed := slices.AppendSeq([]int64{r.next - 1}, maps.Keys(r.markers))
	for _, e := range r.segment.epochs.entries {
		if inGaps(r.gaps, e.start) {
			needed = append(needed, e.start)
		}
	}
	needed = slices.DeleteFunc(needed, func(offset int64) bool { return offset < r.output.nextOffset || offset >= end })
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

// placeholder returns the marker that belongs at an offset, or else a batch without records.
func (r repair) placeholder(offset int64) (record.Batch, error) {
	if m, ok := r.markers[offset]; ok {
		return record.MarkerBatch(record.Marker{Type: m.kind}, m.producerID, m.epoch, record.NoTimestamp)
	}
	b := record.NewBuilder()
	b.Append(record.Record{Timestamp: record.NoTimestamp})
	batch, err := b.Build()
	if err != nil {
		return nil, err
	}
	return batch.Compacted(nil, record.NoDeleteHorizon)
}
