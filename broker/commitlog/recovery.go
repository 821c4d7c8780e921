package commitlog

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"odradek/broker/env"
	"odradek/broker/record"
)

// Recovery
//
// The recovery point divides a log in two. Everything before it is durable, with its index files,
// leader epochs and producer snapshots, and is trusted without being read. Everything after it may
// have been torn or lost by a crash. Open proceeds in these steps:
//
//  1. Complete the segment replacements that were committed before a crash, and remove the files
//     of other interrupted changes (list, sweep).
//  2. Read the checkpoints. If the recovery point or the epochs are missing or damaged, or the point
//     does not match the segments, nothing is trusted and the entire log is verified.
//  3. Load the segments before the recovery point from their index files (loadTrusted).
//  4. Restore the producer state at the recovery point, from the newest snapshot and the batches
//     after it (restore.go).
//  5. Verify the batches after the recovery point, and truncate the log before the first one whose
//     CRC, offset or leader epoch does not continue it (verifySegments). After a clean shutdown
//     there are none. Those before a light checkpoint are skipped (lightcheckpoint.go).
//  6. Sync what was recovered, and move the recovery point to the end (syncRecovered). On a full disk,
//     the recovery point stays where it is, if that is safe.
//
// If a segment does not end where the next one starts, Open starts again, and removes obsolete
// segments after step 2 (obsolete.go).
//
// After a failed fsync, readable bytes are not necessarily on disk. The unsynced part is then
// either rewritten or truncated: see syncFile and Options.Cut.
//
// Invariants:
//
//   - The recovery point advances only after everything that it covers is durable, and moves back
//     before any of that is truncated. So a crash during recovery only makes the next Open repeat it.
//   - Damage after the recovery point ends the log, unless it is before Options.Committed. Other
//     damage is never truncated, but left to the scrub and to Repair.
//   - Bytes count as damaged only if two reads return the same ones (scanner.verified).
//   - When Open returns, a power loss can no longer remove any record that it has recovered.

// Open opens the log in dir, and creates dir if necessary. Everything before the recovery point is
// trusted. After an unclean shutdown, the rest is verified batch by batch, and the log ends before
// the first batch that is incomplete or damaged. After a clean one, no records are verified.
func Open(disk env.Disk, dir string, cfg Config, opts Options) (*Log, error) {
	opts = opts.withDefaults()
	l, err := new(opener).run(disk, dir, cfg, opts)
	if errors.Is(err, errMayOverlap) {
		l, err = (&opener{thorough: true}).run(disk, dir, cfg, opts)
	}
	if errors.Is(err, errOutdatedEpochs) {
		return (&opener{thorough: true, outdatedEpochs: true}).run(disk, dir, cfg, opts)
	}
	return l, err
}

func (o *opener) run(disk env.Disk, dir string, cfg Config, opts Options) (*Log, error) {
	l := &Log{onReadError: opts.OnReadError, lightsLeft: rand.IntN(lightsPerFull + 1)}
	l.directory = directory{disk: disk, dir: dir, logger: opts.Logger, files: opts.Files, background: opts.Background}
	l.damage = damageTracker{segmentList: &l.segmentList, onDamage: opts.OnDamage}
	l.producers = producerStore{segmentList: &l.segmentList, damage: &l.damage, audit: &l.audit, producerState: newProducerState(), recreated: opts.Recreated, resumedEpoch: opts.ResumedEpoch, overtakes: opts.Overtakes}
	l.syncer = syncer{
		segmentList: &l.segmentList, producers: &l.producers, audit: &l.audit,
		spawn: opts.Go, prerequisiteFile: opts.Beside, owner: opts.Owner, syncParent: opts.SyncParent, recovery: nothingTrusted,
	}
	l.audit.Log, o.Log = l, l
	l.producers.purgedMs = time.Now().UnixMilli()
	l.SetConfig(cfg)
	err := o.open(opts)
	if err == nil {
		err = o.discardLight()
	}
	if err == nil && l.syncer.recovery.offset == l.active().nextOffset {
		o.unloadActiveIndex()
	}
	if err == nil {
		err = l.producers.pruneSnapshots(l.syncer.recovery.offset)
	}
	if err == nil {
		l.noteMissingHead()
		l.noteOutdatedPurged()
		l.summarize()
		err = l.audit.checkOpened()
	}
	if err != nil {
		releaseAll(l.segments)
		return nil, fmt.Errorf("open log %s: %w", dir, err)
	}
	return l, nil
}

