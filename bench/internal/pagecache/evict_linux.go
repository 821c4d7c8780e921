package pagecache

import (
	"os"

	"golang.org/x/sys/unix"
)

// Evict removes a file from the page cache. It syncs first, because dirty pages would stay.
func Evict(name string) error {
	file, err := os.Open(name)
	if err != nil {
		return err
	}
	defer file.Close()
	if err := file.Sync(); err != nil {
		return err
	}
	return unix.Fadvise(int(file.Fd()), 0, 0, unix.FADV_DONTNEED)
}
