package commitlog

import (
	"io"

	"odradek/broker/record"
)

// MissingSegments returns the offset range [start, end) for which Open found no segment files, for
// example because they were deleted by hand. start equals end if none was missing. The log is
// usable regardless: reads skip the missing offsets.
//
// Missing segments at the end of the log are reported differently: see Options.Whole.
func (l *Log) MissingSegments() (start, end int64) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.damage.missingStart, l.damage.missingEnd
}

// AcceptMissingSegments accepts the loss of the missing segments' records, so that MissingSegments
// no longer reports them. A later Open still reports segments that are missing after the start
// offset.
func (l *Log) AcceptMissingSegments() error {
	l.writer.Lock()
	defer l.writer.Unlock()
	if err := l.usable(); err != nil {
		return err
	}
	l.mu.Lock()
	l.damage.missingStart, l.damage.missingEnd = 0, 0
	l.mu.Unlock()
	l.syncer.lock()
	defer l.syncer.unlock()
	return l.syncer.writeStart(l.startOffset)
}

// noteMissing records, during Open, that no segment has the offsets [start, end). Offsets before
// the log's start offset are ignored.
func (t *damageTracker) noteMissing(start, end int64) {
	if start = max(start, t.startOffset); start >= end {
		return
	}
	t.logger.Warn("segment files are missing", "dir", t.dir, "fromOffset", start, "toOffset", end-1)
	if t.missingStart < t.missingEnd {
		start, end = min(start, t.missingStart), max(end, t.missingEnd)
	}
	t.missingStart, t.missingEnd = start, end
}

// checkSuccessor detects missing segment files after s, a sealed segment whose index was not
// loaded. next is the base offset of the following segment. The last batch of s must end there,
// even if s was compacted.
//
// It returns false if the batch headers after the last index entry end elsewhere. They are not read
// if the last entry of either index refers to the offset before next, unless the log is compacted:
// a merged segment may continue after such an entry (see obsolete.go).
// Unreadable bytes don't prove that a segment is missing; they are left to the scrub.
func (t *damageTracker) checkSuccessor(s *segment, next int64) bool {
	if s.size == 0 {
		t.noteMissing(s.base, next)
		s.nextOffset = next
		return false
	}
	if s.maxTimestampOffset == next-1 && !t.config.Load().Compacted {
		return true
	}
	end, ok := t.endOfLastBatch(s, next, (*scanner).header)
	if !ok || end >= next {
		return !ok || end == next
	}
	if again, ok := t.endOfLastBatch(s, next, (*scanner).verified); ok && again == end { // the header may be damaged
		t.noteMissing(end, next)
	}
	return false
}

func (d *directory) endOfLastBatch(s *segment, next int64, read func(*scanner) (record.Batch, error)) (end int64, ok bool) {
	var last [indexEntrySize]byte
	_, err := d.readEnd(segmentName(s.base, indexSuffix), last[:])
	e := decodeIndexEntry(last[:])
	position := int64(uint32(e.position))
	if err != nil || position >= s.size {
		return 0, false
	}
	if position > 0 && s.base+int64(e.offset) == next-1 && !d.config.Load().Compacted {
		return next, true
	}
	scan := lookupScanner(s.file, position, s.size)
	defer scan.release()
	for {
		batch, err := read(&scan)
		if err != nil || batch.BaseOffset() < end {
			return end, err == io.EOF && end > s.base
		}
		end = batch.LastOffset() + 1
		scan.skip(batch)
	}
}
