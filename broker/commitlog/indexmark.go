package commitlog

import (
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"slices"
	"strings"
)

// The index files of the active segment may continue after the recovery point, with the torn entries
// of an interrupted checkpoint or with those of truncated batches. So a line in DigestFile states how
// many entries belong to a recovery point:
//
//	base -3 offset position offset-entries time-entries checksum
//
// The checksum covers all that Open derives from the files. Without a matching line, Open reads the
// segment's batches, so a missing or outdated one only costs time. Earlier releases ignore the line.
const indexMarkFormat = "%d -3 %d %d %d %d %d"

// indexMark is what DigestFile stores for a recovery point in the active segment.
type indexMark struct {
	point recoveryPoint
	// line has indexMarkFormat. The others are the segment's usual lines as of that point, if any.
	line, digest, abortedChecksum string
}

// mark returns the mark for the end of the segment, whose time index is complete. The caller holds mu.
func (s *segment) mark() indexMark {
	x, counts := s.index, s.index.counts()
	state := fmt.Append(nil, x.offsets[max(len(x.offsets)-1, 0):], s.firstTimestamp, s.maxTimestamp, s.maxTimestampOffset, s.maxTimestampUnknown, s.abortedChecksumLine())
	m := indexMark{
		point:  recoveryPoint{offset: s.nextOffset, base: s.base, position: s.size},
		line:   fmt.Sprintf(indexMarkFormat, s.base, s.nextOffset, s.size, counts.offsets, counts.times, crc32.Checksum(state, castagnoli)),
		digest: string(s.appendDigest(nil)),
	}
	if s.inherited.abortedConfirmed() {
		m.abortedChecksum = s.abortedChecksumLine()
	}
	return m
}

func (r recoveryPoint) samePlace(other recoveryPoint) bool {
	return r.offset == other.offset && r.base == other.base && r.position == other.position
}

// addMark adds the mark for the next recovery point to the next DigestFile. The caller holds syncLock.
func (sy *syncer) addMark(m indexMark) {
	sy.marks = append(sy.marks[:min(len(sy.marks), 1)], m)
}

// hasMark reports whether the segment at base has a mark. The caller holds syncLock.
func (sy *syncer) hasMark(base int64) bool {
	return len(sy.marks) > 0 && sy.marks[0].point.base == base
}

// dropOldMarks keeps only the newest mark of the recovery point. The caller holds syncLock.
func (sy *syncer) dropOldMarks() {
	sy.marks = slices.DeleteFunc(sy.marks, func(m indexMark) bool { return !m.point.samePlace(sy.recovery) })
	sy.marks = sy.marks[max(len(sy.marks)-1, 0):]
}

// appendMarks appends the marks to the lines of DigestFile. The caller holds syncLock and mu.
func (sy *syncer) appendMarks(out []byte) []byte {
	for _, m := range sy.marks {
		out = fmt.Appendf(out, "%s\n%s", m.line, m.digest)
		if sy.producers.damage.trustsAborted() {
			out = append(out, m.abortedChecksum...)
		}
	}
	return out
}

// findMark returns the last line of a DigestFile that is for the recovery point r, or "".
func findMark(content []byte, r recoveryPoint) (line string, counts entryCounts) {
	for _, line := range slices.Backward(strings.Split(string(content), "\n")) {
		var at recoveryPoint
		var checksum uint32
		parsed := scanLine(line, indexMarkFormat, &at.base, &at.offset, &at.position, &counts.offsets, &counts.times, &checksum)
		if parsed && at.samePlace(r) && min(counts.offsets, counts.times) >= 0 && max(counts.offsets, counts.times) <= math.MaxInt32 {
			return line, counts
		}
	}
	return "", entryCounts{}
}

// loadMarked loads s up to the recovery point, from the last entries of its index files there. It
// returns false if they can't be read or don't match the mark.
func (o *opener) loadMarked(s *segment) bool {
	r := o.syncer.recovery
	line, counts := findMark(o.syncer.storedDigests, r)
	if line == "" {
		return false
	}
	offsets, offsetsErr := offsetFile.lastOf(&o.directory, s.base, counts.offsets)
	times, timesErr := timeFile.lastOf(&o.directory, s.base, counts.times)
	aborted, abortedErr := loadAborted(o.disk, o.dir, s.base, math.MaxInt64-s.base, abortedBytesMax)
	x := index{offsets: offsets, times: times, aborted: abortedBefore(aborted, r.offset), unloaded: counts.withoutLast()}
	if errors.Join(offsetsErr, timesErr, abortedErr) != nil || s.useIndex(x, r.position, r.offset) != nil || s.mark().line != line {
		return false
	}
	s.checkpointedSize = s.size
	return true
}

// unloadActiveIndex drops the entries of the active segment from memory at the end of Open, if a mark
// shows that its index files have them.
func (o *opener) unloadActiveIndex() {
	if s := o.active(); o.syncer.hasMark(s.base) {
		s.index.unload(s.index.counts())
		s.checkpointedSize = s.size
	}
}
