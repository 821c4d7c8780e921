package counts

import (
	"context"
	"fmt"
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"odradek/broker/config"
	"odradek/broker/record"
	"odradek/internal/base/testutil"
	"odradek/internal/tier/store"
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
