// Package room reserves disk space for the node's own files. When a disk is full, only client
// records are rejected: the metadata quorum, retention, deletions and a restart can still write the
// little that they need. The package also retries opens while the process is out of file
// descriptors, and tracks how long calls have been in progress.
//
// Each data directory has a file named reserve, which is never read. When one of the node's own
// writes fails for lack of space, the reserve is shortened and the write is retried. Client records
// never use this space. They are rejected ([Reserve.Full]) until the reserve has its full length
// again and a little more space is free. The logs that consumers need in order to read may borrow
// half of the reserve ([Disk.LendTo]). The other files of partitions leave its last eighth to the
// metadata ([Disk.Limit]), so that an operator can always delete a topic.
//
// The reserve is a file rather than a limit on the node's disk usage, because other programs fill
// disks too. Only a file protects space from them, and it works on every file system and under any
// quota (per user, project or container). The file is not sparse. How its blocks are allocated
// depends on the file system:
//
//   - ext4, xfs and tmpfs: fallocate allocates the blocks without writing. Freed blocks are usable
//     immediately (ext4 commits its journal for that).
//   - btrfs: the same, but overwriting a file needs new blocks, so even a write that does not
//     extend a file may need the reserve.
//   - zfs, NFS and others without fallocate: the file is filled with incompressible data.
//
// Another program that writes constantly may take the freed space before the node does. The write
// is then retried until the reserve is used up, after which the caller has to wait for free space.
package room

import (
	"errors"
	"io"
	"net"
	"strings"
	"sync/atomic"

	"odradek/broker/env"
)

// Disk is an env.Disk whose operations use a directory's reserve when the disk is full.
type Disk struct {
	env.Disk
	reserves    []*Reserve
	borrows     func(name string) bool // see LendTo; may be nil
	limited     func(name string) bool // see Limit; may be nil
	evictor     atomic.Pointer[fileEvictor]
	lastWarning atomic.Int64 // in Unix nanoseconds
}

var (
	_ env.RecordDisk = (*Disk)(nil)
	_ env.Spacer     = (*Disk)(nil)
	_ env.Mounter    = (*Disk)(nil)
)

// NewDisk wraps disk so that it uses the given reserves.
func NewDisk(disk env.Disk, reserves ...*Reserve) *Disk { return &Disk{Disk: disk, reserves: reserves} }

// LendTo lets the record files for which borrows returns true use half of a reserve. It must be
// called before any of them is opened.
func (d *Disk) LendTo(borrows func(name string) bool) { d.borrows = borrows }

// Limit keeps the files for which limited returns true from using the last eighth of a reserve. It
// must be called before any of them is opened.
func (d *Disk) Limit(limited func(name string) bool) { d.limited = limited }

func (d *Disk) shareOf(name string) share {
	if d.limited != nil && d.limited(name) {
		return logShare
	}
	return ownShare
}

// reserveFor returns the reserve of the innermost data directory that contains name, or nil.
func (d *Disk) reserveFor(name string) (found *Reserve) {
	for _, r := range d.reserves {
		if (name == r.dir || strings.HasPrefix(name, r.dir+"/")) && (found == nil || len(r.dir) > len(found.dir)) {
			found = r
		}
	}
	return found
}

// MountID implements env.Mounter.
func (d *Disk) MountID(dir string) string { return env.MountID(d.Disk, dir) }

// AbsolutePath implements env.PathResolver.
func (d *Disk) AbsolutePath(name string) string { return env.AbsolutePath(d.Disk, name) }

// Full implements env.RecordDisk.
func (d *Disk) Full(name string) bool { return d.reserveFor(name).Full() }

// retry calls f. If f fails for lack of disk space or file descriptors, retry frees some and calls
// f again, for as long as more can be freed.
func (d *Disk) retry(name string, f func() error) error { return d.retryWithin(ownShare, name, f) }

func (d *Disk) retryWithin(s share, name string, f func() error) error {
	defer d.reserveFor(name).startCall().finish()
	return d.withDescriptor(func() error { return d.reserveFor(name).retry(0, s, f) })
}

