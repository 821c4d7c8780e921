package coord_test

import (
	"maps"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/invariant"
	"odradek/broker/base/invariant/strict"
	"odradek/broker/coord"
	"odradek/broker/replica"
)

func (c *counter) CheckEffects(coord.Effects) error { return c.violation }
func (c *counter) CheckState(bool, time.Time) error { return nil }

func (c *counter) CheckReplayed(replayed coord.Machine) error {
	if want := replayed.(*counter).counts; c.compared && !maps.Equal(c.counts, want) {
		return invariant.Violated("test/matches-log", "counts are %v, want %v", c.counts, want)
	}
	return nil
}

// corrupt runs an operation that violates an invariant and tries to write a record.
func (h *testNode) corrupt() *testCaller {
	a := newTestCaller()
	h.runtime.Do("any", a, func(m *counter, _ time.Time) coord.Effects {
		m.counts["a"], m.violation = 99, invariant.Violated("test/corrupt", "on purpose")
		return coord.Effects{Records: []coord.Record{{Key: []byte("a")}}, Replies: []coord.Reply{{To: a}}}
	})
	return a
}

// change modifies the machine without writing a record.
func (h *testNode) change(f func(*counter)) {
	h.runtime.Do("any", newTestCaller(), func(m *counter, _ time.Time) coord.Effects {
		f(m)
		return coord.Effects{}
	})
}

func TestViolationReloadsShardWithoutWriting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		strict.Expect(t, "test/corrupt")
		h := newTestNode(t, 1)
		h.lead(1, 0, 1)
		h.awaitActive()
		h.want(h.count("a"), 1, nil)
		parked := newTestCaller()
		h.change(func(m *counter) { m.waiting = append(m.waiting, parked) })

		h.want(h.corrupt(), nil, kerr.NotCoordinator)
		h.want(parked, nil, kerr.NotCoordinator)
		synctest.Wait()
		h.want(h.count("a"), nil, kerr.CoordinatorLoadInProgress)
		h.awaitActive()
		h.want(h.read("a"), 1, nil)
	})
}

func TestRepeatedViolationsDelayReloading(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		strict.Expect(t, "test/corrupt")
		h := newTestNode(t, 1)
		h.lead(1, 0, 1)
		h.awaitActive()
		wantOfflineFor := func(delay time.Duration) {
			t.Helper()
			h.want(h.corrupt(), nil, kerr.NotCoordinator)
			time.Sleep(delay - time.Millisecond)
			h.want(h.read("a"), nil, kerr.CoordinatorLoadInProgress)
			time.Sleep(2 * time.Millisecond)
			h.want(h.read("a"), 0, nil)
		}
		for _, ms := range []time.Duration{250, 500, 1000, 2000, 4000, 8000, 16000, 30000, 30000} {
			wantOfflineFor(ms * time.Millisecond)
		}
		time.Sleep(time.Minute)
		wantOfflineFor(250 * time.Millisecond)
	})
}

func TestRepeatedViolationAsksForAnotherLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		strict.Expect(t, "test/corrupt")
		h := newTestNode(t, 1)
		h.lead(1, 0, 1)
		for want := range 2 {
			h.awaitActive()
			h.want(h.corrupt(), nil, kerr.NotCoordinator)
			synctest.Wait()
			if got := len(h.requests); got != want {
				t.Fatalf("the controller got %d requests after %d violations, want %d", got, want+1, want)
			}
		}
		req := (<-h.requests).(*kmsg.AssignReplicasToDirsRequest)
		if dir := req.Directories[0]; dir.ID != replica.DamagedDirectory || dir.Topics[0].TopicID != topicID {
			t.Errorf("the request is %+v, want a damage report for the shard's partition", req)
		}
	})
}

func TestFailedPostconditionWithholdsReplies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		strict.Expect(t, "test/postcondition")
		h := newTestNode(t, 1)
		h.lead(1, 0, 1)
		h.awaitActive()
		a := newTestCaller()
		h.runtime.Do("any", a, func(*counter, time.Time) coord.Effects {
			return coord.Effects{
				Prompt:        []coord.Reply{{To: a, Response: "wrong"}},
				Postcondition: func() error { return invariant.Violated("test/postcondition", "on purpose") },
			}
		})
		h.want(a, nil, kerr.NotCoordinator)
	})
}

func TestUnwrittenChangeIsFound(t *testing.T) {
	for name, trigger := range map[string]func(*testNode){
		"at a leader change": func(h *testNode) { h.lead(2, 1, 1, 2) },
		"after some operations": func(h *testNode) {
			for range 40 {
				h.change(func(*counter) {})
			}
			time.Sleep(time.Second)
			h.want(h.read("unwritten"), 0, nil)
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				strict.Expect(t, "test/matches-log")
				h := newTestNode(t, 1)
				h.lead(1, 0, 1)
				h.awaitActive()
				h.change(func(m *counter) { m.compared, m.counts["unwritten"] = true, 1 })
				trigger(h)
			})
		})
	}
}

func TestLoadedAndAppendedRecordsMatchReplay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestNode(t, 1)
		for round := range 2 {
			h.lead(1, int32(2*round), 1)
			h.awaitActive()
			h.change(func(m *counter) { m.compared = true })
			for i := range 40 {
				h.want(h.count("a"), 40*round+i+1, nil)
			}
		}
	})
}
