package simulator

import (
	"strings"
	"testing"

	"odradek/chaos/result"
	"odradek/reports"
)

func TestFailureStartsWithTheStoryOfTheWorstViolation(t *testing.T) {
	lost := reports.Violation{Kind: "lost-write", Where: "t-0", Words: "gone", At: 3e6, Evidence: []reports.Evidence{{At: 1e6, Who: "p", Words: "sends"}, {At: 3e6, Who: "c", Words: "polls"}}}
	run := reports.Run{
		Violations: []reports.Violation{{Kind: "no-progress", Words: "slow"}, lost, lost},
		Faults:     []reports.Fault{{From: 1e6, To: 2e6, Words: "missed"}, {From: 2e6, To: 2e6, Words: "crash", Nodes: []int{1}}, {From: 4e6, To: 5e6, Words: "later", Nodes: []int{1}}},
	}
	var out strings.Builder
	sortBySeverity(run.Violations)
	explainBriefly(&out, run, &result.Result{})
	const want = `lost-write: t-0: gone (the first of 2)
      1.000s  p      sends
      2.000s  fault  crash, struck [1]
      3.000s  c      polls
no-progress: slow
`
	if out.String() != want {
		t.Errorf("got:\n%swant:\n%s", &out, want)
	}
}
