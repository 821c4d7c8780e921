package state

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"pgregory.net/rapid"

	_ "odradek/broker/base/steady"
	"odradek/broker/coord"
	"odradek/broker/metadata"
	"odradek/broker/metadata/metadatatest"
)

// world is a machine with its log.
type world struct {
	machine  *Machine
	img      *metadata.Image
	log      []coord.Record
	response any
}

func (w *world) Answer(response any)  { w.response = response }
func (w *world) Refuse(e *kerr.Error) { w.response = e }

func newWorld() *world {
	w := &world{img: metadata.NewImage()}
	topic := &metadata.Topic{ID: metadata.UUID{1}, Name: "t", Partitions: make([]*metadata.Partition, 2)}
	for i := range topic.Partitions {
		topic.Partitions[i] = &metadata.Partition{}
	}
	metadatatest.SetTopic(w.img, topic)
	w.machine = New(func() *metadata.Image { return w.img })
	return w
}

// perform performs effects as a shard does. Package strict turns unexpected violations into panics.
func (w *world) perform(e coord.Effects) any {
	if w.machine.CheckEffects(e) != nil {
		return nil
	}
	for _, r := range e.Records {
		w.log = append(w.log, r)
		if err := w.machine.Replay(r); err != nil {
			panic(err)
		}
	}
	if e.Postcondition != nil && e.Postcondition() != nil {
		return nil
	}
	for _, r := range e.Replies {
		r.To.Answer(r.Response)
	}
	return w.response
}

var key = Key{Group: "g", Topic: metadata.UUID{1}, Partition: 0}

// TestMerge compares merge with a model that has one entry per offset.
func TestMerge(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		draw := func() Batch {
			first := rapid.Int64Range(0, 20).Draw(t, "first")
			return Batch{first, first + rapid.Int64Range(0, 6).Draw(t, "length"), rapid.SampledFrom([]int8{0, 2, 4}).Draw(t, "state"), rapid.Int16Range(1, 3).Draw(t, "count")}
		}
		var merged []Batch
		table := map[int64]Batch{}
		start := int64(0)
		for range rapid.IntRange(1, 6).Draw(t, "writes") {
			var changes []Batch
			for range rapid.IntRange(0, 3).Draw(t, "changes") {
				changes = append(changes, draw())
			}
			start = max(start, rapid.Int64Range(0, 10).Draw(t, "start"))
			merged = merge(merged, changes, start)
			for _, c := range changes {
				for offset := c.First; offset <= c.Last; offset++ {
					if before, known := table[offset]; !known || c.supersedes(before) {
						table[offset] = c
					}
				}
			}
			for offset := range start {
				delete(table, offset)
			}
		}
		seen := 0
		for i, b := range merged {
			if b.First > b.Last || i > 0 && (b.First <= merged[i-1].Last || b.First == merged[i-1].Last+1 && b.State == merged[i-1].State && b.DeliveryCount == merged[i-1].DeliveryCount) {
				t.Fatalf("batches are unsorted, overlapping or not merged: %v", merged)
			}
			for offset := b.First; offset <= b.Last; offset++ {
				if want := table[offset]; want.State != b.State || want.DeliveryCount != b.DeliveryCount {
					t.Fatalf("offset %d is in %v, want %v", offset, b, want)
				}
				seen++
			}
		}
		if seen != len(table) {
			t.Fatalf("the batches cover %d offsets, want %d", seen, len(table))
		}
	})
}

