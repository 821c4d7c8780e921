package cleaner

import (
	"bytes"
	"runtime"
	"testing"

	"odradek/broker/record"
)

func TestCompactionMemoryIsProportionalToDecompressedSize(t *testing.T) {
	for name, shape := range map[string]struct{ records, headers int }{"empty headers": {1, 500_000}, "small records": {100_000, 0}} {
		b := record.NewBuilder()
		for range shape.records {
			b.Append(record.Record{Key: []byte("k"), Value: []byte{}, Headers: make([]record.Header, shape.headers)})
		}
		batch, err := b.Build()
		if err != nil {
			t.Fatal(err)
		}
		r := &round{keys: newOffsetMap(1<<10, 0.9, 1)}
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		if err := r.addKeys(batch); err != nil {
			t.Fatal(err)
		}
		r.keys.latest = -1 // all records stay
		kept, _, err := r.survivors(batch)
		if err != nil {
			t.Fatal(err)
		}
		runtime.ReadMemStats(&after)
		if got := after.TotalAlloc - before.TotalAlloc; got > uint64(len(batch)) {
			t.Errorf("%s: allocated %d bytes, want at most the batch's %d", name, got, len(batch))
		}
		if rebuilt, err := batch.CompactedSeq(kept.records, record.NoDeleteHorizon); err != nil || !bytes.Equal(rebuilt, batch) {
			t.Errorf("%s: the rebuilt batch differs from the original; error: %v", name, err)
		}
	}
}
