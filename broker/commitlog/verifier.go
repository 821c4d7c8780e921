package commitlog

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io"

	"odradek/broker/env"
	"odradek/broker/record"
)

const (
	// largeBatchSize is the size in bytes above which a batch's CRC is checked in pieces before the
	// batch is loaded: a damaged length field can claim the rest of the segment.
	largeBatchSize = 4 << 20
	// checksummedFrom is the position in a batch at which the bytes begin that its CRC covers.
	checksummedFrom = 21
	// mediumBlockSize is the size in bytes of a disk block, the unit in which a disk loses data.
	mediumBlockSize = 4 << 10
)

// verifier scans a segment file and separates intact batches from damage. Unlike recovery, it
// continues with the next intact batch after damage.
//
// The CRC of a batch does not cover its base offset and leader epoch, so they are checked
// separately. The epoch is compared with the log's epoch history. The base offset must equal the
// end of the previous batch. If it is higher, as in the gaps that compaction and mirrors leave, it
// must be consistent with the header of the next batch. A corrupted offset that still lies within
// such a gap is found only by the segment's digest (digest.go).
type verifier struct {
	segment *pinnedSegment
	scan    scanner
}

// newVerifier returns a verifier that reads the segment through file. It must be released.
func newVerifier(s *pinnedSegment, file io.ReaderAt) *verifier {
	return &verifier{segment: s, scan: longScanner(blockwise{file}, 0, s.size)}
}

func (v *verifier) release() { v.scan.release() }

// walk calls visit for each intact batch and damaged for each damaged range, in file order, from a
// boundary until it has passed the position limit. It returns the boundary that it reached. A batch
// is valid until visit returns.
func (v *verifier) walk(at boundary, limit int64, visit func(record.Batch) error, damaged func(Damage) error) (boundary, error) {
	for end := v.segment.end(); at != end && at.position <= limit; {
		if d := v.segment.mismatch; d.Position <= at.position && at.position < d.end() {
			if err := damaged(d); err != nil {
				return at, err
			}
			at = boundary{d.EndOffset, d.end()}
			continue
		}
		batch, err := v.intact(at)
		if s := v.segment; err == nil && at.position == 0 && contradictsNote(batch, s.notedCRC) {
			s.mismatch = s.between(at, end)
			continue
		}
		if err == nil {
			if err := visit(batch); err != nil {
				return at, err
			}
			at = boundary{batch.NextOffset(), at.position + int64(len(batch))}
			continue
		}
		if !isRecordError(err) {
			return at, err
		}
		after, err := v.confirmedEnd(at)
		if err == nil && after != at {
			err = damaged(Damage{
				Segment: v.segment.base, Position: at.position, Length: after.position - at.position,
				StartOffset: at.offset, EndOffset: after.offset,
			})
		}
		if err != nil {
			return at, err
		}
		at = after
	}
	return at, nil
}

// confirmedEnd returns the end of the damaged range that starts at the given boundary. It rereads
// the file until two consecutive reads give the same result. If both find no damage, it returns the
// given boundary.
func (v *verifier) confirmedEnd(at boundary) (boundary, error) {
	last := boundary{-1, -1}
	for range readingsMax {
		v.scan.forget()
		end := at
		_, err := v.intact(at)
		if isRecordError(err) {
			end, err = v.endOfDamage(at)
		}
		if err != nil || end == last {
			return end, err
		}
		last = end
	}
	return at, fmt.Errorf("%w: at %d", errUnstableReads, at.position)
}

// endOfDamage returns the start of the first intact batch after the damaged batch that starts at
// the given boundary. If there is none, it returns the end of the segment.
func (v *verifier) endOfDamage(at boundary) (boundary, error) {
	from := at.position + 1
	header, err := v.scan.peek(at.position)
	if err != nil {
		return at, err
	}
	if header != nil {
		// Usually the header is intact, and leads to the next batch.
		next := boundary{at.offset + int64(header.LastOffsetDelta()) + 1, at.position + int64(header.Size())}
		batch, err := v.intact(next)
		switch {
		case err != nil && !isRecordError(err):
			return at, err
		case err == nil && batch.BaseOffset() == next.offset && next.offset > at.offset:
			return next, nil
		case err == nil && header.NextOffset() > batch.BaseOffset() && header.BaseOffset() > at.offset:
			// They overlap after a gap. Unless the first one's CRC explains that, either offset may be wrong.
			v.seek(at.position)
			if _, err := v.scan.verified(); err == nil {
				from = next.position + 1
			} else if !isRecordError(err) {
				return at, err
			}
		}
	}
	for position := from; position+record.HeaderSize <= v.segment.size; position++ {
		v.seek(position)
		candidate, err := v.scan.bytes(record.HeaderSize)
		if isRecordError(err) {
			break // the file has become shorter
		}
		if err == nil && !v.plausible(candidate, at.offset) {
			continue
		}
		if err == nil {
			candidate, err = v.intact(boundary{at.offset, position})
		}
		if err == nil {
			return boundary{candidate.BaseOffset(), position}, nil
		}
		if !isRecordError(err) {
			return at, err
		}
	}
	return v.segment.end(), nil
}

// plausible reports whether a header can be that of a batch of this segment at offset from or later.
func (v *verifier) plausible(header record.Batch, from int64) bool {
	return header.Magic() == record.Magic && header.BaseOffset() >= from && header.BaseOffset() < v.segment.next
}

