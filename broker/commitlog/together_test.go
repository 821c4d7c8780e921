package commitlog

import (
	"bytes"
	"errors"
	"testing"

	"pgregory.net/rapid"

	_ "odradek/broker/base/steady"

	"odradek/broker/env/memenv"
	"odradek/broker/record"
)

// Appending requests together, and individually if that fails, gives the same log and the same
// results as appending each individually.
func TestAppendTogether(t *testing.T) {
	together := 0
	rapid.Check(t, func(t *rapid.T) {
		few := func(cfg *Config) { cfg.SegmentBytes = 2000 }
		apart, _ := newLog(t, few)
		joined, _ := newLog(t, few)
		var next [2]int32 // each producer's sequence
		for range rapid.IntRange(1, 6).Draw(t, "groups") {
			batches := make([]record.Batch, rapid.IntRange(1, 4).Draw(t, "requests"))
			for i := range batches {
				batches[i] = drawProduced(t, &next)
			}
			all := make([]Admitted, len(batches))
			for i, batch := range batches {
				all[i] = joined.Admit(bytes.Clone(batch), OriginClient)
			}
			infos, ok := appendTogether(joined, all)
			if ok && len(all) > 1 {
				together++
			}
			for i, batch := range batches {
				want, wantErr := produce(apart, bytes.Clone(batch), 1)
				got, err := infos[i], error(nil)
				if !ok {
					got, err = produce(joined, bytes.Clone(batch), 1)
				}
				if got != want || (err == nil) != (wantErr == nil) || err != nil && err.Error() != wantErr.Error() {
					t.Fatalf("request %d (appended together: %v) returned %+v and error %v, want %+v and error %v as for a separate append", i, ok, got, err, want, wantErr)
				}
			}
		}
		if got, want := readAll(t, joined, 0, 1<<20), readAll(t, apart, 0, 1<<20); !bytes.Equal(got, want) {
			t.Fatalf("the log holds %s, not %s", offsets(t, got), offsets(t, want))
		}
	})
	if together < 10 { // of 20 draws in a short run
		t.Errorf("requests were appended together only %d times, want at least 10", together)
	}
}

// appendTogether appends the requests with one write, and returns the result of each.
func appendTogether(l *Log, requests []Admitted) (infos []AppendInfo, ok bool) {
	infos = make([]AppendInfo, len(requests))
	all, ok := l.Combine(requests)
	if !ok {
		return infos, false
	}
	rest, err := l.Append(all, 1, 0)
	for i, r := range requests {
		infos[i], rest = r.Cut(rest)
	}
	return infos, err == nil && !rest.Duplicate
}

// drawProduced generates a batch without a producer, one whose producer may repeat or skip a
// sequence number, or a corrupt one.
func drawProduced(t *rapid.T, next *[2]int32) record.Batch {
	n := rapid.IntRange(1, 3).Draw(t, "records")
	switch kind := rapid.IntRange(0, 9).Draw(t, "kind"); {
	case kind == 0:
		batch := batchAt(t, n, 1, nil)
		batch[len(batch)-1]++ // the CRC
		return batch
	case kind < 4:
		return batchAt(t, n, 1, nil)
	default:
		id := kind % len(next)
		sequence := next[id]
		switch rapid.IntRange(0, 9).Draw(t, "sequence") {
		case 0:
			sequence = max(0, sequence-int32(n))
		case 1:
			sequence++
		default:
			next[id] += int32(n)
		}
		return batchAt(t, n, 1, idempotent(int64(id), 0, sequence))
	}
}

// Large batches are left to individual appends, and a failed write appends nothing.
func TestAppendTogetherDeclinesLargeBatchesAndFailedWrites(t *testing.T) {
	l, disk := newLog(t, nil)
	large := batchOf(t, 1, func(b *record.Builder) { b.Append(record.Record{Value: make([]byte, togetherEachMax)}) })
	if _, ok := appendTogether(l, []Admitted{l.Admit(large, OriginClient), l.Admit(batchOf(t, 1, nil), OriginClient)}); ok || l.EndOffset() != 0 {
		t.Error("a large batch was copied")
	}
	small := func() []Admitted {
		return []Admitted{l.Admit(batchOf(t, 1, nil), OriginClient), l.Admit(batchOf(t, 2, nil), OriginClient)}
	}
	disk.SetHook(func(op memenv.Op) error {
		if op.Kind == memenv.OpWrite {
			return errors.New("no")
		}
		return nil
	})
	if _, ok := appendTogether(l, small()); ok || l.EndOffset() != 0 {
		t.Error("appended though the disk failed")
	}
	disk.SetHook(nil)
	if all, ok := appendTogether(l, small()); !ok || all[0].LastOffset != 0 || all[1].FirstOffset != 1 || l.EndOffset() != 3 {
		t.Errorf("got %+v, want offset 0 for the first request and 1 to 2 for the second", all)
	}
}
