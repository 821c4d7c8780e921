package sim

import (
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"odradek/chaos/result"
	"odradek/sim/campaign"
	"odradek/sim/clock"
)

// A rerun detects a simulation that depends on more than its seed and plan, and names the first
// differing event.
func TestRerunDetectsNondeterminism(t *testing.T) {
	if testing.Short() {
		t.Skip("eight simulations")
	}
	const loose = 2 * time.Second // no node is down yet
	var runs atomic.Int64
	c := &campaign.Campaign{First: 1, Last: 1, Jobs: 1, Rerun: 1}
	c.Done = func(_ uint64, _ *result.Result, err error) bool {
		if err != nil {
			t.Error(err)
		}
		return true
	}
	c.Simulate = func(_ uint64, trace io.Writer) (*result.Result, error) {
		r, err := newRun(Options{Plan: smallPlan(), Program: program(t), Trace: trace})
		if err != nil {
			return nil, err
		}
		if runs.Add(1)%2 == 0 { // what an earlier run has left behind in the host
			r.simulation.At(clock.Time(loose), func() { r.brokers[0].Pause(50 * time.Millisecond) })
		}
		return r.execute()
	}
	tally := c.Run(t.Context())
	if tally.Reran != 1 || len(tally.Differ) != 1 || tally.Differ[0].First == nil {
		t.Fatalf("%d were run twice, and of differences there are %v", tally.Reran, tally.Differ)
	}
	first := tally.Differ[0].First
	if moment := fmt.Sprintf("%.1f", loose.Seconds()); !strings.HasPrefix(first.Left, moment) || !strings.HasPrefix(first.Right, moment) {
		t.Errorf("the first difference is not at %s s: %s", moment, tally.Differ[0])
	}

	c.Simulate = func(_ uint64, trace io.Writer) (*result.Result, error) {
		return Run(Options{Plan: smallPlan(), Program: program(t), Trace: trace})
	}
	if tally := c.Run(t.Context()); tally.Reran != 1 || len(tally.Differ) != 0 {
		t.Errorf("left alone: %d were run twice, %v", tally.Reran, tally.Differ)
	}
}
