package tier

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"odradek/broker/base/testutil"
	"odradek/broker/commitlog"
	"odradek/broker/config"
	"odradek/broker/record"
)

// Random histories with elections and faults must leave the tier equal to what was appended.
func TestTierEqualsAppendedRecords(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		rapid.SyncTest(t, func(t *rapid.T) {
			f := newFixture(t, func(c *config.Tiering, _ *Policy) {
				c.CacheBytes = rapid.SampledFrom([]int64{1, 4000, 1 << 20}).Draw(t, "cache")
			})
			defer f.close()
			aborted := playHistory(t, f)
			f.inject(faults{})
			f.flush()
			f.evict()
			f.elect()
			pass(1)

			state := f.state()
			want := slices.DeleteFunc(slices.Clone(f.batches), func(b record.Batch) bool { return b.LastOffset() < state.Start || state.Empty() })
			if got := f.readAll(); !slices.EqualFunc(got, want, func(a, b record.Batch) bool { return bytes.Equal(a, b) }) {
				t.Fatalf("the tier %+v has %d batches, want the %d that were appended", state, len(got), len(want))
			}
			if stored, used := f.objects(); stored != used {
				t.Fatalf("the store has %d objects, want only the %d that are in use", stored, used)
			}
			if len(want) > 0 {
				checkLookups(t, f, want, aborted)
			}
		})
	})
}

// playHistory runs random operations, ends all transactions, and returns the aborted ones.
func playHistory(t *rapid.T, f *fixture) (aborted []commitlog.AbortedTxn) {
	open := map[int64]int64{}
	finish := func(producer int64) {
		first, ok := open[producer]
		if !ok {
			return
		}
		outcome := rapid.SampledFrom([]record.ControlType{record.ControlAbort, record.ControlCommit}).Draw(t, "outcome")
		if outcome == record.ControlAbort {
			aborted = append(aborted, commitlog.AbortedTxn{ProducerID: producer, FirstOffset: first, LastOffset: f.log.EndOffset()})
		}
		f.finish(producer, outcome)
		delete(open, producer)
	}
	for range rapid.IntRange(1, 80).Draw(t, "operations") {
		switch rapid.IntRange(0, 11).Draw(t, "operation") {
		default:
			producer := rapid.Int64Range(-1, 1).Draw(t, "producer")
			if _, ok := open[producer]; !ok && producer >= 0 {
				open[producer] = f.log.EndOffset()
			}
			f.append(producer, time.Now().UnixMilli()-rapid.Int64Range(0, 5000).Draw(t, "age"), make([]string, rapid.IntRange(1, 5).Draw(t, "records"))...)
		case 5, 6:
			finish(rapid.Int64Range(0, 1).Draw(t, "producer"))
		case 7:
			pass(1)
			f.evict()
			f.objects()
		case 8:
			f.elect()
		case 9:
			f.inject(rapid.SampledFrom([]faults{{}, {}, {put: true}, {get: true}, {putApplied: true}, {hang: true}, {commitLost: true}}).Draw(t, "faults"))
		case 10:
			f.leader.AdvanceStart(rapid.Int64Range(0, f.log.LastStableOffset(f.log.EndOffset())).Draw(t, "start"))
		case 11:
			ctx, cancel := context.WithTimeout(context.Background(), time.Second)
			_, _ = f.leader.Flush(ctx) // faults may make it fail
			cancel()
		}
	}
	finish(0)
	finish(1)
	return aborted
}

// checkLookups compares aborted transactions, epochs and searches by time with the batches.
func checkLookups(t *rapid.T, f *fixture, batches []record.Batch, aborted []commitlog.AbortedTxn) {
	state := f.state()
	offset := rapid.Int64Range(state.Start, state.End-1).Draw(t, "offset")
	records, err := f.read(ReadRequest{Offset: offset, End: state.End, MaxBytes: 1000, Committed: true})
	testutil.Must(t, err)
	aborted = slices.DeleteFunc(aborted, func(a commitlog.AbortedTxn) bool { return a.LastOffset < offset || a.FirstOffset >= records.NextOffset })
	slices.SortFunc(aborted, func(a, b commitlog.AbortedTxn) int { return cmp.Compare(a.FirstOffset, b.FirstOffset) })
	if !slices.Equal(records.Aborted, aborted) {
		t.Fatalf("a read of offsets %d to %d has the aborted transactions %v, want %v", offset, records.NextOffset, records.Aborted, aborted)
	}
	epochs, err := f.leader.Epochs(state)
	testutil.Must(t, err)
	if got, want := epochs.At(offset), record.Batch(records.Batches).PartitionLeaderEpoch(); got != want {
		t.Fatalf("offset %d has epoch %d in the history %v, want %d", offset, got, epochs, want)
	}
	if want := batches[len(batches)-1].PartitionLeaderEpoch(); state.LastEpoch != want {
		t.Fatalf("the last epoch is %d, want %d", state.LastEpoch, want)
	}

	ts := record.Batch(records.Batches).MaxTimestamp() + rapid.Int64Range(-3, 3).Draw(t, "shift")
	end := rapid.Int64Range(state.Start, state.End).Draw(t, "end")
	first, greatest := noMatch, noMatch
	for _, batch := range batches {
		for r, err := range commitlog.StampsOf(batch) {
			testutil.Must(t, err)
			if r.Offset < state.Start || r.Offset >= end {
				continue
			}
			match := Match{r.Offset, r.Timestamp, batch.PartitionLeaderEpoch()}
			if first == noMatch && r.Timestamp >= ts {
				first = match
			}
			if r.Timestamp > greatest.Timestamp {
				greatest = match
			}
		}
	}
	if got, err := f.leader.OffsetForTimestamp(context.Background(), state, ts, end); err != nil || got != first {
		t.Fatalf("the first record at time %d is %+v, error %v, want %+v", ts, got, err, first)
	}
	if got, err := f.leader.MaxTimestamp(context.Background(), state, end); err != nil || got != greatest {
		t.Fatalf("the record with the greatest timestamp is %+v, error %v, want %+v", got, err, greatest)
	}
}
