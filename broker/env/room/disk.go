// Package room reserves space on each disk for the node's own files. When a disk is full, only records are refused: the metadata
// quorum, retention, deletions and a restart can still write the little that they need. The package also makes callers wait that
// open files while the process has too many open.
//
// Each data directory has a file named reserve, which is never read. When one of the node's own writes finds no space, the
// reserve is made shorter and the write is repeated. Clients' records never use this space. They are refused ([Reserve.Full])
// until the reserve has its full length again and a little more space is free.
//
// Why a file, and not a limit on how full the disk may become: other programs fill disks too, and a file is the only claim that
// they, quotas (of a user, a project or a container) and every file system respect. Its blocks are allocated, not just its size.
// By kind of file system:
//
//   - ext4, xfs and tmpfs: fallocate allocates the blocks at once and writes nothing. Freed blocks can be used at once (ext4
//     commits its journal for that).
//   - btrfs: the same, but overwriting a file takes new blocks, so that even a write that doesn't make a file longer may need the
//     reserve.
//   - zfs, NFS and others without fallocate: the file is written, with data that can't be compressed.
//
// A program that writes all the time may take the freed space before the node does. The write is then repeated until the reserve
// is used up, and after that its caller has to wait for free space.
package room

import (
	"errors"
	"io"
	"net"
	"strings"
	"sync/atomic"

	"odradek/broker/env"
)

// Disk is an env.Disk whose calls take from a directory's reserve when there is no other room.
type Disk struct {
	env.Disk
	reserves []*Reserve
	relief   atomic.Pointer[relief]
	warned   atomic.Int64 // when, in nanoseconds since 1970
}

var (
	_ env.RecordDisk = (*Disk)(nil)
	_ env.Spacer     = (*Disk)(nil)
	_ env.Mounter    = (*Disk)(nil)
)

// NewDisk returns disk with the reserves of some directories.
func NewDisk(disk env.Disk, reserves ...*Reserve) *Disk { return &Disk{Disk: disk, reserves: reserves} }

// of is the reserve of the directory that name is in, or nil. Directories may lie in each other.
func (d *Disk) of(name string) (of *Reserve) {
	for _, r := range d.reserves {
		if (name == r.dir || strings.HasPrefix(name, r.dir+"/")) && (of == nil || len(r.dir) > len(of.dir)) {
			of = r
		}
	}
	return of
}

// MountID implements env.Mounter.
func (d *Disk) MountID(dir string) string { return env.MountID(d.Disk, dir) }

// FileID implements env.FileIdentifier.
func (d *Disk) FileID(name string) string { return env.FileID(d.Disk, name) }

// Full implements env.RecordDisk.
func (d *Disk) Full(name string) bool { return d.of(name).Full() }

// try calls f until it does not fail for want of room or of a file descriptor, or there is no more to be had.
func (d *Disk) try(name string, f func() error) error {
	return d.withDescriptor(func() error { return d.of(name).try(0, f) })
}

// Open implements env.Disk.
func (d *Disk) Open(name string, flag int) (f env.File, err error) {
	err = d.try(name, func() error { f, err = d.Disk.Open(name, flag); return err })
	r := d.of(name)
	if err != nil || r == nil {
		return f, err
	}
	return &file{f, r}, nil
}

// OpenRecords implements env.RecordDisk. Such a file can still be cut when the disk is full.
func (d *Disk) OpenRecords(name string, flag int) (env.File, error) {
	f, err := d.Open(name, flag)
	if own, ok := f.(*file); ok {
		return &records{own}, err
	}
	return f, err
}

// MkdirAll implements env.Disk.
func (d *Disk) MkdirAll(dir string) error {
	return d.try(dir, func() error { return d.Disk.MkdirAll(dir) })
}

// Rename implements env.Disk.
func (d *Disk) Rename(oldName, newName string) error {
	return d.try(newName, func() error { return d.Disk.Rename(oldName, newName) })
}

// Remove implements env.Disk. It takes room for a moment on file systems that copy on write.
func (d *Disk) Remove(name string) error {
	return d.try(name, func() error { return d.Disk.Remove(name) })
}

// List implements env.Disk.
func (d *Disk) List(dir string) (names []string, err error) {
	err = d.withDescriptor(func() error { names, err = d.Disk.List(dir); return err })
	return names, err
}

// SyncDir implements env.Disk.
func (d *Disk) SyncDir(dir string) error {
	return d.withDescriptor(func() error { return d.Disk.SyncDir(dir) })
}

// Lock implements env.Disk.
func (d *Disk) Lock(name string) (lock io.Closer, err error) {
	err = d.try(name, func() error { lock, err = d.Disk.Lock(name); return err })
	return lock, err
}

// Space implements env.Spacer. Errors: errors.ErrUnsupported where the disk can't tell.
func (d *Disk) Space(dir string) (total, usable int64, err error) {
	if s, ok := d.Disk.(env.Spacer); ok {
		return s.Space(dir)
	}
	return 0, 0, errors.ErrUnsupported
}

// file is a file of the node's own.
type file struct {
	env.File
	reserve *Reserve
}

var _ env.Sender = (*file)(nil)

func (f *file) WriteAt(p []byte, off int64) (n int, err error) {
	err = f.reserve.try(int64(len(p)), func() error { n, err = f.File.WriteAt(p, off); return err })
	return n, err
}

func (f *file) Truncate(size int64) error {
	return f.reserve.try(0, func() error { return f.File.Truncate(size) })
}

// SendTo implements env.Sender.
func (f *file) SendTo(conn net.Conn, offset, length int64) (int64, error) {
	return env.SendFile(conn, f.File, offset, length)
}

// ReadUncachedAt implements env.UncachedReader.
func (f *file) ReadUncachedAt(p []byte, off int64) (int, error) {
	return env.ReadUncachedAt(f.File, p, off)
}

// records is a file of clients' records: only what the disk has room for by itself is written to it.
type records struct{ *file }

func (f *records) WriteAt(p []byte, off int64) (int, error) { return f.File.WriteAt(p, off) }
