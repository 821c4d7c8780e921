//go:build !race

package osenv

import (
	"syscall"
	"unsafe"
)

// An ordinary system call notifies the Go scheduler that it may block. In a process that was idle, this
// wakes the runtime's monitor thread, which at low rates costs more than the call itself. A socket of
// package net never blocks, so its calls need no notification. Calls on files always do.

// rawBytesMax limits such a call to tens of microseconds, because the scheduler can't interrupt it.
const rawBytesMax = 256 << 10

func readSocket(fd int, p []byte) (int, error)  { return callSocket(syscall.SYS_READ, fd, p) }
func writeSocket(fd int, p []byte) (int, error) { return callSocket(syscall.SYS_WRITE, fd, p) }

func callSocket(trap uintptr, fd int, p []byte) (int, error) {
	var n uintptr
	var errno syscall.Errno
	if len(p) <= rawBytesMax {
		n, _, errno = syscall.RawSyscall(trap, uintptr(fd), uintptr(unsafe.Pointer(&p[0])), uintptr(len(p)))
	} else {
		n, _, errno = syscall.Syscall(trap, uintptr(fd), uintptr(unsafe.Pointer(&p[0])), uintptr(len(p)))
	}
	if errno != 0 {
		return 0, errno
	}
	return int(n), nil
}