// opener recovers a log that no other goroutine uses yet.
type opener struct {
	*Log
	durableOffset    int64 // records before it are durable despite a failed fsync
	truncateUnsynced bool  // truncate the log to durableOffset
	rejectTorn       bool  // fail instead of truncating
	fetchable        bool  // see Options.Cut
	anyGap           bool  // see Options.AnyGap
	anyEpoch         bool  // see Options.AnyEpoch
	committed        int64 // see Options.Committed
	expectedEnd      int64 // Options.Committed, also where that is otherwise ignored
	writesKept       bool  // see Options.WritesKept
	closedAt         int64 // the end of the log when it was last closed; math.MaxInt64 if that is unreadable
	shortened        bool  // bytes were truncated, which may have confirmed the batch before them
	thorough         bool  // remove obsolete segments first: see errMayOverlap
	outdatedEpochs   bool  // rebuild the epoch history: see errOutdatedEpochs

	stored   recoveryPoint                                // as it was read; the zero value if its file is damaged
	setAside func(files []string, start, end int64) error // see Options.SetAside
	light    *lightCheckpoint                             // nil if there is none
}

func (o *opener) open(opts Options) error {
	names, err := o.list()
	if err != nil {
		return err
	}
	if err := VerifyOwner(opts.Owner, names); err != nil {
		return err
	}
	bases, err := o.sweep(names)
	if err != nil {
		return err
	}
	o.rejectTorn, o.fetchable, o.anyGap, o.setAside = opts.Whole, opts.Cut, opts.AnyGap, opts.SetAside
	o.anyEpoch, o.syncer.notes.files, o.firstBatches = opts.AnyEpoch, epochNotesAmong(names), firstBatchNotesAmong(opts.Owner, names)
	if err := o.loadPurged(names, bases); err != nil {
		return err
	}
	o.audit.notePromise(bases, names)
	o.producers.snapshots = snapshotsAmong(names)
	brandNew := !slices.ContainsFunc(names, isLogFile)
	hasStart, err := o.readCheckpoints(names)
	if err != nil {
		return err
	}
	syncFailed, err := o.readFailedSync(opts, names)
	if err != nil {
		return err
	}
	if o.readLight(names); syncFailed {
		o.light = nil
	}
	o.truncateUnsynced = syncFailed && opts.Cut
	o.expectedEnd = opts.Committed
	if !syncFailed && !opts.Whole {
		o.committed, o.writesKept = opts.Committed, opts.WritesKept
	}
	if bases, err = o.setAsideRestoredHead(bases, opts.SetAsideHead); err != nil {
		return err
	}
	if o.thorough {
		// Another log's segment must not make the ones that it overlaps obsolete.
		if err := VerifyFirstBatches(o.disk, o.dir, opts.Owner, names); err != nil {
			return err
		}
		if bases, err = o.removeObsolete(bases); err != nil {
			return err
		}
	}
	if bases, err = o.sweepHead(bases); err != nil {
		return err
	}
	if bases, err = o.bridgeMissing(bases, names); err != nil {
		return err
	}
	clean, err := o.loadSegments(bases, names)
	if err != nil {
		return err
	}
	if opts.Closed && opts.Whole && len(o.segments) > 0 && o.active().nextOffset > o.closedAt {
		return fmt.Errorf("%w: the node stopped cleanly, but the log was left open, as in a backup", ErrTorn)
	}
	if syncFailed {
		clean = false
	}
	if syncFailed && !opts.Cut {
		if err := o.rewrite(); err != nil {
			return err
		}
	}
	if len(o.segments) > 0 {
		o.damage.noteMissing(o.startOffset, o.segments[0].base)
		o.startOffset = max(o.startOffset, o.segments[0].base)
	}
	if len(o.segments) == 0 || o.startOffset > o.active().nextOffset {
		if err := o.startEmpty(brandNew); err != nil || !syncFailed {
			return err
		}
		return o.remove(failedSyncFile)
	}
	end := o.active().nextOffset
	o.epochs.truncateFromEnd(end)
	o.epochs.truncateFromStart(o.startOffset)
	o.tail.reset(end, o.active().size)
	if !clean {
		return opts.RunSync(func() error { return o.syncRecovered(syncFailed) })
	}
	o.syncer.synced.Store(end)
	if hasStart {
		// The start offset may have been written after the clean shutdown marker, and that write
		// may have been interrupted before its directory sync.
		return o.syncer.syncEntries()
	}
	return nil
}

