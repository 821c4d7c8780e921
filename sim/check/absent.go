package check

import (
	"fmt"
	"slices"
	"time"

	"odradek/chaos"
	"odradek/sim/clock"
	"odradek/sim/result"
)

// Absent checks that partitions are taken away from a node without a process: when its session has ended, another member of the ISR leads, and the
// ISR doesn't have the node any more. It judges while no fault acts on any other node.
type Absent struct {
	plan    *chaos.Plan
	view    *View
	report  Reporter
	inForce chaos.InForce
	touched []clock.Time // by node: when a fault began or ended last on it
	done    bool
}

// absentMargin is how long the controller may take after the session's end. It may have been on the node itself.
const absentMargin = 5 * time.Second

// NewAbsent makes the check of a plan.
func NewAbsent(plan *chaos.Plan, view *View, report Reporter) *Absent {
	return &Absent{plan: plan, view: view, report: report, touched: make([]clock.Time, plan.Cluster.Nodes+1)}
}

// Took looks at the partitions, and then takes a step of the plan's faults.
func (a *Absent) Took(now clock.Time, o chaos.Outcome) {
	a.look(now)
	if o.Undo {
		a.inForce.End(o.Index)
	} else if len(o.Nodes) > 0 {
		a.inForce.Begin(chaos.Act{Index: o.Index, Fault: o.Fault, Nodes: o.Nodes})
	}
	for _, node := range o.Nodes {
		a.touched[node] = now
	}
}

func (a *Absent) look(now clock.Time) {
	if a.done || len(a.inForce) == 0 || a.plan.Cluster.Buggify != nil || a.plan.Cluster.Nodes < 3 {
		return
	}
	node := a.inForce[0].Nodes[0]
	if node == 1 && a.plan.Cluster.Quorum.Single {
		return // there is no controller to change an ISR
	}
	for _, act := range a.inForce {
		if len(act.Nodes) != 1 || act.Nodes[0] != node || !act.Fault.Kind.KeepsDown() {
			return
		}
	}
	since := slices.Max(a.touched)
	if now.Sub(since) < a.plan.Cluster.SessionTimeout()+absentMargin {
		return
	}
	for _, p := range a.view.order {
		line := a.view.partitions[p].line
		if len(line.ISR) < 2 || !slices.Contains(line.ISR, int32(node)) {
			continue
		}
		a.done = true
		a.report.Violate(result.Violation{Kind: "absent-in-isr", At: now.Sub(0), Words: fmt.Sprintf(
			"%s: node %d has had no process since %v, and is still in the ISR %v; %d leads", p, node, since.Sub(0), line.ISR, line.Leader)})
		return
	}
}
