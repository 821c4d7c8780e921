package commitlog

import (
	"io"
	"slices"

	"odradek/broker/record"
)

// MissingSegments returns the offset range [start, end) for which Open found no segment files, for
// example because they were deleted by hand. start equals end if none was missing. The log is
// usable regardless. Missing offsets become [Damage] when they are verified, and those at the start
// of the log immediately. The range also has the offsets whose tombstones may be missing because older
// files were copied over the log (purged.go).
//
// Missing segments at the end of the log are reported differently: see Options.Whole.
func (l *Log) MissingSegments() (start, end int64) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.damage.missingStart, l.damage.missingEnd
}

// AcceptMissingSegments accepts the loss of the missing segments' records, so that MissingSegments
// no longer reports them. If the first segments are missing, the log then starts after them. A later
// Open still reports segments that are missing after the start offset.
func (l *Log) AcceptMissingSegments() error {
	l.writer.Lock()
	defer l.writer.Unlock()
	if err := l.usable(); err != nil {
		return err
	}
	head := l.missingHead()
	if head != nil {
		l.syncer.lock()
		err := l.syncer.addStartNote(startNote{head.nextOffset, lostOwner})
		l.syncer.unlock()
		if err == nil {
			err = l.advance(head.nextOffset)
		}
		if err != nil {
			return err
		}
	}
	l.mu.Lock()
	l.damage.missingStart, l.damage.missingEnd = 0, 0
	if head != nil {
		head.damage = nil
	}
	l.mu.Unlock()
	if err := l.acceptOutdatedPurged(); err != nil {
		return err
	}
	l.syncer.lock()
	defer l.syncer.unlock()
	return l.syncer.writeStart(l.startOffset)
}

// DeferMissingSegments leaves the missing records to Repair. MissingSegments no longer reports them,
// but unlike after AcceptMissingSegments, they still belong to the log.
func (l *Log) DeferMissingSegments() error {
	if _, ok := l.MissingHead(); !ok {
		return l.AcceptMissingSegments()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.damage.missingStart, l.damage.missingEnd = 0, 0
	return nil
}

// MissingHead returns the damage that stands for the log's first segments, if they are missing.
func (l *Log) MissingHead() (d Damage, ok bool) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if s := l.missingHead(); s != nil {
		return Damage{Segment: s.base, StartOffset: s.base, EndOffset: s.nextOffset}, true
	}
	return Damage{}, false
}

// missingHead returns the segment with the start offset if it is sealed and its file is empty, and
// otherwise nil. The caller holds mu or writer.
func (l *segmentList) missingHead() *segment {
	if s := l.segments[l.segmentAt(l.startOffset)]; s.sealed && s.size == 0 {
		return s
	}
	return nil
}

// bridgeMissing prepares a log for loading if it lacks segments that were durable, so that neither a
// crash nor retention explains their absence. It returns the base offsets of the segments.
//
// If the recovery point is at the end of a missing segment, it moves to the start of the next, so
// that the others remain trusted. If the first segments are missing, an empty file takes their place,
// which keeps the start offset and the leader epochs for a repair. Both the start offset and the
// epoch history must show that the log began earlier, because either may be outdated.
func (o *opener) bridgeMissing(bases []int64, names []string) ([]int64, error) {
	r := &o.syncer.recovery
	if !slices.Contains(bases, r.base) && slices.Contains(bases, r.offset) {
		*r = recoveryPoint{offset: r.offset, base: r.offset, noProducers: r.noProducers}
	}
	if len(bases) == 0 || len(o.epochs.entries) == 0 {
		return bases, nil
	}
	start := max(o.startOffset, o.epochs.entries[0].start)
	if start >= min(bases[0], r.offset) {
		return bases, nil
	}
	base := start
	for _, name := range names { // the start offset may be within the segment, and within a batch
		if kind, offset := KindOf(name); (kind == FileIndex || kind == FileSnapshot) && offset <= start {
			base = offset
		}
	}
	o.startOffset = start
	return slices.Insert(bases, 0, base), o.writeSynced(segmentName(base, logSuffix), nil)
}

// setAsideRestoredHead passes the first segments to setAside if they have returned after their loss was
// accepted. They would otherwise be deleted. It returns the base offsets of the other segments.
func (o *opener) setAsideRestoredHead(bases []int64, setAside func(files []string, start, end int64) error) ([]int64, error) {
	n := slices.Index(bases, o.startOffset)
	if n <= 0 || setAside == nil || !slices.Contains(o.syncer.startNotes, startNote{o.startOffset, lostOwner}) {
		return bases, nil
	}
	var files []string
	empty := true // the file that stood for the lost ones may remain, with a gap from a repair
	for _, base := range bases[:n] {
		found, err := o.survey(base, logSuffix)
		if err != nil {
			return nil, err
		}
		files, empty = append(files, o.path(segmentName(base, logSuffix))), empty && found.complete && found.records == 0
	}
	if empty {
		return bases, nil
	}
	return bases[n:], setAside(files, bases[0], o.startOffset)
}

// noteMissingHead records, at the end of Open, the missing first segments as damage.
func (l *Log) noteMissingHead() {
	if d, ok := l.MissingHead(); ok {
		l.missingHead().damage, l.damage.everDamaged = []Damage{d}, true
	}
}

// crossHole is called if recovery finds that the i-th segment starts after the end of the previous
// one. It reports whether the log continues there, which it does if a crash can't explain the hole:
// the first missing record was durable, or committed on a machine that has kept running.
func (o *opener) crossHole(i int) bool {
	before, next := o.segments[i-1], o.segments[i].base
	if before.nextOffset >= min(next, max(o.durableOffset, o.committed)) {
		return false
	}
	o.extendOverMissing(before, next)
	return true
}

// extendOverMissing makes s end at next, because no file has the offsets in between.
func (o *opener) extendOverMissing(s *segment, next int64) {
	o.damage.noteMissing(s.nextOffset, next)
	s.nextOffset, s.snapshot, s.catalog = next, nil, nil
}

// setAsideFrom passes the files of the i-th segment and those after it to Options.SetAside, if they
// have records.
func (o *opener) setAsideFrom(i int) error {
	var files []string
	start, end := o.segments[i].base, int64(0)
	for _, s := range o.segments[i:] {
		found, err := o.survey(s.base, logSuffix)
		if err != nil {
			return err
		}
		if found.end > s.base {
			files, end = append(files, s.file.name), found.end
		}
	}
	if len(files) == 0 || o.setAside == nil {
		return nil
	}
	return o.setAside(files, start, end)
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