// syncRecovered makes the recovered log durable. Callers will rely on its content, so a later power
// loss must not remove any of it.
func (o *opener) syncRecovered(syncFailed bool) error {
	if !syncFailed && o.isRepeatable() && env.IsFull(o.disk, o.dir) {
		// A checkpoint creates about five files. With thousands of logs, they would use up the reserve.
		n := len(o.segments)
		o.syncer.sealPending.Store(n > 1 && !o.segments[n-2].durable())
		return o.syncer.syncSegments()
	}
	if o.active().nextOffset == 0 && len(o.syncer.notes.files) > 0 {
		// checkpointEnd skips an empty log, but this one had records, and their truncation may not be durable.
		if err := o.syncer.syncSegments(); err != nil {
			return err
		}
	}
	o.syncer.recovery = nothingTrusted
	if err := o.syncer.checkpointEnd(); err != nil {
		return err
	}
	if o.syncer.removeOldEpochNotes(); !syncFailed {
		return nil
	}
	return o.remove(failedSyncFile)
}

// isRepeatable reports whether the next Open, with any options, would recover the same records from the
// stored recovery point. The log is then like one that has not had a checkpoint since.
func (o *opener) isRepeatable() bool {
	return o.syncer.recovery == o.stored && !o.shortened && !o.thorough && !o.anyGap && !o.producers.damaged
}

// rewrite writes everything after the recovery point to the files again. After a failed fsync,
// those bytes may exist only in the page cache: see syncFile.
func (o *opener) rewrite() error {
	for _, s := range o.segments {
		if s.nextOffset <= o.syncer.recovery.offset {
			continue
		}
		from := int64(0)
		if s.base == o.syncer.recovery.base {
			from = o.syncer.recovery.position
		}
		if err := copyBatches(s.file, s.file, from, s.size); err != nil {
			return fmt.Errorf("segment %d: %w", s.base, err)
		}
	}
	return nil
}

// sweep removes the files that interrupted changes left behind, and returns the sorted base offsets
// of the segments.
func (o *opener) sweep(names []string) (bases []int64, err error) {
	known := map[int64]bool{}
	for _, name := range names { // sorted, so a segment's .index comes before its .log
		if base, ok := parseSegmentName(name, logSuffix); ok {
			bases = append(bases, base)
			known[base] = true
		}
	}
	for _, name := range names {
		kind, base := KindOf(name)
		orphan := (kind == FileIndex || kind == FileTimeIndex || kind == FileTxnIndex) && !known[base]
		if orphan || kind == FileLeftover {
			if err := o.disk.Remove(o.path(name)); err != nil {
				return nil, err
			}
		}
	}
	return bases, nil
}

// isLeftover reports whether a file belongs to an incomplete change or awaits deletion.
func isLeftover(name string) bool {
	for _, suffix := range []string{temporarySuffix, cleanedSuffix, swapSuffix, deletedSuffix} {
		if strings.HasSuffix(name, suffix) {
			return true
		}
	}
	return false
}

