package sim

import (
	"slices"
	"testing"

	"odradek/chaos"
)

// One node is never healed. The others must elect leaders without it, accept writes, and finish the
// run.
func TestClusterProgressesWithOneNodeBroken(t *testing.T) {
	for _, c := range []struct {
		kind    chaos.Kind
		clients bool
		short   bool
		runs    bool // the process is there, for all the good that it does
	}{
		{chaos.Crash, false, true, false},
		{chaos.Isolate, true, false, true},
	} {
		t.Run(string(c.kind), func(t *testing.T) {
			if testing.Short() && !c.short {
				t.Skip("one is enough with -short")
			}
			plan := smallPlan(chaos.Fault{At: seconds(7), Kind: c.kind, Target: chaos.Node(1), Stays: true, Params: chaos.Params{Clients: c.clients}})
			plan.Phases.Heal, plan.Phases.Read = seconds(8), seconds(16) // Each of the reader's three clients may dial the broken node for 4 s.
			o := observe(t, plan)
			o.at(plan.Phases.End().D().Seconds()-0.1, func() {
				if o.brokers[0].Running() != c.runs {
					t.Errorf("the broken node has Running() = %v, want %v", o.brokers[0].Running(), c.runs)
				}
				for index := range int32(3) {
					if isr, leader := o.isr(index); leader == 1 || slices.Contains(isr, 1) || len(isr) != 2 {
						t.Errorf("t0-%d has leader %d and ISR %v, want two in-sync replicas without node 1", index, leader, isr)
					}
				}
			})
			o.pass()
		})
	}
}

// The healthy nodes must meet the same guarantees as a healed cluster.
func TestStuckHealthyNodesFailTheRun(t *testing.T) {
	if testing.Short() {
		t.Skip("another shows it")
	}
	plan := doomed()
	plan.Schedule = chaos.Schedule{{At: seconds(4), Kind: chaos.Crash, Target: chaos.Node(1), Stays: true}}
	o := observe(t, plan)
	o.at(4.5, func() { o.cut("node-2", "node-3") })
	o.demand("no-progress")
}
