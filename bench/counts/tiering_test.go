package counts

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"odradek/broker/base/testutil"
	"odradek/broker/commitlog"
	"odradek/broker/commitlog/cleaner"
	"odradek/broker/config"
	"odradek/broker/metadata"
	"odradek/broker/record"
	"odradek/broker/tier"
	"odradek/broker/tier/format"
	"odradek/broker/tier/store"
)

// countedStore counts the requests that object stores charge for.
type countedStore struct {
	store.Memory
	puts, gets atomic.Int64
}

func (s *countedStore) Put(ctx context.Context, key string, body io.Reader, size int64) error {
	s.puts.Add(1)
	return s.Memory.Put(ctx, key, body, size)
}

func (s *countedStore) Get(ctx context.Context, key string, offset, length int64) (io.ReadCloser, error) {
	s.gets.Add(1)
	return s.Memory.Get(ctx, key, offset, length)
}

// A partition receives 1 MiB/s, and a consumer later reads all of it from the store. To keep the
// test quick, every size is its default divided by scale: segments, chunks, the cache, batches,
// fetches, and the GiB itself. Intervals keep their defaults, so periodic backups are counted too.
func TestStoreRequestsPerGiB(t *testing.T) {
	const (
		scale            = 256
		gibs             = 2
		batchBytes       = 256 << 10 / scale
		fetchBytes       = 1 << 20 / scale // the default of a consumer's max.partition.fetch.bytes
		batchesPerSecond = 1 << 20 / scale / batchBytes
		batches          = gibs << 30 / scale / batchBytes
		putsMax, getsMax = 100, 300
	)
	static, _, err := config.Load([]config.Property{{Key: "log.dirs", Value: "data"}})
	testutil.Must(t, err)
	defaults := static.Node().Tiering
	synctest.Test(t, func(t *testing.T) {
		objects := new(countedStore)
		w := configureWorld(t, new(count), 1, "remote.log.storage.url=file:///counted",
			fmt.Sprint("remote.log.chunk.bytes=", defaults.ChunkBytes/scale),
			fmt.Sprint("remote.log.cache.bytes=", defaults.CacheBytes/scale))
		w.options[0].Store = objects
		w.start()
		defer w.close()
		w.createTopic(1, map[string]string{
			"remote.storage.enable": "true", "local.retention.bytes": "1", "segment.bytes": fmt.Sprint(static.Layers(nil, nil).Topic(nil).SegmentBytes / scale),
		})
		b := record.NewBuilder()
		b.Append(record.Record{Timestamp: time.Now().UnixMilli(), Value: make([]byte, batchBytes-70)}) // 70 bytes are headers
		batch, err := b.Build()
		w.must(err)
		for i := range batches + 1 { // the last batch seals a segment
			w.produce(batch)
			if i%(16*batchesPerSecond) == 0 {
				time.Sleep(16 * time.Second)
			}
		}
		time.Sleep(2 * defaults.TaskInterval)
		puts := float64(objects.puts.Load()) / gibs

		// The restart empties the caches, so that the reader also downloads the manifest.
		w.close()
		objects.gets.Store(0)
		w.start()
		for offset := int64(0); offset < batches; {
			offset += int64(w.fetchFrom(offset, fetchBytes) / len(batch))
		}
		gets := float64(objects.gets.Load()) / gibs

		t.Logf("%.1f PUTs and %.1f GETs per GiB", puts, gets)
		if puts < 1 || puts > putsMax {
			t.Errorf("a GiB took %.1f PUTs, want between 1 and %d", puts, putsMax)
		}
		if chunks := float64(1 << 30 / defaults.ChunkBytes); gets < chunks || gets > getsMax {
			t.Errorf("a GiB took %.1f GETs, want between %.0f, which reads every chunk from the store, and %d", gets, chunks, getsMax)
		}
	})
}

