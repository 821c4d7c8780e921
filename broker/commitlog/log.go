package commitlog

import (
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"

	"odradek/broker/env"
)

// Log is a partition's log in one directory. Only one goroutine at a time may call the append and
// truncation methods; all other methods are safe for concurrent use.
//
// Locks, in the order in which they are acquired:
//
//   - writer is held during every change of the log. Readers never wait for it.
//   - syncLock is held during fsyncs, and by truncations, because a file must not change during an
//     fsync whose result is then trusted. Appends don't acquire it, so they continue during an
//     fsync.
//   - mu guards what readers see (segments, offsets, index, epochs, producers). It is held briefly,
//     never during I/O.
//   - hints.mu.
//
// So an fsync holds no lock that an append or a read needs. Code that holds writer may read without
// mu what only writers change.
type Log struct {
	disk             env.Disk
	dir              string
	logger           *slog.Logger
	background       func(f func())
	onReadError      func(*Log, error)
	onDamage         func()
	prerequisiteFile string
	syncParent       func() error
	files            *Files
	config           atomic.Pointer[Config]
	failure          atomic.Pointer[error] // the error that prevents further writes
	violation        atomic.Pointer[error] // a failed assertion, which also prevents reads
	syncFailed       atomic.Bool           // an fsync has failed
	durableOffset    int64                 // during Open: records before it are durable despite a failed fsync
	truncateUnsynced bool                  // during Open: truncate the log to durableOffset
	rejectTorn       bool                  // during Open: fail instead of truncating

	writer sync.Mutex

	syncLock        syncLock
	synced          atomic.Int64  // everything before it is durable; changed under syncLock
	recovery        recoveryPoint // as stored on disk; guarded by syncLock
	hasRecoveryFile bool          // the recovery point file exists; guarded by syncLock
	parentSynced    bool          // the directory entry of dir is durable; guarded by syncLock
	sealPending     atomic.Bool   // sealing failed and must be retried; changed under syncLock

	mu          sync.RWMutex
	closed      bool
	segments    []*segment // Invariant: never empty while open; bases increase; all but the last are sealed
	sealed      sealedSummary
	startOffset int64 // Invariant: segments[0].base <= startOffset <= end offset
	epochs      epochCache
	producers   producerState
	snapshots   []int64 // offsets of the producer snapshots, sorted; changed under syncLock
	tail        tail
	verifying   map[int64]verification // by producer id
	guards      Guard                  // the last Guard that BeginVerification issued
	loaded      *segment               // the settled segment whose index is in memory, if any: see loadIndex
	everDamaged bool                   // a segment has had damage recorded; spares Damage a walk over all segments

	missingStart, missingEnd int64 // see MissingSegments; guarded by mu

	audit       audit
	truncations atomic.Int64
	hints       hints
	sealing     sync.WaitGroup
	// sealRequests counts the segment rolls that the background sealing task has not handled yet.
	// The task runs while the count is positive.
	sealRequests atomic.Int32

	purged atomic.Int64 // see PurgedOffset
}

// SetConfig replaces the configuration.
func (l *Log) SetConfig(cfg Config) { l.config.Store(&cfg) }

// Dir returns the log's directory.
func (l *Log) Dir() string { return l.dir }

// active returns the segment that receives appends. The caller holds writer or mu.
func (l *Log) active() *segment { return l.segments[len(l.segments)-1] }

// StartOffset returns the first offset that can be read (Kafka's LogStartOffset).
func (l *Log) StartOffset() int64 {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.startOffset
}

// EndOffset returns the offset after the last record (Kafka's LogEndOffset).
func (l *Log) EndOffset() int64 {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.active().nextOffset
}

// Bounds returns StartOffset, EndOffset and LastEpoch as of one moment.
func (l *Log) Bounds() (start, end int64, lastEpoch int32) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.startOffset, l.active().nextOffset, l.epochs.last()
}

// Size returns the size of all segments in bytes.
func (l *Log) Size() int64 {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.sealed.size + l.active().size
}

// LastEpoch returns the latest leader epoch, or -1 if there is none.
func (l *Log) LastEpoch() int32 {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.epochs.last()
}

// EpochEndOffset returns the largest leader epoch that is not larger than epoch, and its end
// offset. A follower requests it before it truncates (KIP-101, KIP-279); see epochCache.endOffset.
// It returns -1, -1 if there is no such epoch.
func (l *Log) EpochEndOffset(epoch int32) (foundEpoch int32, endOffset int64) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.epochs.endOffset(epoch, l.active().nextOffset)
}

