// Package storetest checks an implementation of store.Store against the promises of that interface.
package storetest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"golang.org/x/sync/errgroup"

	"odradek/broker/base/testutil"
	"odradek/broker/tier/store"
)

// Run runs the checks as parallel subtests. open returns a new, empty store.
func Run(t *testing.T, open func(t *testing.T) store.Store) {
	for name, check := range map[string]func(*testing.T, store.Store){
		"ObjectsOfAllSizesAreReadBack":       objectsAreReadBack,
		"GetReturnsRanges":                   getReturnsRanges,
		"MissingObjectIsNotFound":            missingObjectIsNotFound,
		"PutReadsOnlySizeBytes":              putReadsOnlySizeBytes,
		"FailedBodyLeavesNoObject":           failedBodyLeavesNoObject,
		"ObjectIsInvisibleDuringPut":         objectIsInvisibleDuringPut,
		"CopyOutlivesItsSource":              copyOutlivesItsSource,
		"DeleteRemovesOneObject":             deleteRemovesOneObject,
		"ListingsFollowPathElements":         listingsFollowPathElements,
		"KeysMayHaveSpecialCharacters":       keysMayHaveSpecialCharacters,
		"CallsFailWhenContextIsDone":         callsFailWhenContextIsDone,
		"CancelledListIsNotSilentlyCutShort": cancelledListIsNotCutShort,
		"ConcurrentCallsShareDirectories":    concurrentCallsShareDirectories,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			check(t, open(t))
		})
	}
}

// content returns reproducible bytes without a period, so that a wrong position is noticed.
func content(size int) []byte {
	data := make([]byte, size)
	rand.NewChaCha8([32]byte{byte(size)}).Read(data)
	return data
}

// put stores objects whose content is their key.
func put(t *testing.T, s store.Store, keys ...string) {
	t.Helper()
	for _, key := range keys {
		testutil.Must(t, store.PutBytes(t.Context(), s, key, []byte(key)))
	}
}

func get(ctx context.Context, s store.Store, key string, offset, length int64) ([]byte, error) {
	body, err := s.Get(ctx, key, offset, length)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	return io.ReadAll(body)
}

func expectContent(t *testing.T, s store.Store, key string, want []byte) {
	t.Helper()
	if got, err := get(t.Context(), s, key, 0, -1); err != nil || !bytes.Equal(got, want) {
		t.Errorf("Get(%q) returned %d bytes and error %v, want the %d bytes that were stored", key, len(got), err, len(want))
	}
}

func expectAbsent(t *testing.T, s store.Store, key string) {
	t.Helper()
	if got, err := get(t.Context(), s, key, 0, -1); !errors.Is(err, store.ErrNotFound) {
		t.Errorf("Get(%q) returned %d bytes and error %v, want ErrNotFound", key, len(got), err)
	}
}

// expectListed waits until List yields exactly the given objects of put, because it may be stale.
func expectListed(t *testing.T, s store.Store, prefix string, keys ...string) {
	t.Helper()
	var want []store.Object
	for _, key := range slices.Sorted(slices.Values(keys)) {
		want = append(want, store.Object{Key: key, Size: int64(len(key))})
	}
	testutil.Retry(t, "a current listing", func() error {
		var got []store.Object
		for object, err := range s.List(t.Context(), prefix) {
			testutil.Must(t, err)
			got = append(got, object)
		}
		slices.SortFunc(got, func(a, b store.Object) int { return strings.Compare(a.Key, b.Key) })
		if !slices.Equal(got, want) {
			return fmt.Errorf("List(%q) = %v, want %v", prefix, got, want)
		}
		return nil
	})
}

func objectsAreReadBack(t *testing.T, s store.Store) {
	for _, size := range []int{0, 1, 64 << 10, 1<<20 + 1} {
		key, data := fmt.Sprintf("a/b/%d.log", size), content(size)
		// This reader can't seek, and returns io.EOF together with its last bytes.
		testutil.Must(t, s.Put(t.Context(), key, iotest.DataErrReader(bytes.NewReader(data)), int64(size)))
		expectContent(t, s, key, data)
	}
}

