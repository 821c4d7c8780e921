package osenv

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"time"
)

const (
	// runtimePrefix is followed by a key, a dot and a user ID, because users can't replace each other's
	// files. /dev/shm is in memory, and is writable for every user and in containers with a read-only root.
	runtimePrefix = "/dev/shm/odradek-"
	// runtimeFlags keep another user's link or pipe from redirecting or blocking an access.
	runtimeFlags    = syscall.O_NOFOLLOW | syscall.O_NONBLOCK
	runtimeBytesMax = 64
)

func runtimeFile(key string) string { return runtimePrefix + key + "." + strconv.Itoa(os.Geteuid()) }

// newestRuntimeFile returns the file of the user who has set a key last, or "".
func newestRuntimeFile(key string) (newest string) {
	names, _ := filepath.Glob(runtimePrefix + key + ".*") // a key has no special characters
	var written time.Time
	for _, name := range names {
		if info, err := os.Lstat(name); err == nil && info.ModTime().After(written) {
			newest, written = name, info.ModTime()
		}
	}
	return newest
}

// RuntimeValue implements env.RuntimeStore.
func (disk) RuntimeValue(key string) string {
	f, err := os.OpenFile(newestRuntimeFile(key), os.O_RDONLY|runtimeFlags, 0)
	if err != nil {
		return ""
	}
	defer f.Close()
	value, err := io.ReadAll(io.NewSectionReader(f, 0, runtimeBytesMax))
	if err != nil {
		return ""
	}
	return string(value)
}

// SetRuntimeValue implements env.RuntimeStore.
func (disk) SetRuntimeValue(key, value string) (err error) {
	if value != "" {
		if err = overwrite(runtimeFile(key), value); err == nil {
			return nil
		}
	}
	if removal := os.Remove(runtimeFile(key)); !os.IsNotExist(removal) {
		err = errors.Join(err, removal)
	}
	return err
}

// overwrite replaces the content of a file without emptying it first, because the process may be killed
// in between. The file is readable by all, because the next process may run as another user.
func overwrite(name, content string) error {
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|runtimeFlags, 0o644)
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = f.WriteAt([]byte(content), 0)
	return errors.Join(err, f.Truncate(int64(len(content))), f.Chmod(0o644))
}
