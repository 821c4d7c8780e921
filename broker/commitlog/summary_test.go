package commitlog

import (
	"math"
	"reflect"
	"slices"
	"testing"

	"odradek/broker/record"

	"pgregory.net/rapid"
)

// checkSummary checks that the summary of the sealed segments is up to date.
func checkSummary(t tester, l *Log) {
	t.Helper()
	got := l.sealed
	if l.summarize(); !reflect.DeepEqual(got, l.sealed) {
		t.Fatalf("summary of the sealed segments is %+v, want %+v", got, l.sealed)
	}
}

func TestMinTreeAgreesWithScan(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		var tree minTree
		var values []int64
		for range rapid.IntRange(1, 20).Draw(t, "runs") {
			for range rapid.IntRange(1, 70).Draw(t, "length") {
				tree.push(100)
				values = append(values, 100)
			}
			low := rapid.Int64Range(0, 120).Draw(t, "value")
			tree.lowerLast(low)
			values[len(values)-1] = min(low, 100)
			from, limit := rapid.IntRange(0, len(values)).Draw(t, "from"), rapid.Int64Range(0, 101).Draw(t, "limit")
			want := slices.IndexFunc(values[from:], func(v int64) bool { return v < limit })
			if got, found := tree.next(from, limit); found != (want >= 0) || found && got != from+want || tree.min() != slices.Min(values) {
				t.Fatalf("next is %d (found %t) and min %d, want %d after %d and %d", got, found, tree.min(), want, from, slices.Min(values))
			}
		}
	})
}

// TestTransactionQueriesAgreeWithScan compares the last stable offset and the aborted transactions
// with a scan of all transactions, some of which span many blocks and segments.
func TestTransactionQueriesAgreeWithScan(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		l, _ := newLog(t, func(c *Config) { c.SegmentBytes = rapid.SampledFrom([]int64{1_000, 30_000}).Draw(t, "segment.bytes") })
		random := seeded(rapid.Uint64().Draw(t, "seed"))
		var all []txn
		open, aborted, highWatermark := map[int64]int{}, map[int64]bool{}, int64(0)
		for offset := range int64(600) {
			id := min(random.Int64N(12), random.Int64N(12), random.Int64N(12))
			batch := batchOf(t, 1, func(b *record.Builder) { idempotent(id, 0, 0)(b); b.Transactional = true })
			if i, ok := open[id]; ok {
				aborted[offset] = random.IntN(5) > 0
				batch = markerBatch(t, id, aborted[offset])
				all[i].last = offset
				delete(open, id)
			} else {
				open[id], all = len(all), append(all, txn{id, offset, math.MaxInt64})
			}
			_, err := l.Append(l.Admit(batch, OriginCoordinator), 0, 0)
			must(t, err)
			highWatermark = max(highWatermark, offset+1-random.Int64N(40))
			want := highWatermark
			if i := slices.IndexFunc(all, func(x txn) bool { return x.last >= highWatermark }); i >= 0 {
				want = min(want, all[i].first)
			}
			if got := l.LastStableOffset(highWatermark); got != want {
				t.Fatalf("last stable offset at high watermark %d is %d, want %d", highWatermark, got, want)
			}
		}
		for range 20 {
			from := random.Int64N(600)
			end := from + 1 + random.Int64N(100)
			want := slices.DeleteFunc(slices.Clone(all), func(x txn) bool { return !aborted[x.last] || x.last < from || x.first >= end })
			got, err := l.AbortedTransactions(from, end)
			must(t, err)
			if !slices.EqualFunc(got, want, func(a AbortedTxn, x txn) bool { return x == txn{a.ProducerID, a.FirstOffset, a.LastOffset} }) {
				t.Fatalf("aborted from %d to %d: got %v, want %v", from, end, got, want)
			}
		}
		if l.loaded != nil {
			t.Fatalf("the index of segment %d was loaded, want only searches in its files", l.loaded.base)
		}
	})
}

func TestAppendFindsEachOfManyProducersAgain(t *testing.T) {
	l, _ := newLog(t, nil)
	var first []byte
	for id := range int64(3 * pendingScanMax) {
		first = append(first, batchOf(t, 1, idempotent(id, 1, 0))...)
	}
	for id := range int64(3 * pendingScanMax) {
		_, err := produce(l, append(slices.Clone(first), batchOf(t, 1, idempotent(id, 0, 1))...), 0)
		wantErr(t, err, ErrInvalidProducerEpoch)
	}
}
