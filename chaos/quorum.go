package chaos

import (
	"errors"
	"fmt"
	"slices"
)

// A Quorum specifies how the nodes' configuration identifies the controllers, which are the first
// three nodes.
type Quorum struct {
	// Bootstrap uses controller.quorum.bootstrap.servers, which only lists addresses, instead of
	// controller.quorum.voters. It is meant for plans without voter changes.
	Bootstrap bool `json:"bootstrap,omitempty"`
	// Alone is the number of a controller whose bootstrap list contains only itself, or 0 for none.
	// This is how an operator sets up a first node that the others join later. It requires
	// Bootstrap.
	Alone int `json:"alone,omitempty"`
	// Single makes node 1 the only controller.
	Single bool `json:"single,omitempty"`
	// Five makes the first five nodes controllers.
	Five bool `json:"five,omitempty"`
	// Dedicated leaves the broker role to the other nodes.
	Dedicated bool `json:"dedicated,omitempty"`
}

// InitialVoters returns the number of voters after cluster formation. They are the lowest-numbered
// nodes.
func (c *Cluster) InitialVoters() int {
	if c.Quorum.Single {
		return 1
	}
	if c.Quorum.Five {
		return 5
	}
	return min(c.Nodes, voters)
}

// Brokers returns the nodes that have the broker role.
func (c *Cluster) Brokers() []int {
	all := Everyone.numbers(c)
	if c.Quorum.Dedicated {
		return all[min(c.InitialVoters(), c.Nodes):]
	}
	return all
}

func (q *Quorum) check(nodes int) error {
	if q.Five && (q.Single || nodes < 5) {
		return fmt.Errorf("five needs at least 5 nodes and excludes single, got %d nodes", nodes)
	}
	if q.Single {
		nodes = 1
	}
	if most := min(nodes, voters); q.Alone < 0 || q.Alone > most || q.Alone > 0 && !q.Bootstrap {
		return fmt.Errorf("alone must be between 0 and %d, and 0 without bootstrap, got %d", most, q.Alone)
	}
	return nil
}

// A VoterChange adds a node to the metadata quorum's voters, or removes it. The operator repeats
// the request until the cluster accepts it. In a plan with voter changes, every node has the
// controller role, and the first three are the initial voters. Real processes (package proc) keep
// their voters.
type VoterChange struct {
	At     Duration `json:"at"`
	Node   int      `json:"node"`
	Remove bool     `json:"remove,omitempty"`
}

// voterChangesMax is the maximum number of voter changes in a plan.
const voterChangesMax = 100

// Voters returns the voters of the metadata quorum at the end of the run, in ascending order.
func (p *Plan) Voters() []int { return p.votersAfter(len(p.VoterChanges)) }

func (p *Plan) votersAfter(changes int) (nodes []int) {
	for number := 1; number <= p.Cluster.InitialVoters(); number++ {
		nodes = append(nodes, number)
	}
	ordered := slices.Clone(p.VoterChanges)
	slices.SortStableFunc(ordered, func(a, b VoterChange) int { return int(a.At - b.At) })
	for _, c := range ordered[:changes] {
		nodes = slices.DeleteFunc(nodes, func(number int) bool { return number == c.Node })
		if !c.Remove {
			nodes = append(nodes, c.Node)
		}
	}
	slices.Sort(nodes)
	return nodes
}

// VoterWishes returns all voter changes that the operator requests. The last change of each node is
// repeated in the middle of the heal phase, because a delayed earlier request may have overridden
// it.
func (p *Plan) VoterWishes() []VoterChange {
	wishes := slices.Clone(p.VoterChanges)
	for number := 1; number <= p.Cluster.Nodes; number++ {
		if slices.ContainsFunc(p.VoterChanges, func(c VoterChange) bool { return c.Node == number }) {
			last := VoterChange{At: p.Phases.FaultsEnd() + p.Phases.Heal/2, Node: number, Remove: !slices.Contains(p.Voters(), number)}
			wishes = append(wishes, last)
		}
	}
	return wishes
}

// checkVoters validates the voter changes, and rejects them if the quorum might not survive the
// plan's faults. A node that may forget acknowledged entries must not become a voter, because that
// breaks Raft. If a disk is wiped, the initial voters must not be removed, because enough of them
// must remain to replace the wiped one.
func (p *Plan) checkVoters() error {
	if len(p.VoterChanges) > voterChangesMax {
		return fmt.Errorf("too many voter changes: got %d, the maximum is %d", len(p.VoterChanges), voterChangesMax)
	}
	if len(p.VoterChanges) > 0 && len(p.Operations) > 0 {
		return fmt.Errorf("voter_changes cannot be combined with operations, which also change the voters")
	}
	if p.Cluster.Quorum.Dedicated && (len(p.VoterChanges)+len(p.Operations)+len(p.Rights) > 0 || p.Restore != nil || p.App != nil) {
		return fmt.Errorf("cluster.quorum: dedicated cannot be combined with voter changes, operations, rights, a restore or an app")
	}
	if p.Cluster.Quorum.Five && (len(p.VoterChanges)+len(p.Operations) > 0 || p.Schedule.has(LateStart) ||
		slices.ContainsFunc(p.Schedule, func(f Fault) bool { return f.Kind.has(hidesLoss) })) {
		return fmt.Errorf("cluster.quorum: five cannot be combined with voter changes, operations, %s, %s or %s", LateStart, OldDisk, Misdirected)
	}
	for i, c := range p.VoterChanges {
		switch {
		case c.Node < 1 || c.Node > p.Cluster.Nodes:
			return fmt.Errorf("voter_changes[%d]: node must be between 1 and %d, got %d", i, p.Cluster.Nodes, c.Node)
		case c.At < p.Phases.Calm || c.At > p.Phases.FaultsEnd():
			return fmt.Errorf("voter_changes[%d]: at must be within the fault phase, from %s to %s, got %s", i, p.Phases.Calm, p.Phases.FaultsEnd(), c.At)
		case len(p.votersAfter(i+1)) == 0:
			return fmt.Errorf("voter_changes: no voter is left after change %d", i+1)
		}
		for _, f := range p.Schedule {
			target, err := f.Target.parse()
			switch {
			case f.Stays:
				return errors.New("voter_changes cannot be combined with faults that stay")
			case f.Kind.has(hidesLoss) && (err != nil || slices.Contains(target.nodes, c.Node)):
				return fmt.Errorf("voter_changes[%d]: the voter status of node %d cannot change, because %s may make it forget acknowledged entries", i, c.Node, f.Kind)
			case f.Kind == WipeDisk && c.Remove && c.Node <= voters:
				return fmt.Errorf("voter_changes[%d]: nodes 1 to %d cannot be removed if a disk is wiped", i, voters)
			}
		}
	}
	return nil
}
