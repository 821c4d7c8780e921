package sim

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"odradek/broker/base/testutil"
	"odradek/chaos"
	"odradek/linearizability/verdict"
)

// branchPlan has a fault that is in progress at 4.5 s, and three that have not started by then. The
// triggered fault and the hand-over also affect the brokers' arguments and the set of clients.
func branchPlan(number int) chaos.Plan {
	plan := smallPlan(
		chaos.Fault{At: seconds(4), For: seconds(1), Kind: chaos.Crash, Target: chaos.Node(1)},
		chaos.Fault{At: seconds(4.5), Kind: chaos.HandOver, Target: chaos.Node(2)},
		chaos.Fault{At: seconds(4.6), For: seconds(0.5), Kind: chaos.Pause, Target: chaos.Everyone, After: chaos.Trigger{Probe: "truncated", Within: seconds(2)}},
		chaos.Fault{At: seconds(7), Stays: true, Kind: chaos.Crash, Target: chaos.Node(3)},
	)
	if number > 0 {
		plan.Branch = &chaos.Branch{At: seconds(4.5), Number: number}
	}
	return plan
}

func TestBranchSharesItsPrefixWithTheOriginalRun(t *testing.T) {
	t.Parallel()
	var prefixes, hashes []uint64
	for _, number := range []int{0, 1, 2, 1} {
		o := observe(t, branchPlan(number))
		o.at(4.5-1e-9, func() { prefixes = append(prefixes, o.simulation.Hash()) })
		if number == 0 {
			hashes = append(hashes, o.execute().Hash)
			continue
		}
		result := o.pass()
		hashes = append(hashes, result.Hash)
		if len(result.Faults) != 1 || !strings.Contains(o.log.String(), "5.000000 fault        crash ends") {
			t.Errorf("branch %d had the faults %v, want only the first, which ends at 5 s", number, result.Faults)
		}
	}
	if len(prefixes) != len(hashes) || slices.Min(prefixes) != slices.Max(prefixes) {
		t.Errorf("the hashes at the branch point are %x, want four equal ones", prefixes)
	}
	if hashes[1] == hashes[0] || hashes[1] == hashes[2] || hashes[1] != hashes[3] {
		t.Errorf("the final hashes of the original and the branches 1, 2 and 1 are %x, want only the same branch to repeat", hashes)
	}
}

// The hashes would also differ if a branch only added its name to the trace.
func TestBranchesDifferInTimingOnlyAfterTheyStart(t *testing.T) {
	t.Parallel()
	trace := func(number int) (before, after []byte) {
		var text bytes.Buffer
		o := observeTraced(t, branchPlan(number), &text)
		o.at(4.9, func() { o.Fail(errStopped) })
		o.execute()
		before, after, _ = bytes.Cut(text.Bytes(), []byte("\n4.5"))
		_, after, _ = bytes.Cut(after, []byte("\n4.6"))
		return before, after
	}
	original, _ := trace(0)
	before, first := trace(1)
	_, second := trace(2)
	if !bytes.Equal(before, original) {
		t.Errorf("the branch's trace up to 4.5 s has %d bytes, and differs from the original's %d", len(before), len(original))
	}
	if bytes.Equal(first, second) {
		t.Errorf("two branches have the same %d bytes of trace from 4.6 s on, want different timing", len(first))
	}
}

func TestStopOnEndsRunAtThatKindOfViolation(t *testing.T) {
	t.Parallel()
	recording := &Recording{}
	r, err := newRun(Options{Plan: smallPlan(), Program: program(t), StopOn: "second", Recording: recording})
	testutil.Must(t, err)
	o := &observed{run: r, t: t}
	o.at(1, func() { r.violate("first", "") })
	o.at(2, func() { r.violate("second", "") })
	result := o.execute()
	if result.Verdict != verdict.Fail || result.Virtual.Seconds() > 2.01 || result.Virtual != recording.Detected["second"] || result.Count() != 2 {
		t.Errorf("got %s with the detections %v, want a failure that ends at 2 s with both violations", result.Line(), recording.Detected)
	}
}