// intact returns the batch at a boundary. The error is one of package record if it is damaged.
func (v *verifier) intact(at boundary) (record.Batch, error) {
	if at.position >= v.segment.size {
		return nil, fmt.Errorf("%w: no batch at %d", record.ErrTruncated, at.position)
	}
	v.seek(at.position)
	if err := v.checkIfLarge(); err != nil {
		return nil, err
	}
	v.scan.next, v.scan.epoch = at.offset, v.segment.epochs.at(at.offset)
	batch, err := v.scan.verified()
	if err != nil {
		return nil, err
	}
	if batch.BaseOffset() < at.offset || batch.LastOffset() >= v.segment.next {
		return nil, fmt.Errorf("%w: batch at offset %d, expected %d", record.ErrCorrupt, batch.BaseOffset(), at.offset)
	}
	if batch.BaseOffset() > at.offset || !v.matchesHistory(batch) {
		if err := v.checkInContext(batch, at); err != nil {
			return nil, err
		}
	}
	return batch, nil
}

// matchesHistory reports whether a batch has the epoch that the log's history has for its offsets.
// The history does not cover offsets before the log's start.
func (v *verifier) matchesHistory(batch record.Batch) bool {
	epoch := v.segment.epochs.at(batch.LastOffset())
	return epoch < 0 || epoch == batch.PartitionLeaderEpoch()
}

// checkInContext validates a batch that follows an offset gap or contradicts the epoch history. It
// uses the header of the next batch to decide whether this batch is corrupt.
func (v *verifier) checkInContext(batch record.Batch, at boundary) error {
	position := at.position + int64(len(batch))
	next, err := v.scan.peek(position)
	if err != nil {
		return err
	}
	fits := next != nil && v.plausible(next, batch.NextOffset()) || position == v.segment.size && batch.NextOffset() == v.segment.next
	if next == nil && position+record.HeaderSize <= v.segment.size {
		// The length or the magic of the next header is damaged, but its offset may still be right.
		damaged := make(record.Batch, record.HeaderSize)
		if _, err := v.scan.file.ReadAt(damaged, position); err != nil && err != io.EOF {
			return err
		}
		fits = damaged.BaseOffset() == batch.NextOffset()
	}
	if batch.BaseOffset() > at.offset && !fits {
		return fmt.Errorf("%w: batch at offset %d does not fit between its neighbours", record.ErrCorrupt, batch.BaseOffset())
	}
	// If the next batch contradicts the history in the same way, the history is wrong: an earlier
	// release may have written its file without a checksum. Otherwise batches of an earlier epoch are
	// from a backup of the segment that has records which were truncated since.
	epoch, history := batch.PartitionLeaderEpoch(), &v.segment.epochs
	restored := !history.unchecked && epoch < history.at(batch.LastOffset())
	if !v.matchesHistory(batch) && (restored || next == nil || next.PartitionLeaderEpoch() != epoch || v.matchesHistory(next)) {
		return fmt.Errorf("%w: batch at offset %d has leader epoch %d", record.ErrCorrupt, batch.BaseOffset(), epoch)
	}
	return nil
}

// checkIfLarge checks the CRC of the batch at the scanner's position if it claims to be large.
func (v *verifier) checkIfLarge() error {
	header, err := v.scan.header()
	if err != nil || header.Size() <= largeBatchSize {
		return nil // the caller reads the header again
	}
	sum := crc32.New(castagnoli)
	body := io.NewSectionReader(v.scan.file, v.scan.pos+checksummedFrom, int64(header.Size()-checksummedFrom))
	if _, err := io.CopyBuffer(sum, body, make([]byte, scanWindow)); err != nil {
		return err
	}
	if sum.Sum32() != header.CRC() {
		return fmt.Errorf("%w: CRC of %d bytes at %d", record.ErrCorrupt, header.Size(), v.scan.pos)
	}
	return nil
}

// seek moves the scanner, also backwards.
func (v *verifier) seek(position int64) {
	if v.scan.pos = position; position < v.scan.heldAt {
		v.scan.held, v.scan.heldAt = nil, position
	}
}

// blockwise is a reader that makes unreadable disk blocks look like any other damage. It repeats a
// failed read block by block, and returns zeros for the blocks that fail again. If no block can be
// read, the whole disk may be failing, and it returns the error.
type blockwise struct{ file io.ReaderAt }

func (b blockwise) ReadAt(p []byte, off int64) (int, error) {
	n, err := b.file.ReadAt(p, off)
	if err == nil || err == io.EOF || env.Passes(err) {
		return n, err
	}
	// A small read may lie entirely in one bad block. So also try the preceding block to find out
	// whether the disk is readable at all.
	_, before := b.file.ReadAt(make([]byte, 1), max(off-off%mediumBlockSize-1, 0))
	readable := before == nil
	for rest := p; len(rest) > 0; {
		block := rest[:min(len(rest), int(mediumBlockSize-off%mediumBlockSize))]
		switch _, blockErr := b.file.ReadAt(block, off); {
		case blockErr == nil:
			readable = true
		case errors.Is(blockErr, io.EOF) || env.Passes(blockErr):
			return 0, err
		default:
			clear(block)
		}
		rest, off = rest[len(block):], off+int64(len(block))
	}
	if !readable {
		return 0, err
	}
	return len(p), nil
}
