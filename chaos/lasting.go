package chaos

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// # Lasting faults
//
// A real fault lasts until an operator repairs it. A plan with [Plan.ResumeWithin] has a fault on one
// node that lasts for the rest of the fault phase, and the other nodes must serve again before it
// ends. The repair then shows that the node returns to service.

// The faults that leave a node running.
const (
	HungDisk   Kind = "hung-disk"
	SlowSync   Kind = "slow-sync"
	BlockPort  Kind = "block-port"
	Reject     Kind = "reject"
	NameServer Kind = "name-server"
)

type (
	// SyncDelays delays the syncs of nodes.
	SyncDelays interface{ SetSyncDelays(Act) error }
	// Firewalls drops the traffic to one port of a node.
	Firewalls interface{ SetBlockedPorts(Act) error }
	// Rejections resets the connections of a fault's links, and refuses new ones.
	Rejections interface{ RejectConnections(Act) error }
	// ConnectionLosses is the part of [Sockets] that needs no simulated kernel.
	ConnectionLosses interface {
		LoseConnections(Act) error // neither end is notified
		RestoreConnections(Act) error
	}
	// NameServers slows or fails the name resolution of nodes.
	NameServers interface{ SetNameServers(Act) error }
)

func lastingKinds() []kindSpec {
	return []kindSpec{
		{
			kind: HungDisk, on: onDisk,
			doc:   "block writes and syncs until the fault ends, while the rest of the process keeps running; on real processes, the same as stall-disk",
			apply: actionOf(DiskSpeed.SetDiskSpeed), undo: actionOf(DiskSpeed.SetDiskSpeed),
		},
		{
			kind: SlowSync, on: onDisk,
			doc:    "add the mean of delay to every sync, while reads and writes of the page cache stay fast",
			params: []param{{name: "delay", need: required, validate: delays(time.Minute)}},
			apply:  actionOf(SyncDelays.SetSyncDelays), undo: actionOf(SyncDelays.SetSyncDelays),
		},
		{
			kind: SlowTopic, on: onDisk,
			doc:    "add the mean of delay to every sync of a topic's files, and to every read of them that misses the cache of cluster.disk",
			params: []param{{name: "topic", need: required, validate: clusterTopics()}, {name: "delay", need: required, validate: delays(time.Minute)}},
			apply:  actionOf(TopicDelays.SetTopicDelays), undo: actionOf(TopicDelays.SetTopicDelays),
		},
		{
			kind: BlockPort, on: onLinks, minNodes: 2,
			doc:   "drop the traffic of other nodes to the targets' inter-broker port; clients and the controller port are not affected",
			apply: actionOf(Firewalls.SetBlockedPorts), undo: actionOf(Firewalls.SetBlockedPorts),
		},
		{
			kind: Reject, on: onLinks, traits: cutsLinks, minNodes: 2, links: touching,
			doc:   "like isolate, but reset and refuse the connections between the targets and other nodes, as if the other end were down",
			apply: actionOf(Rejections.RejectConnections), undo: actionOf(Network.SetLinks),
		},
		{
			kind: NameServer, on: onLinks,
			doc:    "make the targets' name lookups take the mean of delay, and then fail with refuse=true; the nodes of such a plan advertise names",
			params: []param{{name: "delay", need: alternative, validate: delays(time.Minute)}, {name: "refuse", need: alternative}},
			apply:  actionOf(NameServers.SetNameServers), undo: actionOf(NameServers.SetNameServers),
		},
	}
}

// UsesNames reports whether the nodes must advertise host names instead of IP addresses.
func (s Schedule) UsesNames() bool { return s.has(NameServer) }

// LastingFrom returns the start of the plan's lasting fault. ok is false if it has none.
func (p *Plan) LastingFrom() (from Duration, ok bool) {
	if p.ResumeWithin == 0 || len(p.Schedule) == 0 {
		return 0, false
	}
	return slices.MinFunc(p.Schedule, func(a, b Fault) int { return cmp.Compare(a.At, b.At) }).At, true
}

func (p *Plan) checkLasting() error {
	if p.ResumeWithin < 0 || p.ResumeWithin > 0 && p.ResumeWithin >= p.Phases.Faults {
		return fmt.Errorf("resume_within must be positive and shorter than the fault phase of %s, got %s", p.Phases.Faults, p.ResumeWithin)
	}
	return nil
}
