package explain

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"odradek/broker/base/testutil"
	"odradek/chaos"
	"odradek/chaos/apps/traffic"
	"odradek/chaos/result"
	"odradek/linearizability/verdict"
	"odradek/sim"
	"odradek/sim/guest"
	"odradek/sim/host"
	"odradek/sim/why"
)

func ms(n int) time.Duration { return time.Duration(n) * time.Millisecond }

// failure is a run in which a leader crashes at 12.5 s, between two other faults. A branch fails if
// fails reports true.
func failure(fails func(chaos.Branch) bool) Options {
	step := func(at, length int, kind chaos.Kind, target chaos.Selector, node int) chaos.Outcome {
		fault := chaos.Fault{At: chaos.Duration(ms(at)), For: chaos.Duration(ms(length)), Kind: kind, Target: target}
		return chaos.Outcome{Step: chaos.Step{At: fault.At}, Fault: fault, Nodes: []int{node}}
	}
	partition := func(at int, leader int32, isr ...int32) sim.Account {
		return sim.Account{At: ms(at), Line: guest.Line{Event: guest.EventPartition, Topic: "t0", Leader: leader, Replicas: []int32{1, 2, 3}, ISR: isr}}
	}
	failing := &result.Result{Verdict: verdict.Fail, Virtual: time.Minute, Violations: []result.Violation{{Kind: "lost"}}}
	return Options{
		Failing: failing, Runs: why.RunsDefault,
		Recording: &sim.Recording{
			Detected: map[string]time.Duration{"lost": ms(30_000)},
			Steps: []chaos.Outcome{
				step(10_000, 5000, chaos.Pause, chaos.Node(3), 3), step(12_500, 4000, chaos.Crash, chaos.LeaderOf("t0", 0), 1), step(15_000, 1000, chaos.Crash, chaos.Node(2), 2),
			},
			Lives:    []sim.Life{{Node: "node-1", To: ms(12_500), Ended: true, End: "crashed"}},
			Accounts: []sim.Account{partition(100, 1, 1, 2, 3), partition(12_000, 1, 2, 1), partition(14_000, 2, 2), partition(16_000, -1, 2)},
			Probes:   []sim.Account{{At: ms(15_500), Node: "node-1", Line: guest.Line{Point: "truncated"}}},
			Lines: []sim.LogLine{
				{At: ms(12_100), Who: "node-1", Text: `level=WARN msg="follower lags"`},
				{At: ms(12_200), Who: "node-1", Text: `level=INFO msg="all is well"`},
				{At: ms(12_300), Who: "node-2", Text: `level=WARN msg="on another node"`},
			},
		},
		Run: func(o sim.Options) (*result.Result, error) {
			plan := o.Plan
			if o.StopOn != "lost" || plan.Branch.At.D() > ms(30_001) {
				return nil, fmt.Errorf("got the branch %s, which stops on %q; want one up to the violation, which stops on it", plan.Branch, o.StopOn)
			}
			if o.Recording != nil {
				o.Recording.Accounts = []sim.Account{partition(12_000, 1, 2, 1), partition(14_200, 2, 2)}
			}
			if fails(*plan.Branch) {
				return failing, nil
			}
			return &result.Result{Verdict: verdict.Pass}, nil
		},
	}
}

func printed(t *testing.T, o Options) string {
	t.Helper()
	x, err := Explain(o)
	testutil.Must(t, err)
	var text strings.Builder
	x.Print(&text, "sim")
	return text.String()
}

func TestExplanationNamesTheFaultAndItsContext(t *testing.T) {
	got := printed(t, failure(func(b chaos.Branch) bool { return b.At.D() > ms(12_500) }))
	want := `why lost: 24 branches; each replays the run up to a moment, then has other randomness and no new faults
  0s to 12.5s          ..........   0 of 16 fail
  12.501s              ##########   8 of 8 fail
at 12.5s, failures rise from 0 of 8 branches (95 % interval: 0 to 32 %) to 8 of 8 branches (95 % interval: 68 to 100 %)
  in progress  10.000s  fault: pause node/3 for 5s
  before       12.000s  t0-0 changes its ISR from [1 2 3] to [1 2]
  before       12.100s  node-1 warns: "follower lags"
  THE MOMENT   12.500s  fault: crash leader/t0/0 for 4s, on node-1
  then         14.200s  t0-0 changes its leader from node-1 to node-2; ISR [2]
  a branch that passes: sim --branch 12.5s/1
  a branch that fails: sim --branch 12.501s/1
`
	if got != want {
		t.Errorf("got:\n%s\nwant:\n%s", got, want)
	}
}

