package share

import (
	"slices"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/share/state"
)

// A consumer releases every delivery that contains one particular record, and accepts the others.
func TestPoisonRecordIsArchivedAlone(t *testing.T) {
	for _, poison := range []int64{0, 49, 50, 99} {
		synctest.Test(t, func(t *testing.T) {
			m := newManagerOf(&fakePersister{})
			defer m.Close()
			ch := make(chan struct{}, 1)
			p := enterReady(t, m, ch)
			accepted, failed := int64(0), []int64(nil)
			for offset, _, _ := p.BeginRead(ch); offset < 100; offset, _, _ = p.BeginRead(ch) {
				got, _ := p.EndRead("a", []Range{{0, 99}}, 99, Portion{Records: 500}, -1)
				if len(got) != 1 {
					t.Fatalf("acquired %v at offset %d, want one range", got, offset)
				}
				kind, size := AckAccept, got[0].Last-got[0].First+1
				if got[0].contains(poison) {
					kind, failed = AckRelease, append(failed, size)
				} else {
					accepted += size
				}
				p.Acknowledge("a", []Ack{{got[0].Range, []int8{kind}}}, func(*kerr.Error) {})
			}
			if want := []int64{100, 100, 100, 50, 1}; accepted != 99 || !slices.Equal(failed, want) {
				t.Errorf("poison at %d: accepted %d records and released sets of %v, want 99 and %v", poison, accepted, failed, want)
			}
		})
	}
}

func TestDeliveryStopsBeforeRepeatedlyReleasedRecords(t *testing.T) {
	w := NewWindow(0, []state.Batch{{First: 7, Last: 8, DeliveryCount: 2}}, limits)
	read, batches := w.isolate(Range{0, 14}, []Range{{0, 4}, {5, 9}, {10, 14}})
	if want := []Range{{0, 4}, {5, 6}}; read != (Range{0, 6}) || !slices.Equal(batches, want) {
		t.Errorf("the read covers %v with batches %v, want offsets 0 to 6 with %v", read, batches, want)
	}
}
