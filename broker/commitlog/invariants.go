package commitlog

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"sync/atomic"

	"odradek/broker/record"
	"odradek/internal/base/invariant"
)

// Assertions
//
// The assertions in this file take constant time and are always on, unless their comment says
// otherwise. With invariant.Expensive, each segment also keeps a catalog: an in-memory list of its
// batches (invariants_catalog.go). The log's derived state is recomputed from the catalogs and
// compared after each rare event, such as a truncation, and periodically during appends
// (invariants_segments.go, invariants_producers.go). Lookup results are compared with the catalogs
// too (invariants_lookups.go).
//
// Disk corruption can cause a mismatch without any bug. So a mismatch is a violation only if the
// segment files still match the catalogs, and the mismatched state was not loaded from a file that
// has no checksum.

// audit is what the expensive assertions know about the log's history. Unless noted, its fields are
// changed with writer and mu held, or during Open.
type audit struct {
	// loadedEnd is the offset before which indexes and epochs may have been loaded from files that
	// have no checksum, and so may be corrupt. It becomes 0 once a check has found that they all
	// match the batches.
	loadedEnd int64
	// distrusted means that indexes or epochs contradict the batches for an external reason, such
	// as disk corruption. The checks that depend on them are then skipped.
	distrusted bool
	// inheritedEnd is the offset of the producer state that Open loaded. A producer that last wrote
	// before it may have been expired by an earlier process.
	inheritedEnd int64
	// expiredUpToMs is the cutoff of producer expiration so far: a producer whose last timestamp is
	// not after it may have been expired. Guarded by writer.
	expiredUpToMs int64
	// repairedEnd is the end offset of the last repaired segment. The producer state may not
	// reflect the batches that a repair copied into the log before that offset.
	repairedEnd int64
	// stableFrom is the lowest high watermark for which the log can still compute the last stable
	// offset, given that it forgets completed transactions. It is noOffset between a reload of the
	// producer state and the next append. Guarded by mu.
	stableFrom int64
	// appendsUntilCheck counts down to the next recomputation. Guarded by writer.
	appendsUntilCheck int
	// promised is the stored recovery point if it is valid, so that Open must honor it. Otherwise
	// it is nil. promisedLast means that the recovery point is in the last segment.
	promised     *recoveryPoint
	promisedLast bool
	// unsureHints means that a cached read position (see hints) may be wrong, because it may have
	// been computed from corrupt bytes.
	unsureHints atomic.Bool
}

func (a *audit) noteExpiration(nowMs, expirationMs int64) {
	a.expiredUpToMs = max(a.expiredUpToMs, nowMs-expirationMs)
}

// notePromise records the recovery point that Open must honor, for checkOpened. It reads the
// checkpoints independently of Open, and only if the expensive assertions are on. Without this
// check, a bug that discards valid checkpoints would be hard to notice: it would only slow down
// recovery, or lose state that can't be rebuilt from the batches.
func (l *Log) notePromise(bases []int64, names []string) {
	if !invariant.Expensive() || len(bases) == 0 {
		return
	}
	content, _, _ := l.readListed(recoveryFile, names)
	r, pointErr := decodeRecoveryPoint(content)
	content, _, _ = l.readListed(epochFile, names)
	_, epochsErr := decodeEpochs(content)
	start, startErr := int64(0), error(nil)
	if slices.Contains(names, startFile) {
		content, _, _ = l.readCheckpoint(startFile)
		start, startErr = decodeStart(content)
	}
	if pointErr != nil || epochsErr != nil || startErr != nil || start > r.offset || r.base > r.offset {
		return
	}
	if info, err := l.disk.Stat(l.path(segmentName(r.base, logSuffix))); err == nil && info.Size >= r.position {
		l.audit.promised, l.audit.promisedLast = &r, r.base == bases[len(bases)-1]
	}
}

// checkOpened checks that Open has trusted and kept everything before a valid recovery point, and
// that the log is durable. It then runs the expensive assertions.
func (l *Log) checkOpened() error {
	s := l.active()
	if r := l.audit.promised; r != nil && (l.audit.loadedEnd != r.offset || s.nextOffset < r.offset || l.audit.promisedLast && s.base != r.base) {
		return l.violated("commitlog/recovery-point", "with recovery point %+v, Open has trusted the log up to %d, and ends in segment %d at %d", *r, l.audit.loadedEnd, s.base, s.nextOffset)
	}
	if l.synced.Load() != s.nextOffset {
		return l.violated("commitlog/synced-is-durable", "the opened log ends at %d, but is synced up to %d", s.nextOffset, l.synced.Load())
	}
	if err := l.checkDirectory(nil); err != nil {
		return err
	}
	return l.checkInvariants()
}

