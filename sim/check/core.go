package check

import (
	"slices"

	"odradek/chaos"
	"odradek/chaos/oracle"
	"odradek/chaos/result"
	"odradek/chaos/workload"
	"odradek/linearizability/history"
	"odradek/sim/clock"
)

// CoreDuties returns what the nodes other than the outsiders must serve, by the rules in chaos/core.go.
// It covers the topics of the plan's producers, because other topics have clients that expect no further
// writer.
func (c *Cluster) CoreDuties(outsiders []int) workload.Duties {
	if len(c.View.byTerm) == 0 && slices.ContainsFunc(outsiders, func(node int) bool { return node <= c.Plan.Cluster.InitialVoters() }) {
		c.View.Ledger.Excuse("core-outage", oracle.NeverFormed, "the cluster")
		return workload.Duties{}
	}
	duties := workload.Duties{Metadata: c.Plan.KeepsQuorum(outsiders)}
	for _, p := range c.View.order {
		if !slices.ContainsFunc(c.Plan.Producers, func(producer chaos.Producer) bool { return slices.Contains(producer.Topics, p.Topic) }) {
			continue
		}
		if excuse := c.coreExcuse(p, outsiders); excuse != "" {
			c.View.Ledger.Excuse("core-outage", excuse, p.String())
			continue
		}
		duties.AcksOne = append(duties.AcksOne, p)
		switch {
		case !duties.Metadata:
			c.View.Ledger.Excuse("core-outage", oracle.NoQuorum, p.String())
		case c.View.lacksReplicasWithout(p, outsiders):
			c.View.Ledger.Excuse("core-outage", oracle.TooFewReplicas, p.String())
		default:
			duties.AcksAll = append(duties.AcksAll, p)
		}
	}
	return duties
}

// CheckCoreLeaders checks that a core with a majority of the voters has replaced the outsiders in every
// partition, including those of the coordinators. It skips one that has changed too recently.
func (c *Cluster) CheckCoreLeaders(now clock.Time, outsiders []int) {
	if !c.Plan.KeepsQuorum(outsiders) {
		return
	}
	for _, p := range c.View.order {
		newest := c.View.partitions[p]
		line := newest.line
		if line.Leader >= 0 && !includesAny(line.ISR, outsiders) || c.View.isDeleted(p) || now.Sub(newest.at) < c.Plan.Cluster.LeaderRecoveryTimeout()+electionTime {
			continue
		}
		if excuse := c.coreExcuse(p, outsiders); excuse != "" {
			c.View.Ledger.Excuse("core-outage", excuse, p.String())
			continue
		}
		c.View.violate("core-outage", now, "%s has had leader %d, ISR %v and ELR %v since %v, although only the nodes %v are absent",
			p, line.Leader, line.ISR, line.ELR, newest.at.Sub(0), outsiders)
	}
}

// coreExcuse returns the reason why a partition needs no leader in the core, or "".
func (c *Cluster) coreExcuse(p history.Partition, outsiders []int) oracle.Excuse {
	line := c.View.partitions[p].line
	if !c.Plan.KeepsQuorum(outsiders) {
		if line.Leader < 0 || slices.Contains(outsiders, int(line.Leader)) || !c.leadsUnaided(p, line.Leader) {
			return oracle.NoQuorum
		}
		return ""
	}
	last, _ := c.View.lastInSync(p)
	hasCandidate := slices.ContainsFunc(line.ELR, func(id int32) bool { return !slices.Contains(outsiders, int(id)) })
	if line.Leader < 0 && includesAny(last, outsiders) && (!hasCandidate || c.View.awaitsComparison(line, outsiders) || c.View.awaitsTail(p, outsiders)) {
		return oracle.AwaitsOutsider
	}
	return c.PermittedOutage(p)
}

// leadsUnaided reports whether a partition's leader can continue without a controller: its process has
// been ready, knows that it leads, and has had no fault since that may have taken its log offline.
func (c *Cluster) leadsUnaided(p history.Partition, leader int32) bool {
	name := result.NodeName(int(leader))
	ready, is := c.View.readyAt[name]
	return is && c.View.KnowsItLeads(name, p.Topic, int(p.Index), clock.Time(c.Plan.Phases.FaultsEnd())) &&
		!slices.ContainsFunc(c.losses, func(l loss) bool { return l.node == leader && l.at > ready })
}
