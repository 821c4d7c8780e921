package env

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"path"
)

func isNotExist(err error) bool { return errors.Is(err, fs.ErrNotExist) }

// ErrTooLarge means that a file exceeds the size limit passed to ReadFile.
var ErrTooLarge = errors.New("larger than the limit")

// ReadFile returns the contents of a file. It returns ErrTooLarge for a file of more than limit
// bytes, so that a corrupt size cannot exhaust memory.
func ReadFile(d Disk, name string, limit int64) ([]byte, error) {
	f, err := d.Open(name, 0)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return nil, err
	}
	if size > limit {
		return nil, fmt.Errorf("%s: %d bytes: %w of %d", name, size, ErrTooLarge, limit)
	}
	content := make([]byte, size)
	if n, err := f.ReadAt(content, 0); n < len(content) && err != nil && err != io.EOF {
		return nil, err
	} else {
		content = content[:n]
	}
	return content, nil
}

// WriteFileAtomic replaces the file with content, so that a crash at any point leaves either the
// old or the new content intact. It writes and syncs a temporary file in the same directory,
// renames it, and syncs the directory.
func WriteFileAtomic(d Disk, name string, content []byte) error {
	temporary := name + ".tmp"
	f, err := d.Open(temporary, os.O_CREATE|os.O_TRUNC)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(content, 0)
	if err == nil {
		err = f.Sync()
	}
	if closeErr := f.Close(); err == nil {
		err = closeErr
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", temporary, err)
	}
	if err := d.Rename(temporary, name); err != nil {
		return err
	}
	return d.SyncDir(path.Dir(name))
}

// SyncParent makes the entry of a data directory in its parent durable. It skips a parent that the
// process may not read, and so can't sync. Such a parent belongs to an administrator, who has
// created the entry.
func SyncParent(d Disk, dir string) error {
	if err := d.SyncDir(path.Dir(dir)); !errors.Is(err, fs.ErrPermission) {
		return err
	}
	return nil
}

// Copy writes length bytes of f, starting at offset, to w through a buffer, and returns the number
// of bytes written. It is the fallback for files that are not a Sender. It returns
// io.ErrUnexpectedEOF if the file is too short.
func Copy(w io.Writer, f io.ReaderAt, offset, length int64) (int64, error) {
	n, err := io.Copy(w, io.NewSectionReader(f, offset, length))
	if err == nil && n < length {
		err = io.ErrUnexpectedEOF
	}
	return n, err
}

// SendFile writes length bytes of f, starting at offset, to conn, without copying if f is a Sender.
func SendFile(conn net.Conn, f File, offset, length int64) (int64, error) {
	if sender, ok := f.(Sender); ok {
		return sender.SendTo(conn, offset, length)
	}
	return Copy(conn, f, offset, length)
}
