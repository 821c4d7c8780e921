package commitlog

import (
	"encoding/binary"
	"io"
	"math"

	"odradek/broker/record"
)

// A damaged batch must not cost the intact ones after it, which may be the only copies. So where the
// log derives its state from the batches, it continues after the damage, and leaves that to Repair.

// intactAfter returns the start of the first intact batch after the damaged one that starts at the
// boundary at, in a segment that ends at end. If there is none, it returns end.
func (s *segment) intactAfter(at, end boundary) (boundary, error) {
	v := newVerifier(&pinnedSegment{base: s.base, next: end.offset, size: end.position}, s.file)
	defer v.release()
	return v.endOfDamage(at)
}

// unusableUpTo is called if the batch at the scanner's position is damaged. unusable reports that its
// header does not lead to the next intact batch either, which starts at after. A header with offsets
// beyond end is left to the caller, because it shows that segments overlap.
func (s *segment) unusableUpTo(scan *scanner, end boundary) (after boundary, unusable bool, err error) {
	if after, err = s.intactAfter(boundary{scan.next, scan.pos}, end); err != nil {
		return after, false, err
	}
	header, _ := scan.header()
	switch {
	case header == nil:
		return after, true, nil
	case after == end && header.BaseOffset() >= end.offset:
		return after, false, nil
	}
	return after, scan.pos+int64(header.Size()) != after.position || header.NextOffset() > after.offset, nil
}

// skipTo extends the segment across damage.
func (s *segment) skipTo(after boundary) {
	s.size, s.nextOffset, s.maxTimestampUnknown = after.position, after.offset, true
	s.digest.known = false
}

// skipDamage is called when recovery finds no valid batch at the end of s. If that is damage and not
// the end of the log, skipDamage adds the damaged range to the log and returns true. See
// Options.Committed and Options.WritesKept.
func (o *opener) skipDamage(s *segment, fileSize int64) (bool, error) {
	at := s.end()
	mayBeLast := at.offset >= o.committed
	if mayBeLast && !o.writesKept || s.sealed && !o.thorough {
		return false, nil
	}
	if unused, err := o.restIsUnused(s, fileSize); err != nil || unused {
		return false, err
	}
	first, next := make(record.Batch, record.HeaderSize), make(record.Batch, record.HeaderSize)
	if _, err := s.file.ReadAt(first, at.position); err != nil && err != io.EOF {
		return false, err
	}
	after, found, err := o.resumption(s, first, fileSize)
	if err != nil || !found || after.offset <= at.offset {
		return false, err
	}
	if mayBeLast {
		if torn, err := s.isTorn(first, at, after); err != nil || torn {
			return false, err
		}
	}
	if _, err := s.file.ReadAt(next, after.position); err != nil && err != io.EOF {
		return false, err
	}
	if mayBeLast && at.position == 0 {
		if obsolete, err := o.precedesLastEpoch(s, first, next, s.sealed && after.position == fileSize); err != nil || obsolete {
			return false, err
		}
	}
	// If the damaged batch began an epoch, the history must have that epoch for its copy to be valid.
	// The header may be lost, so a note is the better evidence.
	for _, n := range o.syncer.notes.files {
		if at.offset <= n.start && n.start < after.offset && n.epoch > o.epochs.last() && n.epoch == next.PartitionLeaderEpoch() {
			o.epochs.assign(n.epoch, n.start)
			o.epochs.markUsed()
		}
	}
	if epoch := min(first.PartitionLeaderEpoch(), next.PartitionLeaderEpoch()); epoch > o.epochs.last() {
		o.epochs.assign(epoch, at.offset)
		o.epochs.markUsed()
	}
	s.skipTo(after)
	o.producers.damaged, o.audit.distrusted = true, true
	return true, o.producers.salvage(Damage{
		Segment: s.base, Position: at.position, Length: after.position - at.position, StartOffset: at.offset, EndOffset: after.offset,
	}, &o.producers.producerState)
}

// precedesLastEpoch reports whether s is left over from before a truncation (obsolete.go): its first
// batch has an earlier epoch than the log, and so has the one that follows. That is next, unless it is
// in the next segment.
func (o *opener) precedesLastEpoch(s *segment, first, next record.Batch, inNextSegment bool) (bool, error) {
	if inNextSegment {
		next = make(record.Batch, record.HeaderSize)
		if _, err := o.segments[o.segmentAt(s.base)+1].file.ReadAt(next, 0); err != nil && err != io.EOF {
			return false, err
		}
	}
	return first.BaseOffset() == s.base && max(first.PartitionLeaderEpoch(), next.PartitionLeaderEpoch()) < o.epochs.last(), nil
}

// isTorn reports whether header, at the boundary at, is that of an interrupted write. What looks like
// a batch at after is then part of a record's value.
func (s *segment) isTorn(header record.Batch, at, after boundary) (bool, error) {
	size := after.position - at.position
	if size < record.HeaderSize {
		return true, nil
	}
	if header.BaseOffset() != at.offset || int64(header.Size()) <= size {
		return false, nil
	}
	// The batch is complete if only its length is wrong.
	batch := make(record.Batch, size)
	if _, err := s.file.ReadAt(batch, at.position); err != nil && err != io.EOF {
		return false, err
	}
	binary.BigEndian.PutUint32(batch[record.LogOverhead-4:], uint32(size-record.LogOverhead))
	return batch.Verify() != nil, nil
}

// resumption returns where the log continues after the damaged batch at the end of s, if it does.
func (o *opener) resumption(s *segment, header record.Batch, fileSize int64) (after boundary, found bool, err error) {
	if s.sealed {
		after, err = s.intactAfter(s.end(), boundary{o.segments[o.segmentAt(s.base)+1].base, fileSize})
		return after, true, err
	}
	// The end offset is unknown. A batch is confirmed by the next one. The last is confirmed by the
	// commit, or by the number of offsets in the damaged header.
	limit, following := s.base+math.MaxInt32, s.nextOffset+int64(max(header.LastOffsetDelta(), 0))+1
	for _, offsets := range [][2]int64{{s.nextOffset, limit}, {s.nextOffset, o.committed}, {following, limit}} {
		if after, err = s.intactAfter(boundary{offsets[0], s.size}, boundary{offsets[1], fileSize}); err != nil || after.position < fileSize {
			return after, true, err
		}
	}
	return after, false, nil
}
