package chaos

import (
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
)

// # Nodes that stay down
//
// In a plan file, a fault with "stays" keeps one node down to the end of the run. Generated plans have a
// core instead (see core.go), which needs none of the rules below, but ends before the final read.
// The remaining nodes must make the same progress as a healed cluster, except that an
// ISR counts as complete without the replicas on the failed node. Progress is required if all of
// these rules hold:
//
//   - (a) Only one node out of three or more stays down, so the quorum has a majority.
//   - (b) min.insync.replicas is at least 2, and topics have at least one replica more than that.
//     Every acknowledged record is then on another electable node (KIP-966), and writes succeed
//     without the failed node. This includes temporary values: a request that timed out may take
//     effect after the one that was meant to undo it.
//   - (c) No fault makes a node lose data or suspect that it has. Otherwise the last eligible
//     replica may be on the failed node, and waiting for it would be correct.
//   - (d) No replica is moved, because the failed node could be the source or the destination.
//
// A node is down for maintenance if it crashes so long before the other faults that it has left every
// ISR. No partition needs it then, so (b) allows a min.insync.replicas of 1, and (c) every
// fault that a cluster must survive without an operator (see [Plan.ElectsWithoutDownNode]).
//
// A partition may need an unclean election if the controller had just chosen the failed node by comparing
// the replicas' logs, or if such a comparison needs the failed node's log after another replica has
// crashed. A plan cannot predict either case (see check.Cluster.PermittedOutage). Neither applies unless
// the failed node is among the partition's last in-sync replicas. Any other partition must get a
// leader, even if the plan promises no progress (see [Plan.ElectsWithoutDownNode]).
//
// Prefer a crash to the other kinds with the trait mayStay. In franz-go, requests to an unresponsive
// node block other requests, including metadata refreshes, each for a full timeout. The clients'
// recovery time then has no bound.

