package commitlog

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math"

	"odradek/broker/env/sometimes"
	"odradek/broker/record"
)

// verifySegments verifies the batches after the recovery point, starting in the segment with index
// first. The log ends before the first batch that is incomplete, damaged or not contiguous. The
// rest of that segment and all later segments are removed. For a hole between segments, see crossHole.
func (o *opener) verifySegments(first int, sizes []int64) error {
	for i := first; i < len(o.segments); i++ {
		s := o.segments[i]
		if i > 0 && s.base != o.segments[i-1].nextOffset && !(o.thorough && s.base > o.startOffset && o.crossHole(i)) {
			if !o.thorough {
				return errMayOverlap
			}
			if s.base > o.startOffset {
				if o.rejectTorn {
					return fmt.Errorf("%w: segment %d follows offset %d", ErrTorn, s.base, o.segments[i-1].nextOffset)
				}
				if err := o.setAsideFrom(i); err != nil {
					return err
				}
				return o.dropFrom(i)
			}
			// The hole is before the start offset. It may have ended transactions of the segments before it.
			if err := o.dropTo(i); err != nil {
				return err
			}
			if err := o.producers.restoreHead(); err != nil {
				return err
			}
			sizes, i = sizes[i:], 0
		}
		s.syncedSize, s.entrySynced = -1, false
		if err := s.file.keepOpen(); err != nil {
			return err
		}
		if err := o.skipToLight(s, sizes[i]); err != nil {
			return err
		}
		if err := o.verify(s, sizes[i]); err != nil {
			return err
		}
		if s.size < sizes[i] {
			if s.sealed && !o.thorough {
				return errMayOverlap
			}
			if err := o.checkTruncatable(s, sizes[i]); err != nil {
				return err
			}
			o.logger.Warn("truncating damaged or incomplete end of log", "dir", o.dir, "offset", s.nextOffset, "segment", s.base, "bytes", sizes[i]-s.size)
			sometimes.Reached(sometimes.TailCut)
			if err := s.file.Truncate(s.size); err != nil {
				return err
			}
			if !s.sealed || o.segments[i+1].base != s.nextOffset {
				return o.dropFrom(i + 1)
			}
			// The next segment continues the log, so only unused preallocated space was truncated.
		}
		if s.sealed {
			s.completeTimeIndex()
			s.unsettled, s.snapshot = true, o.producers.snapshotIfDue(s.nextOffset)
		}
	}
	return nil
}

// checkTruncatable returns ErrTorn if Options.Whole forbids truncating the file after the last
// valid batch of s. Unused preallocated space may always be truncated.
func (o *opener) checkTruncatable(s *segment, fileSize int64) error {
	unused, err := o.restIsUnused(s, fileSize)
	if err != nil || unused {
		return err
	}
	if !o.rejectTorn {
		o.shortened = true
		return nil
	}
	return fmt.Errorf("%w: segment %d at offset %d", ErrTorn, s.base, s.nextOffset)
}

// preallocatedProbe is how many zeros show that the rest of a preallocated file is unused, unless
// records are known to be missing. Reading it all would cost segment.bytes for every log.
const preallocatedProbe = 1 << 20

// restIsUnused reports whether the file has only unused space after the last valid batch of s. Zeros
// in place of the next batch don't prove that: a block that missed its last write has them too.
func (o *opener) restIsUnused(s *segment, fileSize int64) (bool, error) {
	end := fileSize
	switch {
	case s.sealed && o.segments[o.segmentAt(s.base)+1].base > s.nextOffset:
		return false, nil
	case s.sealed || o.config.Load().Preallocate && s.nextOffset >= o.expectedEnd:
		end = min(end, s.size+preallocatedProbe)
	}
	window := make([]byte, min(end-s.size, scanWindow))
	for at := s.size; at < end; at += int64(len(window)) {
		n, err := s.file.ReadAt(window, at)
		if err != nil && err != io.EOF {
			return false, err
		}
		if bytes.Count(window[:n], []byte{0}) < n {
			return false, nil
		}
	}
	return true, nil
}

// dropTo removes the segments before the i-th.
func (o *opener) dropTo(i int) error {
	for range i {
		s := o.segments[0]
		if err := o.removeSegmentFiles(s.base); err != nil {
			return err
		}
		o.segments = o.segments[1:]
		s.file.release()
	}
	return nil
}

