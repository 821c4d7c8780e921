package commitlog

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"odradek/broker/env"
	"odradek/broker/env/sometimes"
)

// TruncateTo durably removes every batch that contains offset or a later one, so that the log ends
// at or before offset. If offset is at or after the log's end, it only removes the leader epochs
// that start at or after offset. If offset is before the first segment, it leaves an empty log that
// starts at offset.
func (l *Log) TruncateTo(offset int64) error {
	l.writer.Lock()
	defer l.writer.Unlock()
	if err := l.usable(); err != nil {
		return err
	}
	if offset < 0 {
		return fmt.Errorf("%w: truncate to %d", ErrOffsetOutOfRange, offset)
	}
	if offset >= l.active().nextOffset {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.epochs.truncateFromEnd(offset)
		return nil
	}
	if offset < l.segments[0].base {
		return l.restart(offset)
	}
	return l.truncate(offset, l.truncateWithin)
}

// Truncations returns the number of truncations that have removed records since Open. As long as it
// does not change, the records at an offset are never replaced by different ones.
func (l *Log) Truncations() int64 { return l.truncations.Load() }

// errNothingDone means that a full disk prevented a truncation from starting.
var errNothingDone = errors.New("nothing was changed")

func nothingDone(err error) error {
	if env.Passes(err) {
		return fmt.Errorf("%w: %w", errNothingDone, err)
	}
	return err
}

// TruncateAndStartAt removes all records; the log then starts, empty, at offset. A follower uses it
// when its leader's log starts after the follower's end, or ends before the follower's start.
func (l *Log) TruncateAndStartAt(offset int64) error {
	l.writer.Lock()
	defer l.writer.Unlock()
	if err := l.usable(); err != nil {
		return err
	}
	if offset < 0 {
		return fmt.Errorf("%w: start at %d", ErrOffsetOutOfRange, offset)
	}
	return l.restart(offset)
}

// restart is TruncateAndStartAt for a caller that holds writer.
func (l *Log) restart(offset int64) error { return l.truncate(offset, l.restartAt) }

// truncate applies a truncation to offset, and fails the log if it is left incomplete. The caller
// holds writer.
func (l *Log) truncate(offset int64, apply func(offset int64) error) error {
	l.syncer.lock()
	defer l.syncer.unlock()
	former := l.segments
	err := apply(offset)
	if err == nil {
		l.syncer.dropOldMarks()
		l.reportTail()
		return l.audit.checkTruncated(offset, former)
	}
	if !errors.Is(err, errNothingDone) {
		return l.fail("truncate", err)
	}
	return err
}

// AdvanceStart durably moves the start offset forward; earlier records can no longer be read. It
// does nothing if offset is before the current start. ErrOffsetOutOfRange means that offset is
// after the end.
func (l *Log) AdvanceStart(offset int64) error {
	l.writer.Lock()
	defer l.writer.Unlock()
	if err := l.usable(); err != nil {
		return err
	}
	return l.advance(offset)
}

// advance is AdvanceStart for a caller that holds writer.
func (l *Log) advance(offset int64) error {
	if offset <= l.startOffset {
		return nil
	}
	if end := l.active().nextOffset; offset > end {
		return fmt.Errorf("%w: start at %d, end at %d", ErrOffsetOutOfRange, offset, end)
	}
	if prepared, err := l.syncer.usePrepared(offset); prepared {
		return err
	}
	l.syncer.lock()
	defer l.syncer.unlock()
	if err := l.syncer.writeStart(offset); err != nil {
		return err
	}
	l.mu.Lock()
	l.setStart(offset)
	l.mu.Unlock()
	return l.audit.checkStartStored()
}

// setStart publishes a start offset that is durable. The caller holds writer and mu.
func (l *segmentList) setStart(offset int64) {
	sometimes.Reached(sometimes.LogStartMoved)
	l.startOffset = offset
	l.epochs.truncateFromStart(offset)
}

// truncateWithin is TruncateTo for an offset inside the log. It lowers the recovery point, then
// updates what readers see, and then removes and truncates the files, newest first. A crash in
// between leaves a log that ends between the new end and the old. The caller holds writer and
// syncLock.
func (l *Log) truncateWithin(offset int64) error {
	i := l.segmentAt(offset)
	s := l.segments[i]
	if err := s.file.keepOpen(); err != nil {
		return err
	}
	kept, err := l.prefix(s, offset)
	if err != nil {
		return err
	}
	if err := l.audit.catalogPrefix(s, kept, offset); err != nil {
		return err
	}
	end := kept.nextOffset
	aborted, err := l.abortedOf(s, s.file)
	if err != nil {
		return err
	}
	kept.setAborted(abortedBefore(aborted, end))
	if err := l.syncer.lowerRecoveryPoint(recoveryPoint{offset: end, base: s.base, position: kept.size}); err != nil {
		return nothingDone(err)
	}
	sometimes.Reached(sometimes.TruncationBegun)
	if max(l.startOffset, l.syncer.revokePrepared()) > end {
		if err := l.syncer.writeStart(min(l.startOffset, end)); err != nil {
			return err
		}
	}
	dropped := l.segments[i+1:]
	l.mu.Lock()
	l.segments = l.segments[: i+1 : i+1]
	l.truncations.Add(1)
	s.reactivate(kept)
	l.summarize()
	l.startOffset = min(l.startOffset, end)
	l.epochs.truncateFromEnd(end)
	l.tail.reset(end, s.size)
	l.hints.clear()
	l.mu.Unlock()
	l.syncer.synced.Store(min(l.syncer.synced.Load(), end))

	err = l.removeSegments(dropped)
	releaseAll(dropped)
	if err != nil {
		return err
	}
	if err := l.syncer.truncateFile(s); err != nil {
		return err
	}
	if err := l.syncer.syncEntries(); err != nil {
		return err
	}
	l.syncer.renewEpochNote()
	s.syncedSize, s.entrySynced = s.size, true
	return l.restoreProducers(end)
}

