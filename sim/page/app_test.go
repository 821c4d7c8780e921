package page

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"odradek/broker/base/testutil"
	"odradek/chaos"
	"odradek/chaos/apps/traffic"
	"odradek/chaos/result"
	"odradek/linearizability/history"
	"odradek/sim"
)

func TestPageOfAnAppHasNoBuiltInWorkload(t *testing.T) {
	plan := chaos.WithAppOf(chaos.DrawUnfocused(1, time.Minute), chaos.App{Instances: 1, Topics: []chaos.AppTopic{{Name: "orders", Partitions: 1}}})
	result := &result.Result{
		Plan: plan, Virtual: 3 * time.Minute, Findings: []traffic.Finding{{Kind: "acknowledged-lost", At: time.Second}},
		Violations: []result.Violation{{Kind: "acknowledged-lost"}},
		Traffic: &traffic.Log{
			Processes: []traffic.Process{{Instance: "app-1"}}, Leaders: []traffic.Leader{{Partition: traffic.Partition{Topic: "created"}}},
		},
	}
	header, err := history.AppendHeader(nil, history.Header{Run: "test"})
	testutil.Must(t, err)
	run, err := Of(result, &sim.Recording{History: header, Lines: []sim.LogLine{{Who: "exit", Text: "setup exited with code 0"}, {Who: "app-1", Text: "ready"}}}, "")
	testutil.Must(t, err)
	if len(run.Partitions) != 2 || run.Partitions[0].Name != "orders-0" || run.Partitions[1].Name != "created-0" {
		t.Errorf("got the partitions %+v, want orders-0 and created-0", run.Partitions)
	}
	if len(run.Violations) != 1 || len(run.App.Instances) != 1 || len(run.Lines) != 1 {
		t.Errorf("got %+v, %+v and %+v, want one violation, one instance and its line", run.Violations, run.App.Instances, run.Lines)
	}
	for _, f := range run.Figures {
		if (f.Name == "faults" || f.Name == "violations") && !strings.Contains(result.Line()+" ", " "+f.Name+"="+f.Value+" ") {
			t.Errorf("the page counts %s %s, want the number in %q", f.Value, f.Name, result.Line())
		}
	}
	if last := run.Phases[len(run.Phases)-1]; last.To != run.Length {
		t.Errorf("the last phase ends at %d, want the end of the run, %d", last.To, run.Length)
	}
	if text := fmt.Sprint(run.Plan, run.Figures, run.Phases); strings.Contains(text, "final read") || strings.Contains(text, "sends") {
		t.Errorf("the page describes the built-in clients: %s", text)
	}
}
