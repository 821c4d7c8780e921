package check

import (
	"testing"
	"time"

	"odradek/chaos"
)

// step returns the start of a fault on a node or, with undo, its end.
func step(index int, kind chaos.Kind, undo bool, node int) chaos.Outcome {
	o := chaos.Outcome{Fault: chaos.Fault{Kind: kind, For: 1}, Nodes: []int{node}}
	o.Index, o.Undo = index, undo
	return o
}

func TestCalmCountsOnlyTimeWithoutFaults(t *testing.T) {
	plan := &chaos.Plan{Phases: chaos.Phases{Calm: 5}, Cluster: chaos.Cluster{Buggify: &chaos.Buggify{}}}
	c := NewCalm(plan)
	expect := func(since int64, is bool) {
		t.Helper()
		if got, calm := c.Since(); int64(got) != since+int64(recoveryTime) || calm != is {
			t.Errorf("Since() = %d, %v, want %d, %v", got, calm, since+int64(recoveryTime), is)
		}
	}
	expect(5, false)
	c.Healed(6)
	expect(6, true)
	c.Took(10, step(1, chaos.Pause, false, 1))
	c.Took(11, step(2, chaos.SlowDisk, false, 2))
	c.Took(12, step(1, chaos.Pause, true, 1))
	expect(12, false)
	c.Took(13, step(2, chaos.SlowDisk, true, 2))
	expect(13, true)
	reset := step(3, chaos.Reset, false, 1)
	reset.Fault.For = 0 // it has no duration
	c.Took(14, reset)
	expect(14, true)
	stays := step(4, chaos.Crash, false, 1)
	stays.Fault.Stays = true
	c.Took(15, stays)
	expect(15, true)
}

func TestCalmAwaitsTheSessionOfANodeThatLostData(t *testing.T) {
	plan := &chaos.Plan{}
	for kind, want := range map[chaos.Kind]time.Duration{chaos.Crash: recoveryTime, chaos.PowerLoss: plan.Cluster.SessionTimeout()} {
		c := NewCalm(plan)
		c.Took(0, step(1, kind, true, 1))
		if got, _ := c.Since(); got.Sub(0) != want {
			t.Errorf("%s: the cluster must respond after %v, want %v", kind, got.Sub(0), want)
		}
	}
}
