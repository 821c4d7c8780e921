package chaos

import "slices"

// # Nodes that stay down
//
// A cluster that recovers only once every node is healthy has not shown that replication works. In
// some plans, one node therefore stays down when the others are healed, as in TigerBeetle's
// simulator. The remaining nodes must make the same progress as a healed cluster, except that an
// ISR counts as complete without the replicas on the failed node. Progress is required if all of
// these rules hold:
//
//   - (a) Only one node out of three or more stays down, so the quorum has a majority.
//   - (b) min.insync.replicas is at least 2, and topics have at least one replica more than that.
//     Every acknowledged record is then on another electable node (KIP-966), and writes succeed
//     without the failed node.
//   - (c) No fault makes a node lose data or suspect that it has. Otherwise the last eligible
//     replica may be on the failed node, and waiting for it would be correct.
//   - (d) No replica is moved, because the failed node could be the source or the destination.
//
// A simulation also waives progress if the controller had just chosen the failed node by comparing
// the replicas' logs, or if such a comparison needs the failed node's log after another replica has
// crashed. A plan cannot predict either case (see check.View.AwaitsDownNode).
//
// Of the kinds with the trait mayStay, the generator only uses crashes. In franz-go, requests to an
// unresponsive node block other requests, including metadata refreshes, each for a full timeout.
// The clients' recovery time would have no bound.

// Left returns the nodes that stay down until the end of the run, in ascending order.
func (p *Plan) Left() (nodes []int) {
	for _, f := range p.Schedule {
		if c, err := f.Target.parse(); f.Stays && err == nil {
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
	return left == 0 || left == 1 && p.mayLeaveOneDown() && !slices.ContainsFunc(p.Schedule, func(f Fault) bool { return f.Kind.Doubtful() })
}

// mayLeaveOneDown reports whether the cluster can make progress with one node down, whatever the
// faults: it has three nodes or more, every topic has a spare replica, and no replica is moved.
func (p *Plan) mayLeaveOneDown() bool {
	return p.Cluster.Nodes >= 3 && len(p.Reassignments)+len(p.ReplicaMoves)+len(p.Operations) == 0 && !slices.ContainsFunc(p.ClusterWithAppTopics().Topics, func(t Topic) bool {
		insync := p.Cluster.MinInsyncReplicas(t)
		return insync < 2 || t.ReplicationFactor <= insync
	})
}
