package explore

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"odradek/chaos"
	"odradek/chaos/result"
	"odradek/linearizability/history"
	"odradek/linearizability/historytest"
	"odradek/sim"
	"odradek/sim/guest"
)

func seconds(s float64) chaos.Duration { return chaos.Duration(s * float64(time.Second)) }

// simulation is a handmade run: a leader is isolated, and its successor dies with sends in flight.
func universe(t *testing.T) (*result.Result, *sim.Recording) {
	isolate := chaos.Fault{At: seconds(2), For: seconds(2), Kind: chaos.Isolate, Target: chaos.LeaderOf("t", 0)}
	crash := chaos.Fault{At: seconds(5), For: seconds(1), Kind: chaos.Crash, Target: chaos.Node(2)}
	missed := chaos.Fault{At: seconds(4.5), For: seconds(1), Kind: chaos.Pause, Target: chaos.ActiveController}
	plan := chaos.Plan{Copiers: []chaos.Copier{{From: "t", To: "u"}}, Cluster: chaos.Cluster{Topics: []chaos.Topic{{Name: "t"}}}}
	script := historytest.New()
	script.Put("producer-1", "a", 0)
	script.Lost("producer-1", script.Send("producer-1", 0, "b", history.AcksAll, true), history.Info)
	for i := range 5 {
		script.Events = append(script.Events, history.Event{Time: int64(seconds(4.9)), Process: "producer-2", Type: history.Invoke, Op: history.Send,
			ID: int64(i + 1), Topic: "t", Value: fmt.Sprint("c", i), Acks: history.AcksAll})
	}
	for i := range 5 {
		script.Events = append(script.Events, history.Event{Time: int64(seconds(6)), Process: "producer-2", Type: history.OK, Op: history.Send,
			ID: int64(i + 1), Offset: int64(i + 1)})
	}
	seen := &sim.Recording{Table: script.Table(t)}
	seen.Steps = []chaos.Outcome{
		{Step: chaos.Step{At: isolate.At}, Fault: isolate, Nodes: []int{1}},
		{Step: chaos.Step{At: isolate.End(), Undo: true}, Fault: isolate, Nodes: []int{1}},
		{Step: chaos.Step{At: missed.At, Index: 1}, Fault: missed, Note: "nobody had the role"},
		{Step: chaos.Step{At: crash.At, Index: 2}, Fault: crash, Nodes: []int{2}},
	}
	tell := func(s float64, line guest.Line) {
		seen.Accounts = append(seen.Accounts, sim.Account{At: seconds(s).D(), Node: "node-2", Line: line})
	}
	tell(0.1, guest.Line{Event: guest.EventController, Leader: 2})
	part := func(s float64, leader, epoch, partitionEpoch int32, isr ...int32) {
		tell(s, guest.Line{Event: guest.EventPartition, Topic: "t", Leader: leader, LeaderEpoch: epoch, PartitionEpoch: partitionEpoch, Replicas: []int32{1, 2, 3}, ISR: isr})
	}
	part(0.2, 1, 0, 0, 1, 2, 3)
	part(3, 2, 1, 1, 2, 3)
	part(4.8, -1, 2, 2, 3)
	part(4.9, 1, 3, 3, 1)
	tell(0.2, guest.Line{Event: guest.EventPartition, Topic: "__consumer_offsets", Leader: 1, Replicas: []int32{1}, ISR: []int32{1}})
	probe := func(s float64, node, name string) {
		seen.Probes = append(seen.Probes, sim.Account{At: seconds(s).D(), Node: node, Line: guest.Line{Event: guest.EventProbe, Point: name}})
	}
	probe(1, "node-3", "isr-of-one")
	probe(4.6, "node-1", "truncated")
	probe(5.1, "node-3", "truncated")
	seen.Lines = []sim.LogLine{
		{Who: "node-1", Text: `level=WARN msg="index is rebuilt" partition=t-0`}, {Who: "node-1", Text: `level=INFO msg=truncating to=5`},
		{Who: "producer-1", Text: `level=INFO msg=hello`}, {Who: "node-2", Text: "goroutine 1 [running]:"},
	}
	seen.Lives = []sim.Life{{Node: "node-2", Ended: true, End: "crashed"}, {Node: "node-3", Ended: true, End: "faulted: at 0xab"}, {Node: "node-1"}, {Node: "setup", Ended: true, End: "exited with code 0"}}
	return &result.Result{Plan: plan}, seen
}

func TestSummary(t *testing.T) {
	got := Summary(universe(t))
	want := []string{
		"controllers x1",
		"crash during sends x4",
		"internal __consumer_offsets epochs x1",
		"log index is rebuilt",
		"log truncating",
		"node crashed x1",
		"node faulted x1",
		"partition epochs x4",
		"partition isr 1>1 leader from outside",
		"partition isr 2>1 without leader",
		"partition isr 3>2 new leader",
		"partition reign below 500ms",
		"probe isr-of-one after no fault",
		"probe isr-of-one beside transactions",
		"probe isr-of-one x1",
		"probe truncated after crash",
		"probe truncated after end of isolate",
		"probe truncated beside transactions",
		"probe truncated x2",
		"send info REQUEST_TIMED_OUT x1",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got\n  %s\nwant\n  %s", strings.Join(got, "\n  "), strings.Join(want, "\n  "))
	}
}

// Data that a simulation lacks because it ended early is left out.
func TestSummaryOfIncompleteRun(t *testing.T) {
	if got := Summary(&result.Result{}, &sim.Recording{}); len(got) != 0 {
		t.Errorf("got features %q, want none", got)
	}
}

func TestTransactionsInASummary(t *testing.T) {
	s := historytest.New()
	for i, commit := range []bool{true, false, true} {
		txn := fmt.Sprint("x", i)
		send := s.Begin("copier-1", history.Event{Op: history.Send, Topic: "t", Value: txn, Acks: history.AcksAll, Idempotent: true, Txn: txn})
		s.Acked("copier-1", send, 0, int64(i))
		end := s.Begin("copier-1", history.Event{Op: history.EndTxn, Txn: txn, Commit: commit})
		s.Events[len(s.Events)-1].Time += 3e6 // it takes a while
		if i < 2 {
			s.End("copier-1", end, history.OK, history.Event{Op: history.EndTxn})
			s.Events[len(s.Events)-1].Time += 5e6
		}
	}
	for i := range s.Events { // time does not go back
		if i > 0 {
			s.Events[i].Time = max(s.Events[i].Time, s.Events[i-1].Time)
		}
	}
	f := features{}
	f.clients(s.Table(t))
	if got, want := strings.Join(f.sorted(), "; "), "longest transaction, ms x4; transactions aborted x1; transactions committed x1; transactions in doubt x1"; got != want {
		t.Errorf("got %s\nwant %s", got, want)
	}
}

func TestBuckets(t *testing.T) {
	for n, want := range map[int]int{1: 1, 2: 2, 3: 2, 4: 4, 15: 4, 16: 16, 63: 16, 64: 64, 1000: 256} {
		if got := bucket(n); got != want {
			t.Errorf("%d is in bucket %d, want %d", n, got, want)
		}
	}
}

func TestReasonsHaveNoAddresses(t *testing.T) {
	for words, want := range map[string]string{
		"NOT_LEADER_FOR_PARTITION: This server is not the leader":             "NOT_LEADER_FOR_PARTITION",
		"unable to dial: dial tcp 10.0.0.3:9092: connect: Connection refused": "Connection refused",
		"EOF": "EOF", "": "",
	} {
		if got := reason(words); got != want {
			t.Errorf("%q: %q, want %q", words, got, want)
		}
	}
}
