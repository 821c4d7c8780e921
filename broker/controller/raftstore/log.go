package raftstore

import (
	"errors"
	"fmt"
	"path"
	"strconv"
	"strings"
	"sync"

	"github.com/hashicorp/raft"

	"odradek/broker/env"
	"odradek/broker/env/sometimes"
)

// segmentBytes is the size at which a new segment is started. Compaction deletes whole segments.
const segmentBytes = 4 << 20

// Log is a raft.LogStore without gaps.
//
// Deleting a prefix removes the segments that lie completely within the prefix. The remaining
// entries of the prefix are only hidden, and reappear after a restart. That is harmless, because
// Raft starts from its snapshot.
//
// The last entry of a deleted prefix stays readable. It is the last entry that the snapshot covers,
// and a follower must read it for Raft's consistency check when the leader sends the next entries.
// If that check failed, the leader would send its snapshot instead. The follower would then discard
// later entries that it had already acknowledged.
//
// Deleting a suffix is exact and durable, so that deleted entries never reappear among the entries
// that replace them.
type Log struct {
	disk env.Disk
	dir  string

	mu        sync.RWMutex
	segments  []*segment // Invariant: contiguous; never empty after the first entry
	start     uint64     // entries below this index are hidden
	truncated bool       // a suffix was deleted, and nothing has been stored since
	err       error      // ErrFailed once a failure has left the disk state unknown
	maxBytes  int64
	waiter    *Waiter
	// mark is the file that records the durable position (see type mark). It is nil if there was no
	// disk space to create it.
	mark env.File
}

// WaitBy makes StoreLogs wait for disk space in the cases where Raft can't handle an error.
func (l *Log) WaitBy(w *Waiter) { l.waiter = w }

// OpenLog opens the log in a directory, which it creates if necessary. It returns ErrCorrupt or a
// disk error.
func OpenLog(disk env.Disk, dir string) (*Log, error) {
	if err := makeDir(disk, dir); err != nil {
		return nil, err
	}
	l := &Log{disk: disk, dir: dir, maxBytes: segmentBytes}
	names, err := disk.List(dir)
	if err != nil {
		return nil, err
	}
	durable, err := readMark(disk, dir)
	if err != nil {
		return nil, err
	}
	for i, name := range names {
		first, err := strconv.ParseUint(strings.TrimSuffix(name, ".log"), 10, 64)
		if err != nil || !strings.HasSuffix(name, ".log") {
			return nil, errors.Join(fmt.Errorf("%w: unexpected file %s in %s", ErrCorrupt, name, dir), l.Close())
		}
		s, err := openSegment(disk, dir, first, i == len(names)-1, durable)
		if err != nil {
			return nil, errors.Join(err, l.Close())
		}
		if n := len(l.segments); n > 0 && l.segments[n-1].next() != first {
			return nil, errors.Join(fmt.Errorf("%w: segment %s should start at index %d", ErrCorrupt, name, l.segments[n-1].next()), s.file.Close(), l.Close())
		}
		l.segments = append(l.segments, s)
	}
	if err := l.openMark(durable); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return l, nil
}

// makeDir creates a directory, and syncs both it and its parent. It syncs even if the directory
// exists, because the previous process may have created the directory or its files without syncing
// their names.
func makeDir(disk env.Disk, dir string) error {
	if err := disk.MkdirAll(dir); err != nil {
		return err
	}
	return errors.Join(disk.SyncDir(path.Dir(dir)), disk.SyncDir(dir))
}

// IsMonotonic tells Raft that the log can't have gaps, so that Raft empties it after installing a
// snapshot.
func (l *Log) IsMonotonic() bool { return true }

// FirstIndex returns the first index, or 0 if the log is empty.
func (l *Log) FirstIndex() (uint64, error) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.firstIndex(), nil
}

func (l *Log) firstIndex() uint64 {
	if l.lastIndex() == 0 {
		return 0
	}
	return max(l.segments[0].first, l.start)
}

// LastIndex returns the last index, or 0 if the log is empty.
func (l *Log) LastIndex() (uint64, error) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.lastIndex(), nil
}

func (l *Log) lastIndex() uint64 {
	if len(l.segments) == 0 {
		return 0
	}
	last := l.segments[len(l.segments)-1].next() - 1
	if last < l.segments[0].first || last < l.start {
		return 0
	}
	return last
}

// GetLog reads an entry, which may be the one just before FirstIndex. It returns
// raft.ErrLogNotFound, ErrCorrupt or a disk error.
func (l *Log) GetLog(index uint64, log *raft.Log) error {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if first := l.firstIndex(); first == 0 || index+1 < first || index < l.segments[0].first || index > l.lastIndex() {
		return raft.ErrLogNotFound
	}
	return l.segments[l.find(index)].get(index, log)
}

// find returns the segment that holds an index, or the last one.
func (l *Log) find(index uint64) int {
	i := len(l.segments) - 1
	for i > 0 && index < l.segments[i].first {
		i--
	}
	return i
}

// StoreLog appends one entry.
func (l *Log) StoreLog(log *raft.Log) error { return l.StoreLogs([]*raft.Log{log}) }

