package dirstore

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"runtime"
	"syscall"
	"time"

	"odradek/broker/tier/store"
)

const (
	// staleAge is the time without a write after which a staged file counts as left behind by a
	// crash. If its upload is alive after all, that upload fails.
	staleAge = time.Hour
	// publishAttemptsMax limits how often a directory is created again after a concurrent Delete
	// has removed it.
	publishAttemptsMax = 100
)

// Put implements store.Store.
func (s *Store) Put(ctx context.Context, key string, source io.Reader, size int64) error {
	if err := checkKey(key); err != nil {
		return err
	}
	body := store.NewBody(source, size)
	err := s.do(ctx, func(root *os.Root) error { return s.write(ctx, root, key, body) })
	return cmp.Or(body.Release(), err)
}

// write stages and syncs a file, and then renames it to key.
func (s *Store) write(ctx context.Context, root *os.Root, key string, body io.Reader) (err error) {
	if err := root.Mkdir(staging, dirMode); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	staged := path.Join(staging, rand.Text())
	file, err := root.OpenFile(staged, os.O_WRONLY|os.O_CREATE|os.O_EXCL, fileMode)
	if err != nil {
		return err
	}
	defer func() {
		if err != nil {
			root.Remove(staged) // sweep removes it if this fails
		}
	}()
	s.sweep(root, file)
	if err = transfer(file, body); err == nil {
		err = file.Sync()
	}
	if err := cmp.Or(err, file.Close(), ctx.Err()); err != nil {
		return err
	}
	return publish(root, key, func() error { return root.Rename(staged, key) })
}

// sweep removes the staged files that crashed processes have left behind, at most once per staleAge.
// It compares their times with that of a new file, because the file server has its own clock.
// Failures are left to the next sweep.
func (s *Store) sweep(root *os.Root, fresh *os.File) {
	last, now := s.sweptAt.Load(), time.Now()
	if now.Sub(time.Unix(last, 0)) < staleAge || !s.sweptAt.CompareAndSwap(last, now.Unix()) {
		return
	}
	reference, err := fresh.Stat()
	if err != nil {
		return
	}
	files, _ := readDir(root, staging)
	for _, file := range files {
		if reference.ModTime().Sub(file.ModTime()) > staleAge {
			root.Remove(path.Join(staging, file.Name()))
		}
	}
}

// publish creates the directories of key, calls link to give a complete file that name, and makes
// the name durable.
func publish(root *os.Root, key string, link func() error) (err error) {
	for range publishAttemptsMax {
		// MkdirAll reports ErrExist if a directory that it found is removed before it can open it.
		if err = root.MkdirAll(path.Dir(key), dirMode); errors.Is(err, fs.ErrExist) {
			continue
		} else if err == nil {
			err = link()
		}
		if !errors.Is(err, fs.ErrNotExist) {
			break
		}
	}
	// All ancestors are synced, because another writer may have created one and not synced it yet.
	for dir := key; err == nil && dir != "."; {
		dir = path.Dir(dir)
		err = syncDir(root.Open(dir))
	}
	return err
}

// syncDir syncs and closes a directory, given the results of opening it. Windows and some network
// file systems can't sync directories.
func syncDir(dir *os.File, err error) error {
	if err != nil {
		return err
	}
	defer dir.Close()
	if err := dir.Sync(); runtime.GOOS != "windows" && !errors.Is(err, syscall.EINVAL) && !errors.Is(err, errors.ErrUnsupported) {
		return err
	}
	return nil
}

// Copy implements store.Store. Objects are immutable, so the copy is a hard link if possible.
func (s *Store) Copy(ctx context.Context, from, to string) error {
	if err := cmp.Or(checkKey(from), checkKey(to)); err != nil {
		return err
	}
	return s.do(ctx, func(root *os.Root) error {
		file, size, err := openObject(root, from)
		if err != nil {
			return err
		}
		defer file.Close()
		if publish(root, to, func() error { return root.Link(from, to) }) == nil {
			return nil
		}
		body := store.NewBody(file, size)
		defer context.AfterFunc(ctx, func() { body.Release() })()
		return s.write(ctx, root, to, body)
	})
}

// Delete implements store.Store. It also removes the directories that become empty.
func (s *Store) Delete(ctx context.Context, key string) error {
	if err := checkKey(key); err != nil {
		return err
	}
	return s.do(ctx, func(root *os.Root) error {
		if isDir(root, key) {
			return nil
		}
		// A copy of a bucket has no staging directory yet, and must not become empty. An error is
		// ignored, so that objects can be deleted from a full disk.
		root.Mkdir(staging, dirMode)
		if err := root.Remove(key); err != nil && !isAbsent(err) {
			return err
		}
		// Removing a directory fails unless it is empty, so no concurrent Put loses its object.
		dir := path.Dir(key)
		for dir != "." && isDir(root, dir) && root.Remove(dir) == nil {
			dir = path.Dir(dir)
		}
		return nil
	})
}

func isDir(root *os.Root, name string) bool {
	info, err := root.Lstat(name)
	return err == nil && info.IsDir()
}