// Left returns the nodes that stay down until the end of the run, in ascending order.
func (p *Plan) Left() (nodes []int) {
	for _, f := range p.Schedule {
		if !f.Stays {
			continue
		}
		if c, err := f.Target.parse(); err == nil {
			nodes = append(nodes, c.nodes...)
		}
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}

// survivorsSuffice reports whether the nodes that keep running are enough for the cluster to make
// progress, by the rules at the top of this file. It returns true if no node stays down.
func (p *Plan) survivorsSuffice() bool {
	left := len(p.Left())
	return left == 0 || p.isMaintenance() && p.hasSpareReplicas(1) || left == 1 && p.mayLeaveOneDown() && !slices.ContainsFunc(p.Schedule, func(f Fault) bool { return f.Kind.Doubtful() })
}

// mayLeaveOneDown reports whether the cluster can make progress with one node down, whatever the
// faults: it has three nodes or more, every topic has a spare replica, and no replica is moved.
func (p *Plan) mayLeaveOneDown() bool { return p.hasSpareReplicas(2) }

// hasSpareReplicas is mayLeaveOneDown with a lower bound for min.insync.replicas.
func (p *Plan) hasSpareReplicas(insyncMin int) bool {
	return p.Cluster.Nodes >= 3 && len(p.Reassignments)+len(p.ReplicaMoves)+len(p.Operations) == 0 && p.Activity == nil && !slices.ContainsFunc(p.ClusterWithAppTopics().Topics, func(t Topic) bool {
		return slices.ContainsFunc(p.versions(t), func(version Topic) bool {
			insync := p.Cluster.MinInsyncReplicas(version)
			return insync < insyncMin || t.ReplicationFactor <= insync
		})
	})
}

// isMaintenance reports whether one node is down for maintenance.
func (p *Plan) isMaintenance() bool {
	if !p.ElectsWithoutDownNode() {
		return false
	}
	down := p.Schedule[slices.IndexFunc(p.Schedule, func(f Fault) bool { return f.Stays })]
	fenced := down.At + p.Cluster.fencingTime()
	return fenced <= p.Phases.FaultsEnd() && !slices.ContainsFunc(p.Schedule, func(f Fault) bool { return !f.Stays && f.At < fenced })
}

// isMaintenanceDuring reports whether down is the crash of another node, which is fenced before f starts
// and does not return during the fault phase.
func (p *Plan) isMaintenanceDuring(down, f Fault) bool {
	if down.Stays {
		return p.isMaintenance()
	}
	return down.Kind == Crash && down.End() > p.CoreStart() && !down.After.waits() && down.At+p.Cluster.fencingTime() <= f.At &&
		!slices.Contains(down.Target.numbers(&p.Cluster), f.Target.numbers(&p.Cluster)[0])
}

// fencingTime returns how long a node that has crashed may stay in ISRs, if it was the controller.
func (c *Cluster) fencingTime() Duration { return c.takeoverTime(ReplaceHung) }

// ElectsWithoutDownNode reports whether exactly one node stays down, and every partition whose last
// in-sync replicas are on other nodes must get a leader. That requires a majority of the voters, and
// no fault after which a partition may need an operator.
func (p *Plan) ElectsWithoutDownNode() bool {
	return len(p.Left()) == 1 && p.Cluster.Nodes >= 3 && len(p.VoterChanges)+len(p.Operations) == 0 &&
		!slices.ContainsFunc(p.Schedule, p.mayNeedOperator)
}

// mayNeedOperator reports whether a fault may be too much for a cluster in which one node stays down.
func (p *Plan) mayNeedOperator(f Fault) bool {
	switch {
	case f.Stays:
		return f.Kind != Crash
	case !f.Kind.has(losesSyncedData):
		return f.Kind == SwapDisks
	case !slices.Contains(replicaLosses, f.Kind) || !f.Target.isFixedNode() || slices.ContainsFunc(p.Cluster.Topics, p.mayLoseAcksAll):
		return true
	}
	down, victim := p.Left()[0], f.Target.numbers(&p.Cluster)[0]
	return victim == down || replacesDisk(f.Kind) && !p.Cluster.hasMajorityWithout(down, victim)
}

// hasMajorityWithout reports whether most of the voters remain without the given nodes.
func (c *Cluster) hasMajorityWithout(nodes ...int) bool {
	all := c.InitialVoters()
	return 2*len(slices.DeleteFunc(nodes, func(number int) bool { return number > all })) < all
}

// replicaLosses lists the kinds that destroy replicas, and that no operator has to declare.
var replicaLosses = []Kind{WipeDisk, ReplaceHung, MissingDir, LostLog, FlippedBit}

// replacesDisk reports whether a node that a kind hits is no longer the same member of the quorum.
func replacesDisk(k Kind) bool { return k == WipeDisk || k == ReplaceHung }

const leaderRecoveryKey = "leader.recovery.timeout.ms"

// LeaderRecoveryTimeout returns how long an election may wait for a replica that it does not need.
func (c *Cluster) LeaderRecoveryTimeout() time.Duration {
	ms, err := strconv.ParseInt(c.Config[leaderRecoveryKey], 10, 64)
	if err != nil {
		return 5 * time.Second
	}
	return time.Duration(min(ms, math.MaxInt32)) * time.Millisecond
}

// MinInsyncReplicasMax returns an upper bound for a topic's min.insync.replicas during the run.
func (p *Plan) MinInsyncReplicasMax(topic string) int {
	const key = "min.insync.replicas"
	most, versions := 1, p.versionsOf(topic)
	if len(versions) == 0 {
		if !slices.ContainsFunc(p.Cluster.Internal(), func(t Topic) bool { return t.Name == topic }) {
			return p.Cluster.Nodes
		}
		most, versions = 2, []Topic{{}} // the default of the coordinators' min.isr keys
	}
	for _, t := range versions {
		configs := []map[string]string{t.Config}
		if t.Config[key] == "" {
			if p.Cluster.Nodes >= 3 && p.Cluster.SettingsOf(1)[key] == "" {
				most = max(most, 2) // the default of three brokers
			}
			configs = append(configs, p.Cluster.Config)
			for _, own := range p.Cluster.Own {
				configs = append(configs, own.Config)
			}
		}
		for _, config := range configs {
			for name, value := range config {
				if n, err := strconv.Atoi(value); err == nil && (name == key || strings.HasSuffix(name, ".min.isr")) {
					most = max(most, n)
				}
			}
		}
	}
	return most
}

// uncleanRecoveryKey is how long a partition waits for its replicas before an unclean election.
const uncleanRecoveryKey = "unclean.recovery.timeout.ms"

// LimitsRecovery reports whether a setting ends the wait for a replica that may have acknowledged records.
func (p *Plan) LimitsRecovery() bool {
	ms, err := strconv.ParseInt(p.Cluster.Config[uncleanRecoveryKey], 10, 64)
	return err == nil && ms < p.Phases.Heal.D().Milliseconds()
}

// ElectsUncleanly reports whether a setting lets a topic's partitions recover from the loss of their
// last in-sync replicas without an operator.
func (p *Plan) ElectsUncleanly(topic string) bool {
	return p.LimitsRecovery() || p.Cluster.Config["empty.leader.election.enable"] == "true" ||
		slices.ContainsFunc(p.versionsOf(topic), p.Cluster.unclean)
}
