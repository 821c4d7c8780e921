package commitlog

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"sync/atomic"

	"odradek/broker/base/invariant"
	"odradek/broker/record"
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

// audit runs a log's assertions, and holds what they know about its history. Unless noted, its
// fields are changed with writer and mu held, or during Open.
type audit struct {
	*Log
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

func (au *audit) noteExpiration(nowMs, expirationMs int64) {
	au.expiredUpToMs = max(au.expiredUpToMs, nowMs-expirationMs)
}

// notePromise records the recovery point that Open must honor, for checkOpened. It reads the
// checkpoints independently of Open, and only if the expensive assertions are on. Without this
// check, a bug that discards valid checkpoints would be hard to notice: it would only slow down
// recovery, or lose state that can't be rebuilt from the batches.
func (au *audit) notePromise(bases []int64, names []string) {
	if !invariant.Expensive() || len(bases) == 0 {
		return
	}
	content, _, _ := au.readListed(recoveryFile, names)
	r, pointErr := decodeRecoveryPoint(content)
	content, _, _ = au.readListed(epochFile, names)
	_, epochsErr := decodeEpochs(content)
	checksumErr := VerifyEpochs(content, names)
	start, startErr := int64(0), error(nil)
	if slices.Contains(names, startFile) {
		content, _, _ = au.readCheckpoint(startFile)
		start, startErr = decodeStart(content)
	}
	if pointErr != nil || epochsErr != nil || checksumErr != nil || startErr != nil || start > r.offset || r.base > r.offset {
		return
	}
	if info, err := au.disk.Stat(au.path(segmentName(r.base, logSuffix))); err == nil && info.Size >= r.position {
		au.promised, au.promisedLast = &r, r.base == bases[len(bases)-1]
	}
}

// checkOpened checks that Open has trusted and kept everything before a valid recovery point, and
// that the log is durable. It then runs the expensive assertions.
func (au *audit) checkOpened() error {
	s := au.active()
	if r := au.promised; r != nil && (au.loadedEnd != r.offset || s.nextOffset < r.offset || au.promisedLast && s.base != r.base) {
		return au.violated("commitlog/recovery-point", "with recovery point %+v, Open has trusted the log up to %d, and ends in segment %d at %d", *r, au.loadedEnd, s.base, s.nextOffset)
	}
	if au.syncer.synced.Load() != s.nextOffset {
		return au.violated("commitlog/synced-is-durable", "the opened log ends at %d, but is synced up to %d", s.nextOffset, au.syncer.synced.Load())
	}
	if err := au.checkDirectory(nil); err != nil {
		return err
	}
	return au.checkInvariants()
}

// checkClosed checks that Close has left the log unusable and, unless it has failed, durable. The
// caller holds writer and syncLock.
func (au *audit) checkClosed(checkpoint bool) error {
	end := au.active().nextOffset
	durable := au.syncer.synced.Load() == end && (!checkpoint || au.syncer.recovery.clean && au.syncer.recovery.offset == end)
	if !errors.Is(au.usable(), ErrClosed) || au.failed() == nil && end > 0 && !durable {
		return au.violated("commitlog/closed", "log (closed %t) ends at %d with recovery point %+v and synced offset %d", au.closed, end, au.syncer.recovery, au.syncer.synced.Load())
	}
	return nil
}

// noteRecoveryPoint records for the assertions up to which offsets Open loads indexes, epochs and
// producer state from files instead of deriving them from batches.
func (au *audit) noteRecoveryPoint() {
	au.loadedEnd = au.syncer.recovery.offset
	if n := au.producers.snapshotsUpTo(au.syncer.recovery.offset); au.syncer.recovery.noProducers {
		au.inheritedEnd = au.syncer.recovery.offset
	} else if n > 0 {
		au.inheritedEnd = au.producers.snapshots[n-1]
	}
}

// noteLightCheckpoint is noteRecoveryPoint for a light checkpoint that Open uses.
func (au *audit) noteLightCheckpoint(offset int64) {
	au.loadedEnd, au.inheritedEnd = offset, offset
	if au.promised != nil {
		au.promised.offset = offset
	}
}

// noteEpochAssignment sets audit.distrusted if the arguments of AssignEpoch contradict the log's
// batches. That can happen after the cluster's metadata was lost.
func (au *audit) noteEpochAssignment(epoch int32, start int64) {
	if epoch < au.epochs.last() || start != au.active().nextOffset {
		au.distrusted = true
	}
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
	return l.audit.checkInvariants()
}

// checkInvariants is CheckInvariants for a caller that holds writer or is opening the log.
func (au *audit) checkInvariants() error {
	if !invariant.Expensive() || au.usable() != nil {
		return au.firstViolation()
	}
	au.loadCatalogs()
	return au.checkAgainstCatalogs()
}

// appendsPerCheckMin is the lowest number of appends between two recomputations. The number grows
// with the log, so that the cost per append is constant.
const appendsPerCheckMin = 8

// checkAgainstCatalogs is checkInvariants without reading the catalogs that are missing.
func (au *audit) checkAgainstCatalogs() error {
	au.mu.RLock()
	batches, complete := au.catalogedBatches()
	d := au.compareSegments()
	if d == nil && complete {
		d = au.compareProducers()
	}
	au.mu.RUnlock()
	au.appendsUntilCheck = max(appendsPerCheckMin, batches/4)
	switch {
	case d == nil && !complete:
	case d == nil:
		au.mu.Lock()
		au.loadedEnd = 0
		au.mu.Unlock()
	case d.loadedAt < au.loadedEnd && !au.loadedWrongly(d):
		au.mu.Lock()
		au.distrusted = true
		au.mu.Unlock()
		return au.checkAgainstCatalogs()
	case au.filesMatchCatalogs():
		return au.violated(d.name, "%s", d.detail)
	}
	return nil
}

// checkAppended checks the active segment after an append. before is the segment's end before the
// append. The caller holds writer.
func (au *audit) checkAppended(set appendSet, before boundary, cfg *Config) error {
	s, first := au.active(), record.Batch(set.batches)
	switch end := (boundary{s.nextOffset, s.size}); {
	case set.first < before.offset || set.first != first.BaseOffset() || end != boundary{set.last + 1, before.position + int64(len(set.batches))}:
		return au.violated("commitlog/append-extends-log", "%d bytes with offsets %d to %d moved the end from %v to %v", len(set.batches), set.first, set.last, before, end)
	case s.sealed || before.position > 0 && s.size > cfg.SegmentBytes:
		return au.violated("commitlog/segment-rolls", "segment %d (sealed %t) has grown to %d bytes, limit %d", s.base, s.sealed, s.size, cfg.SegmentBytes)
	case au.epochs.last() < first.PartitionLeaderEpoch():
		return au.violated("commitlog/epoch-history", "latest epoch is %d after a batch of epoch %d", au.epochs.last(), first.PartitionLeaderEpoch())
	case !invariant.Expensive():
		return nil
	}
	if au.appendsUntilCheck--; au.appendsUntilCheck > 0 {
		return nil
	}
	return au.checkAgainstCatalogs()
}

// checkTruncated checks the log after a truncation to offset, including the expensive assertions.
// former holds the segments before it. The caller holds writer and syncLock.
func (au *audit) checkTruncated(offset int64, former []*segment) error {
	s, entries := au.active(), au.epochs.entries
	end := s.nextOffset
	switch {
	case end > offset || au.startOffset > end:
		return au.violated("commitlog/truncation-bounds", "log has offsets %d to %d after a truncation to %d", au.startOffset, end, offset)
	case au.syncer.recovery.offset > end || au.syncer.recovery.clean || au.syncer.synced.Load() > end:
		return au.violated("commitlog/recovery-point", "recovery point %+v and synced offset %d after a truncation to %d", au.syncer.recovery, au.syncer.synced.Load(), end)
	case len(entries) > 0 && entries[len(entries)-1].start >= end:
		return au.violated("commitlog/epoch-history", "epoch %v remains after a truncation to %d", entries[len(entries)-1], end)
	case !invariant.Expensive():
		return nil
	}
	au.mu.Lock()
	au.inheritedEnd, au.repairedEnd = min(au.inheritedEnd, end), min(au.repairedEnd, end)
	au.mu.Unlock()
	if info, err := au.disk.Stat(s.file.name); err == nil && !s.allocated && info.Size > s.size {
		return au.violated("commitlog/truncation-bounds", "file of segment %d has %d bytes after a truncation to %d", s.base, info.Size, s.size)
	}
	if err := au.checkDirectory(former); err != nil {
		return err
	}
	return au.checkInvariants()
}

// checkRepaired runs the expensive assertions after the repair of a segment that ends at offset
// end. The caller holds writer.
func (au *audit) checkRepaired(end int64) error {
	au.mu.Lock()
	au.repairedEnd = max(au.repairedEnd, end)
	au.mu.Unlock()
	return au.checkInvariants()
}

// checkSynced checks that an fsync has covered the first size bytes of a segment, before they count
// as durable.
func (au *audit) checkSynced(s *segment, size int64) error {
	if written, flushed := s.file.written.Load(), s.file.flushed.Load(); flushed < min(size, written) {
		return au.violated("commitlog/synced-is-durable", "%d bytes of segment %d count as durable, but fsync has covered %d", size, s.base, flushed)
	}
	return nil
}

// checkRecoveryAdvance checks that the recovery point may move to r, the end of segments. The
// caller holds syncLock.
func (au *audit) checkRecoveryAdvance(segments []*segment, r recoveryPoint) error {
	last := segments[len(segments)-1]
	if r.offset < au.syncer.recovery.offset || r.offset != last.nextOffset || r.base != last.base || r.position != last.size || r.clean == last.sealed {
		return au.violated("commitlog/recovery-point", "recovery point moves from %+v to %+v, but segment %d (sealed %t) ends at offset %d and position %d",
			au.syncer.recovery, r, last.base, last.sealed, last.nextOffset, last.size)
	}
	for _, s := range segments {
		if err := au.checkSynced(s, s.size); err != nil {
			return err
		}
		if err := au.checkIndexFiles(s); err != nil {
			return err
		}
	}
	return au.checkEpochFile(r.offset)
}

// checkDeletable checks that the first n segments have no readable records, and that the recovery
// point does not refer to them. The caller holds writer and syncLock.
func (au *audit) checkDeletable(n int) error {
	if base := au.segments[n].base; base > au.startOffset || au.syncer.recovery != nothingTrusted && au.syncer.recovery.base < base {
		return au.violated("commitlog/deletes-before-start", "segments before %d are deleted with start offset %d and recovery point %+v", base, au.startOffset, au.syncer.recovery)
	}
	return nil
}