// dropFrom removes the i-th segment and those after it, the newest first.
func (o *opener) dropFrom(i int) error {
	if 0 < i && i < len(o.segments) {
		if err := o.lowerPurged(o.segments[i-1].nextOffset); err != nil {
			return err
		}
	}
	for j := len(o.segments) - 1; j >= i; j-- {
		s := o.segments[j]
		o.logger.Warn("deleting segment after the end of the log", "dir", o.dir, "segment", s.base)
		if err := o.removeSegmentFiles(s.base); err != nil {
			return err
		}
		s.file.release()
		o.segments = o.segments[:j]
	}
	if i == 0 {
		return nil
	}
	s := o.active()
	if err := s.file.keepOpen(); err != nil {
		return err
	}
	s.sealed, s.unsettled = false, false
	if s.index != nil {
		return nil
	}
	if err := s.rescan(s.end(), o.config.Load().IndexIntervalBytes); err != nil {
		return err
	}
	return o.producers.recoverAborted(s)
}

// verify adds the batches after the known end of s to the log, as long as they are intact and
// contiguous.
func (o *opener) verify(s *segment, fileSize int64) error {
	interval := o.config.Load().IndexIntervalBytes
	scan := longScanner(s.file, s.size, fileSize)
	scan.next, scan.epoch = s.nextOffset, o.epochs.last()
	defer scan.release()
	for {
		// verified reads suspicious bytes twice, because a transient read error here would truncate
		// intact records.
		batch, err := scan.verified()
		if err == nil && o.truncateUnsynced && batch.LastOffset() >= o.durableOffset {
			return nil
		}
		if err == nil {
			err = o.continues(s, batch)
		}
		if err == nil {
			err = o.precedes(s, &scan, batch)
		}
		if err == nil {
			err = o.checkGap(s, &scan, batch)
		}
		if err == nil {
			err = o.checkEpoch(&scan, batch)
		}
		switch {
		case err == io.EOF:
			return nil
		case errors.Is(err, errStaleBatch), isRecordError(err):
			if skipped, err := o.skipDamage(s, fileSize); err != nil || !skipped {
				return err
			}
			scan.pos, scan.next = s.size, s.nextOffset
			continue
		case err != nil:
			return err
		}
		o.addBatch(s, batch, interval)
		scan.skip(batch)
		o.producers.expireDuringReplay(&o.producers.producerState)
	}
}

// errStaleBatch means that an intact batch is not the next one of this log. It was left by an
// earlier use of the file's blocks.
var errStaleBatch = errors.New("batch does not continue the log")

func (o *opener) continues(s *segment, batch record.Batch) error {
	if batch.BaseOffset() < s.nextOffset || batch.LastOffset()-s.base > math.MaxInt32 || s.size > math.MaxInt32 {
		return fmt.Errorf("%w: offset %d at %d", errStaleBatch, batch.BaseOffset(), s.nextOffset)
	}
	if batch.PartitionLeaderEpoch() < o.epochs.last() {
		return fmt.Errorf("%w: epoch %d after %d", errStaleBatch, batch.PartitionLeaderEpoch(), o.epochs.last())
	}
	if batch.IsControl() {
		if _, err := markerOf(batch); err != nil {
			return err
		}
	}
	return nil
}

// precedes returns record.ErrCorrupt if what follows batch shows that its offset or leader epoch is
// too high. Recovery would otherwise keep the damaged batch and reject the next one.
func (o *opener) precedes(s *segment, scan *scanner, batch record.Batch) error {
	endOffset := int64(-1)
	if s.sealed && o.thorough {
		endOffset = o.segments[o.segmentAt(s.base)+1].base
	}
	damaged, err := scan.misplaced(batch, endOffset)
	if epoch := batch.PartitionLeaderEpoch(); err == nil && !damaged && epoch > scan.epoch {
		var next record.Batch
		next, err = scan.peek(scan.pos + int64(len(batch)))
		damaged = next != nil && next.BaseOffset() == batch.NextOffset() && scan.epoch <= next.PartitionLeaderEpoch() && next.PartitionLeaderEpoch() < epoch
	}
	if err != nil || !damaged {
		return err
	}
	// Only an intact batch is evidence: a torn one must not remove its synced predecessor.
	after := lookupScanner(s.file, scan.pos+int64(len(batch)), scan.end)
	defer after.release()
	switch next, err := after.verified(); {
	case err == io.EOF, err == nil && (next.BaseOffset() < batch.NextOffset() || next.PartitionLeaderEpoch() < batch.PartitionLeaderEpoch()):
		return fmt.Errorf("%w: batch at offset %d does not fit between its neighbours", record.ErrCorrupt, batch.BaseOffset())
	case err == nil, isRecordError(err):
		return nil
	default:
		return err
	}
}

func isRecordError(err error) bool {
	for _, sentinel := range []error{record.ErrTruncated, record.ErrCorrupt, record.ErrUnsupportedMagic, record.ErrUnsupportedCodec, record.ErrTooLarge} {
		if errors.Is(err, sentinel) {
			return true
		}
	}
	return false
}
