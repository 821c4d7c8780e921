package tier

import (
	"testing"

	"odradek/broker/record"
)

func TestSalvageDoesNotTakeAnOutageForALoss(t *testing.T) {
	withFixture(t, nil, func(t *testing.T, f *fixture) {
		f.fill(30)
		f.flush()
		for offset := range int64(30) {
			if batches, _, err := f.node.Salvage(t.Context(), partition, f.state(), offset); len(batches) == 0 || record.Batch(batches).BaseOffset() != offset {
				t.Fatalf("got %d bytes (%v), want batches from offset %d", len(batches), err, offset)
			}
		}
		f.inject(faults{get: true})
		if _, resume, err := f.node.Salvage(t.Context(), partition, f.state(), 0); err == nil {
			t.Errorf("during an outage, the offsets before %d count as lost, want an error", resume)
		}
	})
}
