package summary

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"odradek/chaos"
	"odradek/chaos/oracle"
	"odradek/chaos/result"
	"odradek/linearizability/history"
	"odradek/linearizability/validate"
	"odradek/linearizability/verdict"
	"odradek/sim"
	"odradek/sim/campaign"
	"odradek/sim/guest"
)

const second = chaos.Duration(time.Second)

// passingRun returns a run in which node 2 is isolated from 10 to 15 s, and down from 12 to 20 s.
func passingRun() (*result.Result, *sim.Recording) {
	plan := chaos.Plan{
		Phases:    chaos.Phases{Calm: 5 * second, Faults: 35 * second, Heal: 10 * second, Read: 10 * second},
		Cluster:   chaos.Cluster{Nodes: 2, Topics: []chaos.Topic{{Partitions: 3, ReplicationFactor: 2}}},
		Producers: []chaos.Producer{{Acks: "all"}, {Acks: "0"}}, Consumers: make([]chaos.Consumer, 1),
	}
	table := &history.Table{Reads: []history.ReadStep{{Done: int64(55 * second), Values: make([]history.ValueID, 5)}}}
	for _, at := range []chaos.Duration{1, 9, 21, 21, 42} {
		table.Sends = append(table.Sends, history.SendOp{Outcome: history.OK, Ended: true, Acks: history.AcksAll, Invoked: int64(at*second - second/500), Done: int64(at * second)})
	}
	table.Sends = append(table.Sends, history.SendOp{Outcome: history.OK, Ended: true, Acks: history.AcksNone}, history.SendOp{Outcome: history.Fail, Ended: true, Done: int64(14 * second)})
	isolate := chaos.Outcome{Step: chaos.Step{At: 10 * second}, Fault: chaos.Fault{Kind: chaos.Isolate, For: 5 * second}, Nodes: []int{2}}
	crash := chaos.Outcome{Step: chaos.Step{At: 12 * second, Index: 1}, Fault: chaos.Fault{Kind: chaos.Crash, For: 8 * second}, Nodes: []int{2}}
	seen := &sim.Recording{
		Table: table, Steps: []chaos.Outcome{isolate, crash, {Step: chaos.Step{At: 15 * second, Undo: true}}},
		Lives: []sim.Life{{Node: "node-1"}, {Node: "node-2", To: 12 * time.Second, Ended: true}, {Node: "node-2", From: 20 * time.Second}},
	}
	for _, leader := range []int32{2, -1, 1, 1} {
		seen.Accounts = append(seen.Accounts, sim.Account{Line: guest.Line{Event: guest.EventPartition, Leader: leader}})
	}
	return &result.Result{
		Seed: 7, Plan: plan, Verdict: verdict.Pass, Virtual: time.Minute, Acked: 5, Faults: []chaos.Outcome{isolate, crash}, Served: result.ServedBy(plan.Phases, table),
		Checks: &oracle.Report{Passed: []string{"unseen", "isr-not-full"}, NotApplicable: []string{"duplicate", "reordered"}},
	}, seen
}

