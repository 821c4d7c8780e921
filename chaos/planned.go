package chaos

import (
	"slices"
	"time"
)

// restartGap is the time that a restarted node gets to catch up before the next one stops.
const restartGap = Duration(3 * time.Second)

// OnlyMaintains reports whether nothing disturbs the cluster but planned maintenance: an operator's
// commands for nodes, and clean restarts of one node at a time while every topic has a spare replica.
func (p *Plan) OnlyMaintains() bool {
	if len(p.Schedule)+len(p.Operations) == 0 || p.Cluster.Buggify != nil || p.Cluster.InitialVoters() < voters || p.App != nil || p.Activity != nil ||
		len(p.Reassignments)+len(p.VoterChanges) > 0 ||
		slices.ContainsFunc(p.Cluster.Topics, func(t Topic) bool { return t.ReplicationFactor <= p.MinInsyncReplicasMax(t.Name) }) {
		return false
	}
	next := p.Phases.Calm
	for _, f := range p.Schedule {
		if f.Kind != Stop || !f.Target.isFixedNode() || f.After.waits() || f.Stays || f.At < next {
			return false
		}
		next = f.End() + restartGap
	}
	return true
}

// generatePlanned generates a rolling restart of a cluster with the default settings, followed by
// commands that balance it, or drain, replace or remove a node.
func generatePlanned(seed uint64, total time.Duration) Plan {
	p := Plan{Version: PlanVersion, Seed: seed, Phases: phasesOf(max(total, RunMin))}
	r := Stream(seed, "planned")
	p.Cluster = randomCluster(r)
	p.Cluster.useDefaults()
	p.Cluster.Nodes = voters + 1
	generateClients(r, &p)
	addGroup(r, &p)
	at := p.Phases.Calm
	for _, index := range r.Perm(p.Cluster.Nodes) {
		f := Fault{At: at, For: millis(between(r, 500, 2500)), Kind: Stop, Target: Node(index + 1)}
		p.Schedule, at = append(p.Schedule, f), f.End()+restartGap
	}
	p.Schedule = p.Schedule.until(p.Phases.FaultsEnd())
	candidate := p.clone()
	candidate.addOperations(r, at, p.Cluster.Nodes)
	p.adopt(candidate) // A short run has no time for them.
	p.fitRecords()
	return p
}
