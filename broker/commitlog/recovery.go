package commitlog

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"slices"
	"strings"
	"time"

	"odradek/broker/env"
	"odradek/broker/env/sometimes"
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
//     there are none.
//  6. Sync what was recovered, and move the recovery point to the end (syncRecovered).
//
// After a failed fsync, readable bytes are not necessarily on disk. The unsynced part is then
// either rewritten or truncated: see syncFile and Options.Cut.
//
// Invariants:
//
//   - The recovery point advances only after everything that it covers is durable, and moves back
//     before any of that is truncated. So a crash during recovery only makes the next Open repeat it.
//   - Damage after the recovery point ends the log. Damage before it is never truncated, but left
//     to the scrub and to Repair.
//   - Bytes count as damaged only if two reads return the same ones (scanner.verified).
//   - When Open returns, a power loss can no longer remove any record that it has recovered.

// Open opens the log in dir, and creates dir if necessary. Everything before the recovery point is
// trusted. After an unclean shutdown, the rest is verified batch by batch, and the log ends before
// the first batch that is incomplete or damaged. After a clean one, no records are verified.
func Open(disk env.Disk, dir string, cfg Config, opts Options) (*Log, error) {
	opts = opts.withDefaults()
	l := &Log{
		disk: disk, dir: dir, logger: opts.Logger, background: opts.Go, onReadError: opts.OnReadError, prerequisiteFile: opts.Beside,
		onDamage: opts.OnDamage, syncParent: opts.SyncParent, files: opts.Files, recovery: nothingTrusted,
	}
	l.producers = newProducerState()
	l.producers.purgedMs = time.Now().UnixMilli()
	l.SetConfig(cfg)
	err := l.open(opts)
	if err == nil {
		err = l.pruneSnapshots()
	}
	if err == nil {
		l.summarize()
		err = l.checkOpened()
	}
	if err != nil {
		for _, s := range l.segments {
			s.file.release()
		}
		return nil, fmt.Errorf("open log %s: %w", dir, err)
	}
	return l, nil
}

func (l *Log) open(opts Options) error {
	names, err := l.list()
	if err != nil {
		return err
	}
	bases, err := l.sweep(names)
	if err != nil {
		return err
	}
	if err := l.loadPurged(names); err != nil {
		return err
	}
	l.notePromise(bases, names)
	l.snapshots = snapshotsAmong(names)
	brandNew := !slices.ContainsFunc(names, isLogFile)
	hasStart, err := l.readCheckpoints(names)
	if err != nil {
		return err
	}
	syncFailed, err := l.readFailedSync(opts, names)
	if err != nil {
		return err
	}
	l.truncateUnsynced, l.rejectTorn = syncFailed && opts.Cut, opts.Whole
	if bases, err = l.sweepHead(bases); err != nil {
		return err
	}
	clean, err := l.loadSegments(bases, names)
	if err != nil {
		return err
	}
	if syncFailed {
		clean = false
	}
	if syncFailed && !opts.Cut {
		if err := l.rewrite(); err != nil {
			return err
		}
	}
	if len(l.segments) > 0 {
		l.noteMissing(l.startOffset, l.segments[0].base)
		l.startOffset = max(l.startOffset, l.segments[0].base)
	}
	if len(l.segments) == 0 || l.startOffset > l.active().nextOffset {
		if err := l.startEmpty(brandNew); err != nil || !syncFailed {
			return err
		}
		return l.forgetFailedSync()
	}
	end := l.active().nextOffset
	l.epochs.truncateFromEnd(end)
	l.epochs.truncateFromStart(l.startOffset)
	l.tail.reset(end, l.active().size)
	if !clean {
		return opts.RunSync(func() error { return l.syncRecovered(syncFailed) })
	}
	l.synced.Store(end)
	if hasStart {
		// The start offset may have been written after the clean shutdown marker, and that write
		// may have been interrupted before its directory sync.
		return l.syncEntries()
	}
	return nil
}

