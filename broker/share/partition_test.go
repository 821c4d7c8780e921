package share

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/config"
	"odradek/broker/metadata"
	"odradek/broker/metadata/metadatatest"
	"odradek/broker/share/state"
)

// fakePersister accepts all writes, and returns a state that has only a start offset.
type fakePersister struct{ start int64 }

func (r *fakePersister) Read(context.Context, state.Key, int32) (state.State, error) {
	return state.State{StartOffset: r.start}, nil
}

func (r *fakePersister) Write(context.Context, state.Key, state.State) error { return nil }

func newManagerOf(p Persister) *Manager {
	return NewManager(Config{NodeID: 1, Persister: p, Timeout: time.Second, Limits: func(string) config.ShareLimits {
		return config.ShareLimits{LockDuration: time.Second, DeliveriesMax: 5, InFlightMax: 100}
	}})
}

// enterReady starts a fetch that waits on ch, and returns the share-partition once it is loaded.
func enterReady(t *testing.T, m *Manager, ch chan struct{}) *Partition {
	t.Helper()
	p, err := m.Enter(state.Key{Group: "g"}, 1, nil, ch)
	if err != nil {
		t.Fatal(err)
	}
	synctest.Wait()
	return p
}

func woken(ch chan struct{}) bool {
	select {
	case <-ch:
		return true
	default:
		return false
	}
}

// TestOneFetchReadsAtATime checks that a fetch that is blocked by another is woken when that read
// finishes, and that a fetch does not wake itself.
func TestOneFetchReadsAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newManagerOf(&fakePersister{})
		defer m.Close()
		first, second := make(chan struct{}, 1), make(chan struct{}, 1)
		p := enterReady(t, m, first)
		enterReady(t, m, second)
		woken(first)
		if _, ok, _ := p.BeginRead(first); !ok {
			t.Fatal("BeginRead was blocked although no fetch was reading")
		}
		if _, ok, err := p.BeginRead(second); ok || err != nil {
			t.Fatalf("a concurrent BeginRead was not blocked (error %v)", err)
		}
		p.EndRead("a", []Range{{0, 9}}, 9, Portion{Records: 5, Strict: true}, -1)
		if woken(first) || !woken(second) {
			t.Error("EndRead must wake the blocked fetch and no other")
		}
		if offset, ok, _ := p.BeginRead(second); offset != 5 || !ok {
			t.Errorf("second BeginRead = %d, %v, want 5, true", offset, ok)
		}
		p.EndRead("b", nil, -1, Portion{Records: 5, Strict: true}, -1)
		if woken(second) {
			t.Error("a fetch that acquired nothing woke itself")
		}
		p.Acknowledge("a", []Ack{{Range{0, 4}, []int8{AckAccept}}}, func(*kerr.Error) {})
		if woken(second) {
			t.Error("accepting records woke a fetch, although nothing became available")
		}
	})
}

// TestRetirementWaitsForFetches checks that a retiring share-partition closes after its last fetch
// and is then reloaded, and that a new fetch cancels the retirement.
func TestRetirementWaitsForFetches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		remembered := &fakePersister{start: 3}
		m := newManagerOf(remembered)
		defer m.Close()
		first, second := make(chan struct{}, 1), make(chan struct{}, 1)
		p := enterReady(t, m, first)
		m.EndGroup("g")
		if _, _, err := p.BeginRead(first); err != nil {
			t.Fatalf("retirement failed a fetch in progress: %v", err)
		}
		p.EndRead("a", nil, -1, Portion{Records: 5, Strict: true}, -1)
		if enterReady(t, m, second) != p {
			t.Fatal("a second fetch got a different share-partition, want the same")
		}
		p.Leave(first)
		p.Leave(second)
		if enterReady(t, m, first) != p {
			t.Fatal("the share-partition closed although a new fetch had canceled its retirement")
		}
		m.EndGroup("g")
		remembered.start = 7
		p.Leave(first)
		reloaded := enterReady(t, m, first)
		if reloaded == p {
			t.Fatal("the share-partition did not close after its last fetch")
		}
		if offset, ok, _ := reloaded.BeginRead(first); offset != 7 || !ok {
			t.Errorf("the reloaded share-partition reads at %d, want the stored start offset 7", offset)
		}
	})
}

