package proc

import (
	"errors"
	"strings"
	"testing"
	"time"

	"odradek/chaos/apps/findings"
	"odradek/chaos/apps/supervision"
	"odradek/chaos/apps/traffic"
	"odradek/chaos/result"
	"odradek/linearizability/verdict"
)

func overloadedRun(outcome result.Result) *appRun {
	a := &appRun{outcome: outcome}
	a.load.Add(supervision.Sample{Length: time.Minute, Starved: true})
	return a
}

func TestOverloadedFailureShowsUnconfirmedFindings(t *testing.T) {
	err := overloadedRun(result.Result{
		Verdict: verdict.Fail, Violations: []result.Violation{{Kind: findings.PipelineDuplicate}},
		Findings: []traffic.Finding{{Kind: findings.PipelineDuplicate, Text: "order-7 is twice in entries"}},
	}).excuseOverload(nil)
	const want = "unconfirmed: pipeline-duplicate\n    pipeline-duplicate: order-7 is twice in entries"
	if !errors.Is(err, supervision.ErrOverloaded) || !strings.Contains(err.Error(), want) {
		t.Errorf("got the error %q, want an overload with %q", err, want)
	}
}

func TestOverloadedPassIsMarked(t *testing.T) {
	a := overloadedRun(result.Result{Verdict: verdict.Pass})
	if err := a.excuseOverload(nil); err != nil || !a.outcome.Overloaded {
		t.Errorf("got the error %v and Overloaded=%t, want a pass that is marked", err, a.outcome.Overloaded)
	}
}
