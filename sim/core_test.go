package sim

import (
	"slices"
	"testing"

	"odradek/chaos"
)

// corePlan keeps a node outside the core from 3 s to 13 s.
func corePlan(kind chaos.Kind, outsider int) chaos.Plan {
	plan := smallPlan(chaos.Fault{At: seconds(3), For: seconds(10), Kind: kind, Target: chaos.Node(outsider)})
	plan.Phases.Faults, plan.Core = seconds(10), seconds(10)
	plan.Producers[0].RecordsPerSecond = 5
	return plan
}

func TestCoreServesWhileANodeIsPaused(t *testing.T) {
	if checks := observe(t, corePlan(chaos.Pause, 1)).pass().Checks; !slices.Contains(checks.Passed, "core-outage") {
		t.Errorf("core-outage %s, want it to pass without an excuse", checks.Outcome("core-outage"))
	}
}

// The cluster recovers once the outsider is back, so no other check can notice.
func TestCoreThatNeedsAnOutsiderFailsTheRun(t *testing.T) {
	o := observe(t, corePlan(chaos.Crash, 1))
	o.at(4, func() { o.cut("node-2", "node-3") })
	o.at(13, func() { _ = o.target.SetLinks(chaos.Act{}) })
	if kinds := o.execute().Kinds(); !slices.Contains(kinds, "core-outage") {
		t.Errorf("got the violations %v, want core-outage", kinds)
	}
}

func TestLeadersAcceptAcksOneWithoutTheOnlyVoter(t *testing.T) {
	if testing.Short() {
		t.Skip("the mutant acks-one-stops-without-quorum covers it")
	}
	plan := corePlan(chaos.Crash, 1)
	plan.Cluster.Quorum.Single = true
	o := observe(t, plan)
	o.at(12, func() {
		if duties := o.checks.CoreDuties([]int{1}); len(duties.AcksOne) == 0 || len(duties.AcksAll) > 0 || duties.Metadata {
			t.Errorf("got the duties %+v, want only acks=1 on the running leaders", duties)
		}
	})
	o.pass()
}
