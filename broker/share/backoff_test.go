package share

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/config"
	"odradek/broker/share/state"
)

var backoffLimits = config.ShareLimits{LockDuration: 30 * time.Second, DeliveriesMax: 5, InFlightMax: 10, Backoff: 10 * time.Second}

// timedWindow is a Window of a log with a batch for each record. Every operation takes a millisecond.
type timedWindow struct {
	*Window
	t   *testing.T
	now time.Time
}

// take acquires the next record, which must be at offset.
func (w *timedWindow) take(offset int64) {
	w.t.Helper()
	w.now = w.now.Add(time.Millisecond)
	if next, ok := w.Next(); next != offset || !ok {
		w.t.Fatalf("Next() = %d, %t in %v, want %d", next, ok, w.Window, offset)
	}
	r := Range{offset, offset}
	w.Acquire("a", r, []Range{r}, Portion{Records: 1}, w.now)
}

func (w *timedWindow) settle(offset int64, kind int8) {
	w.t.Helper()
	w.now = w.now.Add(time.Millisecond)
	_, err := w.Acknowledge("a", []Ack{{Range{offset, offset}, []int8{kind}}}, w.now)
	if w.Resume(w.now); err != nil || w.violation != nil {
		w.t.Fatalf("acknowledging offset %d: error %v, violation %v", offset, err, w.violation)
	}
}

func (w *timedWindow) deliver(offset int64, kind int8) {
	w.t.Helper()
	w.take(offset)
	w.settle(offset, kind)
}

func TestDelayedRecordDoesNotStopAFullWindow(t *testing.T) {
	w := &timedWindow{NewWindow(0, nil, backoffLimits), t, time.Unix(1, 0)}
	w.take(0)
	next := int64(1)
	for ; next < int64(backoffLimits.InFlightMax); next++ {
		w.deliver(next, AckAccept)
	}
	w.settle(0, AckRelease)
	for range backoffLimits.DeliveriesMax - 2 {
		w.deliver(0, AckRelease)
		w.deliver(next, AckAccept)
		next++
		w.now = w.now.Add(time.Minute)
		w.Resume(w.now)
	}
	w.deliver(0, AckRelease)
	if w.Start() != next || !slices.Equal(w.givenUp, []Range{{0, 0}}) {
		t.Errorf("got the window %v, which gave up %v; want it to be empty, and offset 0 given up", w.Window, w.givenUp)
	}
}

// lastWrite returns the last write as the stored state.
type lastWrite struct{ state.State }

func (l *lastWrite) Read(context.Context, state.Key, int32) (state.State, error) { return l.State, nil }

func (l *lastWrite) Write(_ context.Context, _ state.Key, s state.State) error {
	l.State = s
	return nil
}

func TestBackoffOutlastsTheGroupsLastMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := NewManager(Config{Persister: &lastWrite{}, Timeout: time.Second, Limits: func(string) config.ShareLimits { return backoffLimits }})
		defer m.Close()
		// Each second, a worker starts, takes the record if it can, and exits.
		var deliveredAt []int
		for second := range 100 {
			ch := make(chan struct{}, 1)
			p := enterReady(t, m, ch)
			if offset, _, _ := p.BeginRead(ch); offset == 0 {
				deliveredAt = append(deliveredAt, second)
			}
			p.EndRead("a", []Range{{0, 0}}, 0, Portion{Records: 1}, -1)
			p.Leave(ch)
			p.Release("a")
			m.EndGroup("g")
			time.Sleep(time.Second)
			synctest.Wait()
		}
		if want := []int{0, 1, 11, 31, 71}; !slices.Equal(deliveredAt, want) {
			t.Errorf("the record was delivered after %v seconds, want %v", deliveredAt, want)
		}
		key := state.Key{Group: "g"}
		if got := m.GivenUp(); m.Known(key) != nil || got[key].Records != 1 {
			t.Errorf("got the losses %v, want one record, and the share-partition closed", got)
		}
		time.Sleep(givenUpRetention)
		if got := m.GivenUp(); len(got) > 0 {
			t.Errorf("got the losses %v a day later, want none", got)
		}
	})
}

func TestLoweringTheBackoffEndsAWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		limits, ch := backoffLimits, make(chan struct{}, 1)
		m := NewManager(Config{Persister: &fakePersister{}, Timeout: time.Second, Limits: func(string) config.ShareLimits { return limits }})
		defer m.Close()
		p := enterReady(t, m, ch)
		for range firstDelayed {
			p.BeginRead(ch)
			p.EndRead("a", []Range{{0, 0}}, 0, Portion{Records: 1}, -1)
			p.Acknowledge("a", []Ack{{Range{0, 0}, []int8{AckRelease}}}, func(*kerr.Error) {})
		}
		before, _, _ := p.Next()
		limits.Backoff = 0
		p.reloadLimits()
		if after, _, _ := p.Next(); before != 1 || after != 0 {
			t.Errorf("the next offset was %d and is %d, want 1 and 0", before, after)
		}
	})
}
