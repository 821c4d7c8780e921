package sim

import (
	"slices"
	"strings"
	"testing"

	"odradek/chaos"
	"odradek/chaos/apps/findings"
	"odradek/chaos/result"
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
func testFindings(t *testing.T, simulate func(*testing.T, chaos.Plan) (*result.Result, string)) {
	isolate := func(node int) chaos.Fault {
		return chaos.Fault{At: seconds(4), For: seconds(3), Kind: chaos.Isolate, Target: chaos.Node(node)}
	}
	killed := func(plan chaos.Plan) chaos.Plan {
		plan.App.Kills = []chaos.Kill{{At: seconds(3.2), For: seconds(0.2), Instance: 2}, {At: seconds(3.75), For: seconds(0.2), Instance: 2}}
		return plan
	}
	aimed := func(plan chaos.Plan, moment chaos.Moment, kind chaos.AimedKind) chaos.Plan {
		if moment == chaos.AfterCommit { // it waits for a commit interval, which outlasts the orders of app-1
			plan.App.Inputs = []chaos.Input{{Topic: "orders", Count: 3, Key: "key-{n}"}}
		} else { // an input is forwarded with its producer ID, so it cannot be duplicated
			plan.Phases.Faults = seconds(0.5)
		}
		plan.App.AimedFaults = []chaos.AimedFault{{Moment: moment, Kind: kind, For: seconds(0.5)}}
		return plan
	}
	t.Run("a fault of an idle program proves nothing", func(t *testing.T) {
		plan := pipelinePlan(chaos.AtLeastOnce, "-acks=-1")
		plan.Phases.Faults, plan.App.Kills = seconds(20), []chaos.Kill{{At: seconds(19), For: seconds(0.2), Instance: 2}}
		if result, log := simulate(t, plan); result.Verdict != verdict.Unknown || !strings.HasSuffix(result.Line(), " hits=0") {
			t.Errorf("got %s, want the verdict unknown and no hits\n%s", result.Line(), log)
		}
	})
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
		{"a lost commit breaks exactly-once", aimed(pipelinePlan(chaos.ExactlyOnce, "-acks=-1"), chaos.BeforeCommit, chaos.AimedKill),
			[]string{findings.PipelineDuplicate}, []string{"process ends: killed"}},
		{"a lost response causes a duplicate", aimed(pipelinePlan(chaos.AtLeastOnce, "-acks=-1"), chaos.WhileProducing, chaos.AimedLostResponses),
			nil, []string{"warning: retry-duplicate"}},
		{"a kill after an early commit skips a record", aimed(pipelinePlan(chaos.AtLeastOnce, "-commit-first"), chaos.AfterCommit, chaos.AimedKill),
			[]string{findings.PipelineMissing}, []string{"before it had produced the output"}},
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