// readCheckpoints reads the checkpoint files. If the recovery point or the epochs are missing or
// damaged, recovery reads more of the log. For the start offset, see readOffset.
func (o *opener) readCheckpoints(names []string) (hasStart bool, err error) {
	var damaged bool
	if o.startOffset, damaged, err = o.readOffset(startFile, names); err == nil && damaged {
		err = o.remove(startFile) // the log starts with its first segment, until a leader corrects that
	}
	if err != nil {
		return false, err
	}
	hasStart = slices.Contains(names, startFile)
	content, ok, err := o.readListed(recoveryFile, names)
	if err != nil {
		return false, err
	}
	o.syncer.hasRecoveryFile, o.stored = ok, nothingTrusted
	if ok {
		if o.syncer.recovery, err = decodeRecoveryPoint(content); err != nil {
			o.logger.Warn("recovery point checkpoint unusable", "dir", o.dir, "error", err)
			o.closedAt, o.stored = math.MaxInt64, recoveryPoint{}
		} else {
			o.stored = o.syncer.recovery
		}
		if o.stored.clean {
			o.closedAt = o.stored.offset
		}
	}
	content, ok, err = o.readListed(epochFile, names)
	if err != nil {
		return false, err
	}
	o.epochs.written, o.syncer.epochChecksums = ok, epochChecksumsAmong(names)
	if o.outdatedEpochs {
		err, o.audit.promised = errOutdatedEpochs, nil
	} else if ok {
		if err = VerifyEpochs(content, names); err == nil {
			o.epochs.entries, err = decodeEpochs(content)
			o.epochs.unchecked = len(o.syncer.epochChecksums) == 0
		}
	}
	if !ok || err != nil {
		// The epoch checkpoint is always written before the recovery point, so it should be usable
		// if there is a recovery point.
		if o.syncer.recovery != nothingTrusted {
			o.logger.Warn("leader epoch checkpoint unusable", "dir", o.dir, "error", err)
		}
		o.syncer.recovery, o.epochs.dirty, o.epochs.unconfirmed = nothingTrusted, true, len(o.syncer.notes.files) == 0
	}
	if o.syncer.startNotes = startNotesAmong(names); o.isForeignStart() {
		return hasStart, o.discardForeignStart()
	}
	return hasStart, nil
}

// readOffset reads a checkpoint with one offset, which is 0 if the file is missing or damaged. No
// other file of the log has that offset, so damage is ErrTorn if Options.Whole is set.
func (o *opener) readOffset(name string, names []string) (offset int64, damaged bool, err error) {
	err = env.Settle(func() ([]byte, bool, error) {
		content, listed, err := o.readListed(name, names)
		if !listed {
			return nil, true, err
		}
		offset, err = decodeStart(content)
		damaged = err != nil
		return content, !damaged, nil
	})
	switch {
	case err != nil || !damaged:
		return offset, false, err
	case o.rejectTorn:
		return 0, true, fmt.Errorf("%w: %s is damaged", ErrTorn, name)
	}
	o.logger.Warn("checkpoint unusable", "dir", o.dir, "file", name)
	return 0, true, nil
}

// loadSegments opens the segments and determines where the log ends. clean reports that the log was
// closed cleanly and has nothing after the recovery point.
func (o *opener) loadSegments(bases []int64, names []string) (clean bool, err error) {
	sizes, err := o.openSegments(bases, names)
	if err != nil {
		return false, err
	}
	digests, err := o.readDigests(names)
	if err == nil {
		err = o.reconcileRecoveryPoint(digests, sizes)
	}
	if err != nil {
		return false, err
	}
	durableEnd := o.syncer.recovery.offset
	trusted := o.trustedSegments(sizes)
	if o.rejectTorn && trusted == 0 && durableEnd > o.startOffset && (len(bases) == 0 || bases[0] < durableEnd) {
		return false, fmt.Errorf("%w: the segment that ended at offset %d is missing or shorter", ErrTorn, durableEnd)
	}
	o.syncer.parentSynced = trusted > 0
	parts := decodeDigestParts(o.syncer.storedDigests)
	for i := range trusted {
		if err := o.loadTrusted(i, sizes[i]); err != nil {
			return false, err
		}
		s := o.segments[i]
		if d, ok := digests[span{s.base, s.nextOffset}]; ok {
			s.digest, s.digestUnchecked = d, true
			s.parts = parts[span{s.base, s.nextOffset}]
		}
		o.damage.inherit(s)
	}
	o.matchAbortedChecksums(o.segments[:trusted])
	if trusted > 0 && o.segments[trusted-1].checkpointedSize > 0 {
		o.syncer.addMark(o.segments[trusted-1].mark())
	}
	if err := o.checkFirstBatches(sizes); err != nil {
		return false, err
	}
	if err := o.checkEpochsCurrent(o.segments[:trusted]); err != nil {
		return false, err
	}
	known := max(o.syncer.recovery.offset, 0)
	if len(sizes) > 1 && sizes[0] == 0 {
		// No batch shows the epochs of missing first segments, and a repair accepts no copy without them.
		known = max(known, min(durableEnd, bases[1]))
	}
	o.epochs.truncateFromEnd(known)
	if err := o.restoreStart(trusted); err != nil {
		return false, err
	}
	if err := o.restoreProducersAtOpen(trusted); err != nil {
		return false, err
	}
	if o.syncer.recovery.clean && trusted == len(o.segments) && sizes[trusted-1] == o.syncer.recovery.position {
		s := o.segments[trusted-1]
		s.syncedSize, s.entrySynced = s.size, true
		return true, nil
	}
	first := max(trusted-1, 0)
	if trusted > 0 && o.segments[first].sealed && sizes[first] == o.syncer.recovery.position {
		first++ // it has nothing after the recovery point
	}
	if err := o.verifySegments(first, sizes); err != nil || len(o.segments) == 0 || o.active().nextOffset >= durableEnd {
		return false, err
	}
	return false, o.lowerPurged(o.active().nextOffset)
}

