package commitlog

import (
	"errors"
	"fmt"
	"os"
	"path"
	"sync/atomic"

	"odradek/broker/env"
)

// syncer makes a log durable: it runs the fsyncs, settles sealed segments (seal.go) and moves the
// recovery point.
type syncer struct {
	*segmentList
	producers        *producerStore
	audit            *audit
	spawn            func(f func()) // see Options.Go
	prerequisiteFile string
	owner            string
	syncParent       func() error

	syncLock                        // held to change the following fields
	synced          atomic.Int64    // everything before it is durable
	recovery        recoveryPoint   // as stored on disk
	hasRecoveryFile bool            // the recovery point file exists
	parentSynced    bool            // the directory entry of dir is durable
	epochChecksums  []epochChecksum // the files that may exist
	startNotes      []startNote     // likewise
	sealPending     atomic.Bool     // sealing failed and must be retried
	hasDigestFile   bool            // DigestFile may exist
	storedDigests   []byte          // its content, or nil if that is unknown
	hasLightFile    bool            // lightFile may exist
	marks           []indexMark     // for the recovery point, and for the next one while that is written
	spare           *segmentCopy    // for the next truncation, or nil

	prepared preparedStart // guarded by mu
	notes    epochNotes

	syncFailed atomic.Bool // an fsync has failed
	// sealRequests counts the segment rolls that the background sealing task has not handled yet.
	// The task is queued or running while the count is positive.
	sealRequests atomic.Int32
}

// SyncedOffset returns the offset before which all records survive a power loss.
func (l *Log) SyncedOffset() int64 { return l.syncer.synced.Load() }

// Sync returns when everything before upTo is durable. Callers share fsyncs (group commit): while
// one is running, the others wait, and the next one serves all of them. Appends and reads continue.
// ErrStorage means that the disk failed: records that were not synced before may be lost, and the
// log is failed. ErrOffsetOutOfRange means that upTo was truncated.
func (l *Log) Sync(upTo int64) error {
	for l.syncer.lockUnless(func() bool { return l.syncer.synced.Load() >= upTo }) {
		err := l.syncer.syncLocked(upTo)
		l.syncer.unlock()
		if err != nil {
			return err
		}
	}
	return nil
}

func (sy *syncer) syncLocked(upTo int64) error {
	if err := sy.failed(); err != nil {
		return err
	}
	sy.mu.RLock()
	closed, end := sy.closed, sy.active().nextOffset
	sy.mu.RUnlock()
	if closed {
		return sy.errClosed()
	}
	if upTo > end {
		return fmt.Errorf("%w: sync up to offset %d, but the log ends at %d", ErrOffsetOutOfRange, upTo, end)
	}
	return sy.syncSegments()
}

// syncSegments makes all records that have been appended so far durable. The caller holds syncLock.
func (sy *syncer) syncSegments() error {
	// Collect the segments from the first one that is not fully synced. There are at most two,
	// unless the background task is behind.
	var few [4]*segment
	sy.mu.RLock()
	first := len(sy.segments) - 1
	for first > 0 && !sy.segments[first-1].contentSynced() {
		first--
	}
	unsynced := append(few[:0], sy.segments[first:]...)
	end := sy.active().nextOffset
	var sizeBuf [4]int64
	sizes := sizeBuf[:0]
	for _, s := range unsynced {
		sizes = append(sizes, s.size)
	}
	sy.mu.RUnlock()

	entriesSynced := !sy.notes.unsynced.Swap(false) && sy.parentSynced
	for i, s := range unsynced {
		entriesSynced = entriesSynced && s.entrySynced
		if s.syncedSize == sizes[i] {
			continue
		}
		if err := sy.syncFile(s); err != nil {
			return err
		}
	}
	for i, s := range unsynced {
		if err := sy.audit.checkSynced(s, sizes[i]); err != nil {
			return err
		}
	}
	if !entriesSynced {
		if err := sy.syncEntries(); err != nil {
			return err
		}
	}
	sy.mu.Lock()
	for i, s := range unsynced {
		s.syncedSize, s.entrySynced = sizes[i], true
	}
	sy.mu.Unlock()
	sy.synced.Store(end)
	return nil
}

