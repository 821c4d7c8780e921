package result

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"time"

	"odradek/chaos"
	"odradek/linearizability/history"
	"odradek/linearizability/verdict"
)

func failed() *Result {
	r := &Result{Seed: 7, Verdict: verdict.Fail, Hash: 0xab, Virtual: 60 * time.Second, Wall: 1500 * time.Millisecond, Operations: 12}
	r.Violations = []Violation{{Kind: "broker-died", At: 3 * time.Second, Words: "node-1 exited with code 2"}}
	for range 12 {
		r.Violations = append(r.Violations, Violation{Kind: "replicas-differ", Words: "t0-0"})
	}
	r.Report.Add(verdict.Violation{Kind: verdict.LostWrite, Partition: history.Partition{Topic: "t0"}, Words: "gone"})
	r.Report.Unknown = []string{"a window took too long"}
	r.Report.Allow("lost-acks-one")
	return r
}

func TestLineOfAResult(t *testing.T) {
	want := "seed=7 verdict=fail hash=00000000000000ab virtual=60s wall=1.5s operations=12 faults=0 violations=14"
	if got := failed().Line(); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	r := failed()
	if r.Virtual = 45500 * time.Millisecond; !strings.Contains(r.Line(), "virtual=45.5s") {
		t.Errorf("Line() = %q, want virtual=45.5s", r.Line())
	}
	r.Faults, r.Plan.App = make([]chaos.Outcome, 1), &chaos.App{Kills: make([]chaos.Kill, 2), NetworkFaults: make([]chaos.NetworkFault, 3)}
	if !strings.Contains(r.Line(), "faults=6") {
		t.Errorf("Line() = %q, want faults=6, with those of the app", r.Line())
	}
}

func TestExplanationOfAResult(t *testing.T) {
	var out bytes.Buffer
	failed().Explain(&out)
	for _, line := range []string{
		"broker-died: at 3s: node-1 exited with code 2\n", "replicas-differ: t0-0\n", "replicas-differ: and 2 more\n", "lost-write: t0-0: gone\n",
		"allowed: lost-acks-one 1\n", "unknown: a window took too long\n",
	} {
		if !strings.Contains(out.String(), line) {
			t.Errorf("%q is missing in\n%s", line, &out)
		}
	}
	if got := failed().Kinds(); !slices.Equal(got, []string{"broker-died", "replicas-differ", "lost-write"}) {
		t.Errorf("got kinds %v, want broker-died, replicas-differ, lost-write", got)
	}
}
