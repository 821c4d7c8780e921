// Package disksim simulates a disk that distinguishes durable data from cached data. Nothing is
// lost when a process dies. When the machine loses power, synced blocks and directory entries
// survive, and the random generator decides about the rest: each unsynced block is independently
// lost, kept or torn, and a prefix of each directory's unsynced changes is kept.
//
// Most file systems lose less, but POSIX allows this much. Files are stored in blocks of 4 KiB.
package disksim

import (
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"strings"

	"odradek/sim/clock"
	"odradek/sim/netsim"
)

// Errors in addition to fs.ErrNotExist and fs.ErrExist, with the kernel's messages.
var (
	ErrIsDir       = errors.New("is a directory")
	ErrNotDir      = errors.New("not a directory")
	ErrNotEmpty    = errors.New("directory not empty")
	ErrNameTooLong = errors.New("file name too long")
	ErrNoSpace     = errors.New("no space left on device")
	ErrIO          = errors.New("input/output error")
	ErrLocked      = errors.New("file is locked")
	ErrInvalid     = errors.New("invalid argument")
)

// BlockSize is the unit in which a power loss keeps or loses data, and sectorSize the unit in which
// it tears a block, both in bytes.
const (
	BlockSize  = 4096
	sectorSize = 512
)

// Params are the properties of a disk. They may change at any time.
type Params struct {
	Cached   netsim.Dist // a read or a write of the page cache, an open, a stat
	Metadata netsim.Dist // a change of a directory
	Sync     netsim.Dist // a sync, without the transfer
	// BytesPerSecond is how fast a sync writes dirty blocks; 0 is no limit.
	BytesPerSecond int64
	// Capacity is in bytes of file content; 0 is no limit.
	Capacity int64
	// Torn lets a power loss leave an unsynced block with a mix of old and new sectors.
	Torn bool
	// SyncPath makes the sync of a file or directory also cover its current name and those of its
	// ancestors, as on ext4 with a journal. POSIX does not promise that.
	SyncPath bool
	Cache    Cache
	Queue    Queue
}

// Disk is a tree of files. Not safe for concurrent use.
type Disk struct {
	rng      *rand.Rand
	params   Params
	faults   Faults
	failures uint64 // calls that faults have failed or corrupted
	full     uint64 // failures that were caused by a full disk
	silent   uint64 // failures that were misdirected writes
	root     *inode
	nextID   uint64
	boots    uint64
	mounts   int // number of mounts since the last boot
	bootTag  uint64
	syncs    uint64 // number of syncs started
	used     int64  // bytes in allocated blocks
	journal  []change
	open     []*File

	admissions uint32 // of pages to the cache
	misses     Misses
	busyUntil  clock.Time // when the Queue is empty
}

// New returns an empty disk. The generator decides what a power loss destroys, and how long calls
// take.
func New(rng *rand.Rand, params Params) *Disk {
	d := &Disk{rng: rng, params: params}
	d.root = d.newInode(true)
	d.PowerOn()
	return d
}

// Params returns the disk's properties.
func (d *Disk) Params() Params { return d.params }

// SetParams changes the disk's properties.
func (d *Disk) SetParams(p Params) { d.params = p }

// PowerOn starts the machine again.
func (d *Disk) PowerOn() {
	d.boots++
	d.bootTag = d.rng.Uint64()
	d.mounts = 1
}

// BootID returns an ID that changes whenever the machine boots.
func (d *Disk) BootID() string { return fmt.Sprintf("%d-%016x", d.boots, d.bootTag) }

// MountID returns an ID that changes whenever the file system is remounted within one boot.
func (d *Disk) MountID() string { return fmt.Sprint(d.mounts) }

// Used returns the bytes allocated to all files.
func (d *Disk) Used() int64 { return d.used }

// Info describes a file or directory.
type Info struct {
	ID    uint64
	Size  int64
	IsDir bool
	// ModifiedNs is the time that was last passed to [File.Touch], or 0.
	ModifiedNs int64
}

func (i *inode) info() Info {
	return Info{ID: i.id, Size: i.size, IsDir: i.dir, ModifiedNs: i.modifiedNs}
}

// Stat describes a file or directory. Names are relative to the root, with slashes.
func (d *Disk) Stat(name string) (Info, error) {
	node, err := d.find(name)
	if err != nil {
		return Info{}, err
	}
	return node.info(), nil
}

// Entry is a name in a directory.
type Entry struct {
	Name string
	Info Info
}

// List returns the entries of a directory, sorted by name.
func (d *Disk) List(name string) ([]Entry, error) {
	node, err := d.find(name)
	if err != nil {
		return nil, err
	}
	return node.list()
}

func (i *inode) list() ([]Entry, error) {
	if !i.dir {
		return nil, ErrNotDir
	}
	entries := make([]Entry, len(i.current))
	for k, e := range i.current {
		entries[k] = Entry{e.name, e.node.info()}
	}
	return entries, nil
}

// split splits a path into its components. "." and ".." are resolved within the root.
func split(name string) []string {
	var parts []string
	for part := range strings.SplitSeq(name, "/") {
		switch part {
		case "", ".":
		case "..":
			parts = parts[:max(0, len(parts)-1)]
		default:
			parts = append(parts, part)
		}
	}
	return parts
}

func (d *Disk) find(name string) (*inode, error) {
	if d.inFailedDir(name) {
		return nil, ErrIO
	}
	node := d.root
	for _, part := range split(name) {
		if !node.dir {
			return nil, ErrNotDir
		}
		if node = node.current.get(part); node == nil {
			return nil, fs.ErrNotExist
		}
	}
	return node, nil
}

// nameBytesMax is NAME_MAX of Linux's usual file systems.
const nameBytesMax = 255

// parent returns the directory that contains or would contain name, and name's last component.
func (d *Disk) parent(name string) (*inode, string, error) {
	parts := split(name)
	if len(parts) == 0 {
		return nil, "", ErrInvalid
	}
	last := parts[len(parts)-1]
	if len(last) > nameBytesMax {
		return nil, "", ErrNameTooLong
	}
	dir, err := d.find(strings.Join(parts[:len(parts)-1], "/"))
	if err != nil {
		return nil, "", err
	}
	if !dir.dir {
		return nil, "", ErrNotDir
	}
	return dir, last, nil
}
