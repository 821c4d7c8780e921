package tier

import (
	"testing"

	"odradek/broker/base/testutil"
	"odradek/broker/record"
	"odradek/broker/tier/format"
)

// copyOf returns a copy with the fixture's batches, each changed by edit.
func (f *fixture) copyOf(edit func(record.Batch)) *LocalCopy {
	return &LocalCopy{
		Bounds: func() (start, end int64) { return 0, int64(len(f.batches)) },
		EachBatch: func(from int64, visit func(record.Batch) bool) error {
			for _, batch := range f.batches[from:] {
				batch = append(record.Batch(nil), batch...)
				if edit(batch); !visit(batch) {
					break
				}
			}
			return nil
		},
	}
}

func TestOnlyTheSameBatchesArePutBack(t *testing.T) {
	for name, suffixes := range map[string][]string{"segment": {format.LogSuffix}, "segment and index": {format.LogSuffix, format.IndexSuffix}} {
		t.Run(name, func(t *testing.T) {
			withFixture(t, nil, func(t *testing.T, f *fixture) {
				f.fill(30)
				f.flush()
				f.evict()
				for _, suffix := range suffixes {
					f.lose(f.keys(suffix)[1])
				}
				f.elect()
				pass(2)
				left := len(f.keys(format.LogSuffix))
				testutil.Must(t, f.node.PutBack(t.Context(), partition, f.state(), f.copyOf(func(b record.Batch) { b.SetPartitionLeaderEpoch(9) })))
				if got := len(f.keys(format.LogSuffix)); got != left {
					t.Fatalf("the store has %d segments, want %d, because the copy has another epoch", got, left)
				}
				testutil.Must(t, f.node.PutBack(t.Context(), partition, f.state(), f.copyOf(func(record.Batch) {})))
				pass(3)
				if losses := f.leader.Losses(); len(losses) > 0 {
					t.Fatalf("the leader still reports %v", losses)
				}
				f.expectIntact(0)
			})
		})
	}
}

func TestDeletedObjectIsNotPutBack(t *testing.T) {
	withFixture(t, nil, func(t *testing.T, f *fixture) {
		f.fill(30)
		f.flush()
		m, err := f.node.loadManifest(t.Context(), partition, f.state())
		testutil.Must(t, err)
		f.leader.AdvanceStart(20)
		pass(2)
		if f.node.putBack(t.Context(), partition, m, m.Segments[0], f.copyOf(func(record.Batch) {})) {
			t.Error("a segment was put back after retention had deleted it")
		}
	})
}
