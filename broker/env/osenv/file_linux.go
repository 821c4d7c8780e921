package osenv

import (
	"io"
	"net"
	"os"
	"runtime"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"odradek/broker/env"
)

// sendBytesMax limits one sendfile call. The kernel's own limit is just below 2 GiB.
const sendBytesMax = 1 << 30

// bootID returns the random ID that the kernel generates at boot. A container sees the ID of its
// host, whose page cache it shares.
func bootID() string {
	id, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(id))
}

// syncFile uses fdatasync, because fsync also persists timestamps, which costs a journal commit
// each time.
//
// It first starts the writeback and yields, so that the syncs of a request's other partitions start
// theirs too. The disk then writes them together, and fewer threads sleep in fdatasync for their data.
func syncFile(f *os.File) error {
	if err := startWriteback(f, 0, 0); err != nil {
		return err
	}
	runtime.Gosched()
	return control(f, "fdatasync", unix.Fdatasync)
}

// StartWriteback implements env.WritebackStarter.
func (f *file) StartWriteback(offset, length int64) { _ = startWriteback(f.File, offset, length) }

// startWriteback does not wait, because that would consume the write errors that fdatasync must
// report. It does nothing if the system or a sandbox rejects the call. A length of 0 means the rest of
// the file.
func startWriteback(f *os.File, offset, length int64) error {
	return control(f, "sync_file_range", func(fd int) error {
		switch err := unix.SyncFileRange(fd, offset, length, unix.SYNC_FILE_RANGE_WRITE); err {
		case unix.ENOSYS, unix.EOPNOTSUPP, unix.EINVAL, unix.EPERM, unix.EACCES:
			return nil
		default:
			return err
		}
	})
}

// control makes a system call on a file, and retries it after EINTR.
func control(f *os.File, name string, call func(fd int) error) error {
	raw, err := f.SyscallConn()
	if err != nil {
		return err
	}
	callErr := os.ErrClosed // overwritten if the call is made
	_ = raw.Control(func(fd uintptr) {
		for {
			if callErr = call(int(fd)); callErr != unix.EINTR {
				return
			}
		}
	})
	if callErr != nil {
		return &os.PathError{Op: name, Path: f.Name(), Err: callErr}
	}
	return nil
}

// tcpConn is an unencrypted TCP connection, of this package or of package net.
type tcpConn interface {
	net.Conn
	syscall.Conn
	SetNoDelay(bool) error
}

// SendTo uses sendfile with an explicit offset, so that one open file can serve many connections
// concurrently. io.Copy from an os.File would move the shared file position. Sending from a cache
// in the process, or from a mapped file, was measured and costs more CPU time than sendfile.
func (f *file) SendTo(conn net.Conn, offset, length int64) (int64, error) {
	tcp, ok := conn.(tcpConn)
	if !ok || length <= 0 {
		return env.Copy(conn, f, offset, length)
	}
	sent, err := f.sendfile(tcp, offset, length)
	if sent == 0 && (err == unix.EINVAL || err == unix.ENOSYS || err == unix.EOPNOTSUPP) {
		return env.Copy(conn, f, offset, length) // the file system does not support sendfile
	}
	if errno, ok := err.(unix.Errno); ok {
		err = &net.OpError{Op: "sendfile", Net: "tcp", Source: conn.LocalAddr(), Addr: conn.RemoteAddr(), Err: os.NewSyscallError("sendfile", errno)}
	}
	return sent, err
}

// sendfile returns errors of the system call as a bare Errno.
func (f *file) sendfile(conn tcpConn, offset, length int64) (sent int64, err error) {
	from, err := f.SyscallConn()
	if err != nil {
		return 0, err
	}
	to, err := conn.SyscallConn()
	if err != nil {
		return 0, err
	}
	err = &os.PathError{Op: "sendfile", Path: f.Name(), Err: os.ErrClosed} // overwritten if the file is open
	var callErr error
	// Control keeps the file's descriptor open while the connection's Write waits for buffer space
	// or its deadline.
	_ = from.Control(func(file uintptr) {
		err = to.Write(func(socket uintptr) (done bool) {
			for sent < length {
				at := offset + sent
				n, errno := unix.Sendfile(int(socket), int(file), &at, int(min(length-sent, sendBytesMax)))
				switch {
				case errno == unix.EAGAIN:
					return false
				case errno == unix.EINTR:
				case errno != nil:
					callErr = errno
					return true
				case n == 0:
					callErr = io.ErrUnexpectedEOF
					return true
				}
				sent += int64(max(n, 0))
			}
			return true
		})
	})
	if err == nil {
		err = callErr
	}
	return sent, err
}

// Allocate implements env.Allocator.
func (f *file) Allocate(offset, length int64) error {
	return wrap(control(f.File, "fallocate", func(fd int) error { return unix.Fallocate(fd, 0, offset, length) }))
}