// EpochAt returns the leader epoch of the record at offset, or -1 if it is not known.
func (l *Log) EpochAt(offset int64) int32 {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.epochs.at(offset)
}

// AssignEpoch records that a leader epoch starts at offset start. A new leader calls it with the
// end of its log before it appends. Entries that contradict it are removed.
func (l *Log) AssignEpoch(epoch int32, start int64) error {
	if epoch < 0 || start < 0 {
		return fmt.Errorf("%w: epoch %d at %d", ErrOffsetOutOfRange, epoch, start)
	}
	l.writer.Lock()
	defer l.writer.Unlock()
	if err := l.usable(); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.noteEpochAssignment(epoch, start)
	l.epochs.assign(epoch, start)
	return nil
}

// LastStableOffset returns the offset up to which read_committed consumers may read. It is the
// first offset of the oldest unstable transaction, but at most the high watermark. A transaction is
// unstable while it is open or its marker is not below the high watermark.
//
// The call makes the log forget the transactions that highWatermark has passed. So the argument
// must be the partition's actual high watermark, which never decreases.
func (l *Log) LastStableOffset(highWatermark int64) int64 {
	l.mu.RLock()
	offset, ok := l.producers.firstUnstable(highWatermark)
	forget := len(l.producers.completed) > 0 && l.producers.completed[0].last < highWatermark
	l.mu.RUnlock()
	if forget {
		l.mu.Lock()
		l.producers.replicated(highWatermark)
		l.audit.stableFrom = max(l.audit.stableFrom, highWatermark)
		l.mu.Unlock()
	}
	if ok {
		return min(offset, highWatermark)
	}
	return highWatermark
}

// fail permanently marks the log as failed and returns an ErrStorage. The log keeps the first
// cause.
func (l *Log) fail(what string, cause error) error {
	err := fmt.Errorf("%w: %s: %s: %w", ErrStorage, l.dir, what, cause)
	l.failure.CompareAndSwap(nil, &err)
	return err
}

// failUnlessFull is like fail, but leaves the log usable if the disk is merely full. It is for
// operations that are retried later and can safely wait.
func (l *Log) failUnlessFull(what string, cause error) error {
	if env.Passes(cause) {
		return fmt.Errorf("%s: %s: %w", l.dir, what, cause)
	}
	return l.fail(what, cause)
}

// failed returns the error that prevents further writes, or nil.
func (l *Log) failed() error {
	if err := l.firstViolation(); err != nil {
		return err
	}
	if err := l.failure.Load(); err != nil {
		return *err
	}
	return nil
}

// usable returns nil if the log may be changed. The caller holds writer.
func (l *Log) usable() error {
	if l.closed {
		return fmt.Errorf("%w: %s", ErrClosed, l.dir)
	}
	return l.failed()
}

// Close makes everything durable and moves the recovery point to the end of the log, so that the
// next Open has nothing to check. It closes the files that no slice uses. A failed log is only
// closed.
func (l *Log) Close() error {
	l.writer.Lock()
	defer l.writer.Unlock()
	if l.closed {
		return nil
	}
	l.sealing.Wait()
	l.syncLock.lock()
	defer l.syncLock.unlock()
	var err error
	if l.failed() == nil {
		err = l.checkpointEnd()
	}
	l.releaseFiles()
	if err != nil {
		return err
	}
	return l.checkClosed()
}

// releaseFiles marks the log as closed and releases all its files. Files that readers use are kept
// open, because the directory may now be renamed or deleted. The caller holds writer and syncLock.
func (l *Log) releaseFiles() {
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

// Delete closes the log and deletes its directory (see RemoveDir). Slices that are in use stay
// readable.
func (l *Log) Delete() error {
	discarded, err := l.Discard()
	if err != nil || discarded == "" {
		return err
	}
	return RemoveDiscarded(l.disk, discarded)
}

// Discard is the first half of Delete: it closes the log and durably renames its directory. It
// returns the new path, which the caller passes to RemoveDiscarded. The path is empty if there was
// no directory or an error occurred. Errors: ErrClosed and disk errors; after a disk error, the
// directory may have either name.
func (l *Log) Discard() (discarded string, err error) {
	l.writer.Lock()
	defer l.writer.Unlock()
	if l.closed {
		return "", fmt.Errorf("%w: %s", ErrClosed, l.dir)
	}
	l.sealing.Wait()
	l.syncLock.lock()
	defer l.syncLock.unlock()
	l.releaseFiles()
	if discarded, err = SetAside(l.disk, l.dir, DirDeleted); err != nil {
		return "", err
	}
	return discarded, nil
}
