package page

import (
	"bytes"
	"strings"
	"testing"

	"odradek/broker/base/testutil"
	"odradek/linearizability"
	"odradek/linearizability/history"
	"odradek/linearizability/verdict"
	"odradek/reports"
)

func TestPermittedLossIsNoPlainPass(t *testing.T) {
	r, seen := simulation(t)
	table, err := history.Collect(bytes.NewReader(seen.History))
	testutil.Must(t, err)
	r.Verdict, r.Violations, r.Report = verdict.Pass, nil, linearizability.Check(table, history.Promises{MayLoseAcksAll: []string{"t"}}).Report
	run, err := Of(r, seen, "")
	testutil.Must(t, err)
	for _, o := range run.Operations {
		if want := o.Kind == "send" && o.What == "b"; (o.Outcome == reports.OutcomeLost) != want {
			t.Errorf("got %+v, want only the send of b to be lost", o)
		}
	}
	var page strings.Builder
	testutil.Must(t, reports.Write(&page, run))
	for _, want := range []string{"pass, but lost 1 record", "<dt>acknowledged records lost</dt><dd>1</dd>", "<li>offset 1: b of producer-1</li>"} {
		if !strings.Contains(page.String(), want) {
			t.Errorf("the page lacks %q", want)
		}
	}
	if strings.Contains(page.String(), `class="verdict pass"`) {
		t.Error("the page shows a plain pass")
	}
}
