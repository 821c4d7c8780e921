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

func TestOnlyAPartitionWithAnUncopiedTailMayWait(t *testing.T) {
	const s = chaos.Duration(time.Second)
	send := func(index int32, offset int64, acks history.Acks) history.SendOp {
		return history.SendOp{Asked: history.Partition{Topic: "t", Index: index}, Partition: index, Offset: offset, Acks: acks, Outcome: history.OK, Done: int64(6 * s)}
	}
	table := &history.Table{Sends: []history.SendOp{
		send(0, 0, history.AcksAll), send(0, 1, history.AcksOne),
		send(1, 0, history.AcksOne), send(1, 1, history.AcksAll),
	}}
	for _, kind := range []chaos.Kind{chaos.BlockPort, chaos.Isolate} {
		plan := &chaos.Plan{Phases: chaos.Phases{Calm: 5 * s, Faults: 20 * s}, ResumeWithin: 10 * s, Schedule: chaos.Schedule{{At: 5 * s, For: 20 * s, Kind: kind}}}
		plan.Side.Canaries = []chaos.Canary{{Topics: []string{"t"}}}
		if all := Measure(plan, table); (all[0].Tail != nil) != (kind == chaos.BlockPort) || all[1].Tail != nil {
			t.Errorf("%s: got the tails %v and %v, want only the first, and only if the session continues", kind, all[0].Tail, all[1].Tail)
		}
	}
}

func TestShortestWriteGapIsThatOfAPartitionThatResumed(t *testing.T) {
	all := []Outage{{Commits, "g", 1, true, nil}, {Writes, "a", 2, false, nil}, {Writes, "b", 9, true, nil}, {Writes, "c", 3, true, nil}}
	if got, ok := ShortestWriteGap(all); got != 3 || !ok {
		t.Errorf("got %v and %t, want 3ns and true", got, ok)
	}
}
