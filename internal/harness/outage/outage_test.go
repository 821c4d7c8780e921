package outage

import (
	"testing"
	"time"

	"odradek/chaos"
	"odradek/linearizability/history"
)

func TestOnlySuccessesDuringTheFaultEndAnOutage(t *testing.T) {
	const s = chaos.Duration(time.Second)
	plan := &chaos.Plan{Phases: chaos.Phases{Calm: 5 * s, Faults: 20 * s}, ResumeWithin: 10 * s, Schedule: chaos.Schedule{{At: 5 * s, For: 20 * s}}}
	commit := func(at chaos.Duration, outcome history.Type) history.CommitOp {
		return history.CommitOp{Group: "g", Outcome: outcome, Done: int64(at)}
	}
	table := &history.Table{
		Commits: []history.CommitOp{commit(6*s, history.OK), commit(20*s, history.Fail), commit(26*s, history.OK)},
		Txns: []history.TxnOp{
			{Process: "transactor-1.1", Commit: true, Outcome: history.OK, Done: int64(4 * s)},
			{Process: "transactor-1.2", Commit: true, Outcome: history.OK, Done: int64(18 * s)},
		},
	}
	if got, want := Summary(Measure(plan, table)), "commits=never transactions=13.0s"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestShortestWriteGapIsThatOfAPartitionThatResumed(t *testing.T) {
	all := []Outage{{Commits, "g", 1, true}, {Writes, "a", 2, false}, {Writes, "b", 9, true}, {Writes, "c", 3, true}}
	if got, ok := ShortestWriteGap(all); got != 3 || !ok {
		t.Errorf("got %v and %t, want 3ns and true", got, ok)
	}
}
