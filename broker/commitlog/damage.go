package commitlog

import (
	"cmp"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"odradek/broker/base/aging"
	"odradek/broker/record"
)

// ErrDamaged means that a read needs records in a range that is known to be damaged. It wraps
// record.ErrCorrupt.
var ErrDamaged = fmt.Errorf("%w: segment is damaged", record.ErrCorrupt)

// Damage is a corrupt byte range of a segment file. It extends from the end of one intact batch to
// the start of the next.
type Damage struct {
	Segment int64 // base offset
	// Position and Length delimit the bytes. Length is 0 if the end of the file is missing.
	Position, Length int64
	// StartOffset and EndOffset delimit the records that those bytes held; EndOffset is exclusive.
	StartOffset, EndOffset int64
	// Outdated means that the file is an earlier version of a compacted segment. Length is then not
	// that of the lost batches.
	Outdated bool
}

// File returns the name of the segment file in the log's directory.
func (d Damage) File() string { return segmentName(d.Segment, logSuffix) }

func (d Damage) end() int64 { return d.Position + d.Length }

func (d Damage) err() error {
	return fmt.Errorf("%w: offsets %d to %d in %s", ErrDamaged, d.StartOffset, d.EndOffset-1, d.File())
}

// damageTracker verifies segments, and records which parts of a log are damaged or missing. mu
// guards its state.
type damageTracker struct {
	*segmentList
	onDamage    func()
	everDamaged bool // a segment has had damage recorded; spares Damage a walk over all segments

	missingStart, missingEnd int64 // see MissingSegments

	inheritedEnd  int64       // the offset up to which Open has trusted the log; see inherited.go
	transactional atomic.Bool // the log is known to have transactions
	indexLock     syncLock    // lets concurrent readers share the verification of an index
}

// Damage returns the known damage in the order of offsets. The log forgets it when it is closed.
func (l *Log) Damage() (all []Damage) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if !l.damage.everDamaged {
		return nil
	}
	for _, s := range l.segments {
		all = append(all, s.damage...)
	}
	return all
}

// note records damage that was found in a pinned segment, unless the segment has since been
// truncated or replaced. d replaces any recorded ranges that it overlaps.
func (t *damageTracker) note(in *pinnedSegment, d Damage) (isNew bool) {
	t.mu.Lock()
	s := in.segment
	isNew = in.current() && !slices.Contains(s.damage, d)
	if isNew {
		all := slices.DeleteFunc(slices.Clone(s.damage), func(old Damage) bool { return old.Position <= d.end() && d.Position <= old.end() })
		all = append(all, d)
		slices.SortFunc(all, func(a, b Damage) int { return cmp.Compare(a.Position, b.Position) })
		s.damage, t.everDamaged = all, true
	}
	t.mu.Unlock()
	if isNew {
		t.logger.Error("segment is damaged", "dir", t.dir, "file", d.File(), "position", d.Position, "bytes", d.Length,
			"firstOffset", d.StartOffset, "lastOffset", d.EndOffset-1)
		t.onDamage()
	}
	return isNew
}

// Suspect asks for the segment that holds offset to be verified by the next VerifySuspects.
func (l *Log) Suspect(offset int64) { l.damage.suspect(offset) }

func (t *damageTracker) suspect(offset int64) {
	t.mu.Lock()
	s := t.segments[t.segmentAt(offset)]
	isNew := !s.suspect
	s.suspect = true
	t.mu.Unlock()
	if isNew {
		t.onDamage()
	}
}

// suspectIf schedules the view's segment for verification if err indicates corrupt data. It returns
// err.
func (t *damageTracker) suspectIf(v *view, err error) error {
	if err == nil || !isRecordError(err) {
		return err
	}
	t.mu.RLock()
	due := aging.SuspectInterval.ReachedBy(time.Since(v.segment.verifiedAt))
	t.mu.RUnlock()
	if due {
		t.suspect(v.base)
	}
	return err
}

// intactView is like verifiedView, but excludes damage: the view covers only the run of intact
// batches that contains offset from. It returns ErrDamaged if from is in a damaged range.
func (l *Log) intactView(from, bound int64, maxBytes int) (view, error) {
	v, err := l.verifiedView(from, bound, maxBytes)
	for _, d := range v.damage {
		switch {
		case from >= d.EndOffset:
			v.start = max(v.start, d.end())
		case from >= d.StartOffset:
			v.file.release()
			return view{}, d.err()
		default:
			v.size, v.nextOffset = min(v.size, d.Position), min(v.nextOffset, d.StartOffset)
			return v, nil
		}
	}
	return v, err
}