// Open implements env.Disk.
func (d *Disk) Open(name string, flag int) (f env.File, err error) {
	s := d.shareOf(name)
	err = d.retryWithin(s, name, func() error { f, err = d.Disk.Open(name, flag); return err })
	r := d.reserveFor(name)
	if err != nil || r == nil {
		return f, err
	}
	return &file{f, r, s}, nil
}

// OpenRecords implements env.RecordDisk. The file can still be truncated when the disk is full.
func (d *Disk) OpenRecords(name string, flag int) (env.File, error) {
	f, err := d.Open(name, flag)
	if own, ok := f.(*file); ok {
		return &recordFile{own, d.borrows != nil && d.borrows(name)}, err
	}
	return f, err
}

// MkdirAll implements env.Disk.
func (d *Disk) MkdirAll(dir string) error {
	return d.retry(dir, func() error { return d.Disk.MkdirAll(dir) })
}

// Rename implements env.Disk.
func (d *Disk) Rename(oldName, newName string) error {
	return d.retry(newName, func() error { return d.Disk.Rename(oldName, newName) })
}

// Remove implements env.Disk. On copy-on-write file systems, removal briefly needs free space.
func (d *Disk) Remove(name string) error {
	return d.retry(name, func() error { return d.Disk.Remove(name) })
}

// List implements env.Disk.
func (d *Disk) List(dir string) (names []string, err error) {
	defer d.reserveFor(dir).startCall().finish()
	err = d.withDescriptor(func() error { names, err = d.Disk.List(dir); return err })
	return names, err
}

// SyncDir implements env.Disk.
func (d *Disk) SyncDir(dir string) error {
	defer d.reserveFor(dir).startCall().finish()
	return d.withDescriptor(func() error { return d.Disk.SyncDir(dir) })
}

// Lock implements env.Disk.
func (d *Disk) Lock(name string) (lock io.Closer, err error) {
	err = d.retry(name, func() error { lock, err = d.Disk.Lock(name); return err })
	return lock, err
}

// Space implements env.Spacer. It returns errors.ErrUnsupported if the wrapped disk is not a
// Spacer.
func (d *Disk) Space(dir string) (total, usable int64, err error) {
	if s, ok := d.Disk.(env.Spacer); ok {
		return s.Space(dir)
	}
	return 0, 0, errors.ErrUnsupported
}

// file is one of the node's own files, whose writes may use the reserve.
type file struct {
	env.File
	reserve *Reserve
	share   share
}

var _ env.Sender = (*file)(nil)

func (f *file) WriteAt(p []byte, off int64) (n int, err error) {
	defer f.reserve.startCall().finish()
	err = f.reserve.retry(int64(len(p)), f.share, func() error { n, err = f.File.WriteAt(p, off); return err })
	return n, err
}

func (f *file) Truncate(size int64) error {
	defer f.reserve.startCall().finish()
	return f.reserve.retry(0, ownShare, func() error { return f.File.Truncate(size) })
}

func (f *file) ReadAt(p []byte, off int64) (int, error) {
	defer f.reserve.startCall().finish()
	return f.File.ReadAt(p, off)
}

func (f *file) Sync() error {
	defer f.reserve.startCall().finish()
	return f.File.Sync()
}

// SendTo implements env.Sender.
func (f *file) SendTo(conn net.Conn, offset, length int64) (int64, error) {
	return env.SendFile(conn, f.File, offset, length)
}

// ReadUncachedAt implements env.UncachedReader.
func (f *file) ReadUncachedAt(p []byte, off int64) (int, error) {
	defer f.reserve.startCall().finish()
	return env.ReadUncachedAt(f.File, p, off)
}

// StartWriteback implements env.WritebackStarter.
func (f *file) StartWriteback(offset, length int64) { env.StartWriteback(f.File, offset, length) }

// recordFile is a file of client records, whose writes use the reserve only if borrows is set.
type recordFile struct {
	*file
	borrows bool
}

func (f *recordFile) WriteAt(p []byte, off int64) (n int, err error) {
	defer f.reserve.startCall().finish()
	if !f.borrows {
		return f.File.WriteAt(p, off)
	}
	err = f.reserve.retry(int64(len(p)), borrowedShare, func() error { n, err = f.File.WriteAt(p, off); return err })
	return n, err
}