// TestFencingIsReportedAsNotLeader checks that members look up the leader again, which may be the
// same node, when the stored state is reinitialized or deleted.
func TestFencingIsReportedAsNotLeader(t *testing.T) {
	for input, want := range map[error]*kerr.Error{
		kerr.FencedStateEpoch: kerr.NotLeaderForPartition, kerr.FencedLeaderEpoch: kerr.NotLeaderForPartition,
		kerr.InvalidRequest: kerr.NotLeaderForPartition, kerr.UnknownTopicOrPartition: kerr.UnknownTopicOrPartition, context.DeadlineExceeded: kerr.CoordinatorNotAvailable,
	} {
		if got := errorOf(input); got != want {
			t.Errorf("errorOf(%v) = %v, want %v", input, got, want)
		}
	}
}

// TestFetchContinuesAfterGap checks that a fetch that read across a gap in the window and acquired
// nothing retries immediately.
func TestFetchContinuesAfterGap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newManagerOf(&fakePersister{})
		defer m.Close()
		ch := make(chan struct{}, 1)
		p := enterReady(t, m, ch)
		read := func(batches ...Range) ([]Acquired, bool) {
			t.Helper()
			if _, ok, err := p.BeginRead(ch); !ok || err != nil {
				t.Fatalf("BeginRead was blocked or failed (error %v)", err)
			}
			return p.EndRead("a", batches, batches[len(batches)-1].Last, Portion{Records: 100, Strict: true}, -1)
		}
		given, _ := read(Range{0, 4}, Range{5, 9})
		p.Acknowledge("a", []Ack{{Range{5, 9}, []int8{AckAccept}}}, func(*kerr.Error) {})
		p.TakeBack("a", given)
		if given, retry := read(Range{5, 9}); len(given) != 0 || !retry {
			t.Errorf("EndRead = %v, retry %v, want no records and a retry", given, retry)
		}
		if offset, ok, _ := p.BeginRead(ch); offset != 10 || !ok {
			t.Errorf("BeginRead = %d, %v, want 10, true", offset, ok)
		}
		if given, retry := p.EndRead("a", nil, -1, Portion{Records: 100, Strict: true}, -1); len(given) != 0 || retry {
			t.Errorf("EndRead = %v, retry %v, want no records and no retry, or the fetch would spin", given, retry)
		}
	})
}

// TestFetchContinuesAfterFilteredRecords checks that a fetch that read only records that the group
// does not receive continues after them, and that the start offset moves past them.
func TestFetchContinuesAfterFilteredRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		remembered := &fakePersister{}
		m := newManagerOf(remembered)
		defer m.Close()
		ch := make(chan struct{}, 1)
		p := enterReady(t, m, ch)
		if _, ok, err := p.BeginRead(ch); !ok || err != nil {
			t.Fatalf("BeginRead was blocked or failed (error %v)", err)
		}
		if given, retry := p.EndRead("a", nil, 9, Portion{Records: 100, Strict: true}, -1); len(given) != 0 || !retry {
			t.Errorf("EndRead = %v, retry %v, want no records and a retry", given, retry)
		}
		if offset, ok, _ := p.BeginRead(ch); offset != 10 || !ok {
			t.Errorf("BeginRead = %d, %v, want 10, true", offset, ok)
		}
		if given, retry := p.EndRead("a", nil, -1, Portion{Records: 100, Strict: true}, -1); len(given) != 0 || retry {
			t.Errorf("EndRead = %v, retry %v, want no records and no retry, or the fetch would spin", given, retry)
		}
		synctest.Wait()
		if p.persisted != 10 {
			t.Errorf("stored start offset = %d, want 10", p.persisted)
		}
	})
}

