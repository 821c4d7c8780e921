// Package env is the interface between the broker and its environment: a network to listen and dial
// on, and a disk for files. All code above it is the same in production, in a simulation and in a
// unit test.
//
// Time and random numbers are not part of the interface. In a simulation, the simulator provides
// the Go runtime's clock, timers and random source. Libraries that don't use this package can
// therefore be simulated unchanged.
//
// There are three implementations: osenv (the operating system), guestenv (the simulator) and
// memenv (in memory, for unit tests). All three pass the conformance tests in envtest, which cover
// every guarantee that this package documents.
package env

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"syscall"
)

// Env is the environment of one node.
type Env struct {
	Net  Net
	Disk Disk
}

// Net makes stream connections. Addresses are "host:port".
//
// Connections behave like TCP:
//
//   - Bytes arrive once and in order, or the connection fails. A read returns the bytes that have
//     arrived; a write blocks while the reader is slow.
//   - Deadlines work as in package net.
//   - Each connection also has the method CloseWrite() error. After it, the peer reads to EOF and
//     can still respond.
//   - Close ends the stream cleanly if all received data was read. Otherwise, and if the process
//     dies, the connection is reset: the peer's reads fail with an error other than io.EOF,
//     possibly before the last bytes that were sent to it, and its writes eventually fail.
//   - Calls that are blocked on a local connection or listener return net.ErrClosed when it is
//     closed.
type Net interface {
	// Listen accepts connections on address. Port 0 picks a free port, which the listener's Addr
	// returns. An address is free again as soon as its listener is closed; accepted connections stay
	// open.
	Listen(address string) (net.Listener, error)
	// Dial connects to address. It fails immediately if the connection is refused. If the peer does
	// not respond, Dial fails when ctx is done or when the system's connect timeout expires, which
	// takes minutes. If ctx is done, the error is context.Canceled or a net.Error whose Timeout is
	// true.
	Dial(ctx context.Context, address string) (net.Conn, error)
}

// TryWriter is an optional interface of a Net that can write to connections without blocking.
type TryWriter interface {
	// TryWriter returns a non-blocking write function for conn, or nil if conn does not support
	// one. The function writes as much of p as conn accepts without blocking, and returns the
	// number of bytes written. A short write, even of 0 bytes, is not an error. The function must
	// not run concurrently with another write to conn.
	TryWriter(conn net.Conn) func(p []byte) (n int, err error)
}

// TryWriterOf returns n's TryWriter function for conn, or nil if there is none.
func TryWriterOf(n Net, conn net.Conn) func(p []byte) (n int, err error) {
	if t, ok := n.(TryWriter); ok {
		return t.TryWriter(conn)
	}
	return nil
}

// GaveUp reports whether a handshake failed only because the peer disconnected or went silent, as
// health checks and port probes do.
func GaveUp(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, net.ErrClosed) || errors.Is(err, os.ErrDeadlineExceeded)
}

// Renewer is a connection on which this node must re-authenticate periodically.
type Renewer interface {
	// Renew re-authenticates if the session is about to expire. It must be called only while no
	// request is in flight. After an error, the connection is unusable.
	Renew(ctx context.Context) error
}

// Errors that every Disk implementation wraps; test with errors.Is. A missing file is
// fs.ErrNotExist and an existing one fs.ErrExist, as in package os.
var (
	// ErrNoSpace means that the disk is full (ENOSPC). A part of the write may have been done.
	ErrNoSpace = errors.New("no space left on device")
	// ErrTooManyFiles means that the process or the machine has reached its limit of open files and
	// connections (EMFILE, ENFILE).
	ErrTooManyFiles = errors.New("too many open files")
	// ErrLocked means that a process already holds the lock.
	ErrLocked = errors.New("locked by a process")
)

// Passes reports whether an error is transient: the disk is full or file descriptors are exhausted.
// The disk is intact, and the operation can be retried later.
func Passes(err error) bool { return errors.Is(err, ErrNoSpace) || errors.Is(err, ErrTooManyFiles) }

// FileLimiter is an optional interface of a Disk that reports the process's limit on file
// descriptors, which open files and connections share.
type FileLimiter interface{ FilesMax() int }

// MemoryLimiter is an optional interface of a Disk that knows how much memory the process should
// use, in bytes: GOMEMLIMIT, or else a fraction of the available memory. math.MaxInt64 means no
// limit.
type MemoryLimiter interface{ MemoryMax() int64 }

// Disk is a tree of files. Names are slash-separated paths; each implementation documents what they
// are relative to. Each path element can have up to 255 bytes.
//
// What survives depends on how the node stops:
//
//   - If the process dies, the results of all calls that had returned survive.
//   - If the machine loses power, a file keeps what Sync made durable, and any subset of the blocks
//     that were written since. A directory keeps its entries as of its last SyncDir, or as of any
//     later change.
type Disk interface {
	// Open opens a file for reading and writing. flag is a set of os.O_CREATE, os.O_EXCL and os.O_TRUNC.
	// The parent directory must exist. A directory can't be opened.
	Open(name string, flag int) (File, error)
	// MkdirAll creates a directory and its parents; an existing directory is no error.
	MkdirAll(dir string) error
	// Rename moves a file or directory atomically. If newName is an existing file, a renamed file
	// replaces it, and the replaced file stays readable through open handles. An existing directory
	// is never replaced. The change is durable after SyncDir of the directories involved.
	Rename(oldName, newName string) error
	// Remove deletes a file or an empty directory. An open file stays readable until it is closed.
	Remove(name string) error
	// List returns the names in a directory, sorted, without dir itself.
	List(dir string) ([]string, error)
	// Stat describes a file or directory.
	Stat(name string) (Info, error)
	// SyncDir makes the entries of a directory durable: files created in it, renamed into or out of
	// it, removed from it.
	SyncDir(dir string) error
	// Lock takes an exclusive lock on a file. The process holds the lock until it calls Close or
	// exits. Lock fails immediately with ErrLocked if any process holds the lock, including this
	// one. The file is created if it is missing, and is not removed afterwards.
	Lock(name string) (io.Closer, error)
	// BootID identifies the current boot of the machine. Callers use it to decide whether unsynced
	// writes may have been lost: all writes remain readable as long as the boot ID is unchanged and
	// the file system stays mounted (see Mounter). An empty string means unknown; callers must then
	// assume that the machine has rebooted.
	BootID() string
}