func TestPassingRunFitsOneScreen(t *testing.T) {
	var out strings.Builder
	r, seen := passingRun()
	Run(&out, r, seen, "")
	const want = `Seed 7 passed: 2 faults in 60 s of simulated time broke no guarantee.

Cluster     2 nodes; 1 topic with 3 partitions and 6 replicas in all
Clients     2 producers (acks=0, acks=all), 1 consumer

Phase       calm faults                             heal      read
Time        0s   5s                                 40s       50s
node 1      ............................................................
node 2      ..........nnXXXXXXXX........................................
                        nnn
writes       ▄       ▄           █                    ▄
reads                                                              █
            . = healthy, n = network fault, X = down
            Faults that overlap are stacked below their node.
            Faults end where heal starts, and producers stop where read does.

Durability  The cluster acknowledged 5 records. None was lost.
Ordering    Consumers read 5 records. None was out of order, duplicated or
            skipped.
Recovery    The run had 1 node restart and 1 leader change. The longest time
            without any successful write was 21 s. After the faults, the first
            write succeeded within 2 s. At the end, all running replicas were in
            sync.
Checks      2 passed and 0 failed. Another 2 cover features that this run did
            not use.

Phase       writes/s  reads/s      p50      p99  longest   failed
calm               0        0   2.0 ms   2.0 ms   2.0 ms        0
faults             0        0   2.0 ms   2.0 ms   2.0 ms        1
heal               0        0   2.0 ms   2.0 ms   2.0 ms        0
read               0        1        -        -        -        0
            The times are the latencies of acknowledged writes. A failed write
            got an error or timed out, so nothing was promised for it. Not
            counted: 1 write with acks=0, which asks for no acknowledgement.
`
	if out.String() != want {
		t.Errorf("got\n%s\nwant\n%s", &out, want)
	}
}

func TestSummaryClaimsOnlyWhatWasChecked(t *testing.T) {
	const noLoss, inOrder = "None was lost.", "None was out of order"
	for name, c := range map[string]struct {
		change       func(*result.Result)
		want, absent string
	}{
		"loss with acks=1":     {func(r *result.Result) { r.Report.Lost = []verdict.LostRecord{{Acks: history.AcksOne}} }, "It lost 1 with acks=1", noLoss},
		"loss with acks=all":   {func(r *result.Result) { r.Report.Lost = []verdict.LostRecord{{Acks: history.AcksAll}} }, "It lost 1 to faults", noLoss},
		"no final read":        {func(r *result.Result) { r.Checks.Passed = nil }, "No complete final read", noLoss},
		"cleanup":              {func(r *result.Result) { r.Checks.CleanedUp = map[oracle.Excuse]int{validate.Retained: 3} }, "removed 3 records", "It lost"},
		"permitted duplicate":  {func(r *result.Result) { r.Report.Except(verdict.Duplicate, validate.Retried) }, "duplicated 1, which Kafka permits", inOrder},
		"permitted reordering": {func(r *result.Result) { r.Report.Except(verdict.Reordered, validate.Forgotten) }, "reordered or skipped 1", inOrder},
		"unknown verdict":      {func(r *result.Result) { r.Verdict, r.Report.Unknown = verdict.Unknown, []string{"nothing was read"} }, "proves nothing: nothing was read", "Seed 7 passed"},
		"early end": {func(r *result.Result) {
			r.Verdict, r.Checks, r.Violations = verdict.Fail, nil, []result.Violation{{Kind: "spins"}}
		}, "the records were not checked", noLoss},
	} {
		var out strings.Builder
		r, seen := passingRun()
		c.change(r)
		Run(&out, r, seen, "")
		if text := strings.Join(strings.Fields(out.String()), " "); !strings.Contains(text, c.want) || strings.Contains(text, c.absent) {
			t.Errorf("%s: want %q and no %q in:\n%s", name, c.want, c.absent, &out)
		}
	}
}

func TestFailureStartsWithItsEarliestViolation(t *testing.T) {
	r, seen := passingRun()
	r.Verdict, r.Violations = verdict.Fail, []result.Violation{{Kind: "isr-not-full", At: 50 * time.Second}, {Kind: "two-leaders", At: 11 * time.Second, Words: "nodes 1 and 2 lead epoch 3"}}
	r.Report.Add(verdict.Violation{Kind: verdict.LostWrite})
	var out strings.Builder
	Run(&out, r, seen, "")
	const want = `Seed 7 FAILED the check two-leaders.

Meaning     A leader epoch has two leaders.
Before it   at 10 s: isolate on node 2, for 5 s
Evidence    At 11 s: nodes 1 and 2 lead epoch 3
Also        2 more violations of these checks: isr-not-full, two-leaders,
            lost-write.
`
	if !strings.HasPrefix(out.String(), want) || !strings.Contains(out.String(), "It LOST 1") {
		t.Errorf("got\n%s\nwant the lost record, and this start:\n%s", &out, want)
	}
}