// tieredHistory starts a node that leads one partition with the given number of tiered segments.
// The returned function appends a record, and waits until it is uploaded.
func tieredHistory(f *fixture, segments int) (upload func()) {
	objects, partition := new(store.Memory), format.Partition{ClusterID: "counts"}
	log, err := commitlog.Open(f.count.newDisk(), "/log", commitlog.DefaultConfig(), commitlog.Options{})
	testutil.Must(f, err)
	testutil.Must(f, log.TruncateAndStartAt(int64(segments)))
	m := &format.Manifest{}
	for m.End < int64(segments) {
		var added []format.Segment
		for base := m.End; base < min(m.End+128, int64(segments)); base++ {
			s := format.Segment{Stem: format.NewStem(base, 0), Base: base, Next: base + 1, Size: 1, MaxTimestamp: time.Now().UnixMilli()}
			for _, suffix := range []string{format.LogSuffix, format.IndexSuffix} {
				testutil.Must(f, store.PutBytes(f.Context(), objects, partition.Prefix()+s.Stem+suffix, []byte{0}))
			}
			added = append(added, s)
		}
		m = m.Successor(m.Version+1, 0)
		m.ReplaceFrom(len(m.Segments), added)
		testutil.Must(f, m.Save(f.Context(), objects, partition))
	}

	var mu sync.Mutex
	var leader *tier.Leader
	state := m.Tier()
	settings := config.Defaults().Tiering
	settings.TaskInterval, settings.CopyLagMax = time.Second, time.Second
	node := tier.NewNode(tier.Config{Store: objects, Tiering: settings, Logger: slog.New(slog.DiscardHandler),
		Commit: func(_ context.Context, change metadata.TierChange) error {
			mu.Lock()
			defer mu.Unlock()
			state, _ = state.Apply(change)
			leader.Wake()
			return nil
		}})
	f.Cleanup(func() {
		node.Close()
		testutil.Must(f, log.Close())
	})
	policy := tier.Policy{
		Tiered: true, Delete: true, SegmentMs: 1 << 40,
		Retention: cleaner.Retention{Ms: 1 << 40, Bytes: 1 << 40}, LocalRetention: cleaner.Retention{Ms: -1, Bytes: -1},
	}
	status := func() tier.Status {
		mu.Lock()
		defer mu.Unlock()
		return tier.Status{Log: log, Tier: state, HighWatermark: log.EndOffset(), LastStableOffset: log.EndOffset(), Policy: policy}
	}
	mu.Lock()
	leader = node.Lead(tier.Leadership{Partition: partition, Epoch: 1, Status: status})
	mu.Unlock()
	return func() {
		b := record.NewBuilder()
		b.Append(record.Record{Timestamp: time.Now().UnixMilli()})
		batch, err := b.Build()
		testutil.Must(f, err)
		_, err = log.Append(log.Admit(batch, commitlog.OriginClient), 1, 0)
		testutil.Must(f, err)
		time.Sleep(3500 * time.Millisecond)
		if end := status().Tier.End; end != log.EndOffset() {
			f.Fatalf("the tier ends at offset %d with the problems %v, want %d", end, node.Problems(), log.EndOffset())
		}
	}
}

// The sizes are a year and ten years of hourly segments, divided by 8 to keep the test quick. Both
// leave the same number of segments outside of pages.
const shortHistory, longHistory = 8*128 + 64, 85*128 + 64

func TestGrowthOfTieredUploadWithHistory(t *testing.T) {
	growth{small: shortHistory, large: longHistory, prepare: func(f *fixture, segments int) func(int) {
		upload := tieredHistory(f, segments)
		return func(int) { upload() }
	}}.check(t)
}

func TestGrowthOfIdleTierWithHistory(t *testing.T) {
	growth{small: 1, large: shortHistory, maxRatio: 1, prepare: func(f *fixture, segments int) func(int) {
		tieredHistory(f, segments)()
		return func(int) { time.Sleep(time.Second) }
	}}.check(t)
}
