package commitlog

import (
	"fmt"
	"sync"
)

// Log is a partition's log in one directory. Only one goroutine at a time may call the append and
// truncation methods; all other methods are safe for concurrent use.
//
// Each part of a Log owns its state, and uses only the parts that are listed before it and the
// assertions. The methods of Log itself are the operations that involve several parts.
//
// Locks, in the order in which they are acquired:
//
//   - damage.indexLock is held while a reader verifies an inherited index.
//   - writer is held during every change of the log. Readers wait for it only to rebuild an index.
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
	segmentList
	damage    damageTracker
	producers producerStore
	syncer    syncer
	audit     audit
	purged    purgeState

	writer       sync.Mutex
	firstBatches firstBatchNotes // guarded by writer
	onReadError  func(*Log, error)
	reportedTail int64 // guarded by writer
	lightsLeft   int   // likewise; before the next full checkpoint

	// These serialize the preparations in prepare.go, and are acquired before any other lock.
	preparingStart syncLock
	preparingCopy  sync.Mutex

	unknownSegments []*segment // guarded by mu; see foreignsegment.go
}

// SetConfig replaces the configuration.
func (l *Log) SetConfig(cfg Config) { l.config.Store(&cfg) }

// Dir returns the log's directory.
func (l *Log) Dir() string { return l.dir }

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
	l.audit.noteEpochAssignment(epoch, start)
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

// Close makes everything durable and moves the recovery point to the end of the log, so that the
// next Open has nothing to check. It closes the files that no slice uses. A failed log is only
// closed.
func (l *Log) Close() error { return l.close(true) }

// CloseWithoutCheckpoint is like Close, but needs no disk space. It makes the records durable, and the
// next Open recovers them as after a crash.
func (l *Log) CloseWithoutCheckpoint() error { return l.close(false) }

func (l *Log) close(checkpoint bool) error {
	l.writer.Lock()
	defer l.writer.Unlock()
	if l.closed {
		return nil
	}
	l.syncer.lock()
	defer l.syncer.unlock()
	var err error
	switch {
	case l.failed() != nil:
	case checkpoint:
		if err = l.syncer.checkpointEnd(); err == nil {
			l.syncer.notes.current = false
			l.syncer.removeOldEpochNotes()
		}
	default:
		err = l.syncer.syncSegments()
	}
	l.releaseFiles()
	l.reportTail()
	if err != nil {
		return err
	}
	return l.audit.checkClosed(checkpoint)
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
		return "", l.errClosed()
	}
	l.syncer.lock()
	defer l.syncer.unlock()
	l.releaseFiles()
	l.reportTail()
	if discarded, err = SetAside(l.disk, l.dir, DirDeleted); err != nil {
		return "", err
	}
	return discarded, nil
}