func TestCampaignNamesFailuresAndCountsTheRest(t *testing.T) {
	tally, _ := campaign.Merge([]campaign.Record{
		{Seed: 1, Verdict: verdict.Pass, Checks: &oracle.Report{Passed: []string{"two-leaders"}, Excused: map[string]map[oracle.Excuse]int{"lost-write": {validate.LostAcksOne: 4}}}},
		{Seed: 2, Verdict: verdict.Fail, Kinds: []string{"two-leaders"}, Checks: &oracle.Report{Failed: []string{"two-leaders"}}},
		{Seed: 3},
	})
	var out strings.Builder
	Campaign(&out, tally, func(seed uint64) string { return fmt.Sprint("replay ", seed) })
	want := fmt.Sprintf(`1 of 3 seeds passed, and 1 failed; 1 proved nothing.
FAILED      two-leaders, in 1 seed. A leader epoch has two leaders.
            replay 2
Durability  No seed lost a record that the cluster had to keep. 1 seed lost
            records with acks=1, which permits that.
Checks      1 passed in every seed that used them, and 1 failed. Another %d
            cover features that no seed used.
`, len(oracle.Checks())-2)
	if out.String() != want {
		t.Errorf("got\n%s\nwant\n%s", &out, want)
	}
}

func TestCampaignReportsItsReplays(t *testing.T) {
	for want, tally := range map[string]*campaign.Tally{
		"": {Passed: 3},
		"Replay 2 seeds ran twice, with identical results.":                                       {Passed: 3, Reran: 2},
		"FAILED A replay must be identical, but it differed for 1 of the 2 seeds that ran twice.": {Passed: 3, Reran: 2, Differ: []*campaign.Difference{{Seed: 1}}},
	} {
		var out strings.Builder
		Campaign(&out, tally, nil)
		_, rest, _ := strings.Cut(out.String(), "\n")
		if got := strings.Join(strings.Fields(rest), " "); got != want {
			t.Errorf("got %q after the first line, want %q", got, want)
		}
	}
}

func TestOnlyLongCampaignsNameUnreachedStates(t *testing.T) {
	for seeds, want := range map[int]bool{result.RequiredSeeds - 1: false, result.RequiredSeeds: true} {
		var out strings.Builder
		RareStates(&out, &campaign.Tally{Passed: seeds})
		if got := strings.Contains(strings.Join(strings.Fields(out.String()), " "), "Not reached:"); got != want {
			t.Errorf("%d seeds: lists the unreached states: %t, want %t, in:\n%s", seeds, got, want, &out)
		}
	}
}

func TestOverlappingFaultsAreAllShown(t *testing.T) {
	r, seen := passingRun()
	r.Faults, seen.Steps = nil, nil
	for i, kind := range []chaos.Kind{chaos.SlowDisk, chaos.SlowLink, chaos.Isolate, chaos.ClockStep, chaos.Pause} {
		o := chaos.Outcome{Step: chaos.Step{At: chaos.Duration(55+i) * second, Index: i}, Fault: chaos.Fault{Kind: kind, For: 10 * second}, Nodes: []int{1}}
		r.Faults, seen.Steps = append(r.Faults, o), append(seen.Steps, o)
	}
	r.Verdict, r.Violations = verdict.Fail, []result.Violation{{Kind: "two-leaders", At: time.Minute}}
	var out strings.Builder
	Run(&out, r, seen, "")
	text := strings.Join(strings.Fields(out.String()), " ")
	for _, want := range []string{"..ddddp nnnd nnn on o node 2", "n = network fault, d = disk fault", "at 55 s: slow-disk on node 1"} {
		if !strings.Contains(text, want) {
			t.Errorf("want %q in:\n%s", want, &out)
		}
	}
}
