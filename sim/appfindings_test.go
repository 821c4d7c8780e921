package sim

import (
	"slices"
	"strings"
	"testing"

	"odradek/chaos"
	"odradek/internal/apps/findings"
	"odradek/linearizability/verdict"
)

// pipelinePlan runs testdata/service as a pipeline from orders to payments.
func pipelinePlan(guarantee chaos.Guarantee, arg string, schedule ...chaos.Fault) chaos.Plan {
	plan := smallPlan(schedule...)
	plan.Cluster.Topics, plan.Phases.Read = nil, seconds(12)
	plan = chaos.WithAppOf(plan, chaos.App{
		Instances: 2, Unmodified: true, Args: []string{"-mode", "pipeline", arg},
		Topics:    []chaos.AppTopic{{Name: "orders", Partitions: 1}, {Name: "payments", Partitions: 1}},
		Pipelines: []chaos.Pipeline{{From: "orders", To: "payments", Guarantees: []chaos.Guarantee{guarantee, chaos.InOrder}}},
	})
	plan.App.Kills, plan.App.NetworkFaults = nil, nil
	return plan
}

// testFindings is a part of TestUnmodifiedProgram, which builds the program.
func testFindings(t *testing.T, simulate func(*testing.T, chaos.Plan) (*Result, string)) {
	isolate := func(node int) chaos.Fault {
		return chaos.Fault{At: seconds(4), For: seconds(3), Kind: chaos.Isolate, Target: chaos.Node(node)}
	}
	killed := func(plan chaos.Plan) chaos.Plan {
		plan.App.Kills = []chaos.Kill{{At: seconds(3.2), For: seconds(0.2), Instance: 2}, {At: seconds(3.75), For: seconds(0.2), Instance: 2}}
		return plan
	}
	const leader, follower = 1, 3 // of payments
	for _, c := range []struct {
		name  string
		plan  chaos.Plan
		kinds []string
		texts []string
	}{
		{"a correct program passes with a warning", killed(pipelinePlan(chaos.AtLeastOnce, "-acks=-1", isolate(follower))),
			nil, []string{"warning: retry-duplicate"}},
		{"acks=1 loses records", pipelinePlan(chaos.AtLeastOnce, "-acks=1", isolate(leader)),
			[]string{findings.AcknowledgedLost, findings.PipelineMissing}, []string{"becomes the leader of payments/0", "truncates payments/0", "acks=all"}},
		{"retries break exactly-once", pipelinePlan(chaos.ExactlyOnce, "-acks=-1", isolate(follower)),
			[]string{findings.PipelineDuplicate}, []string{"app-2 retried a batch"}},
		{"committing first skips a record", killed(pipelinePlan(chaos.AtLeastOnce, "-commit-first")),
			[]string{findings.PipelineMissing}, []string{"before it had produced the output", "process ends: killed"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			result, _ := simulate(t, c.plan)
			var out strings.Builder
			result.Explain(&out)
			t.Log(out.String())
			if (result.Verdict == verdict.Pass) != (c.kinds == nil) || !slices.Equal(result.Kinds(), c.kinds) {
				t.Errorf("got verdict %s with %v, want the kinds %v", result.Verdict, result.Kinds(), c.kinds)
			}
			for _, text := range c.texts {
				if !strings.Contains(strings.Join(strings.Fields(out.String()), " "), text) {
					t.Errorf("the explanation lacks %q", text)
				}
			}
		})
	}
}