func getReturnsRanges(t *testing.T, s store.Store) {
	const size = 600_000
	data := content(size)
	testutil.Must(t, store.PutBytes(t.Context(), s, "object", data))
	for _, c := range []struct{ offset, length, from, to int64 }{
		{0, 1, 0, 1}, {0, size, 0, size}, {0, size + 1, 0, size}, {0, 0, 0, 0}, {7, 0, 7, 7}, {1, -1, 1, size}, {1000, 300_000, 1000, 301_000},
		{size - 1, 1, size - 1, size}, {size - 5, 100, size - 5, size}, {size, 1, 0, 0}, {size, -1, 0, 0}, {size + 9, 5, 0, 0},
	} {
		if got, err := get(t.Context(), s, "object", c.offset, c.length); err != nil || !bytes.Equal(got, data[c.from:c.to]) {
			t.Errorf("Get(offset %d, length %d) returned %d bytes and error %v, want the bytes from %d to %d", c.offset, c.length, len(got), err, c.from, c.to)
		}
	}
	unread, err := s.Get(t.Context(), "object", 0, -1)
	testutil.Must(t, err)
	testutil.Must(t, unread.Close())
}

func missingObjectIsNotFound(t *testing.T, s store.Store) {
	expectAbsent(t, s, "a/b/c")
	put(t, s, "a/b/c")
	for _, key := range []string{"x", "a/b/d", "a/b/cc", "a/b/c/d"} {
		expectAbsent(t, s, key)
	}
	if _, err := get(t.Context(), s, "a/b/d", 10, 10); !errors.Is(err, store.ErrNotFound) {
		t.Errorf("Get of a range of a missing object returned error %v, want ErrNotFound", err)
	}
}

func putReadsOnlySizeBytes(t *testing.T, s store.Store) {
	body := strings.NewReader("0123456789")
	for _, want := range []string{"0123", "456"} {
		testutil.Must(t, s.Put(t.Context(), want, body, int64(len(want))))
		expectContent(t, s, want, []byte(want))
	}
}

func failedBodyLeavesNoObject(t *testing.T, s store.Store) {
	const size = 300_000
	broken := errors.New("broken body")
	for _, available := range []int{0, size / 2, size - 1} {
		for end, want := range map[error]error{broken: broken, io.EOF: nil} {
			key := fmt.Sprintf("a/%d-%t", available, end == broken)
			err := s.Put(t.Context(), key, io.MultiReader(bytes.NewReader(content(available)), iotest.ErrReader(end)), size)
			if err == nil || want != nil && !errors.Is(err, want) {
				t.Errorf("Put of a body that ends with %q after %d of %d bytes returned error %v, want the body's failure", end, available, size, err)
			}
			expectAbsent(t, s, key)
		}
	}
	expectListed(t, s, "")
}

func objectIsInvisibleDuringPut(t *testing.T, s store.Store) {
	data := content(1 << 20)
	reader, writer := io.Pipe()
	defer writer.Close()
	done := make(chan error, 1)
	go func() {
		err := s.Put(t.Context(), "a/object", reader, int64(len(data)))
		reader.CloseWithError(err)
		done <- err
	}()
	_, err := writer.Write(data[:len(data)-1])
	testutil.Must(t, err)
	expectAbsent(t, s, "a/object")
	expectListed(t, s, "")
	_, err = writer.Write(data[len(data)-1:])
	testutil.Must(t, errors.Join(err, <-done))
	expectContent(t, s, "a/object", data)
}

func copyOutlivesItsSource(t *testing.T, s store.Store) {
	data := content(300_000)
	testutil.Must(t, store.PutBytes(t.Context(), s, "a/source", data))
	testutil.Must(t, s.Copy(t.Context(), "a/source", "b/c/copy"))
	expectContent(t, s, "a/source", data)
	testutil.Must(t, s.Delete(t.Context(), "a/source"))
	expectContent(t, s, "b/c/copy", data)
	if s.Copy(t.Context(), "a/source", "b/other") == nil {
		t.Error("Copy of a missing object succeeded, want an error")
	}
	expectAbsent(t, s, "b/other")
}

