package check

import (
	"slices"
	"time"

	"odradek/chaos"
	"odradek/chaos/oracle"
	"odradek/linearizability/history"
	"odradek/sim/clock"
)

// electionTime is how long restarted nodes may need to elect a controller, register and report their
// logs, in addition to the cluster's timeouts.
const electionTime = 5 * time.Second

// CheckAvailable checks, at the end of a run in which one node stays down, that each partition has a
// leader unless that node is among its last in-sync replicas. It also applies if the run as a
// whole need not make progress, because other partitions do need the node.
func (v *View) CheckAvailable(now clock.Time) {
	left, cluster := v.Plan.Left(), &v.Plan.Cluster
	if !v.Plan.ElectsWithoutDownNode() {
		return
	}
	for _, topic := range slices.Concat(cluster.Internal(), cluster.Topics) {
		for index := range int32(v.Partitions(topic.Name)) {
			p := history.Partition{Topic: topic.Name, Index: index}
			newest := v.partitions[p]
			waited := now.Sub(max(newest.at, clock.Time(v.Plan.Phases.FaultsEnd())))
			if newest.line.Leader >= 0 || waited-electionTime-cluster.SessionTimeout() < cluster.LeaderRecoveryTimeout() {
				continue
			}
			if last, _ := v.lastInSync(p); !includesAny(last, left) {
				v.violate("needless-outage", now, "%s has had no leader since %v, although its last in-sync replicas %v run; only node %d is down",
					p, newest.at.Sub(0), last, left[0])
			}
		}
	}
}

// CheckWritable checks, at the end of a run in which one node stays down, that each partition of the
// canaries' topics has acknowledged writes in the second half of the heal phase: with acks=1, and with
// acks=all if min.insync.replicas of its replicas run. A partition that may wait for that node is exempt
// unless it had a leader.
func (v *View) CheckWritable(now clock.Time, table *history.Table) {
	left, phases := v.Plan.Left(), v.Plan.Phases
	if !v.Plan.ElectsWithoutDownNode() || phases.Heal.D() < electionTime {
		return
	}
	from := phases.FaultsEnd() + phases.Heal/2
	for _, p := range v.order {
		newest := v.partitions[p]
		led := newest.line.Leader >= 0 && newest.at < clock.Time(from)
		written := slices.ContainsFunc(v.Plan.Side.Canaries, func(c chaos.Canary) bool { return slices.Contains(c.Topics, p.Topic) })
		if !written || !led && !v.mustDoWithout(p, left) {
			continue
		}
		if v.Ledger.Excused("isr-not-full", p.String()) {
			v.Ledger.Excuse("needless-outage", oracle.BlockedByOutage, p.String())
			continue
		}
		require := func(acks history.Acks, name string) {
			if !slices.ContainsFunc(table.Sends, func(s history.SendOp) bool {
				return s.Asked == p && s.Acks == acks && s.Acknowledged() && s.Done >= int64(from)
			}) {
				v.violate("needless-outage", now, "%s has acknowledged no write with acks=%s since %v, although its replicas %v run (leader %d, ISR %v); only node %d is down",
					p, name, from, v.replicasExcept(p, left), newest.line.Leader, newest.line.ISR, left[0])
			}
		}
		require(history.AcksOne, "1")
		if !v.LacksReplicas(p) {
			require(history.AcksAll, "all")
		}
	}
}

// LacksReplicas reports whether the nodes that stay down leave a partition with fewer replicas than
// min.insync.replicas, so that it cannot commit records.
func (v *View) LacksReplicas(p history.Partition) bool {
	return v.Plan != nil && v.lacksReplicasWithout(p, v.Plan.Left())
}

func (v *View) lacksReplicasWithout(p history.Partition, absent []int) bool {
	return len(v.replicasExcept(p, absent)) < min(v.Plan.MinInsyncReplicasMax(p.Topic), len(v.partitions[p].line.Replicas))
}

// replicasExcept returns the replicas of a partition that are not on the absent nodes.
func (v *View) replicasExcept(p history.Partition, absent []int) []int32 {
	return slices.DeleteFunc(slices.Clone(v.partitions[p].line.Replicas), func(id int32) bool { return slices.Contains(absent, int(id)) })
}

// lastInSync returns the replicas that may be needed for a partition's acknowledged records: the
// latest ISR that was large enough to acknowledge writes, and all that were in sync or eligible since.
// It returns all replicas if no such ISR was reported. since is the time of that ISR's report.
func (v *View) lastInSync(p history.Partition) (nodes []int32, since clock.Time) {
	newest, needed := v.partitions[p].line, v.Plan.MinInsyncReplicasMax(p.Topic)
	for epoch := newest.PartitionEpoch; epoch >= 0; epoch-- {
		report, known := v.byEpoch[epochKey{p, epoch}]
		nodes = slices.Concat(nodes, report.line.ISR, report.line.ELR)
		if known && len(report.line.ISR) >= min(needed, len(report.line.Replicas)) {
			slices.Sort(nodes)
			return slices.Compact(nodes), report.at
		}
	}
	return newest.Replicas, 0
}

// AwaitsReport reports whether a leaderless partition has a replica on one of the nodes in left, and
// has waited for its log report for less than leader.recovery.timeout.ms. The reports are in the active
// controller's memory, so the wait starts again with a new one.
func (v *View) AwaitsReport(left []int, now clock.Time) bool {
	_, term := v.Quorum()
	return len(left) > 0 && slices.ContainsFunc(v.order, func(p history.Partition) bool {
		newest := v.partitions[p]
		return newest.line.Leader < 0 && includesAny(newest.line.Replicas, left) && now.Sub(max(newest.at, v.byTerm[term].at)) < v.Plan.Cluster.LeaderRecoveryTimeout()
	})
}

// mustDoWithout reports whether a partition has to get a leader while the nodes in left are down.
func (v *View) mustDoWithout(p history.Partition, left []int) bool {
	if v.Plan == nil || !v.Plan.ElectsWithoutDownNode() {
		return false
	}
	last, _ := v.lastInSync(p)
	return !includesAny(last, left)
}

func includesAny(ids []int32, nodes []int) bool {
	return slices.ContainsFunc(ids, func(id int32) bool { return slices.Contains(nodes, int(id)) })
}