// contentSynced reports whether the records are durable; the index files may not be. The caller
// holds mu or syncLock.
func (s *segment) contentSynced() bool { return s.entrySynced && s.syncedSize == s.size }

// syncEntries syncs the log's directory and its entry in the parent directory. The caller holds
// syncLock.
func (sy *syncer) syncEntries() error {
	if err := sy.disk.SyncDir(sy.dir); err != nil {
		return sy.fail("sync directory", err)
	}
	return sy.syncParentOnce()
}

// syncParentOnce syncs the entry of the log's directory in its parent, and the file named by
// Options.Beside. The log is not durable without them. After one success, it does nothing. The
// caller holds syncLock.
func (sy *syncer) syncParentOnce() error {
	if sy.parentSynced {
		return nil
	}
	if sy.prerequisiteFile != "" {
		if err := sy.syncPrerequisite(); err != nil {
			return sy.fail("sync "+sy.prerequisiteFile, err)
		}
	}
	sync := sy.syncParent
	if sync == nil {
		sync = func() error { return sy.disk.SyncDir(path.Dir(sy.dir)) }
	}
	if err := sync(); err != nil {
		return sy.fail("sync parent directory", err)
	}
	sy.parentSynced = true
	return nil
}

// syncPrerequisite syncs the file that must be durable before any of the log's data
// (Options.Beside).
func (sy *syncer) syncPrerequisite() error {
	f, err := sy.disk.Open(sy.path(sy.prerequisiteFile), 0)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

// syncFile syncs a segment's file. After a failed fsync, the kernel may mark the unwritten pages as
// clean: later reads return them and a later fsync succeeds, although they are not on disk. So the
// failure is recorded, with the offset that earlier fsyncs cover. The next Open either truncates
// the log there or rewrites the rest. The caller holds syncLock or writer.
func (sy *syncer) syncFile(s *segment) error {
	err := s.file.Sync()
	if err == nil {
		return nil
	}
	sy.syncFailed.Store(true)
	if noteErr := sy.noteFailedSync(); noteErr != nil {
		sy.logger.Error("recording a failed fsync failed", "dir", sy.dir, "error", noteErr)
	}
	return sy.fail("sync", err)
}

// noteFailedSync writes the synced offset to failedSyncFile. If that file exists, the earlier
// failure that it records takes precedence. The file need not be durable: a power loss clears the
// page cache, so whatever is readable afterwards is on disk.
func (sy *syncer) noteFailedSync() error {
	name := sy.path(failedSyncFile)
	if _, err := sy.disk.Stat(name); err == nil {
		return nil
	}
	note, err := sy.disk.Open(name, os.O_CREATE)
	if err != nil {
		return err
	}
	_, err = note.WriteAt(encodeStart(sy.synced.Load()), 0)
	return errors.Join(err, note.Close())
}

// readFailedSync reports whether an fsync has failed since the log was last known to be durable,
// and sets durableOffset.
func (o *opener) readFailedSync(opts Options, names []string) (failed bool, err error) {
	o.durableOffset = -1
	content, failed, err := o.readListed(failedSyncFile, names)
	if err != nil {
		return false, err
	}
	if failed {
		if certain, err := decodeStart(content); err == nil {
			o.durableOffset = certain
		}
	}
	if before := opts.Failed; before != nil && before.syncer.syncFailed.Load() {
		failed, o.durableOffset = true, max(o.durableOffset, before.SyncedOffset())
	}
	o.durableOffset = max(o.durableOffset, o.syncer.recovery.offset, 0)
	return failed, nil
}

// SyncFailed reports whether an fsync of the log in dir failed and the log has not been opened
// since. It may then have lost records.
func SyncFailed(disk env.Disk, dir string) (bool, error) {
	return exists(disk, dir+"/"+failedSyncFile)
}