// restoreStart corrects a start offset whose checkpoint is missing or outdated. The epoch history
// begins with the first batch unless records were deleted, and is stored after the start offset.
func (o *opener) restoreStart(trusted int) error {
	if trusted == 0 || len(o.epochs.entries) == 0 || len(o.syncer.epochChecksums) == 0 {
		return nil
	}
	start := o.epochs.entries[0].start
	if start <= max(o.startOffset, o.segments[0].base) {
		return nil
	}
	s := o.segments[0]
	scan := lookupScanner(s.file, 0, s.size)
	defer scan.release()
	first, err := scan.verified()
	if err != nil && err != io.EOF && !isRecordError(err) {
		return err
	}
	// Before a first batch that follows a gap, it is unknown whether records were deleted.
	if err != nil || first.BaseOffset() >= start || first.PartitionLeaderEpoch() < 0 || first.BaseOffset() > s.base && !s.needsDigest() {
		return nil
	}
	o.logger.Warn("log start offset checkpoint is outdated", "dir", o.dir, "stored", o.startOffset, "offset", start)
	o.startOffset = start
	return o.syncer.writeStart(start)
}

// openSegments builds the list of segments and returns the sizes of their files. The file of a
// sealed segment is not opened until it is first read. Otherwise, with more segments than the open
// file limit allows, it would be opened twice.
func (o *opener) openSegments(bases []int64, names []string) (sizes []int64, err error) {
	nowMs := time.Now().UnixMilli()
	for i, base := range bases {
		s := o.newSegment(base, nil, nowMs)
		s.sealed = i < len(bases)-1
		for _, suffix := range indexSuffixes {
			if !s.hasIndexFiles {
				_, s.hasIndexFiles = slices.BinarySearch(names, segmentName(base, suffix))
			}
		}
		o.segments = append(o.segments, s)
		info, err := o.disk.Stat(s.file.name)
		if err != nil {
			return nil, err
		}
		sizes = append(sizes, info.Size)
		if info.ModifiedMs > 0 && info.ModifiedMs < nowMs && info.Size > 0 {
			// As in Kafka, this is the age of records without a timestamp.
			s.createdMs, s.appendedMs = info.ModifiedMs, info.ModifiedMs
		}
		if s.sealed {
			s.file.allowClose() // until recovery finds that it is not settled
		} else if err := s.file.keepOpen(); err != nil {
			return nil, err
		}
	}
	return sizes, nil
}

// trustedSegments returns the number of segments that the recovery point covers. The last of them
// is covered only up to the recovery point's position. A recovery point that does not match the
// files is discarded.
func (o *opener) trustedSegments(sizes []int64) int {
	for i, s := range o.segments {
		if s.base == o.syncer.recovery.base && sizes[i] >= o.syncer.recovery.position && s.base <= o.syncer.recovery.offset {
			return i + 1
		}
	}
	if o.syncer.recovery != nothingTrusted {
		o.logger.Warn("recovery point does not match the segments: recovering the whole log", "dir", o.dir, "offset", o.syncer.recovery.offset)
	}
	o.syncer.recovery = nothingTrusted
	return 0
}

