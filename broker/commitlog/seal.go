package commitlog

import (
	"errors"

	"odradek/broker/env"
	"odradek/broker/env/sometimes"
)

// Each sealed segment keeps its file open and its index in memory until it is settled. When the disk
// syncs more slowly than segments are rolled, these limits make the appends wait for it.
const (
	// unsettledPerLogMax bounds the sealed segments of a log that are not settled.
	unsettledPerLogMax = 32
	// sealRequestsMax bounds the rolls that wait for a background task, over all logs that share a
	// Files. If that keeps more idle files open, its limit applies instead.
	sealRequestsMax = 256
)

// roll seals the active segment and starts a new one at the log's end. The sealed segment's files
// are made durable in the background; recovery does not depend on them until the recovery point has
// passed it. The caller holds writer.
func (l *Log) roll() error {
	if l.syncer.sealingLags() {
		if err := l.syncer.sealWithLock(); err != nil {
			return err
		}
	}
	old := l.active()
	next, err := l.createSegment(old.nextOffset)
	if err != nil {
		return err
	}
	snapshot := l.producers.snapshotIfDue(old.nextOffset)
	l.mu.Lock()
	old.completeTimeIndex()
	old.sealed, old.unsettled, old.snapshot = true, true, snapshot
	l.segments = append(l.segments, next)
	l.sealed.add(old)
	l.tail.reset(next.base, 0)
	l.mu.Unlock()
	sometimes.Reached(sometimes.SegmentRolled)
	l.syncer.requestSeal()
	return nil
}

// sealingLags reports whether the log has unsettledPerLogMax sealed segments that are not settled
// yet. It checks only one segment, because the unsettled ones are always the newest.
func (sy *syncer) sealingLags() bool {
	sy.mu.RLock()
	defer sy.mu.RUnlock()
	i := len(sy.segments) - 1 - unsettledPerLogMax
	return i >= 0 && !sy.segments[i].durable()
}

// requestSeal asks the log's background task to settle the sealed segments. If too many requests are
// already pending on the node, it settles them synchronously instead. The caller holds writer.
func (sy *syncer) requestSeal() {
	if int(sy.files.sealRequests.Add(1)) > max(sealRequestsMax, sy.files.max) {
		sy.files.sealRequests.Add(-1)
		sy.sealOrLog()
	} else if sy.sealRequests.Add(1) == 1 {
		sy.spawn(sy.serveSealRequests)
	}
}

// serveSealRequests is the background task. It takes another turn for the rolls that occur meanwhile.
func (sy *syncer) serveSealRequests() {
	served := sy.sealRequests.Load()
	sy.sealOrLog()
	sy.files.sealRequests.Add(-served)
	if sy.sealRequests.Add(-served) > 0 {
		sy.spawn(sy.serveSealRequests)
	}
}

func (sy *syncer) sealOrLog() {
	if err := sy.sealWithLock(); err != nil && !errors.Is(err, ErrClosed) {
		sy.logger.Error("sealing log segments failed", "dir", sy.dir, "error", err)
	}
}

func (sy *syncer) sealWithLock() error {
	sy.lock()
	defer sy.unlock()
	sy.mu.RLock()
	err := sy.usable()
	sy.mu.RUnlock()
	if err != nil {
		return err
	}
	err = sy.seal()
	sy.sealPending.Store(err != nil)
	return err
}

// seal makes the sealed segments durable with their index files and snapshots, moves the recovery
// point past them, and drops their indexes from memory. After a full disk it must be retried, which
// writes the files again. The caller holds syncLock.
func (sy *syncer) seal() error {
	sy.mu.RLock()
	segments := sy.segments[:len(sy.segments)-1]
	sy.mu.RUnlock()
	first := len(segments)
	for first > 0 && !segments[first-1].durable() {
		first--
	}
	segments = segments[first:]
	if len(segments) == 0 {
		return nil
	}
	for _, s := range segments {
		if err := sy.trimAndSync(s); err != nil {
			return err
		}
		if sy.recovery.clean && sy.recovery.base == s.base && sy.recovery.position == s.size && s.size > indexlessBytesMax {
			continue // a clean shutdown wrote its files; rewriting would only put them at risk
		}
		if _, err := sy.writeIndexesAndSnapshot(s, s.snapshot); err != nil {
			return sy.failUnlessFull("seal", err)
		}
	}
	last := segments[len(segments)-1]
	return sy.advanceRecovery(segments, recoveryPoint{offset: last.nextOffset, base: last.base, position: last.size}, true)
}

// trimAndSync makes the file of a segment that is sealed, or whose log is closing, durable without
// its unused preallocated space. The caller holds syncLock.
func (sy *syncer) trimAndSync(s *segment) error {
	if s.allocated {
		if err := s.file.Truncate(s.size); err != nil {
			return sy.fail("trim", err)
		}
		sy.mu.Lock()
		s.allocated, s.syncedSize = false, -1
		sy.mu.Unlock()
	}
	if s.syncedSize == s.size {
		return nil
	}
	return sy.syncFile(s)
}

