package commitlog

import (
	"fmt"
	"sort"
	"sync"
	"sync/atomic"
)

// segmentList is what readers see of a log: its segments, offsets and leader epochs. The other parts
// of a Log share it, and its lock.
type segmentList struct {
	directory

	mu          sync.RWMutex
	closed      bool
	segments    []*segment // Invariant: never empty while open; bases increase; all but the last are sealed
	sealed      sealedSummary
	startOffset int64 // Invariant: segments[0].base <= startOffset <= end offset
	epochs      epochCache
	tail        tail
	loaded      *segment // the settled segment whose index is in memory, if any: see loadIndex

	truncations   atomic.Int64
	indexRebuilds atomic.Int64
	hints         hints
}

// active returns the segment that receives appends. The caller holds writer or mu.
func (l *segmentList) active() *segment { return l.segments[len(l.segments)-1] }

// segmentAt returns the index of the last segment whose base is at most offset. The caller holds mu
// or writer.
func (l *segmentList) segmentAt(offset int64) int {
	return max(0, sort.Search(len(l.segments), func(i int) bool { return l.segments[i].base > offset })-1)
}

func (l *segmentList) errClosed() error { return fmt.Errorf("%w: %s", ErrClosed, l.dir) }

// usable returns nil if the log may be changed. The caller holds writer.
func (l *segmentList) usable() error {
	if l.closed {
		return l.errClosed()
	}
	return l.failed()
}

// releaseFiles marks the log as closed and releases all its files. Files that readers use are kept
// open, because the directory may now be renamed or deleted. The caller holds writer and syncLock.
func (l *segmentList) releaseFiles() {
	l.mu.Lock()
	l.closed = true
	l.mu.Unlock()
	for _, s := range l.segments {
		if s.file.pinned() {
			if err := s.file.keepOpen(); err != nil {
				l.logger.Warn("segment file unavailable to pending reads", "dir", l.dir, "segment", s.base, "error", err)
			}
		}
		s.file.release()
	}
}

// pinnedSegment is a segment as it was at one moment. Its file stays readable and unchanged up to
// size until it is released.
type pinnedSegment struct {
	segment          *segment
	file             *sharedFile
	base, next, size int64
	epochs           epochCache
	settled          bool
	digest           digest
	digestUnchecked  bool
	notedCRC         uint32
	mismatch         Damage
	// unwritten is the index if its files are not final, as in an active segment or a replacement
	// that is being committed. Otherwise it is nil.
	unwritten *index
}

// pin pins a segment. The caller holds mu.
func (l *segmentList) pin(s *segment) *pinnedSegment {
	pinned := &pinnedSegment{
		segment: s, file: s.file.pin(), base: s.base, next: s.nextOffset, size: s.size,
		epochs: l.epochs.between(s.base, s.nextOffset), settled: s.durable(),
		digest: s.digest, digestUnchecked: s.digestUnchecked, notedCRC: s.notedCRC, mismatch: s.mismatch,
	}
	if s.index != nil && (!pinned.settled || s != l.loaded) {
		x := *s.index // entries are only appended
		pinned.unwritten = &x
	}
	return pinned
}

// pinFirst pins the first segment for which match returns true, starting with the segment that
// contains offset from. It returns nil if there is none. match is called with mu held.
func (l *segmentList) pinFirst(from int64, match func(*segment) bool) (*pinnedSegment, error) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if l.closed {
		return nil, l.errClosed()
	}
	for _, s := range l.segments[l.segmentAt(from):] {
		if s.nextOffset > from && match(s) {
			return l.pin(s), nil
		}
	}
	return nil, nil
}

// pinSegment is pinFirst for the segment with the given base offset.
func (l *segmentList) pinSegment(base int64) (*pinnedSegment, error) {
	return l.pinFirst(base, func(s *segment) bool { return s.base == base })
}

func (s *pinnedSegment) start() boundary { return boundary{s.base, 0} }
func (s *pinnedSegment) end() boundary   { return boundary{s.next, s.size} }

// current reports whether the segment was neither truncated nor replaced. The caller holds mu.
func (s *pinnedSegment) current() bool { return s.segment.file == s.file && s.segment.size >= s.size }
