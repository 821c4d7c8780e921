// Package dirstore implements an object store in a directory, for file:// URLs. Each object is a
// file whose path is its key. Any number of processes may share the directory, also over a network
// file system.
//
// A root that is missing or empty looks like a file system that is not mounted. Treating it as an
// empty store would report existing objects as absent, and put new ones on the wrong disk. Every
// operation therefore fails with [ErrNoStore], unless the store's owner allows a new store to be
// created. A store is never empty, because its staging directory is never removed.
package dirstore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
)

// ErrNoStore means that the root directory is missing or empty.
var ErrNoStore = errors.New("the directory is missing or empty")

const (
	// staging is the directory in the root that holds the files of uploads in progress.
	staging = ".incomplete"

	// The group may write unless the umask forbids it, so that several users can share a store.
	dirMode  = 0o770
	fileMode = 0o660

	// operationsMax limits the operations in progress, and so the threads that a hanging file
	// system can block.
	operationsMax = 256
	bufferBytes   = 256 << 10
)

// Store is a store.Store in a directory.
type Store struct {
	dir       string
	mayCreate func(context.Context) bool
	existed   atomic.Bool   // the root has been a store during the life of this process
	slots     chan struct{} // one element per operation in progress
	sweptAt   atomic.Int64  // when staging was last swept, in Unix seconds
}

// New returns the store in dir, without accessing it. If an operation finds dir missing or empty, it
// calls mayCreate, which reports whether no objects are expected there. The store is then created,
// but never again once it has existed. mayCreate may be nil.
func New(dir string, mayCreate func(context.Context) bool) *Store {
	return &Store{dir: dir, mayCreate: mayCreate, slots: make(chan struct{}, operationsMax)}
}

// start runs an operation on the root in a new goroutine, because system calls on a network file
// system can't be interrupted. The channel receives its result.
func (s *Store) start(ctx context.Context, operation func(*os.Root) error) <-chan error {
	done := make(chan error, 1)
	if ctx.Err() != nil {
		done <- ctx.Err()
		return done
	}
	select {
	case s.slots <- struct{}{}:
	case <-ctx.Done():
		done <- ctx.Err()
		return done
	}
	go func() {
		defer func() { <-s.slots }()
		root, err := s.openRoot(ctx)
		if err == nil {
			err = operation(root)
			root.Close()
		}
		if err != nil {
			err = fmt.Errorf("%s: %w", s.dir, err)
		}
		done <- err
	}()
	return done
}

// do runs an operation and waits for it, or until ctx is done. After an error, the operation may
// still be running, so the caller must not read what it writes.
func (s *Store) do(ctx context.Context, operation func(*os.Root) error) error {
	select {
	case err := <-s.start(ctx, operation):
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// openRoot opens the root for one operation. Paths that are resolved through it can't lead outside
// the store, or into the mount point if the file system is unmounted meanwhile.
func (s *Store) openRoot(ctx context.Context) (*os.Root, error) {
	existed := s.existed.Load()
	root, err := openPopulated(s.dir)
	if errors.Is(err, ErrNoStore) && !existed && s.mayCreate != nil && s.mayCreate(ctx) {
		if err := create(s.dir); err != nil {
			return nil, fmt.Errorf("create the store: %w", err)
		}
		root, err = openPopulated(s.dir)
	}
	if errors.Is(err, ErrNoStore) {
		return nil, fmt.Errorf("%w: check the store's URL, and that its file system is mounted", err)
	}
	if err == nil {
		s.existed.Store(true)
	}
	return root, err
}

// openPopulated opens a directory that has at least one entry. Any entry will do, so that a copy of
// a bucket is a valid store.
func openPopulated(dir string) (*os.Root, error) {
	root, err := os.OpenRoot(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, ErrNoStore
	} else if err != nil {
		return nil, err
	}
	list, err := root.Open(".")
	if err == nil {
		_, err = list.Readdirnames(1)
		list.Close()
	}
	if err == nil {
		return root, nil
	}
	root.Close()
	if err == io.EOF || errors.Is(err, fs.ErrNotExist) {
		return nil, ErrNoStore
	}
	return nil, err
}

// create durably creates a store and its missing parents. Several nodes may do so concurrently.
func create(dir string) error {
	if err := os.MkdirAll(filepath.Join(dir, staging), dirMode); err != nil {
		return err
	}
	for ; ; dir = filepath.Dir(dir) {
		// An ancestor that can't be read or synced, such as a read-only root, was not created here.
		err := syncDir(os.Open(dir))
		if errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.EROFS) {
			return nil
		}
		if err != nil || dir == filepath.Dir(dir) {
			return err
		}
	}
}

// checkKey rejects keys that would not map to a file of their own below the root.
func checkKey(key string) error {
	first, _, _ := strings.Cut(key, "/")
	if !fs.ValidPath(key) || key == "." || first == staging || strings.Contains(key, `\`) {
		return fmt.Errorf("invalid object key %q", key)
	}
	return nil
}

// isAbsent reports whether an error means that a path below the root does not exist.
func isAbsent(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR)
}
