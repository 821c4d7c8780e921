package tiertest

import (
	"context"
	"io"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"odradek/broker/base/testutil"
	"odradek/broker/tier/store"
)

// Store is a store in memory whose requests can be intercepted.
type Store struct {
	store.Memory
	hook atomic.Pointer[Hook]
}

// Hook is called before a "put", "copy", "get" or "delete" of a key. Its error fails the request.
type Hook func(operation, key string) error

// Intercept replaces the store's hook. nil removes it.
func (s *Store) Intercept(hook Hook) { s.hook.Store(&hook) }

func (s *Store) before(operation, key string) error {
	if hook := s.hook.Load(); hook != nil && *hook != nil {
		return (*hook)(operation, key)
	}
	return nil
}

// Put implements store.Store.
func (s *Store) Put(ctx context.Context, key string, body io.Reader, size int64) error {
	if err := s.before("put", key); err != nil {
		return err
	}
	return s.Memory.Put(ctx, key, body, size)
}

// Copy implements store.Store.
func (s *Store) Copy(ctx context.Context, from, to string) error {
	if err := s.before("copy", to); err != nil {
		return err
	}
	return s.Memory.Copy(ctx, from, to)
}

// Get implements store.Store.
func (s *Store) Get(ctx context.Context, key string, offset, length int64) (io.ReadCloser, error) {
	if err := s.before("get", key); err != nil {
		return nil, err
	}
	return s.Memory.Get(ctx, key, offset, length)
}

// Delete implements store.Store.
func (s *Store) Delete(ctx context.Context, key string) error {
	if err := s.before("delete", key); err != nil {
		return err
	}
	return s.Memory.Delete(ctx, key)
}

// Keys returns the sorted keys below prefix that end with suffix.
func Keys(t *testing.T, s store.Store, prefix, suffix string) []string {
	t.Helper()
	sizes, err := store.Sizes(t.Context(), s, prefix)
	testutil.Must(t, err)
	return slices.DeleteFunc(slices.Sorted(maps.Keys(sizes)), func(key string) bool { return !strings.HasSuffix(key, suffix) })
}

// Edit replaces the content of an object.
func Edit(t *testing.T, s store.Store, key string, edit func([]byte) []byte) {
	t.Helper()
	content, err := store.GetBytes(t.Context(), s, key, 1<<30)
	testutil.Must(t, err)
	testutil.Must(t, store.PutBytes(t.Context(), s, key, edit(content)))
}

// Load returns a store with the files below dir.
func Load(t *testing.T, dir string) *Store {
	t.Helper()
	s, files := &Store{}, os.DirFS(dir)
	testutil.Must(t, fs.WalkDir(files, ".", func(key string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := fs.ReadFile(files, key)
		if err != nil {
			return err
		}
		return store.PutBytes(t.Context(), s, key, content)
	}))
	return s
}
