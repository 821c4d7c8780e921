package main

import (
	"errors"
	"os"
	"runtime"

	"golang.org/x/sys/unix"
)

// syncFile makes the same system calls as a sync of odradek.
func syncFile(f *os.File) error {
	fd := int(f.Fd())
	err := unix.SyncFileRange(fd, 0, 0, unix.SYNC_FILE_RANGE_WRITE)
	runtime.Gosched()
	return errors.Join(err, unix.Fdatasync(fd))
}
