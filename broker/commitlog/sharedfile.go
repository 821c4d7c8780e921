package commitlog

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"odradek/broker/env"
)

// sharedFile is a reference-counted segment file. Its users are the segment itself and every slice
// of it.
//
// The file of a settled segment is closable: it is closed when too many others are open (see
// Files), and reopened by name when it is borrowed. So before such a file is deleted or renamed,
// keepOpen must be called for the sake of its remaining readers.
type sharedFile struct {
	disk      env.Disk
	name      string
	files     *Files
	writeback *writeback
	users     atomic.Int32 // Invariant: > 0 while the file may be used
	// truncating counts the truncations that are being prepared. The scrub yields to them.
	truncating atomic.Int32
	// written is the file position at which the last write ended. flushed is the value that written
	// had when the last successful fsync started, or else the start of the first write, because Open
	// has synced what precedes it. Only assertions read them.
	written, flushed atomic.Int64

	mu       sync.Mutex // held while the file is opened, so that all borrowers wait for that
	file     env.File   // nil while closed: only if closable, or without users
	borrowed int        // number of callers that currently need it open
	closable bool
	// sliceEnds has the end of each Slice. Invariant: each entry belongs to a different user.
	sliceEnds []boundary
}

// share wraps the file of the segment at base. If f is nil, the file is opened on first use.
func (d *directory) share(f env.File, base int64) *sharedFile {
	s := &sharedFile{disk: d.disk, name: d.path(segmentName(base, logSuffix)), files: d.files, writeback: &d.background.writeback, file: f}
	s.users.Store(1)
	return s
}

// pin adds a reference to the file. The reference count must already be positive, which it is if
// the caller holds Log.mu and the segment is in the log.
func (s *sharedFile) pin() *sharedFile {
	s.users.Add(1)
	return s
}

// pinned reports whether the file has users other than its segment.
func (s *sharedFile) pinned() bool { return s.users.Load() > 1 }

// hasReadersAfter reports whether a user may read anything after b. That is assumed of every user
// that is not a Slice, apart from the segment and the caller's own pins.
func (s *sharedFile) hasReadersAfter(b boundary, ownPins int) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return int(s.users.Load()) > 1+ownPins+len(s.sliceEnds) ||
		slices.ContainsFunc(s.sliceEnds, func(end boundary) bool { return end.offset > b.offset || end.position > b.position })
}

// addSlice declares that one of the users reads only up to end.
func (s *sharedFile) addSlice(end boundary) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sliceEnds = append(s.sliceEnds, end)
}

// removeSlice undoes addSlice. It must be called before that user's release.
func (s *sharedFile) removeSlice(end boundary) {
	s.mu.Lock()
	defer s.mu.Unlock()
	i := slices.Index(s.sliceEnds, end)
	if i < 0 {
		panic("commitlog: a slice was released twice")
	}
	last := len(s.sliceEnds) - 1
	s.sliceEnds[i] = s.sliceEnds[last]
	s.sliceEnds = s.sliceEnds[:last]
}

func (s *sharedFile) release() {
	switch users := s.users.Add(-1); {
	case users == 0:
		s.mu.Lock()
		f := s.file
		s.file, s.closable = nil, false
		s.files.remove(s)
		s.mu.Unlock()
		if f != nil {
			// A failed close loses nothing, because callers that need durability have called Sync.
			_ = f.Close()
		}
	case users < 0:
		panic("commitlog: a slice was released twice")
	}
}

// borrow opens the file if necessary and returns it. It stays open until giveBack is called. The
// caller must hold a reference (see pin).
func (s *sharedFile) borrow() (env.File, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.open(); err != nil {
		return nil, err
	}
	if s.borrowed++; s.closable {
		s.files.remove(s)
	}
	return s.file, nil
}

// open opens the file if it is closed. The caller holds mu.
func (s *sharedFile) open() error {
	if s.file != nil {
		return nil
	}
	f, err := env.OpenRecords(s.disk, s.name, 0)
	if err != nil {
		return fmt.Errorf("open segment: %w", err)
	}
	s.file = f
	return nil
}

func (s *sharedFile) giveBack() {
	s.mu.Lock()
	s.borrowed--
	surplus := s.enqueueIfIdle()
	s.mu.Unlock()
	surplus.closeIfIdle()
}

// allowClose is called when the segment is settled. Its file may then be closed while it is not
// borrowed.
func (s *sharedFile) allowClose() {
	s.mu.Lock()
	s.closable = true
	surplus := s.enqueueIfIdle()
	s.mu.Unlock()
	surplus.closeIfIdle()
}

// keepOpen opens the file if it is closed, and keeps it open as long as it has users.
func (s *sharedFile) keepOpen() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.open(); err != nil {
		return err
	}
	s.closable = false
	s.files.remove(s)
	return nil
}

// enqueueIfIdle adds an idle, closable file to Files, and returns the file that must be evicted for
// it, or nil. The caller holds mu.
func (s *sharedFile) enqueueIfIdle() (surplus *sharedFile) {
	if !s.closable || s.borrowed > 0 || s.file == nil {
		return nil
	}
	return s.files.add(s)
}

// closeIfIdle closes the file, unless it has been borrowed or kept open in the meantime.
func (s *sharedFile) closeIfIdle() {
	if s == nil {
		return
	}
	s.mu.Lock()
	f := s.detachIfIdle()
	s.mu.Unlock()
	if f != nil {
		_ = f.Close() // everything in it is durable
	}
}

// detachIfIdle returns the open file for the caller to close, or nil if it is still needed. The
// caller holds mu.
func (s *sharedFile) detachIfIdle() env.File {
	f := s.file
	if !s.closable || s.borrowed > 0 || f == nil {
		return nil
	}
	s.file = nil
	s.files.remove(s)
	return f
}

func (s *sharedFile) ReadAt(p []byte, offset int64) (int, error) {
	f, err := s.borrow()
	if err != nil {
		return 0, err
	}
	defer s.giveBack()
	return f.ReadAt(p, offset)
}

func (s *sharedFile) WriteAt(p []byte, offset int64) (int, error) {
	f, err := s.borrow()
	if err != nil {
		return 0, err
	}
	defer s.giveBack()
	n, err := f.WriteAt(p, offset)
	if err == nil {
		if s.written.Load() == 0 {
			s.flushed.Store(offset)
		}
		s.written.Store(offset + int64(n))
		s.writeback.wrote(f, offset, n)
	}
	return n, err
}

func (s *sharedFile) size() (int64, error) {
	f, err := s.borrow()
	if err != nil {
		return 0, err
	}
	defer s.giveBack()
	return f.Size()
}

func (s *sharedFile) Truncate(size int64) error {
	f, err := s.borrow()
	if err != nil {
		return err
	}
	defer s.giveBack()
	s.written.Store(min(s.written.Load(), size))
	s.flushed.Store(min(s.flushed.Load(), size))
	return f.Truncate(size)
}

func (s *sharedFile) Sync() error {
	f, err := s.borrow()
	if err != nil {
		return err
	}
	defer s.giveBack()
	written := s.written.Load()
	if err := f.Sync(); err != nil {
		return err
	}
	if written > 0 {
		s.flushed.Store(written)
	}
	return nil
}