func deleteRemovesOneObject(t *testing.T, s store.Store) {
	put(t, s, "a/b/1", "a/b/10", "a/c/1")
	for _, key := range []string{"a/b/1", "a/b/1", "a/c/1", "never/written"} {
		testutil.Must(t, s.Delete(t.Context(), key))
		expectAbsent(t, s, key)
	}
	expectListed(t, s, "", "a/b/10")
	testutil.Must(t, s.Delete(t.Context(), "a/b/10"))
	expectListed(t, s, "")
}

func listingsFollowPathElements(t *testing.T, s store.Store) {
	keys := []string{"a/1/x", "a/1/y", "a/1-/x", "a/10/deep/x", "a/2/x", "a/leaf", "ab/x", "top"}
	put(t, s, keys...)
	expectListed(t, s, "", keys...)
	expectListed(t, s, "a/", keys[:6]...)
	expectListed(t, s, "a/1/", keys[:2]...)
	expectListed(t, s, "top/")
	expectListed(t, s, "none/")
	for prefix, want := range map[string][]string{"": {"a", "ab"}, "a/": {"1", "1-", "10", "2"}, "a/1/": nil, "none/": nil} {
		if got, err := s.Prefixes(t.Context(), prefix); err != nil || !slices.Equal(got, want) {
			t.Errorf("Prefixes(%q) = %q, %v; want %q", prefix, got, err, want)
		}
	}
	for range s.List(t.Context(), "") {
		break // the runtime panics if the iterator continues
	}
}

func keysMayHaveSpecialCharacters(t *testing.T, s store.Store) {
	keys := []string{"-Ab_9/0.log", "a b/c+d", "e=f&g/50%", "ü/é"}
	put(t, s, keys...)
	for _, key := range keys {
		expectContent(t, s, key, []byte(key))
	}
	expectListed(t, s, "", keys...)
	expectListed(t, s, "a b/", "a b/c+d")
}

func callsFailWhenContextIsDone(t *testing.T, s store.Store) {
	put(t, s, "a/object")
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	second := func(_ any, err error) error { return err }
	results := map[string]error{
		"Put":      store.PutBytes(ctx, s, "a/new", []byte("x")),
		"Get":      second(get(ctx, s, "a/missing", 0, -1)),
		"Copy":     s.Copy(ctx, "a/object", "a/copy"),
		"Delete":   s.Delete(ctx, "a/object"),
		"List":     second(store.Sizes(ctx, s, "a/")),
		"Prefixes": second(s.Prefixes(ctx, "")),
	}
	for _, call := range slices.Sorted(maps.Keys(results)) {
		if err := results[call]; !errors.Is(err, context.Canceled) {
			t.Errorf("%s with a cancelled context returned error %v, want context.Canceled", call, err)
		}
	}
}

func cancelledListIsNotCutShort(t *testing.T, s store.Store) {
	put(t, s, "a/1", "b/1", "c/1")
	expectListed(t, s, "", "a/1", "b/1", "c/1")
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var objects int
	var failure error
	for _, err := range s.List(ctx, "") {
		if failure != nil {
			t.Fatalf("List continued after the error %v", failure)
		}
		if failure = err; err == nil {
			objects++
		}
		cancel()
	}
	if objects < 3 && failure == nil {
		t.Errorf("List yielded %d of 3 objects and no error", objects)
	}
}

// concurrentCallsShareDirectories makes one prefix become empty and non-empty repeatedly.
func concurrentCallsShareDirectories(t *testing.T, s store.Store) {
	var group errgroup.Group
	for worker := range 4 {
		group.Go(func() error {
			for round := range 15 {
				key := fmt.Sprintf("a/b/c/%d-%d", worker, round)
				if err := store.PutBytes(t.Context(), s, key, []byte(key)); err != nil {
					return err
				}
				if got, err := get(t.Context(), s, key, 0, -1); err != nil || string(got) != key {
					return fmt.Errorf("Get(%q) = %q, %v; want the key", key, got, err)
				}
				_, err := store.Sizes(t.Context(), s, "a/")
				if err := errors.Join(err, s.Delete(t.Context(), key)); err != nil {
					return err
				}
			}
			return nil
		})
	}
	testutil.Must(t, group.Wait())
	expectListed(t, s, "")
}
