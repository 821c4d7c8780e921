package commitlog

import (
	"cmp"
	"errors"
	"io"

	"odradek/broker/record"
)

// In a segment without gaps, each batch confirms the offset of the next, and an earlier version of
// the file lacks its end. A compacted segment has neither protection:
//
//   - A base offset can change within a gap.
//   - An earlier version of the file, as from a backup, is valid. But it has values whose tombstones
//     may be gone from the later segments.
//
// So the log keeps a digest of the batch headers of such segments, stores it (digestfile.go), and
// compares it with the file before that is read, compacted or scrubbed. A read compares only the
// parts that it needs (digestparts.go).
//
// A stored digest may be older than its segment: after a crash, after a run of an earlier release,
// or if the digests were restored. Compaction only removes records, so a difference counts as damage
// only if the file has more records, has the same batches at other offsets, or ends at an earlier
// batch, as it did before it was merged with its successors.

// digest summarizes the batch headers of a segment. Its sums wrap around.
type digest struct {
	known            bool // it covers all batches
	batches, records int64
	crcs             int64
	// offsets is the sum of the base offsets. In weighted, each is multiplied by its batch's number,
	// starting at 1. If one offset changes, the quotient of their differences is that number.
	offsets, weighted int64
}

func (d *digest) add(header record.Batch) {
	d.batches++
	d.records += int64(header.NumRecords())
	d.crcs += int64(header.CRC())
	d.offsets += header.BaseOffset()
	d.weighted += header.BaseOffset() * d.batches
}

// shiftedBatch returns the number of the only batch whose offset differs in found, or 0.
func (d digest) shiftedBatch(found digest) int64 {
	shift, weighted := found.offsets-d.offsets, found.weighted-d.weighted
	if shift == 0 || weighted%shift != 0 || weighted/shift < 1 || weighted/shift > d.batches {
		return 0
	}
	return weighted / shift
}

// needsDigest reports whether the segment has gaps, and a digest that protects them.
func (s *segment) needsDigest() bool {
	return s.digest.known && s.digest.records < s.nextOffset-s.base
}

// checkDigest compares the segment, read through file, with its digest. It records a mismatch as
// damage, also in s. Other damage is left to the verifier.
func (t *damageTracker) checkDigest(s *pinnedSegment, file io.ReaderAt) error {
	var d Damage
	if s.digest.known && s.digest.records < s.next-s.base && s.mismatch.Length == 0 {
		r, parts, err := s.findMismatch(file)
		if err != nil {
			return err
		}
		if d = r.damage; r.newer || r.found == s.digest {
			t.adoptDigest(s, r.found, parts)
		}
	}
	t.mu.Lock()
	s.digestUnchecked, s.mismatch = false, cmp.Or(d, s.mismatch)
	if s.current() {
		s.segment.digestUnchecked, s.segment.mismatch = false, cmp.Or(d, s.segment.mismatch, s.mismatch)
	}
	t.mu.Unlock()
	if d.Length > 0 {
		t.note(s, d)
	}
	return nil
}

// findMismatch returns how the file differs from the digest, and its parts. It reads the file until it
// matches, or two readings agree on a difference.
func (s *pinnedSegment) findMismatch(file io.ReaderAt) (reading, digestParts, error) {
	var last reading
	for i := range readingsMax {
		r, parts, err := s.compareWithDigest(file)
		if err != nil || r.found == s.digest || i > 0 && r == last {
			return r, parts, err
		}
		last = r
	}
	return reading{}, nil, errUnstableReads
}

// reading is the result of comparing a file with its segment's digest.
type reading struct {
	found  digest
	damage Damage
	newer  bool // the file is intact, and compacted further
}

func (s *pinnedSegment) compareWithDigest(file io.ReaderAt) (r reading, parts digestParts, err error) {
	asFound := *s // the segment that the file would be, if it is another version
	if s.settled {
		if asFound.size, err = s.file.size(); err != nil {
			return r, parts, err
		}
	}
	r.found, err = headerDigest(blockwise{file}, asFound.size, func(header record.Batch, position int64) {
		asFound.next, parts = header.NextOffset(), parts.add(header, position)
	})
	if err != nil || !r.found.known || r.found.batches == 0 || r.found == s.digest {
		return r, parts, err
	}
	if r.found.batches == s.digest.batches && r.found.crcs == s.digest.crcs {
		if r.found.offsets != s.digest.offsets || r.found.weighted != s.digest.weighted {
			r.damage, err = s.rangeOfBatch(file, s.digest.shiftedBatch(r.found))
		}
		return r, parts, err
	}
	if err := asFound.eachIn(asFound.between(asFound.start(), asFound.end()), file, func(record.Batch) error { return nil }); err != nil {
		if errors.Is(err, ErrDamaged) {
			err = nil
		}
		return r, parts, err
	}
	if r.newer = asFound.end() == s.end() && r.found.records <= s.digest.records; !r.newer && asFound.next <= s.next {
		r.damage = s.between(s.start(), s.end())
		r.damage.Outdated = true
	}
	return r, parts, nil
}

// headerDigest returns the digest of a file, which is not known if a header is invalid. It calls
// visit with each header and its position.
func headerDigest(file io.ReaderAt, size int64, visit func(header record.Batch, position int64)) (d digest, err error) {
	scan := longScanner(file, 0, size)
	defer scan.release()
	for {
		header, err := scan.header()
		if d.known = err == io.EOF; d.known || isRecordError(err) {
			return d, nil
		}
		if err != nil {
			return d, err
		}
		d.add(header)
		visit(header, scan.pos)
		scan.skip(header)
	}
}

// rangeOfBatch returns the range between the neighbours of the batch with the given number, or the
// whole segment if that is 0. It includes the previous batch if the shifted one no longer confirms it.
func (s *pinnedSegment) rangeOfBatch(file io.ReaderAt, number int64) (Damage, error) {
	start, end, n, next := s.start(), s.end(), int64(0), s.base
	_, err := headerDigest(file, s.size, func(header record.Batch, position int64) {
		switch n++; {
		case n == number-1, n == number && next <= header.BaseOffset() && header.BaseOffset() < s.next:
			start = boundary{next, position}
		case n == number+1 && number > 0:
			end = boundary{header.BaseOffset(), position}
		}
		next = header.NextOffset()
	})
	return s.between(start, end), err
}

func (s *pinnedSegment) between(start, end boundary) Damage {
	return Damage{Segment: s.base, Position: start.position, Length: end.position - start.position, StartOffset: start.offset, EndOffset: end.offset}
}

// adoptDigest gives a segment the digest of its verified batches, unless it has changed since.
func (t *damageTracker) adoptDigest(s *pinnedSegment, found digest, parts digestParts) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if s.current() && s.segment.size == s.size {
		s.segment.digest, s.segment.parts = found, parts
	}
}

// checkDigestOf is checkDigest for the segment of a view.
func (t *damageTracker) checkDigestOf(v *view) error {
	s, err := t.pinSegment(v.base)
	if s == nil {
		return err
	}
	defer s.file.release()
	return t.checkDigest(s, s.file)
}
