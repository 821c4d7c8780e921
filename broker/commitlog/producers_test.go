package commitlog

import (
	"fmt"
	"math"
	"testing"
	"testing/synctest"
	"time"

	"odradek/broker/record"
)

func TestIdempotentSequences(t *testing.T) {
	type send struct {
		epoch int16
		seq   int32
		n     int
		want  string // offsets, "duplicate" and offsets, or an error
	}
	var other send // a record without a producer
	tests := []struct {
		name  string
		sends []send
	}{
		{"in order", []send{{0, 0, 2, "0-1"}, {0, 2, 3, "2-4"}, {0, 5, 1, "5-5"}}},
		{"gap", []send{{0, 0, 2, "0-1"}, {0, 3, 1, "out of order"}, {0, 2, 1, "2-2"}}},
		{"retry", []send{{0, 0, 2, "0-1"}, {0, 2, 2, "2-3"}, {0, 0, 2, "duplicate 0-1"}, {0, 2, 2, "duplicate 2-3"}, {0, 4, 1, "4-4"}}},
		{"retry of the fifth last, not of the sixth", []send{
			{0, 0, 1, "0-0"}, {0, 1, 1, "1-1"}, {0, 2, 1, "2-2"}, {0, 3, 1, "3-3"}, {0, 4, 1, "4-4"}, {0, 5, 1, "5-5"},
			{0, 1, 1, "duplicate 1-1"}, {0, 0, 1, "out of order"}}},
		{"retry with other bounds", []send{{0, 0, 4, "0-3"}, {0, 0, 2, "out of order"}, {0, 2, 2, "out of order"}}},
		{"a new log starts at 0", []send{{0, 1, 1, "out of order"}, {0, 0, 1, "0-0"}, {0, 1, 1, "1-1"}}},
		{"unknown producer may start anywhere", []send{other, {3, 17, 2, "1-2"}, {3, 19, 1, "3-3"}}},
		{"new epoch starts at 0", []send{{0, 0, 1, "0-0"}, {1, 1, 1, "out of order"}, {1, 0, 1, "1-1"}, {1, 1, 1, "2-2"}}},
		{"old epoch", []send{{4, 0, 1, "0-0"}, {3, 0, 1, "old epoch"}, {3, 1, 1, "old epoch"}}},
		{"retry of an old epoch's batch", []send{{0, 0, 1, "0-0"}, {1, 0, 1, "1-1"}, {0, 0, 1, "old epoch"}}},
		{"sequences wrap", []send{other, {0, math.MaxInt32 - 1, 2, "1-2"}, {0, 0, 2, "3-4"}, {0, math.MaxInt32 - 1, 2, "duplicate 1-2"}}},
		{"a batch wraps", []send{other, {0, math.MaxInt32, 3, "1-3"}, {0, 2, 1, "4-4"}, {0, math.MaxInt32, 3, "duplicate 1-3"}}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			l, _ := newLog(t, nil)
			for i, s := range test.sends {
				if s == other {
					appendBatch(t, l, 1, 0)
					continue
				}
				info, err := produce(l, batchOf(t, s.n, idempotent(7, s.epoch, s.seq)), 0)
				got := ""
				switch {
				case err == nil && info.Duplicate:
					got = fmt.Sprintf("duplicate %d-%d", info.FirstOffset, info.LastOffset)
				case err == nil:
					got = fmt.Sprintf("%d-%d", info.FirstOffset, info.LastOffset)
				case s.want == "out of order":
					wantErr(t, err, ErrOutOfOrderSequence)
					got = s.want
				case s.want == "old epoch":
					wantErr(t, err, ErrInvalidProducerEpoch)
					got = s.want
				default:
					t.Fatalf("send %d: unexpected error: %v", i, err)
				}
				if got != s.want {
					t.Fatalf("send %d: %s, want %s", i, got, s.want)
				}
			}
		})
	}
}

func TestSeveralBatchesInOneAppend(t *testing.T) {
	l, _ := newLog(t, nil)
	set := append(batchOf(t, 2, idempotent(1, 0, 0)), batchOf(t, 1, idempotent(1, 0, 2))...)
	info, err := produce(l, set, 4)
	must(t, err)
	if info.FirstOffset != 0 || info.LastOffset != 2 {
		t.Errorf("append returned %+v, want offsets 0 to 2", info)
	}
	again, err := produce(l, set, 4)
	must(t, err)
	if !again.Duplicate || again.FirstOffset != 0 || again.LastOffset != 2 {
		t.Errorf("retry returned %+v, want a duplicate at offsets 0 to 2", again)
	}
	mixed := append(batchOf(t, 1, idempotent(1, 0, 2)), batchOf(t, 1, idempotent(1, 0, 3))...)
	_, err = produce(l, mixed, 4)
	wantErr(t, err, ErrOutOfOrderSequence)
	wrong := append(batchOf(t, 1, idempotent(1, 0, 3)), batchOf(t, 1, idempotent(1, 0, 9))...)
	_, err = produce(l, wrong, 4)
	wantErr(t, err, ErrOutOfOrderSequence)
	if l.EndOffset() != 3 {
		t.Errorf("end offset is %d, want 3: part of a rejected append was written", l.EndOffset())
	}
}