// loadTrusted loads the part of the i-th segment that is before the recovery point. It uses the
// index files, or the batches if those files are damaged or were not written.
func (o *opener) loadTrusted(i int, fileSize int64) error {
	s, cfg := o.segments[i], o.config.Load()
	size, next, last := fileSize, o.syncer.recovery.offset, s.base == o.syncer.recovery.base
	if last {
		size = o.syncer.recovery.position
	} else {
		next = o.segments[i+1].base
	}
	if !last && size == 0 {
		if !o.thorough {
			return errMayOverlap
		}
		o.extendOverMissing(s, next)
		o.unloadIndex(s)
		return nil
	}
	if !last {
		err := o.loadSealed(s, size, next)
		if err != nil && !errors.Is(err, errIndexDamaged) && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if contiguous := err == nil && o.damage.checkSuccessor(s, next); !contiguous && !o.thorough {
			return errMayOverlap
		}
		if err == nil {
			o.unloadIndex(s)
			return nil
		}
	}
	if last && (!s.sealed || size < fileSize) && o.loadMarked(s) {
		return nil
	}
	var aborted []AbortedTxn
	timeless := false // its time index says that it has no timestamps
	// A segment that continues after the recovery point was still being written, so its index files
	// are unusable without a mark.
	if (!last || size == fileSize) && !s.omitsIndexFiles(size) {
		x, err := loadIndex(o.disk, o.dir, s.base, size, next-s.base, indexBytesMax(cfg))
		if err == nil {
			err = s.useIndex(x, size, next)
		}
		if err == nil {
			if o.syncer.recovery.clean && s.isLarge() {
				s.index.unload(s.index.counts())
			}
			o.unloadIndex(s)
			return nil
		}
		if !errors.Is(err, errIndexDamaged) && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if timeless = errors.Is(err, errNoTimes); timeless {
			aborted = x.aborted
		} else {
			o.logger.Warn("rebuilding index", "dir", o.dir, "segment", s.base, "error", err)
		}
	}
	if err := s.rescan(boundary{next, size}, cfg.IndexIntervalBytes); err != nil {
		return err
	}
	if timeless && s.maxTimestamp == record.NoTimestamp && s.nextOffset == next {
		s.setAborted(aborted)
		o.unloadIndex(s)
		return nil
	}
	if timeless {
		o.logger.Warn("rebuilding index", "dir", o.dir, "segment", s.base, "error", errNoTimes)
	}
	if !last && s.nextOffset < next {
		o.extendOverMissing(s, next)
	}
	if s.nextOffset != next {
		return fmt.Errorf("%w: segment %d ends at %d, not %d", record.ErrCorrupt, s.base, s.nextOffset, next)
	}
	if s.omitsIndexFiles(size) && size == fileSize {
		var err error
		if s.hasIndexFiles {
			aborted, err = loadAborted(o.disk, o.dir, s.base, next-s.base, indexBytesMax(cfg))
		}
		if err == nil {
			s.setAborted(aborted)
			return nil
		}
		o.logger.Warn("rebuilding index", "dir", o.dir, "segment", s.base, "error", err)
	}
	if err := o.producers.recoverAborted(s); err != nil {
		return err
	}
	if !s.sealed || size < fileSize {
		return nil
	}
	s.completeTimeIndex()
	if _, err := o.syncer.writeIndexesAndSnapshot(s, nil); err != nil {
		return err
	}
	o.unloadIndex(s)
	return nil
}

// unloadIndex drops a sealed segment's index from memory and marks the segment as synced.
func (o *opener) unloadIndex(s *segment) {
	if s.sealed {
		s.index, s.syncedSize, s.entrySynced = nil, s.size, true
	}
}

// startEmpty makes the log empty at its start offset. Either the log is new, or a power loss
// removed everything after that offset.
func (o *opener) startEmpty(brandNew bool) error {
	o.syncer.recovery = nothingTrusted
	if !brandNew {
		// The stored recovery point refers to files that are about to be deleted.
		if err := o.syncer.writeRecoveryPoint(nothingTrusted); err != nil {
			return err
		}
	}
	if err := o.dropFrom(0); err != nil {
		return err
	}
	if !brandNew {
		if err := o.producers.removeSnapshots(-1); err != nil {
			return err
		}
	}
	s, err := o.createSegment(o.startOffset)
	if err != nil {
		return err
	}
	o.segments = []*segment{s}
	o.syncer.parentSynced = false
	o.epochs.truncateFromEnd(0)
	o.epochs.dirty = true
	o.producers.producerState = newProducerState()
	o.tail.reset(s.base, 0)
	o.syncer.synced.Store(s.base)
	if brandNew {
		return nil // an empty log can be recreated; the first Sync makes it durable
	}
	return o.syncer.syncEntries()
}
