package chaos

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"
)

// A Reassignment asks the cluster for other replicas of a partition. The operator repeats the request until the cluster
// accepts it. Without replicas, it cancels the reassignment in progress.
type Reassignment struct {
	At        Duration `json:"at"`
	Topic     string   `json:"topic"`
	Partition int      `json:"partition"`
	Replicas  []int    `json:"replicas,omitempty"`
}

// reassignmentsMax bounds a plan's moves.
const reassignmentsMax = 100

func (r *Reassignment) check(cluster *Cluster, phases Phases) error {
	t := cluster.movable(r.Topic)
	switch {
	case t == nil:
		return fmt.Errorf("topic %q is not in the cluster", r.Topic)
	case r.Partition < 0 || r.Partition >= t.Partitions:
		return fmt.Errorf("partition %d: %s has 0 to %d", r.Partition, r.Topic, t.Partitions-1)
	case r.At < phases.Calm || r.At > phases.FaultsEnd():
		return fmt.Errorf("at %s: allowed is the fault phase, from %s to %s", r.At, phases.Calm, phases.FaultsEnd())
	}
	for i, node := range r.Replicas {
		if node < 1 || node > cluster.Nodes || slices.Contains(r.Replicas[:i], node) {
			return fmt.Errorf("replicas %v: allowed are nodes 1 to %d, each once", r.Replicas, cluster.Nodes)
		}
	}
	return nil
}

// movable is a topic whose partitions can be reassigned: one of the cluster's, or of the brokers' own. It is nil if there is none of that name.
func (c *Cluster) movable(name string) *Topic {
	all := slices.Concat(c.Topics, c.Internal())
	i := slices.IndexFunc(all, func(t Topic) bool { return t.Name == name })
	if i < 0 {
		return nil
	}
	return &all[i]
}

// Target is the last reassignment of a partition; ok is false if there is none.
func (p *Plan) Target(topic string, partition int) (last Reassignment, ok bool) {
	for _, r := range p.Reassignments {
		if r.Topic == topic && r.Partition == partition && (!ok || r.At >= last.At) {
			last, ok = r, true
		}
	}
	return last, ok
}

// Wishes are the operator's requests. In the middle of the heal phase, the last reassignment of each partition is
// requested again, since an earlier request may still be on its way and arrive after a later one.
func (p *Plan) Wishes() []Reassignment {
	wishes := slices.Clone(p.Reassignments)
	for _, topic := range slices.Concat(p.Cluster.Topics, p.Cluster.Internal()) {
		for index := range topic.Partitions {
			if last, ok := p.Target(topic.Name, index); ok && len(last.Replicas) > 0 {
				last.At = p.Phases.FaultsEnd() + p.Phases.Heal/2
				wishes = append(wishes, last)
			}
		}
	}
	return wishes
}

// The share of seeds that have reassignments, and how far they are apart at most.
const (
	reassigningSeeds = 0.35
	reassignApart    = 8 * time.Second
)

// drawReassignments moves partitions about: to more replicas and to fewer, though never to fewer than the durability limits count on.
func drawReassignments(r *rand.Rand, p *Plan) {
	if r.Float64() < reassigningSeeds {
		addReassignments(r, p)
	}
}

// hurryReassignments has half of the moves begin soon after a fault, when replicas are missing.
func hurryReassignments(r *rand.Rand, p *Plan) {
	for i := range p.Reassignments {
		if len(p.Schedule) == 0 || r.IntN(2) == 0 {
			continue
		}
		fault := p.Schedule[r.IntN(len(p.Schedule))]
		p.Reassignments[i].At = min(fault.At+millis(between(r, 100, 2500)), p.Phases.FaultsEnd())
	}
	slices.SortStableFunc(p.Reassignments, func(a, b Reassignment) int { return cmp.Compare(a.At, b.At) })
}

func addReassignments(r *rand.Rand, p *Plan) { reassign(r, p, p.Cluster.Topics) }

// reassignInternal moves the partitions of coordinators as well: these have to go on with what they have begun.
func reassignInternal(r *rand.Rand, p *Plan) {
	if internal := p.Cluster.Internal(); len(p.Reassignments) > 0 && len(internal) > 0 {
		reassign(r, p, internal)
	}
}

// reassign adds moves of partitions of some topics over the fault phase.
func reassign(r *rand.Rand, p *Plan, topics []Topic) {
	if p.Cluster.Nodes < 2 {
		return
	}
	at := p.Phases.Calm
	for {
		at += millis(between(r, 200, int(reassignApart/time.Millisecond)))
		if at > p.Phases.FaultsEnd() || len(p.Reassignments) >= reassignmentsMax {
			return
		}
		t := topics[r.IntN(len(topics))]
		move := Reassignment{At: at, Topic: t.Name, Partition: r.IntN(t.Partitions)}
		least := max(2, p.Cluster.MinInsyncReplicas(t))
		nodes, factor, cancel := r.Perm(p.Cluster.Nodes), between(r, min(least, p.Cluster.Nodes), p.Cluster.Nodes), r.IntN(6) == 0
		if t.ReplicationFactor < 2 {
			continue // its only copy lies where the schedule leaves it alone
		}
		if !cancel {
			for _, node := range nodes[:factor] {
				move.Replicas = append(move.Replicas, node+1)
			}
		}
		p.Reassignments = append(p.Reassignments, move)
	}
}
