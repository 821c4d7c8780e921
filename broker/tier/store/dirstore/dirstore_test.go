package dirstore

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"odradek/broker/base/testutil"
	"odradek/broker/tier/store"
	"odradek/broker/tier/store/storetest"
)

func always(context.Context) bool { return true }
func never(context.Context) bool  { return false }

// newStore returns a store with the object a/b/c.
func newStore(t *testing.T) *Store {
	s := New(filepath.Join(t.TempDir(), "new", "store"), always)
	testutil.Must(t, store.PutBytes(t.Context(), s, "a/b/c", []byte("content")))
	return s
}

func names(t *testing.T, dir ...string) (names []string) {
	entries, err := os.ReadDir(filepath.Join(dir...))
	testutil.Must(t, err)
	for _, entry := range entries {
		names = append(names, entry.Name())
	}
	return names
}

// callAll calls every method with a key, and returns the errors by method.
func callAll(ctx context.Context, s store.Store, key string) map[string]error {
	second := func(_ any, err error) error { return err }
	return map[string]error{
		"Get":       second(store.GetBytes(ctx, s, key, 100)),
		"Put":       store.PutBytes(ctx, s, key, []byte("x")),
		"Copy from": s.Copy(ctx, key, "copy"),
		"Copy to":   s.Copy(ctx, "a/b/c", key),
		"Delete":    s.Delete(ctx, key),
		"List":      second(store.Sizes(ctx, s, key+"/")),
		"Prefixes":  second(s.Prefixes(ctx, key+"/")),
	}
}

func TestConforms(t *testing.T) {
	storetest.Run(t, func(t *testing.T) store.Store { return New(t.TempDir(), always) })
}

func TestMissingOrEmptyRootIsAnError(t *testing.T) {
	unmounted, removed := newStore(t), newStore(t)
	testutil.Must(t, errors.Join(os.RemoveAll(unmounted.dir), os.Mkdir(unmounted.dir, 0o700), os.RemoveAll(removed.dir)))
	for name, s := range map[string]*Store{
		"missing":         New(filepath.Join(t.TempDir(), "missing"), nil),
		"empty":           New(t.TempDir(), never),
		"unmounted later": unmounted,
		"removed later":   removed,
	} {
		for call, err := range callAll(t.Context(), s, "a/b/c") {
			if !errors.Is(err, ErrNoStore) || errors.Is(err, store.ErrNotFound) {
				t.Errorf("%s root: %s returned error %v, want ErrNoStore", name, call, err)
			}
		}
		if entries, _ := os.ReadDir(s.dir); len(entries) > 0 {
			t.Errorf("%s root: %v was created, want nothing", name, entries)
		}
	}
}

func TestStoreWorksAgainWhenItsRootReturns(t *testing.T) {
	s := newStore(t)
	testutil.Must(t, os.Rename(s.dir, s.dir+".away"))
	if _, err := s.Prefixes(t.Context(), ""); err == nil {
		t.Error("Prefixes succeeded without the root, want an error")
	}
	testutil.Must(t, os.Rename(s.dir+".away", s.dir))
	_, err := store.GetBytes(t.Context(), s, "a/b/c", 100)
	testutil.Must(t, err)
}

func TestNodesCreateOneStoreConcurrently(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "new", "store")
	nodes := []string{"1", "2", "3", "4"}
	var group errgroup.Group
	for _, node := range nodes {
		group.Go(func() error { return store.PutBytes(t.Context(), New(dir, always), "a/"+node, nil) })
	}
	testutil.Must(t, group.Wait())
	if got := names(t, dir, "a"); !slices.Equal(got, nodes) {
		t.Errorf("the store has %q, want %q", got, nodes)
	}
}

func TestKeysCannotEscapeTheRoot(t *testing.T) {
	s := newStore(t)
	outside := filepath.Join(filepath.Dir(s.dir), "outside")
	testutil.Must(t, os.WriteFile(outside, []byte("private"), 0o600))
	testutil.Must(t, os.Symlink(filepath.Dir(s.dir), filepath.Join(s.dir, "link")))
	for _, key := range []string{"../outside", "a/../../outside", outside, `..\outside`, "link/outside", "", ".", "a//b", staging + "/x"} {
		for call, err := range callAll(t.Context(), s, key) {
			if err == nil || errors.Is(err, store.ErrNotFound) {
				t.Errorf("%s with key %q returned error %v, want the key to be rejected", call, key, err)
			}
		}
	}
	if got, err := os.ReadFile(outside); string(got) != "private" {
		t.Errorf("the file outside the store has %q (error %v), want it unchanged", got, err)
	}
}

