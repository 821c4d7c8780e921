//go:build unix

package cmdutil

import (
	"syscall"
)

// Terminate asks a process to shut down gracefully.
func Terminate(pid int) error { return syscall.Kill(pid, syscall.SIGTERM) }