// checkClosed checks that Close has left the log unusable and, unless it has failed, durable. The
// caller holds writer and syncLock.
func (l *Log) checkClosed() error {
	end := l.active().nextOffset
	checkpointed := l.recovery.clean && l.recovery.offset == end && l.synced.Load() == end
	if !errors.Is(l.usable(), ErrClosed) || l.failed() == nil && end > 0 && !checkpointed {
		return l.violated("commitlog/closed", "log (closed %t) ends at %d with recovery point %+v and synced offset %d", l.closed, end, l.recovery, l.synced.Load())
	}
	return nil
}

// noteRecoveryPoint records for the assertions up to which offsets Open loads indexes, epochs and
// producer state from files instead of deriving them from batches.
func (l *Log) noteRecoveryPoint() {
	l.audit.loadedEnd = l.recovery.offset
	if n := l.snapshotsUpTo(l.recovery.offset); l.recovery.noProducers {
		l.audit.inheritedEnd = l.recovery.offset
	} else if n > 0 {
		l.audit.inheritedEnd = l.snapshots[n-1]
	}
}

// noteEpochAssignment sets audit.distrusted if the arguments of AssignEpoch contradict the log's
// batches. That can happen after the cluster's metadata was lost.
func (l *Log) noteEpochAssignment(epoch int32, start int64) {
	if epoch < l.epochs.last() || start != l.active().nextOffset {
		l.audit.distrusted = true
	}
}

// violated reports a violation and fails the log. From then on, reads fail too.
func (l *Log) violated(name, format string, args ...any) error {
	err := l.fail("assertion", invariant.Violated(name, "%s: %s", l.dir, fmt.Sprintf(format, args...)))
	l.violation.CompareAndSwap(nil, &err)
	return err
}

// firstViolation returns the error of the first assertion that has failed, or nil.
func (l *Log) firstViolation() error {
	if err := l.violation.Load(); err != nil {
		return *err
	}
	return nil
}

// A discrepancy is a difference between the log's state and what its batches imply.
type discrepancy struct {
	name, detail string
	// loadedAt is the offset that the mismatched state refers to, if Open may have loaded that
	// state from a file that has no checksum. Otherwise it is math.MaxInt64.
	loadedAt int64
}

func differs(name, format string, args ...any) *discrepancy {
	return differsAt(math.MaxInt64, name, format, args...)
}

func differsAt(loadedAt int64, name, format string, args ...any) *discrepancy {
	return &discrepancy{name, fmt.Sprintf(format, args...), loadedAt}
}

// CheckInvariants recomputes the log's derived state from its batches and compares it with the
// state in use. It does nothing unless invariant.Expensive is true, and skips segments that it
// can't read intact. It blocks appends while it runs, and reads only the segments that have no
// catalog yet. It returns an error only for a violation, which also fails the log.
func (l *Log) CheckInvariants() error {
	if !invariant.Expensive() {
		return nil
	}
	l.writer.Lock()
	defer l.writer.Unlock()
	return l.checkInvariants()
}

// checkInvariants is CheckInvariants for a caller that holds writer or is opening the log.
func (l *Log) checkInvariants() error {
	if !invariant.Expensive() || l.usable() != nil {
		return l.firstViolation()
	}
	l.loadCatalogs()
	return l.checkAgainstCatalogs()
}

// appendsPerCheckMin is the lowest number of appends between two recomputations. The number grows
// with the log, so that the cost per append is constant.
const appendsPerCheckMin = 8

// checkAgainstCatalogs is checkInvariants without reading the catalogs that are missing.
func (l *Log) checkAgainstCatalogs() error {
	l.mu.RLock()
	batches, complete := l.catalogedBatches()
	d := l.compareSegments()
	if d == nil && complete {
		d = l.compareProducers()
	}
	l.mu.RUnlock()
	l.audit.appendsUntilCheck = max(appendsPerCheckMin, batches/4)
	switch {
	case d == nil && !complete:
	case d == nil:
		l.mu.Lock()
		l.audit.loadedEnd = 0
		l.mu.Unlock()
	case d.loadedAt < l.audit.loadedEnd && !l.loadedWrongly(d):
		l.mu.Lock()
		l.audit.distrusted = true
		l.mu.Unlock()
		return l.checkAgainstCatalogs()
	case l.filesMatchCatalogs():
		return l.violated(d.name, "%s", d.detail)
	}
	return nil
}

