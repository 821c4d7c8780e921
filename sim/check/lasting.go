package check

import (
	"slices"
	"time"

	"odradek/chaos"
	"odradek/chaos/oracle"
	"odradek/chaos/outage"
	"odradek/linearizability/history"
	"odradek/sim/clock"
)

// slowNodeTime is how long writes may wait for a node whose links are slow or keep failing.
const slowNodeTime = time.Minute

// CheckLasting checks a plan with a lasting fault (chaos.Plan.ResumeWithin). Service must resume while
// the fault lasts, and no healthy node may lose a leadership. With several sick nodes, only safety is
// promised, unless they are one site that is cut off.
func (v *View) CheckLasting(table *history.Table, faults []chaos.Outcome) {
	from, ok := v.Plan.LastingFrom()
	sick := sickNodes(faults)
	if !ok || len(sick) > 1 && !v.isLostSite(sick) {
		return
	}
	suspects := slices.Concat(sick, v.endsOfCutLinks(faults))
	v.Ledger.Examined("needless-outage")
	v.Ledger.Examined("leadership-taken")
	end := clock.Time(v.Plan.Phases.FaultsEnd())
	ledBySuspect := map[history.Partition]bool{}
	for _, p := range v.order {
		last := v.byEpoch[epochKey{p, 0}].line
		for epoch := range v.partitions[p].line.PartitionEpoch + 1 {
			next, known := v.byEpoch[epochKey{p, epoch}]
			if !known || next.at >= end {
				continue
			}
			if next.at > clock.Time(from) && last.Leader > 0 && next.line.Leader != last.Leader && !slices.Contains(suspects, int(last.Leader)) {
				v.violate("leadership-taken", next.at, "%s: %d replaced leader %d, which was healthy", p, next.line.Leader, last.Leader)
			}
			last = next.line
		}
		ledBySuspect[p] = slices.Contains(suspects, int(last.Leader))
		slowLinks := !slices.ContainsFunc(faults, func(o chaos.Outcome) bool { return !o.Fault.Kind.OnLinks() })
		if slowLinks && v.Plan.ResumeWithin.D() >= slowNodeTime && includesAny(last.ISR, sick) {
			v.violate("needless-outage", end, "%s: writes still wait for node %d, whose links have been impaired since %v (ISR %v)", p, sick[0], from, last.ISR)
		}
	}
	for _, o := range outage.Measure(v.Plan, table) {
		switch {
		case o.Resumed:
		case o.Tail != nil && ledBySuspect[*o.Tail]:
			v.Ledger.Excuse("needless-outage", oracle.UncopiedTail, o.Tail.String())
		default:
			v.violate("needless-outage", end, "%s", o)
		}
	}
}

// isLostSite reports whether the plan's only fault isolates the given nodes, and leaves most voters.
func (v *View) isLostSite(nodes []int) bool {
	voters := v.Plan.Voters()
	left := slices.DeleteFunc(slices.Clone(voters), func(voter int) bool { return slices.Contains(nodes, voter) })
	return len(v.Plan.Schedule) == 1 && v.Plan.Schedule[0].Kind == chaos.Isolate && 2*len(left) > len(voters)
}

// sickNodes returns the nodes that have had a fault which they cannot work around.
func sickNodes(faults []chaos.Outcome) (nodes []int) {
	for _, o := range faults {
		if !slices.Contains([]chaos.Kind{chaos.LoseConns, chaos.NameServer, chaos.Reset, chaos.Bridge}, o.Fault.Kind) {
			nodes = append(nodes, o.Nodes...)
		}
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}

// endsOfCutLinks returns the nodes that a bridge separates. Either end may lose its roles.
func (v *View) endsOfCutLinks(faults []chaos.Outcome) (nodes []int) {
	for _, o := range faults {
		if o.Fault.Kind == chaos.Bridge {
			for _, link := range chaos.Links(o.Fault, o.Nodes, v.Plan.Cluster.Nodes) {
				nodes = append(nodes, link.From)
			}
		}
	}
	return nodes
}
