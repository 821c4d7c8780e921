//go:build unix && (!linux || race)

package osenv

import "syscall"

// The race detector needs these functions to know that a write happens before the read of its bytes.

func readSocket(fd int, p []byte) (int, error)  { return syscall.Read(fd, p) }
func writeSocket(fd int, p []byte) (int, error) { return syscall.Write(fd, p) }