func TestApplyChecksThePartitionsInTheDelta(t *testing.T) {
	for name, test := range map[string]struct {
		delta *metadata.Delta
		ends  bool
	}{
		"its partition":     {&metadata.Delta{Topics: []metadata.TopicDelta{{Partitions: []int32{0}}}}, true},
		"its topic deleted": {&metadata.Delta{Topics: []metadata.TopicDelta{{Deleted: true}}}, true},
		"full delta":        {&metadata.Delta{Full: true}, true},
		"no delta":          {nil, true},
		"other partition":   {&metadata.Delta{Topics: []metadata.TopicDelta{{Partitions: []int32{1}}}}, false},
		"other topic":       {&metadata.Delta{Topics: []metadata.TopicDelta{{ID: metadata.UUID{1}, Deleted: true}}}, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			m := newManagerOf(&fakePersister{})
			defer m.Close()
			p := enterReady(t, m, make(chan struct{}, 1))
			m.Apply(metadata.NewImage(), test.delta) // this node leads nothing in an empty image
			if ended := m.Known(p.key) == nil; ended != test.ends {
				t.Errorf("%s: the share-partition ended: got %t, want %t", name, ended, test.ends)
			}
			if got := len(m.byGroup) + len(m.byTopic) + len(m.byPartition); test.ends && got > 0 {
				t.Errorf("%s: got %d index entries after it ended, want none", name, got)
			}
		})
	}
}

func TestFetchStopsAtTheLimitOfRecordsInFlight(t *testing.T) {
	for strict, want := range map[bool]Range{true: {0, 99}, false: {0, 119}} {
		synctest.Test(t, func(t *testing.T) {
			m := newManagerOf(&fakePersister{})
			defer m.Close()
			ch := make(chan struct{}, 1)
			p := enterReady(t, m, ch)
			if _, ok, err := p.BeginRead(ch); !ok {
				t.Fatalf("BeginRead was blocked (error %v)", err)
			}
			got, _ := p.EndRead("a", []Range{{0, 59}, {60, 119}, {120, 179}}, 179, Portion{Records: 500, Strict: strict, Piece: 500}, -1)
			if len(got) != 1 || got[0].Range != want {
				t.Errorf("with strict=%v and a limit of 100, acquired %v, want %v", strict, got, want)
			}
		})
	}
}

func TestChangedSettingsReachLoadedPartitions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		current := config.ShareLimits{LockDuration: time.Minute, DeliveriesMax: 5, InFlightMax: 10}
		m := NewManager(Config{NodeID: 1, Persister: &fakePersister{}, Timeout: time.Second, Limits: func(string) config.ShareLimits { return current }})
		defer m.Close()
		ch := make(chan struct{}, 1)
		p := enterReady(t, m, ch)
		p.BeginRead(ch)
		p.EndRead("a", []Range{{0, 9}}, 9, Portion{Records: 10}, -1)
		woken(ch)

		current.LockDuration, current.InFlightMax = time.Second, 20
		img := metadatatest.WithTopics(&metadata.Topic{Name: "t", Partitions: []*metadata.Partition{{Leader: 1}}})
		m.Apply(img, &metadata.Delta{Configs: []metadata.ConfigResource{{Type: metadata.ResourceGroup, Name: "g"}}})
		if _, ok, _ := p.Next(); !ok || !woken(ch) {
			t.Error("a higher limit of records in flight did not unblock the waiting fetch")
		}
		p.Acknowledge("a", []Ack{{Range{0, 9}, []int8{AckRenew}}}, func(*kerr.Error) {})
		time.Sleep(2 * time.Second)
		if offset, _, _ := p.Next(); offset != 0 {
			t.Errorf("the next offset is %d, want 0 because the renewed lock has the shorter duration", offset)
		}
	})
}

// startPersister stores only the start offset.
type startPersister struct{ fakePersister }

func (r *startPersister) Write(_ context.Context, _ state.Key, s state.State) error {
	r.start = s.StartOffset
	return nil
}

func TestStartOffsetIsStoredWithoutAnyRecord(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stored := &startPersister{fakePersister{start: -1}}
		m := newManagerOf(stored)
		defer m.Close()
		_, err := m.Enter(state.Key{Group: "g"}, 1, func() (int64, error) { return 7, nil }, make(chan struct{}, 1))
		synctest.Wait()
		if err != nil || stored.start != 7 {
			t.Errorf("the stored start offset is %d, error %v; want 7", stored.start, err)
		}
	})
}