// reactivate makes the segment active again, with the state that prefix returned. The caller holds
// mu.
func (s *segment) reactivate(kept *segment) {
	s.size, s.nextOffset, s.index, s.aborted, s.catalog = kept.size, kept.nextOffset, kept.index, kept.aborted, kept.catalog
	s.firstTimestamp, s.maxTimestamp, s.maxTimestampOffset, s.maxTimestampUnknown = kept.firstTimestamp, kept.maxTimestamp, kept.maxTimestampOffset, kept.maxTimestampUnknown
	s.inherited.exclude(extent{s.end(), boundary{noOffset, math.MaxInt64}})
	s.inherited.stable, s.digest, s.digestUnchecked, s.fresh = 0, digest{known: s.size == 0}, false, freshness{}
	s.parts, s.emptied, s.lightSize = nil, kept.emptied, 0
	if s.sealed || s.checkpointedSize > s.size {
		s.checkpointedSize = 0
	}
	s.sealed, s.unsettled, s.allocated, s.snapshot = false, false, false, nil // its file is truncated next
	if s.mismatch.end() > s.size {
		s.mismatch = Damage{}
	}
	s.damage = slices.DeleteFunc(slices.Clone(s.damage), func(d Damage) bool { return d.Position >= s.size || d.end() > s.size })
}

// lowerRecoveryPoint ensures that no stored recovery point, light checkpoint or producer snapshot is
// past r. It writes the recovery point before it removes snapshots, because the old recovery point
// depends on its snapshot. If a crash intervenes, Open removes the snapshots after the new recovery
// point.
func (sy *syncer) lowerRecoveryPoint(r recoveryPoint) error {
	if err := sy.removeLight(); err != nil {
		return err
	}
	past := sy.recovery.offset > r.offset
	if past || sy.recovery.clean {
		lower := r
		// Clear the clean shutdown marker even if the recovery point does not move. After the
		// truncation, the file may again end at the recovery point without that being durable yet.
		if !past {
			lower = sy.recovery
			lower.clean = false
		}
		if err := sy.writeRecoveryPoint(lower); err != nil {
			return err
		}
		return sy.producers.removeSnapshots(r.offset)
	}
	if err := sy.producers.removeSnapshots(r.offset); err != nil {
		return err
	}
	return sy.disk.SyncDir(sy.dir)
}

// truncateFile durably truncates the segment's file to the segment's size. If readers use the
// removed part, they keep the old file, and the segment continues in a copy.
func (sy *syncer) truncateFile(s *segment) error {
	if !s.file.hasReadersAfter(boundary{math.MaxInt64, s.size}, 0) {
		if err := s.file.Truncate(s.size); err != nil {
			return err
		}
		return sy.syncFile(s)
	}
	c, err := sy.takeCopy(s)
	if err != nil {
		return err
	}
	if err = c.extend(s.file, s.size); err == nil {
		err = sy.disk.Rename(sy.path(c.name), sy.path(segmentName(s.base, logSuffix)))
	}
	if err != nil {
		_ = c.file.Close() // the earlier error is the one to report
		return err
	}
	old := s.file
	sy.mu.Lock()
	s.file = sy.share(c.file, s.base)
	sy.mu.Unlock()
	old.release()
	return nil
}

// removeSegments removes the files of segments, the newest first. They stay open.
func (d *directory) removeSegments(segments []*segment) error {
	for i := len(segments) - 1; i >= 0; i-- {
		if err := segments[i].file.keepOpen(); err != nil {
			return err
		}
		if err := d.removeSegmentFiles(segments[i].base); err != nil {
			return err
		}
	}
	return nil
}

// releaseAll releases the files of segments that are no longer in the list.
func releaseAll(segments []*segment) {
	for _, s := range segments {
		s.file.release()
	}
}

// restartAt implements TruncateAndStartAt. If the start offset increases, it is written first.
// Provided that it is past the log's end, a crash at any later step then makes Open produce the
// same empty log. If the start offset decreases, it is written after the records are deleted,
// because it would otherwise expose records that the old start offset hid. The caller holds writer
// and syncLock.
func (l *Log) restartAt(offset int64) error {
	forward := offset > l.startOffset
	if forward {
		if err := l.syncer.writeStart(offset); err != nil {
			return err
		}
	}
	if err := l.syncer.lowerRecoveryPoint(nothingTrusted); err != nil {
		if forward {
			return err // the start offset has already changed
		}
		return nothingDone(err)
	}
	if err := l.removeSegments(l.segments); err != nil {
		return err
	}
	if err := l.disk.SyncDir(l.dir); err != nil {
		return err
	}
	if !forward {
		if err := l.syncer.writeStart(offset); err != nil {
			return err
		}
	}
	fresh, err := l.createSegment(offset)
	if err != nil {
		return err
	}
	old := l.segments
	l.mu.Lock()
	l.truncations.Add(1)
	l.segments = []*segment{fresh}
	l.summarize()
	l.startOffset = offset
	l.epochs.truncateFromEnd(0)
	l.tail.reset(offset, 0)
	l.hints.clear()
	l.mu.Unlock()
	releaseAll(old)
	l.producers.set(newProducerState())
	l.syncer.synced.Store(offset)
	return nil
}