func TestProducersSurviveReopenAndTruncation(t *testing.T) {
	l, disk := newLog(t, func(c *Config) { c.SegmentBytes = 400 })
	for i := range 12 {
		_, err := produce(l, batchOf(t, 1, idempotent(9, 0, int32(i))), 0)
		must(t, err)
	}
	must(t, l.TruncateTo(8))
	_, err := produce(l, batchOf(t, 1, idempotent(9, 0, 12)), 0)
	wantErr(t, err, ErrOutOfOrderSequence)
	for name, close := range map[string]func(){"killed": func() { disk = disk.Kill() }, "closed": func() { must(t, l.Close()) }} {
		close()
		l = openLog(t, disk, l.configuration())
		info, err := produce(l, batchOf(t, 1, idempotent(9, 0, 4)), 0)
		must(t, err)
		if !info.Duplicate || info.FirstOffset != 4 {
			t.Errorf("%s: retry of the fourth last batch: %+v", name, info)
		}
	}
	if info, err := produce(l, batchOf(t, 1, idempotent(9, 0, 8)), 0); err != nil || info.FirstOffset != 8 {
		t.Errorf("append returned %+v, %v; want first offset 8", info, err)
	}
}

func TestProducersExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, _ := newLog(t, func(c *Config) { c.ProducerIDExpirationMs = 3_600_000 })
		_, err := produce(l, batchOf(t, 1, idempotent(1, 0, 0)), 0)
		must(t, err)
		_, err = produce(l, batchOf(t, 1, func(b *record.Builder) { idempotent(2, 0, 0)(b); b.Transactional = true }), 0)
		must(t, err)
		time.Sleep(59 * time.Minute)
		appendBatch(t, l, 1, 0)
		if len(l.producers.producers) != 2 {
			t.Error("a producer expired too early")
		}
		time.Sleep(11 * time.Minute)
		appendBatch(t, l, 1, 0)
		if _, ok := l.producers.producers[1]; ok {
			t.Error("a silent producer did not expire")
		}
		if _, ok := l.producers.producers[2]; !ok {
			t.Error("a producer with an open transaction expired")
		}
	})
}

func TestIdleLogExpiresProducersAtCheckInterval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, _ := newLog(t, func(c *Config) { c.ProducerIDExpirationMs, c.ProducerIDCheckMs = 1000, 5000 })
		_, err := produce(l, batchOf(t, 1, idempotent(1, 0, 0)), 0)
		must(t, err)
		for step, want := range []int{1, 0} {
			time.Sleep(3 * time.Second)
			l.ExpireProducers()
			if got := len(l.Producers()); got != want {
				t.Errorf("%d producers after %d s, want %d", got, 3*(step+1), want)
			}
		}
	})
}

func TestTransactionsBoundTheStableOffset(t *testing.T) {
	l, disk := newLog(t, nil)
	transactional := func(id int64, seq int32) record.Batch {
		return batchOf(t, 2, func(b *record.Builder) { idempotent(id, 0, seq)(b); b.Transactional = true })
	}
	end := func(id int64, coordinator int32) error {
		marker, err := record.MarkerBatch(record.Marker{Type: record.ControlCommit, CoordinatorEpoch: coordinator}, id, 0, 1)
		must(t, err)
		_, err = l.Append(l.Admit(marker, OriginCoordinator), 0, 0)
		return err
	}
	lso := func(want int64) {
		t.Helper()
		if got := l.LastStableOffset(l.EndOffset()); got != want {
			t.Errorf("last stable offset %d, want %d", got, want)
		}
	}
	appendBatch(t, l, 1, 0) // 0
	lso(1)
	_, err := produce(l, transactional(1, 0), 0) // 1-2
	must(t, err)
	_, err = produce(l, transactional(2, 0), 0) // 3-4
	must(t, err)
	lso(1)
	_, err = produce(l, batchOf(t, 1, idempotent(1, 0, 2)), 0)
	wantErr(t, err, ErrInvalidTxnState)
	must(t, end(1, 5)) // 5
	if got := l.LastStableOffset(5); got != 1 {
		t.Errorf("last stable offset %d while the marker is not replicated, want 1", got)
	}
	lso(3)
	wantErr(t, end(1, 4), ErrCoordinatorFenced)
	l = openLog(t, disk.Kill(), l.configuration())
	lso(3)
	must(t, end(2, 5)) // 6
	lso(7)
	if got := l.LastStableOffset(2); got != 2 {
		t.Errorf("last stable offset %d past the high watermark", got)
	}
}

func TestRecoveryDoesNotCollectExpiredProducers(t *testing.T) {
	l, disk := newLog(t, nil)
	var batches []byte
	for id := range int64(replayExpiryProducers + 10) {
		b := record.NewBuilder()
		idempotent(id, 0, 0)(b)
		b.Append(record.Record{Timestamp: 1})
		batch, err := b.Build()
		must(t, err)
		batches = append(batches, batch...)
	}
	_, err := produce(l, batches, 0)
	must(t, err)
	if got := openLog(t, disk.AfterKill(), DefaultConfig()).ProducerCount(); got > 10 {
		t.Errorf("the recovered log has %d expired producers, want at most the last 10", got)
	}
}
