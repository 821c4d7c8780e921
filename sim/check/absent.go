package check

import (
	"fmt"
	"slices"
	"time"

	"odradek/chaos"
	"odradek/chaos/oracle"
	"odradek/chaos/result"
	"odradek/sim/clock"
)

// Absent checks that a node that is down loses its partitions: once its session has expired,
// another ISR member must lead, and the node must leave the ISR. The check applies only while no
// fault affects any other node.
type Absent struct {
	plan         *chaos.Plan
	view         *View
	report       Reporter
	activeFaults chaos.InForce
	touched      []clock.Time // by node: when a fault last started or ended on it
	// restoredVoter is set if a voter has returned from a backup while other faults have been active since.
	// It may need an absent voter to elect a controller.
	restoredVoter bool
	done          bool
}

// absentMargin is how long the controller may take to remove a node from the ISRs after the node's
// session has expired. It allows for a controller election, in case that node was the controller.
const absentMargin = 5 * time.Second

// NewAbsent returns the check for a plan.
func NewAbsent(plan *chaos.Plan, view *View, report Reporter) *Absent {
	return &Absent{plan: plan, view: view, report: report, touched: make([]clock.Time, plan.Cluster.Nodes+1)}
}

// Took is called when a fault starts or ends. It checks the ISRs as they were up to now, and then
// records the change.
func (a *Absent) Took(now clock.Time, o chaos.Outcome) {
	a.checkISRs(now)
	if o.Undo {
		a.activeFaults.End(o.Index)
		restored := o.Fault.Kind == chaos.Restore && slices.ContainsFunc(o.Nodes, a.isVoter)
		a.restoredVoter = (a.restoredVoter || restored) && len(a.activeFaults) > 0
	} else if len(o.Nodes) > 0 {
		a.activeFaults.Begin(chaos.Act{Index: o.Index, Fault: o.Fault, Nodes: o.Nodes})
	}
	for _, node := range o.Nodes {
		a.touched[node] = now
	}
}

func (a *Absent) isVoter(node int) bool { return node <= a.plan.Cluster.InitialVoters() }

func (a *Absent) checkISRs(now clock.Time) {
	if a.done || len(a.activeFaults) == 0 || a.plan.Cluster.Nodes < 3 {
		return
	}
	node := a.activeFaults[0].Nodes[0]
	for _, act := range a.activeFaults {
		if len(act.Nodes) != 1 || act.Nodes[0] != node || !act.Fault.Kind.KeepsDown() {
			return
		}
	}
	since := slices.Max(a.touched)
	if now.Sub(since) < a.plan.Cluster.SessionTimeout()+absentMargin {
		return
	}
	a.view.Ledger.Examined("absent-in-isr")
	for _, p := range a.view.order {
		line := a.view.partitions[p].line
		if len(line.ISR) < 2 || !slices.Contains(line.ISR, int32(node)) || a.view.isDeleted(p) {
			continue
		}
		if node == 1 && a.plan.Cluster.Quorum.Single || a.restoredVoter && a.isVoter(node) {
			a.view.Ledger.Excuse("absent-in-isr", oracle.NoController, p.String())
			continue
		}
		a.done = true
		a.report.Violate(result.Violation{Kind: "absent-in-isr", At: now.Sub(0), Words: fmt.Sprintf(
			"%s: node %d has been down since %v, but is still in the ISR %v (leader %d)", p, node, since.Sub(0), line.ISR, line.Leader)})
		return
	}
}
