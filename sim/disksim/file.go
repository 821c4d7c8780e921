package disksim

import (
	"io"
	"slices"
)

// File is an open file or directory.
type File struct {
	disk   *Disk
	name   string // the path that it was opened with
	node   *inode
	closed bool
}

// Info describes the file.
func (f *File) Info() Info { return f.node.info() }

// Touch sets the modification time, in nanoseconds since 1970 on the machine's clock.
func (f *File) Touch(ns int64) { f.node.modifiedNs = ns }

// Entries lists an open directory.
func (f *File) Entries() ([]Entry, error) {
	if f.disk.inFailedDir(f.name) {
		return nil, ErrIO
	}
	return f.node.list()
}

// ReadAt reads up to len(p) bytes. It returns io.EOF if off is at or beyond the end.
func (f *File) ReadAt(p []byte, off int64) (int, error) {
	switch {
	case f.node.dir:
		return 0, ErrIsDir
	case off < 0:
		return 0, ErrInvalid
	case f.disk.inFailedDir(f.name), f.disk.fails(f.disk.faults.ReadErrorPPM):
		return 0, ErrIO
	case off >= f.node.size:
		return 0, io.EOF
	}
	p = p[:min(int64(len(p)), f.node.size-off)]
	f.node.readAt(p, off)
	f.disk.rot(f, p, off)
	return len(p), nil
}

// maxFileSize limits a file's size, so that a write at a huge offset cannot exhaust the host's
// memory.
const maxFileSize = 1 << 36

// WriteAt writes p, or as much of it as fits on the disk.
func (f *File) WriteAt(p []byte, off int64) (int, error) {
	switch {
	case f.node.dir:
		return 0, ErrIsDir
	case off < 0 || off+int64(len(p)) > maxFileSize:
		return 0, ErrInvalid
	case f.disk.inFailedDir(f.name), f.disk.fails(f.disk.faults.WriteErrorPPM):
		return 0, ErrIO
	}
	off = f.disk.misdirected(f, off)
	fits := f.fitting(off, int64(len(p)))
	if f.disk.countFailure(fits < int64(len(p))) {
		f.disk.full++
	}
	if fits == 0 && len(p) > 0 {
		return 0, ErrNoSpace
	}
	f.node.writeAt(f.disk, p[:fits], off)
	f.disk.cacheRange(f.node, off, fits)
	return int(fits), nil
}

// fitting returns how many bytes of a write at off fit on the disk.
func (f *File) fitting(off, length int64) int64 {
	free, limited := f.disk.freeSpace()
	if !limited {
		return length
	}
	for at := off; at < off+length; {
		index := int(at / BlockSize)
		if index >= len(f.node.pages) || f.node.pages[index].data == nil {
			if free < BlockSize {
				return at - off
			}
			free -= BlockSize
		}
		at = int64(index+1) * BlockSize
	}
	return length
}

// Truncate sets the size.
func (f *File) Truncate(size int64) error {
	switch {
	case f.node.dir:
		return ErrIsDir
	case size < 0 || size > maxFileSize:
		return ErrInvalid
	case f.disk.inFailedDir(f.name), f.disk.fails(f.disk.faults.WriteErrorPPM):
		return ErrIO
	}
	f.node.truncate(f.disk, size)
	return nil
}

// Lock takes an exclusive lock on the file, or fails with ErrLocked.
func (f *File) Lock() error {
	if f.node.lock != nil && f.node.lock != f {
		return ErrLocked
	}
	f.node.lock = f
	return nil
}

// Close closes the file and releases its lock.
func (f *File) Close() {
	if f.closed {
		return
	}
	f.closed = true
	if f.node.lock == f {
		f.node.lock = nil
	}
	f.disk.open = slices.DeleteFunc(f.disk.open, func(other *File) bool { return other == f })
	f.node.opens--
	f.disk.freeIfUnused(f.node)
}