func TestExplanationOfKillShowsWhatTheInstanceHadDone(t *testing.T) {
	o := failure(func(b chaos.Branch) bool { return b.At.D() > ms(20_000) })
	orders := traffic.Partition{Topic: "orders", Index: 1}
	o.Failing.Plan.App = &chaos.App{Kills: []chaos.Kill{{At: chaos.Duration(ms(20_000)), For: chaos.Duration(time.Second), Instance: 2}}}
	o.Failing.Traffic = &traffic.Log{
		Fetches: []traffic.Fetch{{Client: "app-2", Answered: ms(19_900), Partition: orders, Records: []traffic.Record{{Offset: 7, Key: []byte("order-7")}}}},
		Commits: []traffic.Commit{
			{Client: "app-2", Group: "g", Sent: ms(19_500), Answered: ms(19_501), Partition: orders, Offset: 7},
			{Client: "app-2", Group: "g", Sent: ms(19_950), Answered: ms(19_951), Partition: orders, Offset: 8},
			{Client: "app-1", Group: "g", Sent: ms(19_990), Partition: orders, Offset: 3},
		},
	}
	want := `
  before       19.900s  app-2 fetches 1 record (key "order-7") from orders-1, at offset 7
  before       19.950s  app-2 commits offset 8 of orders-1 for group g: acknowledged
  THE MOMENT   20.000s  fault: kill app-2 for 1s
`
	if got := printed(t, o); !strings.Contains(got, want) {
		t.Errorf("got:\n%s\nwant it to contain:%s", got, want)
	}
}

func TestExplanationWithoutMomentSaysWhatThatMeans(t *testing.T) {
	slope := func(b chaos.Branch) bool {
		return chaos.Stream(uint64(b.Number), b.String()).Float64() < b.At.D().Seconds()/30
	}
	for _, c := range []struct {
		runs  int
		fails func(chaos.Branch) bool
		want  string
	}{
		{why.RunsDefault, func(chaos.Branch) bool { return true }, "fail from the start, without any fault"},
		{300, slope, "no single moment: failures become more likely between"},
		{why.RunsMin, slope, "more runs (--why-runs)"},
		{why.RunsDefault, func(b chaos.Branch) bool { return b.At.D() > ms(25_050) }, "no event was recorded in this interval"},
	} {
		o := failure(c.fails)
		o.Runs = c.runs
		if got := printed(t, o); !strings.Contains(got, c.want) || strings.Contains(got, "THE MOMENT") {
			t.Errorf("got:\n%s\nwant %q, and no event as the moment", got, c.want)
		}
	}
}

func TestOnlyTheSameKindOfViolationIsAFailure(t *testing.T) {
	with := func(kind string) *result.Result { return &result.Result{Violations: []result.Violation{{Kind: kind}}} }
	for i, c := range []struct {
		result *result.Result
		err    error
		want   why.Outcome
		fatal  bool
	}{
		{with("lost"), nil, why.Failed, false},
		{with("stuck"), nil, why.FailedOther, false},
		{&result.Result{Verdict: verdict.Unknown}, nil, why.Passed, false},
		{nil, sim.ErrHarness, why.Incomplete, false},
		{nil, fmt.Errorf("%w: %w", sim.ErrHarness, host.ErrHang), why.Incomplete, true},
	} {
		if got, err := classify(c.result, c.err, "lost"); got != c.want || (err != nil) != c.fatal {
			t.Errorf("case %d: got the outcome %d and the error %v, want %d and fatal=%t", i, got, err, c.want, c.fatal)
		}
	}
}

func TestBranchWithAnUnjudgedPipelineDoesNotPass(t *testing.T) {
	if got, err := classify(&result.Result{Verdict: verdict.Unknown}, nil, "pipeline-missing"); got != why.Incomplete || err != nil {
		t.Errorf("got the outcome %d and the error %v, want %d and none", got, err, why.Incomplete)
	}
}
