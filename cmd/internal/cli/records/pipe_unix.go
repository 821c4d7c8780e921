//go:build unix

package records

import (
	"io"
	"os"

	"golang.org/x/sys/unix"
)

// isClosedPipe reports whether out is a pipe without a reader.
func isClosedPipe(out io.Writer) bool {
	file, ok := out.(*os.File)
	if !ok {
		return false
	}
	polled := []unix.PollFd{{Fd: int32(file.Fd()), Events: unix.POLLOUT}}
	_, err := unix.Poll(polled, 0)
	return err == nil && polled[0].Revents&(unix.POLLERR|unix.POLLHUP) != 0
}
