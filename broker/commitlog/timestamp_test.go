package commitlog

import (
	"runtime"
	"testing"

	"odradek/broker/record"

	"pgregory.net/rapid"
)

// This test compares with a search through all records.
func TestTimestampLookupFindsExactRecord(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		cfg := DefaultConfig()
		cfg.SegmentBytes = rapid.Int64Range(400, 5_000).Draw(t, "segment.bytes")
		cfg.IndexIntervalBytes = rapid.SampledFrom([]int64{0, 300, 4_096}).Draw(t, "index.interval.bytes")
		disk := newDisk()
		l := openLog(t, disk, cfg)
		var all []timestampMatch
		for i := range rapid.IntRange(0, 40).Draw(t, "batches") {
			b := record.NewBuilder()
			b.Codec = rapid.SampledFrom([]record.Codec{record.None, record.LZ4}).Draw(t, "codec")
			for range rapid.IntRange(1, 4).Draw(t, "records") {
				timestamp := rapid.Int64Range(0, 100).Draw(t, "timestamp") + int64(i)
				b.Append(record.Record{Timestamp: timestamp})
				all = append(all, timestampMatch{int64(len(all)), timestamp, int32(i / 10)})
			}
			batch, err := b.Build()
			must(t, err)
			_, err = produce(l, batch, int32(i/10))
			must(t, err)
		}
		if rapid.Bool().Draw(t, "reopened") {
			must(t, l.Close())
			l = openLog(t, disk, cfg)
		}
		start := rapid.Int64Range(0, l.EndOffset()).Draw(t, "start")
		must(t, l.AdvanceStart(start))
		for range 10 {
			// The bound falls between batches, as a high watermark does.
			end := rapid.Int64Range(start, l.EndOffset()).Draw(t, "end")
			must(t, l.EachBatch(start, func(b record.Batch) bool {
				if b.BaseOffset() < end && end <= b.LastOffset() {
					end = b.NextOffset()
				}
				return true
			}))
			ts := rapid.Int64Range(-1, 150).Draw(t, "ts")
			want, greatest := notFound, notFound
			for _, r := range all[start:end] {
				if want == notFound && r.timestamp >= ts {
					want = r
				}
				if r.timestamp > greatest.timestamp {
					greatest = r
				}
			}
			offset, timestamp, epoch, err := l.OffsetForTimestamp(ts, end)
			must(t, err)
			if got := (timestampMatch{offset, timestamp, epoch}); got != want {
				t.Fatalf("first of %d or later before %d: %+v, want %+v", ts, end, got, want)
			}
			offset, timestamp, epoch, err = l.MaxTimestamp(end)
			must(t, err)
			if got := (timestampMatch{offset, timestamp, epoch}); got != greatest {
				t.Fatalf("greatest before %d: %+v, want %+v", end, got, greatest)
			}
		}
	})
}

// A batch that decompresses to a thousand times its size must be searched without that much memory,
// since many clients may request this at once.
func TestTimestampLookupUsesBoundedMemory(t *testing.T) {
	// The lookup and its audit open several decoders, one after another. Those take 39 MiB in all if the
	// pool keeps none, which is up to chance under the race detector.
	const size, most = 64 << 20, 48 << 20
	l := openLog(t, newDisk(), DefaultConfig())
	b := record.NewBuilder()
	b.Codec = record.Zstd
	b.Append(record.Record{Timestamp: 1, Value: make([]byte, size)})
	b.Append(record.Record{Timestamp: 2})
	batch, err := b.Build()
	must(t, err)
	_, err = produce(l, batch, 0)
	must(t, err)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	offset, _, _, err := l.OffsetForTimestamp(2, 2)
	runtime.ReadMemStats(&after)
	if err != nil || offset != 1 {
		t.Fatalf("got offset %d, %v; want 1", offset, err)
	}
	if took := after.TotalAlloc - before.TotalAlloc; took > most {
		t.Errorf("%d bytes were allocated for %d, more than %d", took, size, most)
	}
}
