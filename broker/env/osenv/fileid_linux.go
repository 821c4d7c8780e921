package osenv

import (
	"fmt"

	"golang.org/x/sys/unix"
)

// FileID implements env.FileIdentifier. The ID consists of the inode number and the inode's change
// time (ctime). Inode numbers alone are not enough because they are reused, but a copy cannot
// preserve the ctime.
func (disk) FileID(name string) string {
	var stat unix.Stat_t
	if err := unix.Stat(name, &stat); err != nil {
		return ""
	}
	return fmt.Sprintf("%d:%d.%09d", stat.Ino, stat.Ctim.Sec, stat.Ctim.Nsec)
}

// FileOrigin implements env.FileOriginator. The ID consists of the inode number and the inode's creation
// time. File systems without the latter, such as NFS, may not keep the former either.
func (disk) FileOrigin(name string) string {
	var stat unix.Statx_t
	const wanted = unix.STATX_INO | unix.STATX_BTIME
	if err := unix.Statx(unix.AT_FDCWD, name, 0, wanted, &stat); err != nil || stat.Mask&wanted != wanted {
		return ""
	}
	return fmt.Sprintf("%d:%d.%09d", stat.Ino, stat.Btime.Sec, stat.Btime.Nsec)
}
