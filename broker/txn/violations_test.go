package txn

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"pgregory.net/rapid"

	"odradek/broker/base/invariant/strict"
	"odradek/broker/coord"
)

var testPartitions = []Partition{{"t", 0}, {"t", 1}}

// withOngoingTransaction returns a world in which ID x has an ongoing transaction.
func withOngoingTransaction() (*world, Claim) {
	w, c := newWorld(), Claim{"x", 1000, 0}
	w.perform(w.machine.Init(caller{w, "a"}, InitRequest{"x", 60_000, none, none, c.ProducerID}, w.now))
	w.perform(w.machine.Add(caller{w, "a"}, c, testPartitions, 0, w.now))
	return w, c
}

func TestCorruptStateIsFound(t *testing.T) {
	success := func(response any) coord.Effects { return reply(caller{}, response) }
	for name, corrupt := range map[string]func(w *world, x *transaction, c Claim){
		"txn/transition": func(w *world, x *transaction, _ Claim) {
			next := x.clone()
			next.state = CompleteCommit
			w.perform(w.machine.persist(next))
		},
		"txn/markers-match": func(w *world, x *transaction, c Claim) {
			e := w.machine.End(caller{w, "a"}, EndRequest{Claim: c, Commit: true}, w.now)
			e.Replies[1].To.(delivery).ending.Partitions[0].Index = 7
			w.perform(e)
		},
		"txn/markers-pending": func(_ *world, x *transaction, _ Claim) { x.state = PrepareAbort },
		"txn/timer-set":       func(w *world, _ *transaction, _ Claim) { w.machine.timers = coord.Timers{} },
		"txn/expiry-index":    func(w *world, _ *transaction, _ Claim) { w.machine.updated.Delete("x") },
		"txn/state-matches-log": func(w *world, x *transaction, _ Claim) {
			delete(x.partitions, testPartitions[0])
			_ = w.machine.CheckReplayed(w.replayLog())
		},
		"txn/init-result": func(w *world, _ *transaction, _ Claim) {
			w.machine.checkedInit(success(Producing{ProducerID: 1000}), InitRequest{"x", 1, none, none, 1})
		},
		"txn/add-result": func(w *world, _ *transaction, c Claim) {
			w.machine.checkedAdd(success((*kerr.Error)(nil)), c, []Partition{{"u", 0}}, w.now)
		},
		"txn/verify-result": func(w *world, _ *transaction, c Claim) {
			w.machine.checkVerified(c, []Partition{{"u", 0}}, []*kerr.Error{nil})
		},
		"txn/end-result": func(w *world, _ *transaction, c Claim) {
			w.machine.checkedEnd(success(Producing{ProducerID: 1000}), EndRequest{Claim: c})
		},
		"txn/timeout": func(w *world, x *transaction, _ Claim) { w.machine.checkedTick(w.machine.fence(x, w.now), x, w.now) },
		"txn/expiry": func(w *world, _ *transaction, _ Claim) {
			w.machine.checkedExpiry(coord.Effects{Records: []coord.Record{tombstone("x")}}, w.now)
		},
	} {
		t.Run(name, func(t *testing.T) {
			strict.Expect(t, name)
			w, c := withOngoingTransaction()
			corrupt(w, w.machine.transactions["x"], c)
			if w.machine.CheckState(true, w.now) == nil || w.machine.CheckEffects(coord.Effects{}) == nil {
				t.Error("the machine passes its checks, want a violation")
			}
			if len(w.log) != 2 {
				t.Errorf("the log has %d records, want the 2 from before the violation", len(w.log))
			}
		})
	}
}

func TestReloadedMachineWaitsForItsOwnMarkers(t *testing.T) {
	w, c := withOngoingTransaction()
	w.perform(w.machine.End(caller{w, "a"}, EndRequest{Claim: c, Commit: true}, w.now))
	earlier := w.sent[0]
	w.failover(0)
	w.perform(w.machine.Ended(earlier, w.now))
	if x := w.machine.transactions["x"]; x.state != PrepareCommit {
		t.Errorf("after the earlier delivery: got %v, want PrepareCommit", x)
	}
	w.perform(w.machine.Ended(w.sent[0], w.now))
	if x := w.machine.transactions["x"]; x.state != CompleteCommit {
		t.Errorf("after its own delivery: got %v, want CompleteCommit", x)
	}
}

