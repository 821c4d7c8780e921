package state

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	"odradek/broker/base/invariant/strict"
)

// check runs the machine's checks against a new machine that has replayed the log.
func (w *world) check() error {
	replayed := newWorld().machine
	for _, r := range w.log {
		if err := replayed.Replay(r); err != nil {
			return err
		}
	}
	if err := w.machine.CheckState(true, time.Time{}); err != nil {
		return err
	}
	return w.machine.CheckReplayed(replayed)
}

func TestCorruptStateIsFound(t *testing.T) {
	now := time.UnixMilli(1)
	for name, corrupt := range map[string]func(w *world, e *entry){
		"share/state-epochs":   func(w *world, _ *entry) { w.perform(w.machine.write(w, key, &entry{}, Done{}, now)) },
		"share/state-replayed": func(w *world, _ *entry) { _ = w.machine.Read(w, key, 9, now).Postcondition() },
		"share/state-update":   func(w *world, e *entry) { w.machine.checkUpdate(e, State{StateEpoch: 1, StartOffset: 9}, e) },
		"share/state-merge": func(w *world, e *entry) {
			w.machine.checkUpdate(e, State{StateEpoch: 1, Batches: []Batch{{6, 7, 2, 1}}}, e)
		},
		"share/state-index":       func(w *world, _ *entry) { clear(w.machine.byTopic) },
		"share/state-matches-log": func(_ *world, e *entry) { e.startOffset++ },
	} {
		t.Run(name, func(t *testing.T) {
			strict.Expect(t, name)
			w := newWorld()
			w.perform(w.machine.Initialize(w, key, 1, 5, now))
			if corrupt(w, w.machine.entries[key]); w.check() == nil || len(w.log) != 1 {
				t.Errorf("got no violation or %d records, want a violation and only the first record", len(w.log))
			}
		})
	}
}

// TestMachineMatchesModel compares the epochs and the start offset with a model. The assertions check
// the batches, and that the log matches the state.
func TestMachineMatchesModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w, now := newWorld(), time.UnixMilli(1)
		var model *State // nil while the share-partition does not exist
		epochs, offsets := rapid.Int32Range(0, 3), rapid.Int64Range(-1, 20)
		wantAccepted := func(response any, want bool) bool {
			if _, rejected := response.(Refusal); rejected == want {
				t.Fatalf("got %+v in state %+v, want accepted = %t", response, model, want)
			}
			return want
		}
		t.Repeat(map[string]func(*rapid.T){
			"initialize": func(t *rapid.T) {
				epoch, start := epochs.Draw(t, "state epoch"), offsets.Draw(t, "start")
				switch accepted := wantAccepted(w.perform(w.machine.Initialize(w, key, epoch, start, now)), model == nil || epoch >= model.StateEpoch); {
				case model == nil:
					model = &State{StateEpoch: epoch, StartOffset: start}
				case accepted && (epoch > model.StateEpoch || start >= 0):
					model.StateEpoch, model.StartOffset = epoch, start
				}
			},
			"read": func(t *rapid.T) {
				epoch := epochs.Draw(t, "leader epoch")
				if wantAccepted(w.perform(w.machine.Read(w, key, epoch, now)), model != nil && epoch >= model.LeaderEpoch) {
					model.LeaderEpoch = epoch
				}
			},
			"write": func(t *rapid.T) {
				s := State{StateEpoch: epochs.Draw(t, "state epoch"), LeaderEpoch: epochs.Draw(t, "leader epoch"), StartOffset: offsets.Draw(t, "start")}
				for range rapid.IntRange(0, 3).Draw(t, "batches") {
					first := offsets.Draw(t, "first") + 1
					s.Batches = append(s.Batches, Batch{first, first + offsets.Draw(t, "length"), rapid.SampledFrom([]int8{0, 2, 4}).Draw(t, "state"), int16(epochs.Draw(t, "count"))})
				}
				if wantAccepted(w.perform(w.machine.Write(w, key, s, now)), model != nil && s.StateEpoch >= model.StateEpoch && s.LeaderEpoch >= model.LeaderEpoch) {
					model.LeaderEpoch, model.StartOffset = s.LeaderEpoch, max(model.StartOffset, s.StartOffset)
				}
			},
			"delete": func(*rapid.T) {
				w.perform(w.machine.Delete(w, key))
				model = nil
			},
			"": func(t *rapid.T) {
				got, want := w.perform(w.machine.Summary(w, key)).(State), model
				if want == nil {
					want = &State{StartOffset: -1}
				}
				if err := w.check(); err != nil || got.StateEpoch != want.StateEpoch || got.LeaderEpoch != want.LeaderEpoch || got.StartOffset != want.StartOffset {
					t.Fatalf("got %+v and error %v, want %+v", got, err, *want)
				}
			},
		})
	})
}
