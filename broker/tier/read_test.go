package tier

import (
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"odradek/broker/base/testutil"
	"odradek/broker/commitlog"
	"odradek/broker/config"
	"odradek/broker/tier/format"
	"odradek/broker/tier/store"
)

func TestSequentialReadDownloadsEachChunkOnce(t *testing.T) {
	withFixture(t, nil, func(t *testing.T, f *fixture) {
		f.fill(100)
		f.flush()
		before := f.node.Stats().Requests[Get]
		f.readAll()
		m, err := f.leader.manifest(f.state())
		testutil.Must(t, err)
		want := int64(len(m.Segments))
		for _, s := range m.Segments {
			x, err := format.LoadIndex(t.Context(), &f.Memory, partition, s)
			testutil.Must(t, err)
			want += int64(len(x.Chunks))
		}
		if got := f.node.Stats().Requests[Get] - before; got != want {
			t.Errorf("the read made %d GET requests, want %d: one per index and chunk", got, want)
		}
	})
}

func TestReadersShareSmallCache(t *testing.T) {
	const cacheBytes = 1500
	withFixture(t, func(c *config.Tiering, _ *Policy) { c.CacheBytes = cacheBytes }, func(t *testing.T, f *fixture) {
		f.fill(100)
		f.flush()
		var readers sync.WaitGroup
		for reader := range int64(10) {
			readers.Go(func() {
				for i := range int64(100) {
					offset := (10*reader + i) % 100
					records, err := f.read(ReadRequest{Offset: offset, End: 100, AtLeastOne: true})
					if size := f.node.chunks.size(); err != nil || records.NextOffset != offset+1 || size > cacheBytes {
						t.Errorf("a read at %d returned offsets up to %d and the error %v with %d cached bytes, want one record and at most %d bytes", offset, records.NextOffset, err, size, cacheBytes)
						return
					}
				}
			})
		}
		readers.Wait()
	})
}

func TestOutageIsNotOutOfRange(t *testing.T) {
	withFixture(t, nil, func(t *testing.T, f *fixture) {
		f.fill(30)
		f.flush()
		f.leader.AdvanceStart(5)
		f.inject(faults{get: true})
		pass(1)
		req := ReadRequest{Offset: 5, End: 30, MaxBytes: 1000}
		if _, err := f.read(req); !errors.Is(err, errInjected) {
			t.Fatalf("a read during an outage returned %v, want the store's error", err)
		}
		f.inject(faults{})
		pass(1)
		if records, err := f.read(req); err != nil || len(records.Batches) == 0 {
			t.Fatalf("a read after the outage returned %d bytes and the error %v, want records", len(records.Batches), err)
		}
		req.Offset = 4
		if _, err := f.read(req); !errors.Is(err, commitlog.ErrOffsetOutOfRange) {
			t.Errorf("a read before the start returned %v, want ErrOffsetOutOfRange", err)
		}
	})
}

// A batch's own CRC does not cover its base offset.
func TestChangedBaseOffsetIsNotServed(t *testing.T) {
	withFixture(t, nil, func(t *testing.T, f *fixture) {
		f.fill(3)
		f.flush()
		f.evict() // or the leader would repair the object
		for object := range f.List(t.Context(), "") {
			if strings.HasSuffix(object.Key, format.LogSuffix) {
				content, err := store.GetBytes(t.Context(), f, object.Key, object.Size)
				testutil.Must(t, err)
				content[7] ^= 1
				testutil.Must(t, store.PutBytes(t.Context(), f, object.Key, content))
			}
		}
		if _, err := f.read(ReadRequest{End: 3, MaxBytes: 1000}); !errors.Is(err, format.ErrCorrupt) {
			t.Errorf("the read returned %v, want ErrCorrupt", err)
		}
	})
}

func TestDamagedSegmentIsReportedUntilItIsReplacedOrDeleted(t *testing.T) {
	for _, suffix := range []string{format.LogSuffix, format.IndexSuffix} {
		withFixture(t, nil, func(t *testing.T, f *fixture) {
			f.fill(3)
			f.flush()
			f.evict()
			m, err := f.leader.manifest(f.state())
			testutil.Must(t, err)
			f.locked(func() { f.policy.CopyDisabled = suffix == format.IndexSuffix }) // or the index is rebuilt
			key := partition.Prefix() + m.Segments[0].Stem + suffix
			content, err := store.GetBytes(t.Context(), f, key, 1<<20)
			testutil.Must(t, err)
			wantProblems := func(when string, want int) {
				t.Helper()
				pass(2)
				if got := f.leader.Losses(); len(got) != want {
					t.Fatalf("%s %s: the losses are %v, want %d", when, key, got, want)
				}
			}
			loseObject := func() {
				testutil.Must(t, f.Delete(t.Context(), key))
				if _, err := f.read(ReadRequest{End: 3, MaxBytes: 1000}); !errors.Is(err, store.ErrNotFound) {
					t.Fatalf("the read returned %v, want ErrNotFound", err)
				}
				wantProblems("after losing", 1)
			}
			loseObject()
			testutil.Must(t, store.PutBytes(t.Context(), f, key, content))
			wantProblems("after replacing", 0)
			loseObject()
			f.leader.AdvanceStart(3)
			wantProblems("after deleting the records of", 0)
		})
	}
}

// A consumer of more partitions than the cache has chunks reads a little of each in turn.
func TestInterleavedReadsKeepTheirChunks(t *testing.T) {
	withFixture(t, func(c *config.Tiering, _ *Policy) { c.ChunkBytes, c.CacheBytes = 1000, 16000 }, func(t *testing.T, f *fixture) {
		f.fill(400)
		f.flush()
		m, err := f.leader.manifest(f.state())
		testutil.Must(t, err)
		unread := slices.Clone(m.Segments)
		started := map[string]bool{} // by stem; a segment is one chunk
		for len(unread) > 0 {
			for i, s := range unread {
				if records, err := f.leader.Read(f.state(), ReadRequest{Offset: s.Base, End: 400, AtLeastOne: true}); err == nil {
					unread[i].Base, started[s.Stem] = records.NextOffset, true
				} else if started[s.Stem] {
					t.Fatalf("the read at offset %d returned %q, want the rest of a cached chunk", s.Base, err)
				}
				time.Sleep(time.Millisecond)
			}
			unread = slices.DeleteFunc(unread, func(s format.Segment) bool { return s.Base == s.Next })
		}
		// The amount of read-ahead depends on the order of goroutines.
		if got, limit := f.node.Stats().Requests[Get], int64(3*len(m.Segments)); got > limit {
			t.Errorf("the reads made %d GET requests, want at most %d: per segment, its index, its chunk and one read-ahead", got, limit)
		}
	})
}