// checkAppended checks the active segment after an append. before is the segment's end before the
// append. The caller holds writer.
func (l *Log) checkAppended(set appendSet, before boundary, cfg *Config) error {
	s, first := l.active(), record.Batch(set.batches)
	switch end := (boundary{s.nextOffset, s.size}); {
	case set.first < before.offset || set.first != first.BaseOffset() || end != boundary{set.last + 1, before.position + int64(len(set.batches))}:
		return l.violated("commitlog/append-extends-log", "%d bytes with offsets %d to %d moved the end from %v to %v", len(set.batches), set.first, set.last, before, end)
	case s.sealed || before.position > 0 && s.size > cfg.SegmentBytes:
		return l.violated("commitlog/segment-rolls", "segment %d (sealed %t) has grown to %d bytes, limit %d", s.base, s.sealed, s.size, cfg.SegmentBytes)
	case l.epochs.last() < first.PartitionLeaderEpoch():
		return l.violated("commitlog/epoch-history", "latest epoch is %d after a batch of epoch %d", l.epochs.last(), first.PartitionLeaderEpoch())
	case !invariant.Expensive():
		return nil
	}
	if l.audit.appendsUntilCheck--; l.audit.appendsUntilCheck > 0 {
		return nil
	}
	return l.checkAgainstCatalogs()
}

// checkTruncated checks the log after a truncation to offset, including the expensive assertions.
// former holds the segments before it. The caller holds writer and syncLock.
func (l *Log) checkTruncated(offset int64, former []*segment) error {
	s, entries := l.active(), l.epochs.entries
	end := s.nextOffset
	switch {
	case end > offset || l.startOffset > end:
		return l.violated("commitlog/truncation-bounds", "log has offsets %d to %d after a truncation to %d", l.startOffset, end, offset)
	case l.recovery.offset > end || l.recovery.clean || l.synced.Load() > end:
		return l.violated("commitlog/recovery-point", "recovery point %+v and synced offset %d after a truncation to %d", l.recovery, l.synced.Load(), end)
	case len(entries) > 0 && entries[len(entries)-1].start >= end:
		return l.violated("commitlog/epoch-history", "epoch %v remains after a truncation to %d", entries[len(entries)-1], end)
	case !invariant.Expensive():
		return nil
	}
	l.mu.Lock()
	l.audit.inheritedEnd, l.audit.repairedEnd = min(l.audit.inheritedEnd, end), min(l.audit.repairedEnd, end)
	l.mu.Unlock()
	if info, err := l.disk.Stat(s.file.name); err == nil && !s.allocated && info.Size > s.size {
		return l.violated("commitlog/truncation-bounds", "file of segment %d has %d bytes after a truncation to %d", s.base, info.Size, s.size)
	}
	if err := l.checkDirectory(former); err != nil {
		return err
	}
	return l.checkInvariants()
}

// checkRepaired runs the expensive assertions after the repair of a segment that ends at offset
// end. The caller holds writer.
func (l *Log) checkRepaired(end int64) error {
	l.mu.Lock()
	l.audit.repairedEnd = max(l.audit.repairedEnd, end)
	l.mu.Unlock()
	return l.checkInvariants()
}

// checkSynced checks that an fsync has covered the first size bytes of a segment, before they count
// as durable.
func (l *Log) checkSynced(s *segment, size int64) error {
	if written, flushed := s.file.written.Load(), s.file.flushed.Load(); flushed < min(size, written) {
		return l.violated("commitlog/synced-is-durable", "%d bytes of segment %d count as durable, but fsync has covered %d", size, s.base, flushed)
	}
	return nil
}

// checkRecoveryAdvance checks that the recovery point may move to r, the end of segments. The
// caller holds syncLock.
func (l *Log) checkRecoveryAdvance(segments []*segment, r recoveryPoint) error {
	last := segments[len(segments)-1]
	if r.offset < l.recovery.offset || r.offset != last.nextOffset || r.base != last.base || r.position != last.size || r.clean == last.sealed {
		return l.violated("commitlog/recovery-point", "recovery point moves from %+v to %+v, but segment %d (sealed %t) ends at offset %d and position %d",
			l.recovery, r, last.base, last.sealed, last.nextOffset, last.size)
	}
	for _, s := range segments {
		if err := l.checkSynced(s, s.size); err != nil {
			return err
		}
		if err := l.checkIndexFiles(s); err != nil {
			return err
		}
	}
	return l.checkEpochFile(r.offset)
}

// checkDeletable checks that the first n segments have no readable records, and that the recovery
// point does not refer to them. The caller holds writer and syncLock.
func (l *Log) checkDeletable(n int) error {
	if base := l.segments[n].base; base > l.startOffset || l.recovery != nothingTrusted && l.recovery.base < base {
		return l.violated("commitlog/deletes-before-start", "segments before %d are deleted with start offset %d and recovery point %+v", base, l.startOffset, l.recovery)
	}
	return nil
}