// Mounter is an optional interface of a Disk that can detect that a file system was remounted. This
// matters because a failed file system loses unsynced data when it is unmounted, even though the
// machine does not reboot.
type Mounter interface {
	// MountID identifies the current mount of a directory's file system. It is comparable only
	// within one boot (see BootID). An empty string means unknown; callers must then assume that
	// the file system was remounted.
	MountID(dir string) string
}

// MountID returns d's MountID of a directory, or an empty string if d can't tell.
func MountID(d Disk, dir string) string {
	if m, ok := d.(Mounter); ok {
		return m.MountID(dir)
	}
	return ""
}

// PathResolver is an optional interface of a Disk that has a working directory.
type PathResolver interface {
	// AbsolutePath returns the absolute form of a name, or the name itself if that is unknown.
	AbsolutePath(name string) string
}

// AbsolutePath returns d's AbsolutePath of a name, or the name itself if d is no PathResolver.
func AbsolutePath(d Disk, name string) string {
	if r, ok := d.(PathResolver); ok {
		return r.AbsolutePath(name)
	}
	return name
}

// Spacer is an optional interface of a Disk. Space returns the size of a directory's file system,
// and how much of it this process can still use, in bytes.
type Spacer interface {
	Space(dir string) (total, usable int64, err error)
}

// Allocator is an optional interface of a File. Allocate reserves disk space for a part of the file
// without writing to it. Existing content does not change; a shorter file grows to offset+length,
// with zeros. Errors: ErrNoSpace, and errors.ErrUnsupported if the file system can't do it, in
// which case nothing has changed.
type Allocator interface {
	Allocate(offset, length int64) error
}

// RecordDisk is an optional interface of a Disk that reserves space for the node's own files (see
// package room). Files that hold clients' records must not use that space.
type RecordDisk interface {
	// OpenRecords opens a file that contains clients' records.
	OpenRecords(name string, flag int) (File, error)
	// Full reports whether there is no space for records on the file system of name.
	Full(name string) bool
}

// IsFull reports whether d is known to have no space for records on the file system of name.
func IsFull(d Disk, name string) bool {
	r, ok := d.(RecordDisk)
	return ok && r.Full(name)
}

// OpenRecords opens a file that contains clients' records. On a RecordDisk, its writes don't use
// the reserved space.
func OpenRecords(d Disk, name string, flag int) (File, error) {
	if r, ok := d.(RecordDisk); ok {
		return r.OpenRecords(name, flag)
	}
	return d.Open(name, flag)
}

// Info describes a file or directory.
type Info struct {
	Size  int64 // bytes; 0 for a directory
	IsDir bool
	// ModifiedMs is when a file was last written, in milliseconds since 1970, or 0 if that is
	// unknown. A copy may or may not keep it, so it is no evidence of a file's identity.
	ModifiedMs int64
}

// File is an open file. Reads and writes of different parts may run concurrently.
type File interface {
	// ReadAt reads len(p) bytes at off, or fewer and an error, which is io.EOF at the end of the file.
	io.ReaderAt
	// WriteAt writes p at off and extends the file if necessary; a gap reads as zeros.
	io.WriterAt
	// Truncate sets the size, in bytes; an extension reads as zeros.
	Truncate(size int64) error
	// Sync makes the content and the size durable. After an error, the caller must not rely on
	// anything that was written since the last success, even if a later Sync succeeds: the kernel may
	// have dropped the unwritten pages (ext4 does).
	Sync() error
	// Size returns the current size, in bytes.
	Size() (int64, error)
	io.Closer
}

// Sender is an optional interface of a File that can send its bytes to a connection without copying
// them into the process (sendfile). For other files, [SendFile] copies the bytes through a buffer.
type Sender interface {
	// SendTo writes length bytes from offset to conn and returns how many were written. Several may
	// run concurrently on one File. It respects conn's write deadline, and returns io.ErrUnexpectedEOF
	// if the file ends earlier.
	SendTo(conn net.Conn, offset, length int64) (int64, error)
}

// RemoveAll deletes name and, if it is a directory, everything below it. It deletes a symbolic link
// but not its target. A missing name is no error.
func RemoveAll(d Disk, name string) error {
	err := d.Remove(name)
	if err == nil || isNotExist(err) {
		return nil
	}
	names, listErr := d.List(name)
	if listErr != nil || len(names) == 0 {
		return err // not a directory, or an empty one that cannot be removed
	}
	for _, child := range names {
		if err := RemoveAll(d, name+"/"+child); err != nil {
			return err
		}
	}
	if err := d.Remove(name); err != nil && !isNotExist(err) {
		return err
	}
	return nil
}