// writeIndexesAndSnapshot durably writes a segment's index files. If snapshot is not nil, it also
// writes that as the producer snapshot at the segment's end. A small active segment gets no offset
// and time index files; existing ones are removed, because they may describe truncated records.
// entries reports that files were created or removed, so the directory must be synced.
func (sy *syncer) writeIndexesAndSnapshot(s *segment, snapshot []byte) (entries bool, err error) {
	if s.index != nil && s.omitsIndexFiles(s.size) {
		entries = s.hasIndexFiles || len(s.index.aborted) > 0
		if entries {
			if err := sy.writeAborted(segmentName(s.base, txnIndexSuffix), s.index.aborted); err != nil {
				return true, err
			}
		}
		if s.hasIndexFiles {
			if err := sy.removeFiles(s.base, indexSuffix, timeIndexSuffix); err != nil {
				return true, err
			}
		}
		s.hasIndexFiles = len(s.index.aborted) > 0
	} else if s.index != nil {
		s.hasIndexFiles, entries = true, true
		if err := sy.writeIndex(s.base, s.index); err != nil {
			return true, err
		}
	}
	if snapshot == nil {
		return entries, nil
	}
	write := sy.writeSynced
	if sy.producers.hasSnapshot(s.nextOffset) {
		write = sy.writeAtomic // the recovery point may depend on the snapshot that is there
	}
	return true, sy.producers.writeSnapshot(s.nextOffset, snapshot, write)
}

// advanceRecovery moves the recovery point to r, after the segments before it have been synced with
// all their files. entries means that the directory has entries that are not durable yet. The
// caller holds syncLock.
func (sy *syncer) advanceRecovery(segments []*segment, r recoveryPoint, entries bool) error {
	replace := func(name string, content []byte) error {
		entries = true // one sync of the directory serves all files
		return sy.replaceFile(name, content)
	}
	if err := sy.writeDigestsWith(replace, r.offset, segments); err != nil {
		return sy.failUnlessFull("digests", err)
	}
	written, err := sy.writeEpochs() // this also syncs the directory
	if err != nil {
		sy.storedDigests = nil // they may not be durable
		return sy.failUnlessFull("epochs", err)
	}
	if entries && !written {
		err = sy.syncEntries()
	} else {
		err = sy.syncParentOnce()
	}
	if err != nil {
		return err
	}
	if err := sy.audit.checkRecoveryAdvance(segments, r); err != nil {
		return err
	}
	if err := sy.removeLight(); err != nil {
		return sy.failUnlessFull("light checkpoint", err)
	}
	if err := sy.writeRecoveryPoint(r); err != nil {
		return sy.failUnlessFull("recovery point", err)
	}
	if !r.clean {
		sy.marks = nil // their segment is settled
	}
	sy.mu.Lock()
	for _, s := range segments {
		s.syncedSize, s.entrySynced, s.unsettled, s.snapshot = s.size, true, false, nil
		if s.sealed {
			s.index = nil
		}
	}
	sy.mu.Unlock()
	for _, s := range segments {
		if s.sealed {
			s.file.allowClose()
		}
	}
	sy.synced.Store(max(sy.synced.Load(), r.offset))
	return nil
}

// checkpointEnd makes the whole log durable and moves the recovery point to its end. The caller
// holds writer and syncLock.
func (sy *syncer) checkpointEnd() error {
	if err := sy.seal(); err != nil {
		return err
	}
	s := sy.active()
	if s.nextOffset == 0 && !sy.hasRecoveryFile {
		return nil // the log has always been empty, and has no recovery point to correct
	}
	noProducers := len(sy.producers.producers) == 0 && !sy.producers.damaged
	end := recoveryPoint{offset: s.nextOffset, base: s.base, position: s.size, clean: true, noProducers: noProducers}
	if sy.recovery == end {
		// The index files are trusted already: writing them again would only put them at risk.
		if _, err := sy.writeEpochs(); err != nil {
			return sy.failUnlessFull("epochs", err)
		}
		if err := sy.writeFinalDigests(end.offset); err != nil {
			return sy.failUnlessFull("digests", err)
		}
		return nil
	}
	if err := sy.trimAndSync(s); err != nil {
		return err
	}
	sy.mu.Lock()
	s.completeTimeIndex()
	sy.mu.Unlock()
	var snapshot []byte
	if !noProducers && !sy.producers.damaged {
		snapshot, sy.producers.replayBytes = sy.producers.snapshot(s.nextOffset), 0
	}
	entries, err := sy.writeIndexesAndSnapshot(s, snapshot)
	if err != nil {
		return sy.failUnlessFull("checkpoint", err)
	}
	sy.mu.RLock()
	if s.isLarge() {
		sy.addMark(s.mark())
	}
	sy.mu.RUnlock()
	return sy.advanceRecovery([]*segment{s}, end, entries || !s.entrySynced)
}

// writeEpochs durably writes the leader epoch history if it has changed, which also syncs the
// directory. The caller holds syncLock.
func (sy *syncer) writeEpochs() (written bool, err error) {
	sy.mu.Lock()
	dirty, content := sy.epochs.dirty || !sy.epochs.written, []byte(nil)
	if dirty {
		content, sy.epochs.dirty, sy.epochs.idle, sy.epochs.written = sy.epochs.encode(), false, false, true
	}
	sy.mu.Unlock()
	if !dirty {
		return false, nil
	}
	checksum := newEpochChecksum(sy.owner, content)
	if err = sy.addEpochChecksum(checksum); err == nil {
		err = env.WriteFileAtomic(sy.disk, sy.path(epochFile), content)
	}
	if err != nil {
		sy.mu.Lock()
		defer sy.mu.Unlock()
		sy.epochs.dirty = true
		return true, err
	}
	sy.keepEpochChecksum(checksum)
	return true, nil
}