// syncRecovered makes the recovered log durable. Callers will rely on its content, so a later power
// loss must not remove any of it.
func (l *Log) syncRecovered(syncFailed bool) error {
	l.recovery = nothingTrusted
	if err := l.checkpointEnd(); err != nil || !syncFailed {
		return err
	}
	return l.forgetFailedSync()
}

// rewrite writes everything after the recovery point to the files again. After a failed fsync,
// those bytes may exist only in the page cache: see syncFile.
func (l *Log) rewrite() error {
	for _, s := range l.segments {
		if s.nextOffset <= l.recovery.offset {
			continue
		}
		from := int64(0)
		if s.base == l.recovery.base {
			from = l.recovery.position
		}
		if err := copyBatches(s.file, s.file, from, s.size); err != nil {
			return fmt.Errorf("segment %d: %w", s.base, err)
		}
	}
	return nil
}

// sweep removes the files that interrupted changes left behind, and returns the sorted base offsets
// of the segments.
func (l *Log) sweep(names []string) (bases []int64, err error) {
	known := map[int64]bool{}
	for _, name := range names { // sorted, so a segment's .index comes before its .log
		if base, ok := parseSegmentName(name, logSuffix); ok {
			bases = append(bases, base)
			known[base] = true
		}
	}
	for _, name := range names {
		base, ok := int64(0), false
		for _, suffix := range indexSuffixes {
			if !ok {
				base, ok = parseSegmentName(name, suffix)
			}
		}
		orphan := ok && !known[base]
		if orphan || isLeftover(name) {
			if err := l.disk.Remove(l.path(name)); err != nil {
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

// readCheckpoints reads the checkpoint files. A missing or damaged file is not an error: recovery
// then reads more of the log.
func (l *Log) readCheckpoints(names []string) (hasStart bool, err error) {
	content, hasStart, err := l.readListed(startFile, names)
	if err != nil {
		return false, err
	}
	if hasStart {
		if l.startOffset, err = decodeStart(content); err != nil {
			l.logger.Warn("log start offset checkpoint unusable", "dir", l.dir, "error", err)
		}
	}
	content, ok, err := l.readListed(recoveryFile, names)
	if err != nil {
		return false, err
	}
	l.hasRecoveryFile = ok
	if ok {
		if l.recovery, err = decodeRecoveryPoint(content); err != nil {
			l.logger.Warn("recovery point checkpoint unusable", "dir", l.dir, "error", err)
		}
	}
	content, ok, err = l.readListed(epochFile, names)
	if err != nil {
		return false, err
	}
	l.epochs.written = ok
	if ok {
		l.epochs.entries, err = decodeEpochs(content)
	}
	if !ok || err != nil {
		// The epoch checkpoint is always written before the recovery point, so it should be usable
		// if there is a recovery point.
		if l.recovery != nothingTrusted {
			l.logger.Warn("leader epoch checkpoint unusable", "dir", l.dir, "error", err)
		}
		l.recovery, l.epochs.dirty = nothingTrusted, true
	}
	return hasStart, nil
}

// loadSegments opens the segments and determines where the log ends. clean reports that the log was
// closed cleanly and has nothing after the recovery point.
func (l *Log) loadSegments(bases []int64, names []string) (clean bool, err error) {
	sizes, err := l.openSegments(bases, names)
	if err != nil {
		return false, err
	}
	durableEnd := l.recovery.offset
	trusted := l.trustedSegments(sizes)
	if l.rejectTorn && trusted == 0 && durableEnd > l.startOffset && (len(bases) == 0 || bases[0] < durableEnd) {
		return false, fmt.Errorf("%w: the segment that ended at offset %d is missing or shorter", ErrTorn, durableEnd)
	}
	l.parentSynced = trusted > 0
	for i := range trusted {
		if err := l.loadTrusted(i, sizes[i]); err != nil {
			return false, err
		}
	}
	l.epochs.truncateFromEnd(max(l.recovery.offset, 0))
	if err := l.restoreProducersAtOpen(trusted); err != nil {
		return false, err
	}
	if l.recovery.clean && trusted == len(l.segments) && sizes[trusted-1] == l.recovery.position {
		s := l.segments[trusted-1]
		s.syncedSize, s.entrySynced = s.size, true
		return true, nil
	}
	first := max(trusted-1, 0)
	if trusted > 0 && l.segments[first].sealed && sizes[first] == l.recovery.position {
		first++ // it has nothing after the recovery point
	}
	return false, l.verifySegments(first, sizes)
}

// openSegments builds the list of segments and returns the sizes of their files. The file of a
// sealed segment is not opened until it is first read. Otherwise, with more segments than the open
// file limit allows, it would be opened twice.
func (l *Log) openSegments(bases []int64, names []string) (sizes []int64, err error) {
	nowMs := time.Now().UnixMilli()
	for i, base := range bases {
		s := l.newSegment(base, nil, nowMs)
		s.sealed = i < len(bases)-1
		for _, suffix := range indexSuffixes {
			if !s.hasIndexFiles {
				_, s.hasIndexFiles = slices.BinarySearch(names, segmentName(base, suffix))
			}
		}
		l.segments = append(l.segments, s)
		info, err := l.disk.Stat(s.file.name)
		if err != nil {
			return nil, err
		}
		sizes = append(sizes, info.Size)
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
func (l *Log) trustedSegments(sizes []int64) int {
	for i, s := range l.segments {
		if s.base == l.recovery.base && sizes[i] >= l.recovery.position && s.base <= l.recovery.offset {
			return i + 1
		}
	}
	if l.recovery != nothingTrusted {
		l.logger.Warn("recovery point does not match the segments: recovering the whole log", "dir", l.dir, "offset", l.recovery.offset)
	}
	l.recovery = nothingTrusted
	return 0
}

// loadTrusted loads the part of the i-th segment that is before the recovery point. It uses the
// index files, or the batches if those files are damaged or were not written.
func (l *Log) loadTrusted(i int, fileSize int64) error {
	s, cfg := l.segments[i], l.config.Load()
	size, next, last := fileSize, l.recovery.offset, s.base == l.recovery.base
	if last {
		size = l.recovery.position
	} else {
		next = l.segments[i+1].base
	}
	if !last {
		if err := l.loadSealed(s, size, next); err == nil {
			l.checkSuccessor(s, next)
			l.unloadIndex(s)
			return nil
		} else if !errors.Is(err, errIndexDamaged) && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	var aborted []AbortedTxn
	timeless := false // its time index says that it has no timestamps
	// A segment that continues after the recovery point was still being written, so its index files
	// are out of date.
	if (!last || size == fileSize) && !s.omitsIndexFiles(size) {
		x, err := loadIndex(l.disk, l.dir, s.base, size, next-s.base, indexBytesMax(cfg))
		if err == nil {
			err = s.useIndex(x, size, next)
		}
		if err == nil {
			l.unloadIndex(s)
			return nil
		}
		if !errors.Is(err, errIndexDamaged) && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if timeless = errors.Is(err, errNoTimes); timeless {
			aborted = x.aborted
		} else {
			l.logger.Warn("rebuilding index", "dir", l.dir, "segment", s.base, "error", err)
		}
	}
	if err := s.rescan(size, cfg.IndexIntervalBytes); err != nil {
		return err
	}
	if timeless && s.maxTimestamp == record.NoTimestamp && s.nextOffset == next {
		s.setAborted(aborted)
		l.unloadIndex(s)
		return nil
	}
	if timeless {
		l.logger.Warn("rebuilding index", "dir", l.dir, "segment", s.base, "error", errNoTimes)
	}
	if !last && s.nextOffset < next {
		l.noteMissing(s.nextOffset, next)
		s.nextOffset = next
	}
	if s.nextOffset != next {
		return fmt.Errorf("%w: segment %d ends at %d, not %d", record.ErrCorrupt, s.base, s.nextOffset, next)
	}
	if s.omitsIndexFiles(size) && size == fileSize {
		var err error
		if s.hasIndexFiles {
			aborted, err = loadAborted(l.disk, l.dir, s.base, next-s.base, indexBytesMax(cfg))
		}
		if err == nil {
			s.setAborted(aborted)
			return nil
		}
		l.logger.Warn("rebuilding index", "dir", l.dir, "segment", s.base, "error", err)
	}
	if err := l.recoverAbortedAt(i); err != nil {
		return err
	}
	if !s.sealed || size < fileSize {
		return nil
	}
	s.index.observeTime(s.base, s.maxTimestamp, s.maxTimestampOffset)
	if _, err := l.writeIndexesAndSnapshot(s, nil); err != nil {
		return err
	}
	l.unloadIndex(s)
	return nil
}

// recoverAbortedAt calls segment.recoverAborted for the i-th segment. The earlier segments must be
// loaded.
func (l *Log) recoverAbortedAt(i int) error {
	s := l.segments[i]
	producers, err := l.producersAt(s.base)
	if err != nil {
		return err
	}
	return s.recoverAborted(s.size, producers)
}

// unloadIndex drops a sealed segment's index from memory and marks the segment as synced.
func (l *Log) unloadIndex(s *segment) {
	if s.sealed {
		s.index, s.syncedSize, s.entrySynced = nil, s.size, true
	}
}

// verifySegments verifies the batches after the recovery point, starting in the segment with index
// first. The log ends before the first batch that is incomplete, damaged or not contiguous. The
// rest of that segment and all later segments are removed.
func (l *Log) verifySegments(first int, sizes []int64) error {
	for i := first; i < len(l.segments); i++ {
		s := l.segments[i]
		if i > 0 && s.base != l.segments[i-1].nextOffset {
			if s.base > l.startOffset {
				if l.rejectTorn {
					return fmt.Errorf("%w: segment %d follows offset %d", ErrTorn, s.base, l.segments[i-1].nextOffset)
				}
				return l.dropFrom(i)
			}
			// The deletion of the segments before the start offset was interrupted.
			if err := l.dropTo(i); err != nil {
				return err
			}
			sizes, i = sizes[i:], 0
		}
		s.syncedSize, s.entrySynced = -1, false
		if err := s.file.keepOpen(); err != nil {
			return err
		}
		if err := l.verify(s, sizes[i]); err != nil {
			return err
		}
		if s.size < sizes[i] {
			if err := l.checkTruncatable(s); err != nil {
				return err
			}
			l.logger.Warn("truncating damaged or incomplete end of log", "dir", l.dir, "offset", s.nextOffset, "segment", s.base, "bytes", sizes[i]-s.size)
			sometimes.Reached(sometimes.TailCut)
			if err := s.file.Truncate(s.size); err != nil {
				return err
			}
			if !s.sealed || l.segments[i+1].base != s.nextOffset {
				return l.dropFrom(i + 1)
			}
			// The next segment continues the log, so only unused preallocated space was truncated.
		}
		if s.sealed {
			s.index.observeTime(s.base, s.maxTimestamp, s.maxTimestampOffset)
			s.unsettled, s.snapshot = true, l.producers.snapshotIfDue(s.nextOffset)
		}
	}
	return nil
}

// checkTruncatable returns ErrTorn if Options.Whole forbids truncating the file after the last
// valid batch of s. Unused preallocated space may always be truncated.
func (l *Log) checkTruncatable(s *segment) error {
	if !l.rejectTorn {
		return nil
	}
	var head [record.HeaderSize]byte
	n, err := s.file.ReadAt(head[:], s.size)
	if err != nil && err != io.EOF {
		return err
	}
	for _, b := range head[:n] {
		if b != 0 {
			return fmt.Errorf("%w: segment %d at offset %d", ErrTorn, s.base, s.nextOffset)
		}
	}
	return nil
}

// dropTo removes the segments before the i-th.
func (l *Log) dropTo(i int) error {
	for range i {
		s := l.segments[0]
		if err := l.removeSegmentFiles(s.base); err != nil {
			return err
		}
		l.segments = l.segments[1:]
		s.file.release()
	}
	return nil
}

// dropFrom removes the i-th segment and those after it, the newest first.
func (l *Log) dropFrom(i int) error {
	for j := len(l.segments) - 1; j >= i; j-- {
		s := l.segments[j]
		l.logger.Warn("deleting segment after the end of the log", "dir", l.dir, "segment", s.base)
		if err := l.removeSegmentFiles(s.base); err != nil {
			return err
		}
		s.file.release()
		l.segments = l.segments[:j]
	}
	if i == 0 {
		return nil
	}
	s := l.active()
	if err := s.file.keepOpen(); err != nil {
		return err
	}
	s.sealed, s.unsettled = false, false
	if s.index != nil {
		return nil
	}
	if err := s.rescan(s.size, l.config.Load().IndexIntervalBytes); err != nil {
		return err
	}
	return l.recoverAbortedAt(i - 1)
}

// verify adds the batches after the known end of s to the log, as long as they are intact and
// contiguous.
func (l *Log) verify(s *segment, fileSize int64) error {
	interval := l.config.Load().IndexIntervalBytes
	scan := longScanner(s.file, s.size, fileSize)
	scan.next, scan.epoch = s.nextOffset, l.epochs.last()
	defer scan.release()
	for {
		// verified reads suspicious bytes twice, because a transient read error here would truncate
		// intact records.
		batch, err := scan.verified()
		if err == nil && l.truncateUnsynced && batch.LastOffset() >= l.durableOffset {
			return nil
		}
		if err == nil {
			err = l.continues(s, batch)
		}
		switch {
		case err == io.EOF, errors.Is(err, errStaleBatch), isRecordError(err):
			return nil
		case err != nil:
			return err
		}
		l.addBatch(s, batch, interval)
		scan.skip(batch)
	}
}

// errStaleBatch means that an intact batch is not the next one of this log. It was left by an
// earlier use of the file's blocks.
var errStaleBatch = errors.New("batch does not continue the log")

func (l *Log) continues(s *segment, batch record.Batch) error {
	if batch.BaseOffset() < s.nextOffset || batch.LastOffset()-s.base > math.MaxInt32 || s.size > math.MaxInt32 {
		return fmt.Errorf("%w: offset %d at %d", errStaleBatch, batch.BaseOffset(), s.nextOffset)
	}
	if batch.PartitionLeaderEpoch() < l.epochs.last() {
		return fmt.Errorf("%w: epoch %d after %d", errStaleBatch, batch.PartitionLeaderEpoch(), l.epochs.last())
	}
	if batch.IsControl() {
		if _, err := markerOf(batch); err != nil {
			return err
		}
	}
	return nil
}

func isRecordError(err error) bool {
	for _, sentinel := range []error{record.ErrTruncated, record.ErrCorrupt, record.ErrUnsupportedMagic, record.ErrUnsupportedCodec, record.ErrTooLarge} {
		if errors.Is(err, sentinel) {
			return true
		}
	}
	return false
}

// startEmpty makes the log empty at its start offset. Either the log is new, or a power loss
// removed everything after that offset.
func (l *Log) startEmpty(brandNew bool) error {
	l.recovery = nothingTrusted
	if !brandNew {
		// The stored recovery point refers to files that are about to be deleted.
		if err := l.writeRecoveryPoint(nothingTrusted); err != nil {
			return err
		}
	}
	if err := l.dropFrom(0); err != nil {
		return err
	}
	if !brandNew {
		if err := l.removeSnapshots(-1); err != nil {
			return err
		}
	}
	s, err := l.createSegment(l.startOffset)
	if err != nil {
		return err
	}
	l.segments = []*segment{s}
	l.parentSynced = false
	l.epochs.truncateFromEnd(0)
	l.epochs.dirty = true
	l.producers = newProducerState()
	l.tail.reset(s.base, 0)
	l.synced.Store(s.base)
	if brandNew {
		return nil // an empty log can be recreated; the first Sync makes it durable
	}
	return l.syncEntries()
}
