package commitlog

import (
	"fmt"
	"io"
	"slices"
	"sort"
	"strings"
	"time"

	"odradek/broker/base/aging"
	"odradek/broker/record"
)

// Comparing a segment with its digest reads all of it, which a fetch must not wait for. So the digest
// is also kept for consecutive parts of the segment, and a read compares only those that it
// touches. A part that differs proves nothing by itself: the comparison with the segment's digest then
// decides. DigestFile has a line for each part:
//
//	base -2 next start end sum 0
//
// Earlier releases parse it as the digest of a segment that ends at offset -2, and ignore it.
const digestPartFormat = "%d -2 %d %d %d %d 0"

const (
	// Parts grow from this size in bytes to aging.DigestPartBytesMax, so that segments of any size
	// have several.
	digestPartBytesMin = 2 << 10
	// digestPartLinesBytesMax is the size of DigestFile from which parts are omitted, which keeps it
	// below checkpointSizeMax. It is reached with about a terabyte of compacted records in one log.
	digestPartLinesBytesMax = 8 << 20
)

// digestPart summarizes the headers of the batches between two file positions.
type digestPart struct {
	start, end, sum int64
	unchecked       bool // it was loaded, and not compared with the file yet
	comparedAt      time.Time
}

func (p *digestPart) add(header record.Batch) {
	const fnvPrime = 1099511628211
	for _, field := range [...]int64{header.BaseOffset(), int64(header.CRC())} {
		p.sum = (p.sum ^ field) * fnvPrime
	}
	p.end += int64(header.Size())
}

func (p digestPart) isFull() bool {
	size := p.end - p.start
	return size >= max(3*p.start, digestPartBytesMin) || aging.DigestPartBytesMax.ReachedBy(int(size))
}

// matches reports whether the part can be read from file, and is unchanged.
func (p digestPart) matches(file io.ReaderAt) bool {
	found, size := digestPart{end: p.start}, p.end-p.start
	_, err := headerDigest(io.NewSectionReader(file, p.start, size), size, func(header record.Batch, _ int64) { found.add(header) })
	return err == nil && found.end == p.end && found.sum == p.sum
}

// digestParts are consecutive parts from the start of a segment.
type digestParts []digestPart

func (parts digestParts) end() int64 {
	if len(parts) == 0 {
		return 0
	}
	return parts[len(parts)-1].end
}

// add adds the batch at a position, unless earlier batches are unknown.
func (parts digestParts) add(header record.Batch, position int64) digestParts {
	if position != parts.end() {
		return nil
	}
	if n := len(parts); n == 0 || parts[n-1].isFull() {
		parts = append(parts, digestPart{start: position, end: position})
	}
	parts[len(parts)-1].add(header)
	return parts
}

// hasDigestParts reports whether the segment can be compared with its digest part by part.
func (s *segment) hasDigestParts() bool { return len(s.parts) > 1 && s.parts.end() == s.size }

// appendDigestParts appends the segment's parts to the lines of DigestFile.
func (s *segment) appendDigestParts(out []byte) []byte {
	if !s.hasDigestParts() || len(out) > digestPartLinesBytesMax {
		return out
	}
	for _, p := range s.parts {
		out = fmt.Appendf(out, digestPartFormat+"\n", s.base, s.nextOffset, p.start, p.end, p.sum)
	}
	return out
}

// decodeDigestParts returns the parts in a DigestFile. Of two lists for a segment, the later applies.
func decodeDigestParts(content []byte) map[span]digestParts {
	all := map[span]digestParts{}
	for line := range strings.SplitSeq(string(content), "\n") {
		at, p := span{}, digestPart{unchecked: true}
		switch {
		case !scanLine(line, digestPartFormat, &at.base, &at.next, &p.start, &p.end, &p.sum) || p.end <= p.start:
		case p.start == 0:
			all[at] = digestParts{p}
		case p.start == all[at].end():
			all[at] = append(all[at], p)
		}
	}
	return all
}

// checkDigestBetween is checkDigest for a reader of the batches that start between two positions,
// inclusive. It does nothing if they were compared before.
func (t *damageTracker) checkDigestBetween(s *pinnedSegment, first, last int64) error {
	if !s.digestUnchecked {
		return nil
	}
	t.mu.RLock()
	usable := s.current() && s.segment.hasDigestParts()
	t.mu.RUnlock()
	if usable && t.partsMatch(s.segment, s.file, first, last, func(p digestPart) bool { return p.unchecked }) {
		return nil
	}
	return t.checkDigest(s, s.file)
}

// partsMatch compares the due parts between two positions, inclusive, with the segment's pinned file.
// It reports a mismatch if the segment has got another file, because its parts are then unknown.
func (l *segmentList) partsMatch(s *segment, file *sharedFile, first, last int64, due func(digestPart) bool) bool {
	l.mu.RLock()
	from := sort.Search(len(s.parts), func(i int) bool { return s.parts[i].end > first })
	to := sort.Search(len(s.parts), func(i int) bool { return s.parts[i].start > last })
	parts, current := slices.Clone(s.parts[from:max(from, to)]), s.file == file
	l.mu.RUnlock()
	for i, p := range parts {
		if !due(p) {
			continue
		}
		if !p.matches(file) {
			return false
		}
		l.mu.Lock()
		if at := from + i; s.file == file && at < len(s.parts) && s.parts[at].start == p.start {
			s.parts[at].unchecked, s.parts[at].comparedAt = false, time.Now()
		}
		l.mu.Unlock()
	}
	return current
}
