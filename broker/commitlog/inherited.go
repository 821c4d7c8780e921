package commitlog

import (
	"fmt"
	"slices"
	"sort"

	"odradek/broker/record"
)

// Open does not read what is before the recovery point, and no checksum covers base offsets, leader
// epochs or index files, so no client could detect damage in them. The log therefore verifies what
// it has inherited from an earlier process when a reader first needs it. Readers of the records
// that were appended since Open never wait for that.

// fullScanBytesMax is the size up to which a segment is cheap enough to read for a single fetch.
const fullScanBytesMax = 1 << 20

// inheritance is the part of a segment that Open has trusted, and that was not verified since.
type inheritance struct {
	extents  []extent // of batches, in order; the slice is replaced, never modified
	indexEnd int64    // the offset before which index entries are unverified, or 0
	// stable is an offset before which no transaction started that is open at the segment's end.
	stable int64
	// wrongAborted is set if the transaction index contradicts the batches, and damage in the log has
	// prevented rebuilding it.
	wrongAborted bool
	// partlyVerified is set if damage has hidden batches from the transaction index's verification.
	partlyVerified bool
	// checksumMatched is set if the transaction index needs no verification (abortedchecksum.go).
	// stableLoaded is set once stable has been determined for such a segment.
	checksumMatched, stableLoaded bool
}

// abortedConfirmed reports whether the segment's aborted transactions were derived from its
// batches, or verified against them or against a checksum.
func (h *inheritance) abortedConfirmed() bool {
	return h.checksumMatched || h.indexEnd == 0 && !h.partlyVerified
}

// extent is a run of batches in a segment.
type extent struct{ start, end boundary }

// exclude removes x from the extents.
func (h *inheritance) exclude(x extent) {
	var rest []extent
	for _, e := range h.extents {
		if e.end.position <= x.start.position || e.start.position >= x.end.position {
			rest = append(rest, e)
			continue
		}
		if e.start.position < x.start.position {
			rest = append(rest, extent{e.start, x.start})
		}
		if e.end.position > x.end.position {
			rest = append(rest, extent{x.end, e.end})
		}
	}
	h.extents = rest
}

// inherit marks what Open has loaded of a segment as unverified.
func (t *damageTracker) inherit(s *segment) {
	if s.size > 0 {
		s.inherited = inheritance{extents: []extent{{boundary{s.base, 0}, s.end()}}, indexEnd: s.nextOffset}
		t.inheritedEnd = s.nextOffset
	}
	if s.aborted.count > 0 {
		t.transactional.Store(true)
	}
}

// verifiedView is like view, but excludes unverified batches. It first verifies those that a
// read of maxBytes needs.
func (l *Log) verifiedView(from, bound int64, maxBytes int) (view, error) {
	for {
		v, err := l.view(from, bound)
		if v.digestUnchecked {
			err = l.damage.checkDigestOf(&v)
			if v.file.release(); err != nil {
				return view{}, err
			}
			continue
		}
		i := sort.Search(len(v.unverified), func(i int) bool { return v.unverified[i].end.offset > from })
		if i > 0 {
			v.start = max(v.start, v.unverified[i-1].end.position)
		}
		if i == len(v.unverified) {
			return v, err
		}
		e, reach := v.unverified[i], v.start+min(int64(maxBytes), v.size)+2*lookupWindow
		if e.start.offset > from && e.start.position > reach {
			v.size, v.nextOffset = e.start.position, e.start.offset
			return v, nil
		}
		err = l.damage.verifyExtent(&v, e, from, reach+scanWindow/2)
		if v.file.release(); err != nil {
			return view{}, err
		}
	}
}

// verifyExtent verifies the batches of e from near offset from up to position reach.
func (t *damageTracker) verifyExtent(of *view, e extent, from, reach int64) error {
	s, err := t.pinSegment(of.base)
	if s == nil {
		return err
	}
	defer s.file.release()
	if s.file != of.file {
		return nil
	}
	if from > e.start.offset {
		if at := t.intactBoundary(s, from); at.position > e.start.position && at.position < e.end.position {
			e.start = at
		}
	}
	v := newVerifier(s, s.file)
	defer v.release()
	limit := min(max(reach, e.start.position+scanWindow/2), e.end.position-1)
	if err := t.checkDigestBetween(s, e.start.position, limit); err != nil {
		return err
	}
	e.end, err = v.walk(e.start, limit, func(batch record.Batch) error {
		if batch.IsTransactional() {
			t.transactional.Store(true)
		}
		return nil
	}, func(d Damage) error {
		t.note(s, d)
		return nil
	})
	t.mu.Lock()
	defer t.mu.Unlock()
	if err == nil && s.current() {
		s.segment.inherited.exclude(e)
	}
	return err
}

// verifyAborted verifies the inherited transaction indexes that a lookup of the offsets [from, end)
// depends on: those that can have a marker for these records, and those that claim to, according to
// found. That reads the segments without a matching checksum, so it is skipped in a log that shows
// no sign of transactions.
func (l *Log) verifyAborted(from, end int64, found []AbortedTxn) error {
	if from >= l.damage.inheritedEnd || !l.damage.transactional.Load() {
		return nil
	}
	last := end - 1
	for _, a := range found {
		last = max(last, a.LastOffset)
	}
	var base int64
	var checksumMatched bool
	var unusable error
	checked := int64(-1) // the last segment that this call has verified
	verified := func() bool {
		l.mu.RLock()
		defer l.mu.RUnlock()
		for _, s := range l.segments[l.segmentAt(from):] {
			base, checksumMatched = s.base, s.inherited.checksumMatched
			if from < s.inherited.indexEnd && s.size > 0 && !s.inherited.stableLoaded {
				return false
			}
			if s.inherited.wrongAborted {
				if base > checked && !slices.ContainsFunc(l.segments[:l.segmentAt(base)+1], func(s *segment) bool { return len(s.damage) > 0 }) {
					return false
				}
				unusable = fmt.Errorf("%w: %s can't be rebuilt before the repair", ErrDamaged, segmentName(base, txnIndexSuffix))
			}
			if s.nextOffset >= l.damage.inheritedEnd || s.nextOffset > last && s.inherited.stable >= end {
				break
			}
		}
		return true
	}
	for l.damage.indexLock.lockUnless(verified) {
		s, err := l.pinSegment(base)
		if s != nil {
			if checksumMatched {
				l.loadStable(s)
			} else {
				_, err = l.verifyWithIndexes(s, false, func(int64, int) error { return nil })
			}
			s.file.release()
		}
		checked = max(checked, base)
		if l.damage.indexLock.unlock(); err != nil {
			return err
		}
	}
	return unusable
}

// loadStable sets inheritance.stable for a segment whose transaction index matches its checksum.
func (l *Log) loadStable(s *pinnedSegment) {
	stable := l.producers.replayStart(s.next)
	l.mu.Lock()
	defer l.mu.Unlock()
	if h := &s.segment.inherited; s.current() && h.checksumMatched {
		h.stable, h.stableLoaded = stable, true
	}
}