// StoreLogs appends entries with consecutive indexes, and returns once they are durable. If the
// first entry would leave a gap, the log is emptied first, because a snapshot has replaced all
// earlier entries. It returns ErrFailed or a disk error.
//
// Raft replaces entries by calling DeleteRange and then StoreLogs, and updates its last index only
// after StoreLogs. If StoreLogs fails at that point, Raft keeps requesting the deleted entries and
// never accepts new ones, so the process must restart. If the cause is a full disk, StoreLogs waits
// for free space instead of failing (see Waiter).
func (l *Log) StoreLogs(logs []*raft.Log) error {
	if len(logs) == 0 {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.err != nil {
		return l.err
	}
	for i, log := range logs {
		if log.Index != logs[0].Index+uint64(i) {
			return fmt.Errorf("raftstore: entry %d does not follow entry %d", log.Index, logs[i-1].Index)
		}
	}
	failed, err := l.append(logs)
	if l.truncated && !failed && env.Passes(err) {
		err = l.waiter.wait(func() error {
			failed, err = l.append(logs)
			return err
		})
	}
	switch {
	case err == nil:
		l.truncated = false
		return l.checkStored(logs)
	case failed || l.truncated:
		l.err = fmt.Errorf("%w: %w", ErrFailed, err)
		return l.err
	default:
		return err
	}
}

// append writes entries. failed is set if the error has left the state of the disk unknown.
func (l *Log) append(logs []*raft.Log) (failed bool, err error) {
	current, err := l.segmentFor(logs[0].Index)
	if err != nil {
		return false, err
	}
	if failed, err = current.append(logs); err == nil {
		l.raiseMark(current)
	}
	return failed, err
}

// segmentFor returns the segment to which the entry with an index is appended.
func (l *Log) segmentFor(index uint64) (*segment, error) {
	if n := len(l.segments); n > 0 {
		last := l.segments[n-1]
		switch {
		case index == last.next() && last.end < l.maxBytes && !last.sealed:
			return last, nil
		case index < last.next() && l.lastIndex() != 0:
			return nil, fmt.Errorf("raftstore: entry %d already exists, the log ends at %d", index, last.next()-1)
		case index != last.next():
			if err := l.removeAll(); err != nil {
				return nil, err
			}
		}
	}
	s, err := createSegment(l.disk, l.dir, index)
	if err != nil {
		return nil, err
	}
	l.segments = append(l.segments, s)
	return s, nil
}

// Seal makes the next entry start a new segment, so that the current ones can be deleted soon. It
// returns the last index.
func (l *Log) Seal() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	if n := len(l.segments); n > 0 {
		l.segments[n-1].sealed = l.segments[n-1].end > 0
	}
	return l.lastIndex()
}

// DeleteRange deletes the entries from min to max, which must be a prefix or a suffix of the log.
func (l *Log) DeleteRange(min, max uint64) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.err != nil {
		return l.err
	}
	first, last := l.firstIndex(), l.lastIndex()
	if last == 0 || max < first || min > last {
		return nil
	}
	if max >= last {
		if err := l.clearMark(); err != nil {
			l.err = fmt.Errorf("%w: %w", ErrFailed, err)
			return l.err
		}
		l.truncated = true
	}
	switch {
	case min <= first && max >= last:
		return l.checkDeleted(l.removeAll(), 0, 0)
	case min <= first:
		return l.checkDeleted(l.deletePrefix(max), max+1, last)
	case max >= last:
		return l.checkDeleted(l.deleteSuffix(min), first, min-1)
	}
	return fmt.Errorf("raftstore: deleting %d to %d would leave a gap in %d to %d", min, max, first, last)
}

// deletePrefix deletes the entries up to max. It removes the oldest segment first, and makes each
// removal durable before the next, so that a crash leaves no gap in the log.
func (l *Log) deletePrefix(max uint64) error {
	l.start = max + 1
	for len(l.segments) > 1 && l.segments[0].next() <= max {
		if err := l.remove(0); err != nil {
			return err
		}
	}
	return nil
}

// deleteSuffix deletes the entries from min on. It removes the newest segment first, and makes each
// removal durable before the next, so that a crash leaves no gap in the log.
func (l *Log) deleteSuffix(min uint64) error {
	for n := len(l.segments) - 1; n > 0 && l.segments[n].first >= min; n-- {
		if err := l.remove(n); err != nil {
			return err
		}
	}
	last := l.segments[len(l.segments)-1]
	if err := last.truncate(int(min - last.first)); err != nil {
		l.err = fmt.Errorf("%w: %w", ErrFailed, err)
		return l.err
	}
	sometimes.Reached(sometimes.MetadataCut)
	return nil
}

func (l *Log) removeAll() error {
	for len(l.segments) > 0 {
		if err := l.remove(len(l.segments) - 1); err != nil {
			return err
		}
	}
	l.start = 0
	return nil
}

// remove deletes segment n, which must be the first or the last. If that fails, it is unknown
// whether the segment will exist after a restart. Either outcome is a valid log, but this process
// can't tell which applies, so the log rejects further changes with ErrFailed.
func (l *Log) remove(n int) error {
	s := l.segments[n]
	err := errors.Join(s.file.Close(), l.disk.Remove(s.name), l.disk.SyncDir(l.dir))
	if err != nil {
		l.err = fmt.Errorf("%w: %w", ErrFailed, err)
		return l.err
	}
	l.segments = append(l.segments[:n], l.segments[n+1:]...)
	return nil
}

// Close closes the files. Everything is durable already.
func (l *Log) Close() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	var errs []error
	for _, s := range l.segments {
		errs = append(errs, s.file.Close())
	}
	if l.mark != nil {
		errs = append(errs, l.mark.Close())
	}
	l.segments, l.mark = nil, nil
	return errors.Join(errs...)
}
