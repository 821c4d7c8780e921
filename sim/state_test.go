package sim

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"odradek/broker/base/testutil"
	"odradek/chaos"
	"odradek/sim/goroutines"
	"odradek/sim/simstate"
)

func TestStateAtShowsAMomentOfTheOrdinaryRun(t *testing.T) {
	t.Parallel()
	plan := smallPlan(chaos.Fault{At: seconds(3), For: seconds(4), Kind: chaos.Crash, Target: chaos.Node(2)})
	plan.Groups = []chaos.Group{{Name: "g", Topics: []string{"t0"}, Members: 1, Balancer: "range", Session: seconds(6)}}
	plan.Cluster.Config["offsets.topic.num.partitions"], plan.Cluster.Config["group.initial.rebalance.delay.ms"] = "1", "100"
	var whole, part bytes.Buffer
	state, err := StateAt(Options{Plan: plan, Program: program(t), Trace: &part}, 6500*time.Millisecond, func(name string) bool { return name == "node-1" })
	testutil.Must(t, err)

	if state.Controller == nil || state.Controller.Machine == "node-2" {
		t.Errorf("got the controller %+v, want a running node", state.Controller)
	}
	if len(state.Faults) != 1 || !slices.Equal(state.Faults[0].Machines, []string{"node-2"}) || state.Machines[1].Process != "stopped" {
		t.Errorf("got the faults %+v and %+v, want only the crash of node-2", state.Faults, state.Machines[1])
	}
	if state.Machines[0].UnsyncedBytes == 0 || len(state.Partitions) != 4 {
		t.Errorf("got %d unsynced bytes on node-1 and %d partitions, want some and 4", state.Machines[0].UnsyncedBytes, len(state.Partitions))
	}
	if len(state.Groups) != 1 || len(state.Groups[0].Members) != 1 || len(state.Groups[0].Members[0].Assignment) != 3 || len(state.Groups[0].Offsets) == 0 {
		t.Errorf("got the groups %+v, want one with offsets, and a member that has all partitions", state.Groups)
	}
	for _, p := range state.Partitions[1:] { // those of t0
		replica := func(node int32) simstate.Replica {
			return p.Replicas[slices.IndexFunc(p.Replicas, func(r simstate.Replica) bool { return r.Node == node })]
		}
		if p.Leader < 1 || slices.Contains(p.ISR, 2) {
			t.Fatalf("%s has the leader %d and the ISR %v, want a leader and no node 2", p.Name(), p.Leader, p.ISR)
		}
		leader, crashed := replica(p.Leader), replica(2)
		if leader.HighWatermarkSource != simstate.FromResponse || *leader.LogStart != 0 || *leader.HighWatermark <= *crashed.LogEnd || *leader.HighWatermark > *leader.LogEnd {
			t.Errorf("%s: the leader has the log %d..%d and a high watermark from %q, want one from a response that is past node 2's end, %d",
				p.Name(), *leader.LogStart, *leader.LogEnd, leader.HighWatermarkSource, *crashed.LogEnd)
		}
	}
	if text := strings.Join(goroutines.Lines(state.Machines[0].Goroutines), "\n"); !strings.Contains(text, "in raft.(*Raft).run") || state.Machines[2].Goroutines != nil {
		t.Errorf("want stacks only of node-1, with raft's loop; got %q and\n%s", state.Machines[0].StacksUnavailable, text)
	}

	if testing.Short() {
		return
	}
	result, err := Run(Options{Plan: plan, Program: program(t), Trace: &whole})
	testutil.Must(t, err)
	if part.Len() == 0 || part.Len() >= whole.Len() || !bytes.HasPrefix(whole.Bytes(), part.Bytes()) {
		t.Errorf("the trace of %d bytes is not the start of the ordinary run's %d", part.Len(), whole.Len())
	}
	state, err = StateAt(Options{Plan: plan, Program: program(t)}, plan.Phases.End().D(), func(string) bool { return true })
	testutil.Must(t, err)
	if want := fmt.Sprintf("%016x", result.Hash); state.Hash != want || len(state.Faults) > 0 {
		t.Errorf("at the end, got the hash %s and the faults %v, want %s and none", state.Hash, state.Faults, want)
	}
}