func TestIDWithWaitingRequestDoesNotExpire(t *testing.T) {
	w, c := withOngoingTransaction()
	w.cfg.Expiration = time.Millisecond
	w.perform(w.machine.End(caller{w, "a"}, EndRequest{Claim: c, Commit: true}, w.now))
	w.perform(w.machine.Add(caller{w, "a"}, c, testPartitions, 0, w.now))
	w.perform(w.machine.Ended(w.sent[0], w.now))
	w.now = w.machine.expiry // the timer is late
	w.performAll(w.machine.Tick(w.now))
	if x := w.machine.transactions["x"]; x == nil || x.state != Ongoing {
		t.Errorf("got %v, want the ongoing transaction that the waiting request started", x)
	}
}

// A transaction in the highest epoch could not be fenced, because the epoch would overflow.
func TestHighestEpochCannotStartTransaction(t *testing.T) {
	w, fenced := newWorld(), newTransaction("x")
	fenced.producer, fenced.epoch, fenced.state = 999, epochExhausted+1, CompleteAbort
	w.log = append(w.log, fenced.record())
	w.failover(0)
	if got := responseOf(w.machine.Add(caller{w, "a"}, Claim{"x", 999, fenced.epoch}, testPartitions, 0, w.now)); got != kerr.ProducerFenced {
		t.Errorf("Add returned %v, want PRODUCER_FENCED", got)
	}
}

// TestArbitraryRequestsKeepInvariants sends requests that no correct client would, such as those
// with guessed epochs. None may violate an assertion, and the log must always match the state.
func TestArbitraryRequestsKeepInvariants(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := newWorld()
		w.cfg.Expiration, w.cfg.ExpiryInterval = rapid.SampledFrom([]time.Duration{time.Millisecond, time.Hour}).Draw(t, "expiration"), 2*time.Second
		old := newTransaction("x")
		old.producer, old.epoch, old.timeoutMs = 999, epochExhausted-1, 1000
		w.log = append(w.log, old.record())
		w.failover(0)
		to := caller{w, "a"}
		claim := func() Claim {
			c := w.claim(params{"id": rapid.SampledFrom([]string{"x", "x", "y"}).Draw(t, "id")})
			switch known := w.machine.transactions[c.TransactionalID]; rapid.IntRange(0, 9).Draw(t, "claim") {
			case 7:
				c.ProducerEpoch--
			case 8:
				c.ProducerID, c.ProducerEpoch = none, none
			case 9:
				if known != nil {
					c.ProducerID, c.ProducerEpoch = known.previous, epochExhausted
				}
			}
			return c
		}
		fresh := func() int64 {
			w.fresh++
			return rapid.SampledFrom([]int64{w.fresh, w.fresh, none}).Draw(t, "fresh")
		}
		version := func() int16 { return rapid.SampledFrom([]int16{0, 2}).Draw(t, "version") }
		partitions := func() []Partition { return testPartitions[:rapid.IntRange(0, 2).Draw(t, "partitions")] }
		t.Repeat(map[string]func(*rapid.T){
			"init": func(t *rapid.T) {
				c, timeout := claim(), rapid.SampledFrom([]int32{1000, 5000, 0}).Draw(t, "timeout")
				w.perform(w.machine.Init(to, InitRequest{c.TransactionalID, timeout, c.ProducerID, c.ProducerEpoch, fresh()}, w.now))
			},
			"add":    func(*rapid.T) { w.perform(w.machine.Add(to, claim(), partitions(), version(), w.now)) },
			"verify": func(*rapid.T) { w.perform(w.machine.Verify(to, claim(), partitions())) },
			"end": func(t *rapid.T) {
				w.perform(w.machine.End(to, EndRequest{claim(), rapid.Bool().Draw(t, "commit"), version(), fresh()}, w.now))
			},
			"report markers": func(t *rapid.T) {
				if len(w.sent) > 0 {
					e, report := w.sent[0], w.machine.Ended
					if w.sent = w.sent[1:]; rapid.IntRange(0, 3).Draw(t, "written") == 3 {
						report = w.machine.Undelivered
					}
					w.perform(report(e, w.now))
				}
			},
			"wait": func(t *rapid.T) { w.advance(time.Duration(rapid.IntRange(0, 1500).Draw(t, "ms")) * time.Millisecond) },
			"reject appends": func(t *rapid.T) {
				w.appendErr = rapid.SampledFrom([]*kerr.Error{nil, nil, kerr.CoordinatorNotAvailable}).Draw(t, "error")
			},
			"fail over": func(*rapid.T) { w.failover(0) },
			"": func(t *rapid.T) {
				if err := w.machine.CheckReplayed(w.replayLog()); err != nil {
					t.Fatal(err)
				}
			},
		})
	})
}