func TestDeleteRemovesEmptyDirectoriesButNotTheStore(t *testing.T) {
	s := newStore(t)
	testutil.Must(t, os.Remove(filepath.Join(s.dir, staging))) // as in a copy of a bucket
	for _, notAnObject := range []string{"a/b", "a/b/c/d"} {
		testutil.Must(t, s.Delete(t.Context(), notAnObject))
		if got := names(t, s.dir, "a", "b"); len(got) != 1 {
			t.Fatalf("after deleting %s, a/b has %q, want c", notAnObject, got)
		}
	}
	testutil.Must(t, s.Delete(t.Context(), "a/b/c"))
	if got := names(t, s.dir); !slices.Equal(got, []string{staging}) {
		t.Errorf("the root has %q, want only %s", got, staging)
	}
}

func TestPutSurvivesRemovalOfItsDirectory(t *testing.T) {
	s := newStore(t)
	root, err := os.OpenRoot(s.dir)
	testutil.Must(t, err)
	defer root.Close()
	removals := 3
	testutil.Must(t, publish(root, "x/y/z", func() error {
		if removals--; removals >= 0 {
			testutil.Must(t, root.RemoveAll("x"))
		}
		return root.Rename("a/b/c", "x/y/z")
	}))
	_, err = store.GetBytes(t.Context(), s, "x/y/z", 100)
	testutil.Must(t, err)
}

func TestOnlyStaleStagedFilesAreRemoved(t *testing.T) {
	dir := newStore(t).dir
	for name, age := range map[string]time.Duration{"crashed": 2 * staleAge, "uploading": staleAge / 2} {
		file := filepath.Join(dir, staging, name)
		testutil.Must(t, errors.Join(os.WriteFile(file, nil, 0o600), os.Chtimes(file, time.Time{}, time.Now().Add(-age))))
	}
	if err := New(dir, nil).Put(t.Context(), "short", io.MultiReader(), 1); err == nil {
		t.Error("Put of a short body succeeded, want an error")
	}
	if got := names(t, dir, staging); !slices.Equal(got, []string{"uploading"}) {
		t.Errorf("the staged files are %q, want only uploading", got)
	}
}

func TestCopyLinksOrElseWrites(t *testing.T) {
	s := newStore(t)
	// The second link fails because the name exists, as it would on a file system without links.
	for _, wantLink := range []bool{true, false} {
		testutil.Must(t, s.Copy(t.Context(), "a/b/c", "copy"))
		source, _ := os.Stat(filepath.Join(s.dir, "a/b/c"))
		copied, _ := os.Stat(filepath.Join(s.dir, "copy"))
		got, err := store.GetBytes(t.Context(), s, "copy", 100)
		if isLink := os.SameFile(source, copied); isLink != wantLink || string(got) != "content" {
			t.Errorf("the copy has %q (error %v) and link=%t, want the content and link=%t", got, err, isLink, wantLink)
		}
	}
}

func TestCallsReturnWhileTheRootHangs(t *testing.T) {
	resume := make(chan struct{})
	defer close(resume)
	hanging := New(t.TempDir(), func(context.Context) bool { <-resume; return false })
	for call, err := range callAll(t.Context(), store.WithTimeout(hanging, 5*time.Millisecond), "key") {
		if !errors.Is(err, store.ErrTimeout) {
			t.Errorf("%s returned error %v, want ErrTimeout", call, err)
		}
	}
}

func TestUnreadBodiesReleaseTheirSlots(t *testing.T) {
	s := newStore(t)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	closed, err := s.Get(t.Context(), "a/b/c", 0, -1)
	testutil.Must(t, err)
	_, err = s.Get(ctx, "a/b/c", 0, -1)
	testutil.Must(t, errors.Join(err, closed.Close()))
	cancel()
	testutil.Eventually(t, "the operations to end", func() bool { return len(s.slots) == 0 })
}
