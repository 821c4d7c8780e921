package commitlog

import (
	"testing"
	"time"

	"odradek/broker/record"
)

// placedAt returns a batch from another log, with the given base offset.
func placedAt(t tester, base int64, n int, change func(*record.Builder)) record.Batch {
	batch := batchOf(t, n, change)
	batch.SetBaseOffset(base)
	batch.SetPartitionLeaderEpoch(70)
	return batch
}

// Batches keep the source's offsets and gaps, and their producers are not confused with this
// cluster's.
func TestAppendMirrored(t *testing.T) {
	l, disk := newLog(t, nil)
	transactional := func(b *record.Builder) { idempotent(7, 3, 40)(b); b.Transactional = true }
	for _, batches := range [][]byte{
		append(placedAt(t, 0, 2, idempotent(7, 0, 0)), placedAt(t, 5, 1, nil)...),
		placedAt(t, 6, 3, transactional),
	} {
		if _, err := l.Append(l.Admit(batches, OriginMirror), 2, 0); err != nil {
			t.Fatal(err)
		}
	}
	if !l.InTransaction(7+ForeignProducers) || l.InTransaction(7) || l.LastStableOffset(9) != 6 {
		t.Errorf("the source's transaction is not known as that of a foreign producer: stable to %d", l.LastStableOffset(9))
	}
	marker, err := record.MarkerBatch(record.Marker{Type: record.ControlAbort, CoordinatorEpoch: 1}, 7, 3, time.Now().UnixMilli())
	must(t, err)
	record.Batch(marker).SetBaseOffset(9)
	_, err = l.Append(l.Admit(marker, OriginMirror), 2, 0)
	must(t, err)
	if got := offsets(t, readAll(t, l, 0, 1<<20)); got != "0-1 5-5 6-8 9-9 " {
		t.Errorf("got batches %s, want 0-1 5-5 6-8 9-9", got)
	}
	if l.LastEpoch() != 2 || l.LastStableOffset(10) != 10 {
		t.Errorf("epoch %d and last stable offset %d, want 2 and 10", l.LastEpoch(), l.LastStableOffset(10))
	}
	// After promotion, the first records of this cluster's producer 7 are not duplicates.
	must(t, l.Close())
	l = openLog(t, disk, l.configuration())
	info, err := produce(l, batchOf(t, 2, idempotent(7, 0, 0)), 3)
	if err != nil || info.Duplicate || info.FirstOffset != 10 {
		t.Errorf("append returned %+v, %v; want a new batch at offset 10", info, err)
	}
}

func TestAppendMirroredRejectsInvalidBatches(t *testing.T) {
	damaged := placedAt(t, 3, 1, idempotent(7, 0, 0))
	damaged[len(damaged)-1]++
	for name, test := range map[string]struct {
		batches []byte
		want    error
	}{
		"before the end":  {placedAt(t, 2, 1, nil), ErrNotContiguous},
		"damaged":         {damaged, record.ErrCorrupt},
		"cut short":       {placedAt(t, 3, 1, nil)[:70], record.ErrTruncated},
		"the last id":     {placedAt(t, 3, 1, idempotent(1<<63-1, 0, 0)), record.ErrInvalid},
		"a negative id":   {placedAt(t, 3, 1, idempotent(-5, 0, 0)), record.ErrInvalid},
		"second too soon": {append(placedAt(t, 3, 2, nil), placedAt(t, 4, 1, nil)...), ErrNotContiguous},
	} {
		l, _ := newLog(t, nil)
		appendBatch(t, l, 3, 0)
		if _, err := l.Append(l.Admit(test.batches, OriginMirror), 0, 0); err == nil || l.EndOffset() != 3 {
			t.Errorf("%s: error %v and end offset %d, want an error and 3", name, err, l.EndOffset())
		} else {
			wantErr(t, err, test.want)
		}
	}
}
