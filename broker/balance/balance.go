// Package balance plans where the replicas and the preferred leaders of a cluster should be. It does no I/O: it takes a description of
// the nodes and partitions, and returns moves.
//
// Its goals, the most important first:
//
//  1. Leaving nodes have no replicas, and no disk is used beyond fullShare.
//  2. The replicas of a partition are on distinct racks.
//  3. Disk use is even.
//  4. The numbers of replicas are even.
//  5. The numbers of preferred leaders are even.
//
// Goals 3 to 5 are reached when every node is within a tolerance of the average.
//
// # Termination
//
// For each goal, a whole number says how far the cluster is from it. A replica is moved only if that makes the number of one goal smaller
// and the number of no more important goal larger. So planning ends, and the result of a plan leaves nothing to do for the next one.
package balance

import "fmt"

// Node is a broker.
type Node struct {
	ID   int32
	Rack string // empty when unknown
	// Total and Used are the size of its disks and what is in use of it, in bytes. A Total of 0 is unknown.
	Total, Used int64
	// Closed nodes keep their replicas and get no new ones: they are cordoned, or down.
	Closed bool
	// Leaving nodes give up all replicas.
	Leaving bool
	// LastResort nodes get a replica of a leaving node only if no other node can take it without
	// the loss of a rack.
	LastResort bool
}

// open reports whether a node can get replicas.
func (n *Node) open() bool { return !n.Closed && !n.Leaving }

// Partition is a partition with the replicas that it has, or is about to have if it is being moved.
type Partition struct {
	Topic    string
	Index    int32
	Replicas []int32 // the first is the preferred leader
	Bytes    int64   // of one replica
	// Pinned partitions count toward their nodes' load, but only replicas on leaving nodes move.
	Pinned bool
}

// PlannedTag numbers an empty tagged field of a topic in AlterPartitionReassignments. It marks
// moves that this package has planned, which the controller does not treat as manual placement.
// It is on the topic because nodes of every release forward that part of the request unchanged.
const PlannedTag = 1 << 20

// Move gives a partition other replicas, or the same ones with another preferred leader.
type Move struct {
	Topic    string
	Index    int32
	From, To []int32
	Bytes    int64 // to copy
}

// Added returns the replicas that have to be copied.
func (m *Move) Added() []int32 { return without(m.To, m.From) }

// String returns a line for people.
func (m *Move) String() string {
	return fmt.Sprintf("%s-%d from %v to %v", m.Topic, m.Index, m.From, m.To)
}

// Plan is a list of moves.
type Plan struct {
	// Moves are in the order in which they should start: first changes of preferred leaders only, which copy nothing.
	Moves []Move
	// Stuck are the replicas that can't leave their node.
	Stuck []Stuck
}

// Bytes returns how much all moves copy.
func (p *Plan) Bytes() (sum int64) {
	for i := range p.Moves {
		sum += p.Moves[i].Bytes
	}
	return sum
}

// Stuck is a replica on a leaving node that no other node can take.
type Stuck struct {
	Topic string
	Index int32
	Node  int32
	Bytes int64
	// Replicas is how many replicas the partition has, and Others how many nodes could have one.
	Replicas, Others int
}

// String returns the reason.
func (s Stuck) String() string {
	if s.Others < s.Replicas {
		return fmt.Sprintf("%s-%d needs %d node(s) for its replicas, and without node %d there are only %d", s.Topic, s.Index, s.Replicas, s.Node, s.Others)
	}
	return fmt.Sprintf("%s-%d: no other node has room for its %d bytes", s.Topic, s.Index, s.Bytes)
}

// Drain plans how leaving nodes give up their replicas, and nothing else. successors names, for a leaving node, the node that should get
// its replicas; others get those that it can't take.
func Drain(nodes []Node, partitions []Partition, successors map[int32]int32) Plan {
	s := newState(nodes, partitions, 0)
	s.successors = successors
	for s.measure(); s.evacuate(); s.measure() {
	}
	return s.plan()
}

// Balance plans for all goals. tolerance is how far nodes may be from the average: for disks as a share of their size, for replicas and
// leaders as a share of the average.
func Balance(nodes []Node, partitions []Partition, tolerance float64) Plan {
	s := newState(nodes, partitions, tolerance)
	for moved := true; moved; {
		s.measure()
		moved = s.evacuate() || s.relieve() || s.separate() || s.evenDisks() || s.evenReplicas()
	}
	for s.evenLeaders() {
	}
	return s.plan()
}

// Limits bound what is moved at the same time.
type Limits struct {
	Partitions int
	Bytes      int64
}

// Room returns how many of the waiting moves may start beside those under way. If nothing is under way, it is at least one.
func (l Limits) Room(waiting, underWay []Move) int {
	bytes := int64(0)
	for i := range underWay {
		bytes += underWay[i].Bytes
	}
	for n := range waiting {
		bytes += waiting[n].Bytes
		if n+len(underWay) >= l.Partitions || bytes > l.Bytes && n+len(underWay) > 0 {
			return n
		}
	}
	return len(waiting)
}
