package incidents

import (
	"strings"
	"testing"

	"odradek/broker/base/testutil"
	"odradek/chaos/apps/findings"
	"odradek/chaos/apps/traffic"
	"odradek/chaos/result"
	"odradek/linearizability/verdict"
)

func TestRemedyFollowsTheFinding(t *testing.T) {
	for _, c := range []struct {
		incident, kind string
		share          bool
		want           string // the remedy's start; "" for no remedy
	}{
		{"kill-before-commit", findings.PipelineDuplicate, false, "The record is delivered again"},
		{"kill-before-commit", findings.PipelineMissing, false, ""},
		{"kill-before-commit", findings.PipelineDuplicate, true, ""},
		{"dependency-flaky", findings.PipelineMissing, false, "Check the result"},
		{"poison-record", "app-died", true, "Catch the error"},
	} {
		incident, err := Find(c.incident)
		testutil.Must(t, err)
		got := incident.Judge(&result.Result{
			Verdict: verdict.Fail, Violations: []result.Violation{{Kind: c.kind}},
			Traffic: &traffic.Log{Faults: []traffic.Fault{{}}, Fetches: []traffic.Fetch{{Share: c.share}}},
		}, nil, Settings{}).Advice
		if !strings.HasPrefix(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%+v: got the remedy %q", c, got)
		}
	}
}

func TestPassOnOverloadedMachineIsQualified(t *testing.T) {
	var list Checklist
	for i, incident := range All[:2] {
		list = append(list, incident.Judge(&result.Result{Verdict: verdict.Pass, Overloaded: i == 0}, nil, Settings{}))
	}
	if row, summary := list[0].Row(), list.Summary(); !strings.Contains(row, "unconfirmed") || !strings.Contains(summary, "2 of 2 applicable incidents (1 unconfirmed") {
		t.Errorf("got the row %q and the summary %q, want one unconfirmed pass", row, summary)
	}
}
