package commitlog

import (
	"testing"
	"testing/synctest"
	"time"

	"odradek/broker/record"
)

// A transaction can start in a log only with a guard that no marker has invalidated.
func TestTransactionStartRequiresValidGuard(t *testing.T) {
	l, disk := newLog(t, func(c *Config) { c.VerifyTransactions = true })
	batch := func(epoch int16, sequence int32) record.Batch {
		return batchOf(t, 1, func(b *record.Builder) { idempotent(1, epoch, sequence)(b); b.Transactional = true })
	}
	end := func(epoch int16) {
		t.Helper()
		marker, err := record.MarkerBatch(record.Marker{Type: record.ControlAbort}, 1, epoch, 1)
		must(t, err)
		_, err = l.Append(l.Admit(marker, OriginCoordinator), 0, 0)
		must(t, err)
	}
	begin := func(epoch int16) Guard {
		t.Helper()
		guard, needed := l.BeginVerification(1, epoch, 0)
		if !needed || guard == 0 {
			t.Fatalf("got guard %d and needed %v, want a guard that is needed", guard, needed)
		}
		return guard
	}
	_, err := produce(l, batch(0, 0), 0)
	wantErr(t, err, ErrInvalidTxnState)
	void := begin(0)
	end(0)
	_, err = l.Append(l.Admit(batch(0, 0), OriginClient), 0, void)
	wantErr(t, err, ErrInvalidTxnState)
	guard := begin(0)
	if begin(0) != guard {
		t.Error("the producer's second request invalidated the guard of the first")
	}
	_, err = l.Append(l.Admit(batch(0, 0), OriginClient), 0, guard)
	must(t, err)
	if _, needed := l.BeginVerification(1, 0, 0); needed {
		t.Error("a guard is required although the transaction has started")
	}
	_, err = produce(l, batch(0, 1), 0)
	must(t, err)
	if info, err := produce(l, batch(0, 1), 0); err != nil || !info.Duplicate {
		t.Errorf("retry returned %+v, %v; want a duplicate", info, err)
	}
	l = openLog(t, disk.Kill(), l.configuration())
	_, err = produce(l, batch(0, 2), 0)
	must(t, err)
	end(1)
	if info, err := produce(l, batch(1, 0), 0); err == nil {
		t.Errorf("%+v without a guard in the next epoch", info)
	}
	other := begin(1)
	_, err = l.Append(l.Admit(batch(2, 0), OriginClient), 0, other)
	wantErr(t, err, ErrInvalidTxnState)
	follower, _ := newLog(t, func(c *Config) { c.VerifyTransactions = true })
	must(t, l.EachBatch(0, func(b record.Batch) bool {
		_, err := follower.AppendFollower(b)
		must(t, err)
		return true
	}))
}

// A producer's first batch is appended first, even if its verification failed at first.
func TestVerificationKeepsTheOrder(t *testing.T) {
	l, _ := newLog(t, func(c *Config) { c.VerifyTransactions = true })
	send := func(sequence int32, guard Guard) error {
		_, err := l.Append(l.Admit(batchOf(t, 1, func(b *record.Builder) { idempotent(1, 0, sequence)(b); b.Transactional = true }), OriginClient), 0, guard)
		return err
	}
	appendBatch(t, l, 1, 0)
	l.ExpectSequence(1, 0, 3) // no verification is pending
	guard, _ := l.BeginVerification(1, 0, time.Now().UnixMilli())
	for _, sequence := range []int32{5, 6, 7} {
		l.ExpectSequence(1, 0, sequence)
	}
	l.ExpectSequence(1, 1, 0) // of another epoch
	wantErr(t, send(6, guard), ErrOutOfOrderSequence)
	must(t, send(5, guard))
	must(t, send(6, 0))
}

func TestVerificationsExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, _ := newLog(t, func(c *Config) { c.VerifyTransactions, c.ProducerIDExpirationMs = true, 3_600_000 })
		l.BeginVerification(1, 0, time.Now().UnixMilli())
		time.Sleep(71 * time.Minute)
		appendBatch(t, l, 1, 0)
		if len(l.producers.verifying) != 0 {
			t.Error("a guard outlives its producer")
		}
	})
}

// A marker that bumps the epoch is late if a transaction of the new epoch is open, and must not end
// it. Before that, it may be repeated.
func TestLateEpochBumpMarkerIsRejected(t *testing.T) {
	l, _ := newLog(t, nil)
	begin := func(epoch int16) {
		t.Helper()
		_, err := produce(l, batchOf(t, 1, func(b *record.Builder) { idempotent(1, epoch, 0)(b); b.Transactional = true }), 0)
		must(t, err)
	}
	end := func(epoch int16, origin Origin) error {
		t.Helper()
		marker, err := record.MarkerBatch(record.Marker{Type: record.ControlAbort}, 1, epoch, 1)
		must(t, err)
		_, err = l.Append(l.Admit(marker, origin), 0, 0)
		return err
	}
	begin(0)
	must(t, end(1, OriginBumping))
	must(t, end(1, OriginBumping))
	begin(1)
	wantErr(t, end(1, OriginBumping), ErrInvalidProducerEpoch)
	if got := l.LastStableOffset(l.EndOffset()); got != 3 {
		t.Errorf("last stable offset %d: a late marker has ended the next transaction", got)
	}
	must(t, end(1, OriginCoordinator)) // transaction version 1 does not bump the epoch
	if got := l.LastStableOffset(l.EndOffset()); got != l.EndOffset() {
		t.Errorf("last stable offset is %d, want the end offset", got)
	}
}

// A producer's first batch needs no guard, but BeginVerification still reports that it is the
// first.
func TestWithoutVerification(t *testing.T) {
	l, _ := newLog(t, nil)
	if guard, needed := l.BeginVerification(1, 0, 0); guard != Unverified || !needed {
		t.Errorf("got guard %d and needed %v, want Unverified and true", guard, needed)
	}
	_, err := produce(l, batchOf(t, 1, func(b *record.Builder) { idempotent(1, 0, 0)(b); b.Transactional = true }), 0)
	must(t, err)
	if _, needed := l.BeginVerification(1, 0, 0); needed {
		t.Error("a guard is required although the transaction has started")
	}
}
