package osenv

import (
	"fmt"

	"golang.org/x/sys/unix"
)

// FileID implements env.FileIdentifier. Inode numbers are reused, but a copy can't keep the time of
// the inode's last change.
func (disk) FileID(name string) string {
	var stat unix.Stat_t
	if err := unix.Stat(name, &stat); err != nil {
		return ""
	}
	return fmt.Sprintf("%d:%d.%09d", stat.Ino, stat.Ctim.Sec, stat.Ctim.Nsec)
}
