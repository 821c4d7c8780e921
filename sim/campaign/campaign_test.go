package campaign

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"odradek/chaos/result"
	"odradek/linearizability/verdict"
)

// failed is a simulation with a violation, and errNone is the error of one that could not be
// completed.
var (
	failed  = &result.Result{Verdict: verdict.Fail, Virtual: time.Minute, Violations: []result.Violation{{Kind: "broker-died"}, {Kind: "replicas-differ"}, {Kind: "lost-write"}}}
	errNone = errors.New("the run has no outcome")
)

func TestTally(t *testing.T) {
	tally := newTally()
	tally.Wall = time.Minute
	tally.add(RecordOf(1, &result.Result{Verdict: verdict.Pass, Virtual: time.Minute, Assertions: []result.Assertion{
		{Kind: "sometimes", Name: "rare", False: 3}, {Kind: "sometimes", Name: "common", True: 2}, {Kind: "always", Name: "sound", True: 1},
	}}, nil))
	tally.add(RecordOf(2, &result.Result{Verdict: verdict.Unknown, Virtual: time.Minute}, nil))
	tally.add(RecordOf(3, nil, errNone))
	tally.add(RecordOf(9, failed, nil))
	tally.add(RecordOf(8, &result.Result{Verdict: verdict.Fail, Violations: []result.Violation{{Kind: "replicas-differ"}}}, nil))
	if want := "seeds=5 passed=1 failed=2 unknown=2 seeds_per_hour=300 virtual_per_wall=3.0"; tally.Line() != want {
		t.Errorf("got\n%s\nwant\n%s", tally.Line(), want)
	}
	if never := tally.Never(); !slices.Equal(never, []string{"rare"}) {
		t.Errorf("Never() = %v, want [rare]", never)
	}
	if kinds := tally.Kinds(); !slices.Equal(kinds, []string{"replicas-differ", "broker-died", "lost-write"}) {
		t.Errorf("got kinds %v, want replicas-differ, broker-died, lost-write", kinds)
	}
}

// This covers the campaign's output about probes, and when it requires them.
func TestTallyReportsProbes(t *testing.T) {
	tally := newTally()
	for seed := range uint64(result.RequiredSeeds - 1) {
		tally.add(RecordOf(seed, &result.Result{Verdict: verdict.Pass, Reached: []string{"truncated"}}, nil))
	}
	if missed := tally.Missed(); missed != nil {
		t.Errorf("a campaign of %d seeds is held to %v", tally.Seeds(), missed)
	}
	tally.add(RecordOf(result.RequiredSeeds, &result.Result{Verdict: verdict.Pass, Reached: []string{"isr-of-one"}}, nil))
	missed := tally.Missed()
	if !slices.Contains(missed, "tail-cut") || slices.Contains(missed, "truncated") || slices.Contains(missed, "fetch-session-evicted") {
		t.Errorf("Missed() = %v, want tail-cut, and neither truncated nor fetch-session-evicted", missed)
	}
	var out bytes.Buffer
	tally.PrintProbes(&out)
	for _, words := range []string{"sometimes: isr-of-one 1, truncated 199\n", "never: append-outlived-isr, ", "\nrequired and never reached: append-outlived-isr, "} {
		if !strings.Contains(out.String(), words) {
			t.Errorf("%q is missing in\n%s", words, &out)
		}
	}
}

// A fixed fraction of the seeds runs twice, and always the same ones.
func TestFractionOfSeedsIsRerun(t *testing.T) {
	count := 0
	for seed := range uint64(1000) {
		if reruns(seed, 0.05) {
			count++
		}
		if reruns(seed, 0) || !reruns(seed, 1) {
			t.Fatalf("seed %d: a fraction of 0 selects it, or a fraction of 1 does not", seed)
		}
	}
	if count < 30 || count > 70 {
		t.Errorf("%d of 1000 seeds were selected, want between 30 and 70", count)
	}
}
