package check

import (
	"slices"

	"odradek/chaos/oracle"
	"odradek/chaos/result"
	"odradek/linearizability/history"
	"odradek/sim/clock"
	"odradek/sim/guest"
)

// eligible checks the rule of KIP-966 for unclean shutdowns: a node that may have lost unsynced
// data must no longer be an eligible leader replica when it rejoins the cluster.
type eligible struct {
	lost map[string]int // nodes that lost data, with their process count at that time
	// returned holds when each of them first started after that.
	returned map[string]clock.Time
	// rejoined holds when each node last registered after a loss.
	rejoined map[string]clock.Time
	// cleanlyStopped marks the nodes whose last process shut down cleanly, so that all their data
	// is on disk.
	cleanlyStopped map[string]bool
	// crashed lists the nodes that have restarted without a clean shutdown.
	crashed []string
	// restarted lists those that have restarted after one.
	restarted []string
	// acksOne is set once a batch with acks=1 has been acknowledged.
	acksOne bool
}

// Stopped records a clean shutdown of a node.
func (v *View) Stopped(node string) { v.cleanlyStopped[node] = true }

// Lost records nodes that have just gone down and lost their unsynced data.
func (v *View) Lost(nodes []int) {
	for _, number := range nodes {
		if name := result.NodeName(number); !v.cleanlyStopped[name] {
			v.lost[name] = v.processes[name]
		}
	}
}

// checkEligible reports a node that lost unsynced data but is still an eligible leader replica
// after its restart. It is called when the node has learned that it is registered.
func (v *View) checkEligible(node string, at clock.Time) {
	before, is := v.lost[node]
	if !is || v.processes[node] == before {
		return
	}
	delete(v.lost, node)
	v.rejoined[node] = at
	if v.rollingBack {
		return
	}
	for _, p := range v.order {
		line := v.partitions[p].line
		switch {
		case v.isDeleted(p) || !includesNode(line.ELR, node):
		case v.wasIneligibleSinceRestart(node, p):
			v.Ledger.Excuse("eligible-after-loss", oracle.EligibleAgain, p.String())
		default:
			v.violate("eligible-after-loss", at, "%s may have lost records of %s, but rejoined as an eligible leader replica (partition epoch %d, ISR %v, ELR %v)",
				node, p, line.PartitionEpoch, line.ISR, line.ELR)
		}
	}
}

// lossUnreported reports whether, at the given time, a node had started after a loss and had not
// registered yet. An ISR of that time may still include it.
func (v *View) lossUnreported(node int32, at clock.Time) bool {
	name := result.NodeName(int(node))
	return v.returned[name] <= at && at < v.rejoined[name]
}

// wasIneligibleSinceRestart reports whether a node has been in neither the ISR nor the ELR since its first
// start after a loss, or has joined the ISR from outside since then.
func (v *View) wasIneligibleSinceRestart(node string, p history.Partition) bool {
	since, restarted := v.returned[node]
	joined := false
	for epoch := v.partitions[p].line.PartitionEpoch; restarted && epoch >= 0; epoch-- {
		report, known := v.byEpoch[epochKey{p, epoch}]
		outside := !includesNode(slices.Concat(report.line.ISR, report.line.ELR), node)
		switch {
		case !known:
		case report.at < since:
			return outside && joined
		case outside:
			return true
		}
		joined = joined || includesNode(report.line.ISR, node)
	}
	return false
}

func includesNode(ids []int32, node string) bool {
	return slices.ContainsFunc(ids, func(id int32) bool { return result.NodeName(int(id)) == node })
}

// AwaitsDownNode reports whether a partition has to wait for one of the nodes in left, which stay
// down. That happens if such a node was elected from several eligible leader replicas, and failed
// before any other replica had rejoined the ISR. In that election, replicas whose logs lack
// committed records lose their eligibility. It also happens if the only
// candidate's log may be incomplete (see awaitsComparison), or lack records with acks=1 (see awaitsTail).
// In all cases, the node must be among the partition's last in-sync replicas.
func (v *View) AwaitsDownNode(left []int) bool {
	return slices.ContainsFunc(v.order, func(p history.Partition) bool { return v.awaitsDownNode(p, left) })
}

func (v *View) awaitsDownNode(p history.Partition, left []int) bool {
	now := v.partitions[p].line
	if len(left) == 0 || now.Leader >= 0 || v.mustDoWithout(p, left) {
		return false
	}
	if v.awaitsComparison(now, left) || v.awaitsTail(p, left) {
		return true
	}
	if len(now.ELR) != 1 || !slices.Contains(left, int(now.ELR[0])) {
		return false
	}
	for epoch := now.PartitionEpoch - 1; epoch >= 0; epoch-- {
		before := v.byEpoch[epochKey{p, epoch}].line
		if len(before.ISR) > 1 || len(before.ISR) == 0 && len(before.ELR) > 1 {
			return len(before.ISR) == 0
		}
	}
	return false
}

// awaitsComparison reports whether a leaderless partition needs the log of a node that stays down.
// The controller must compare the replicas' logs if there is no eligible leader replica, or if the
// only available one has crashed.
func (v *View) awaitsComparison(line guest.Line, left []int) bool {
	isLeft := func(id int32) bool { return slices.Contains(left, int(id)) }
	if !slices.ContainsFunc(line.Replicas, isLeft) {
		return false
	}
	candidates := slices.DeleteFunc(slices.Clone(line.ELR), isLeft)
	return len(line.ELR) == 0 || len(candidates) == 1 && slices.Contains(v.crashed, result.NodeName(int(candidates[0])))
}

// awaitsTail reports whether the last leader of a leaderless partition stays down and may have acknowledged
// records alone, which an eligible replica that has stopped cleanly lacks.
func (v *View) awaitsTail(p history.Partition, left []int) bool {
	line := v.partitions[p].line
	if !v.acksOne || !slices.ContainsFunc(v.restarted, func(node string) bool { return includesNode(line.ELR, node) }) {
		return false
	}
	for epoch := line.LeaderEpoch; epoch >= 0; epoch-- {
		if last, known := v.leaders[epochKey{p, epoch}]; known {
			return slices.Contains(left, int(last.line.Leader))
		}
	}
	return false
}
