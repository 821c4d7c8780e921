package share

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/base/invariant/strict"
	"odradek/broker/share/state"
)

func TestWrongWindowOperationIsFound(t *testing.T) {
	now, all := time.UnixMilli(0), Portion{Records: 100}
	accept := []Ack{{Range{0, 4}, []int8{AckAccept}}}
	// Member a holds the offsets 0 to 4. Each function checks a result that the window did not produce.
	for name, check := range map[string]func(w, before *Window){
		"share/window-spans": func(w, before *Window) {
			w.end++
			w.checkReleased(before, "b", nil)
		},
		"share/record-state": func(w, before *Window) { w.checkExpired(before, now.Add(time.Hour), nil) },
		"share/changes-stored": func(w, before *Window) {
			w.Release("a")
			w.checkReleased(before, "a", nil)
		},
		"share/acquired-records": func(w, before *Window) {
			w.checkAcquired(before, "b", Range{0, 4}, []Range{{0, 4}}, all, now, []Acquired{{Range{0, 4}, 2}})
		},
		"share/acquire-limit": func(w, before *Window) {
			got := w.Acquire("a", Range{5, 9}, []Range{{5, 9}}, all, now)
			w.checkAcquired(before, "a", Range{5, 9}, []Range{{5, 9}}, Portion{Records: 2, Strict: true}, now, got)
		},
		"share/last-delivery-alone":   func(w, _ *Window) { w.checkIsolated([]Acquired{{Range{0, 4}, limits.DeliveriesMax}}) },
		"share/acknowledgement-valid": func(w, before *Window) { w.checkAcknowledged(before, "b", accept, now, nil, nil) },
	} {
		t.Run(name, func(t *testing.T) {
			strict.Expect(t, name)
			w := NewWindow(0, nil, limits)
			w.Acquire("a", Range{0, 4}, []Range{{0, 4}}, all, now)
			check(w, w.snapshot())
		})
	}
}

// countingPersister counts its writes.
type countingPersister struct {
	fakePersister
	writes int
}

func (p *countingPersister) Write(context.Context, state.Key, state.State) error {
	p.writes++
	return nil
}

func TestViolationReloadsSharePartitionWithoutWriting(t *testing.T) {
	for name, corrupt := range map[string]func(p *Partition){
		"share/window-bounds":   func(p *Partition) { p.persisted = 100 },
		"share/timer-set":       func(p *Partition) { p.wakeAt = time.Time{} },
		"share/write-in-flight": func(p *Partition) { p.changes = []state.Batch{{}} },
		"share/acknowledgement-stored": func(p *Partition) {
			p.expectStored([]state.Batch{{}}, func(*kerr.Error) {})(nil)
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			strict.Expect(t, name)
			persister := &countingPersister{fakePersister: fakePersister{start: 3}}
			m := newManagerOf(persister)
			defer m.Close()
			ch := make(chan struct{}, 1)
			p := enterReady(t, m, ch)
			p.BeginRead(ch)
			p.EndRead("a", []Range{{3, 9}}, 9, Portion{Records: 100}, -1)

			corrupt(p)
			p.Leave(ch)
			var got *kerr.Error
			p.Acknowledge("a", []Ack{{Range{3, 9}, []int8{AckAccept}}}, func(err *kerr.Error) { got = err })
			if synctest.Wait(); got != kerr.NotLeaderForPartition || persister.writes != 0 {
				t.Errorf("%s: got error %v and %d writes, want NOT_LEADER_FOR_PARTITION and none", name, got, persister.writes)
			}

			reloaded := enterReady(t, m, ch)
			if _, ok, err := reloaded.Next(); ok || err != nil {
				t.Errorf("%s: Next() = %t, %v immediately after the violation, want it to wait", name, ok, err)
			}
			time.Sleep(reloadDelay + time.Millisecond)
			if offset, ok, _ := reloaded.Next(); offset != 3 || !ok {
				t.Errorf("%s: Next() = %d, %t after the delay, want the stored start offset 3", name, offset, ok)
			}
		})
	}
}
