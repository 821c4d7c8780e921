package chaos

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
)

// A VoterChange gives a node a vote in the metadata quorum, or takes it. The operator repeats the request until the cluster accepts it. In a plan with
// any, every node has the role of a controller. The quorum begins with the first three nodes. Real processes (package proc) keep their voters.
type VoterChange struct {
	At     Duration `json:"at"`
	Node   int      `json:"node"`
	Remove bool     `json:"remove,omitempty"`
}

// voterChangesMax bounds a plan's changes.
const voterChangesMax = 100

// Voters lists the nodes that vote in the metadata quorum at the end, ascending.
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

// VoterWishes are the operator's requests. In the middle of the heal phase, the last one about each node is made again, since an earlier request may
// still be on its way and arrive after a later one.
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

// checkVoters says what is wrong with the changes. The quorum has to survive the plan's faults: a voter that forgets what it acknowledged breaks raft,
// and one whose disk is lost is replaced by the others, of which there have to be enough.
func (p *Plan) checkVoters() error {
	if len(p.VoterChanges) > voterChangesMax {
		return fmt.Errorf("%d voter changes: allowed are %d", len(p.VoterChanges), voterChangesMax)
	}
	if len(p.VoterChanges) > 0 && len(p.Operations) > 0 {
		return fmt.Errorf("voter_changes: allowed only without operations, which pass on votes as well")
	}
	for i, c := range p.VoterChanges {
		switch {
		case c.Node < 1 || c.Node > p.Cluster.Nodes:
			return fmt.Errorf("voter_changes[%d]: node %d: allowed are 1 to %d", i, c.Node, p.Cluster.Nodes)
		case c.At < p.Phases.Calm || c.At > p.Phases.FaultsEnd():
			return fmt.Errorf("voter_changes[%d]: at %s: allowed is the fault phase, from %s to %s", i, c.At, p.Phases.Calm, p.Phases.FaultsEnd())
		case len(p.votersAfter(i+1)) == 0:
			return fmt.Errorf("voter_changes: after the %d. there is no voter left", i+1)
		}
		for _, f := range p.Schedule {
			target, err := f.Target.parse()
			switch {
			case f.Kind == OldVersion, f.Stays:
				return fmt.Errorf("voter_changes: allowed only without %s, and without faults that stay", OldVersion)
			case f.Kind.has(hidesLoss) && (err != nil || slices.Contains(target.nodes, c.Node)):
				return fmt.Errorf("voter_changes[%d]: node %d has a disk that loses what was written (%s)", i, c.Node, f.Kind)
			case f.Kind == WipeDisk && c.Remove && c.Node <= voters:
				return fmt.Errorf("voter_changes[%d]: allowed is no removal of nodes 1 to %d when a disk is wiped", i, voters)
			}
		}
	}
	return nil
}

const (
	// voterSeeds is the share of seeds in which voters change.
	voterSeeds = 0.25
	// votersApart is the longest time between two changes, in milliseconds.
	votersApart = 7000
)

// drawVoters has the voters of some seeds change, with faults amid the changes.
func drawVoters(p *Plan) {
	r := Stream(p.Seed, "voters")
	if r.Float64() < voterSeeds {
		addVoters(r, p)
	}
}

// addVoters has one or two nodes at a time get a vote, or lose it. Most of the time a fault strikes the quorum just then. What a plan promises stays.
func addVoters(r *rand.Rand, p *Plan) {
	if p.Cluster.Nodes < 2 {
		return
	}
	d := &drawer{r: r, cluster: &p.Cluster}
	for at := p.Phases.Calm; ; {
		at += millis(between(r, 500, votersApart))
		removes, nodes, count := r.IntN(2) == 0, r.Perm(p.Cluster.Nodes), between(r, 1, 2)
		fault, has := d.amidChange(at), r.IntN(4) > 0
		if at >= p.Phases.FaultsEnd() {
			return
		}
		with := *p
		with.VoterChanges = slices.Clone(p.VoterChanges)
		for _, i := range nodes {
			if votes := slices.Contains(with.Voters(), i+1); votes == removes && count > 0 {
				more := with
				more.VoterChanges = append(slices.Clone(with.VoterChanges), VoterChange{At: at + millis(r.IntN(50)), Node: i + 1, Remove: removes})
				if more.Validate() == nil {
					with, count = more, count-1
				}
			}
		}
		if len(with.VoterChanges) == len(p.VoterChanges) {
			continue
		}
		*p = with
		fault.For = min(fault.For, p.Phases.FaultsEnd()-fault.At)
		with.Schedule = append(slices.Clone(p.Schedule), fault)
		with.Schedule.sort()
		if has && with.Validate() == nil && reflect.DeepEqual(with.Promises(), p.Promises()) {
			*p = with
		}
	}
}

// amidChange draws a fault that begins while voters change: the active controller is cut off from the others or dies, or a node does.
func (d *drawer) amidChange(at Duration) Fault {
	f := Fault{At: at + millis(between(d.r, -300, 100)), For: millis(between(d.r, 1000, 8000)), Kind: Isolate, Target: ActiveController}
	switch d.r.IntN(5) {
	case 0:
		f.Kind, f.For = Crash, millis(between(d.r, 100, 3000))
	case 1:
		f.Target = Node(between(d.r, 1, d.cluster.Nodes))
	}
	return f
}