// TestFencing checks that requests with an older leader epoch or state epoch change nothing, and
// that the state can be restored from the log.
func TestFencing(t *testing.T) {
	w := newWorld()
	now := time.UnixMilli(1)
	wantRejected := func(what string, response any, code *kerr.Error) {
		t.Helper()
		if r, ok := response.(Refusal); !ok || r.Code != code {
			t.Errorf("%s: got %v, want %v", what, response, code)
		}
	}
	wantRejected("read before initialization", w.perform(w.machine.Read(w, key, 1, now)), kerr.InvalidRequest)
	w.perform(w.machine.Initialize(w, key, 1, 5, now))
	if s, ok := w.perform(w.machine.Read(w, key, 3, now)).(State); !ok || s.StartOffset != 5 || s.StateEpoch != 1 {
		t.Fatalf("Read = %v, want start offset 5 and state epoch 1", w.response)
	}
	wantRejected("read with an older leader epoch", w.perform(w.machine.Read(w, key, 2, now)), kerr.FencedLeaderEpoch)
	wantRejected("write with an older leader epoch", w.perform(w.machine.Write(w, key, State{StateEpoch: 1, LeaderEpoch: 2}, now)), kerr.FencedLeaderEpoch)
	w.perform(w.machine.Write(w, key, State{StateEpoch: 1, LeaderEpoch: 3, StartOffset: 7, Batches: []Batch{{7, 9, 0, 2}, {10, 12, 2, 1}}}, now))
	w.perform(w.machine.Write(w, key, State{StateEpoch: 1, LeaderEpoch: 3, StartOffset: 6, Batches: []Batch{{6, 6, 0, 2}}}, now))
	if s, ok := w.perform(w.machine.Read(w, key, 3, now)).(State); !ok || s.StartOffset != 7 || len(s.Batches) != 2 {
		t.Errorf("after a late write: got %v, want start offset 7 and two batches", w.response)
	}
	if w.perform(w.machine.Initialize(w, key, 1, -1, now)); w.response != (Done{}) {
		t.Errorf("late Initialize: got %v, want Done", w.response)
	}
	if s, ok := w.perform(w.machine.Read(w, key, 3, now)).(State); !ok || s.StartOffset != 7 || len(s.Batches) != 2 {
		t.Errorf("after a late Initialize: got %v, want start offset 7 and two batches", w.response)
	}
	w.perform(w.machine.Initialize(w, Key{"g", metadata.UUID{1}, 1}, 0, -1, now))
	w.perform(w.machine.Initialize(w, key, 2, 100, now))
	wantRejected("write with an older state epoch", w.perform(w.machine.Write(w, key, State{StateEpoch: 1, LeaderEpoch: 3}, now)), kerr.FencedStateEpoch)

	again := New(func() *metadata.Image { return w.img })
	for _, r := range w.log {
		if err := again.Replay(r); err != nil {
			t.Fatal(err)
		}
	}
	if e := again.entries[key]; len(again.entries) != 2 || e.startOffset != 100 || e.stateEpoch != 2 || e.leaderEpoch != 3 || len(e.batches) != 0 {
		t.Errorf("replayed %+v, want start offset 100, state epoch 2, leader epoch 3 and no batches", e)
	}
	w.perform(w.machine.Delete(w, key))
	if len(w.machine.entries) != 1 {
		t.Error("the entry still exists after Delete")
	}
	w.perform(w.machine.TopicsDeleted([]metadata.UUID{{1}}))
	if len(w.machine.entries) != 0 {
		t.Error("entries remain after their topic was deleted")
	}
}

// FuzzReplay checks that Replay never panics on arbitrary records.
func FuzzReplay(f *testing.F) {
	w := newWorld()
	w.perform(w.machine.Initialize(w, key, 1, 5, time.UnixMilli(1)))
	w.perform(w.machine.Write(w, key, State{StateEpoch: 1, StartOffset: 7, Batches: []Batch{{7, 9, 0, 2}}}, time.UnixMilli(1)))
	for _, r := range w.log {
		f.Add(r.Key, r.Value)
	}
	f.Fuzz(func(_ *testing.T, key, value []byte) {
		m := New(func() *metadata.Image { return metadata.NewImage() })
		_ = m.Replay(coord.Record{Key: key, Value: value})
		_ = m.Replay(coord.Record{Key: key, Value: value})
		_ = m.Replay(coord.Record{Key: key})
	})
}
