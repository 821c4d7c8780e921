package decide

import (
	"maps"
	"slices"
	"time"

	"odradek/broker/metadata"
	"odradek/broker/protocol/health"
)

// yieldInterval is how long, in units of Evidence.Confirmation, a voter does not give up the leadership
// again. That is ten sessions, which is longer than it takes all voters to yield in turn.
const yieldInterval = 40

// Evidence is what the active controller knows about who reaches whom, and whose disk makes progress.
// Three rules take a role from a node whose session has not expired, and none has another input:
//
//  1. A node that responds to no voter is fenced ([Evidence.Vanished]).
//  2. The controller yields to a voter that reaches the brokers that it can't hear ([Evidence.Successor]).
//  3. The largest set of working brokers that all reach each other is kept, and the others are demoted
//     ([Diagnosis.Next]).
//
// Only living brokers count, in all three. A dead node is no evidence against a living one.
type Evidence struct {
	Image *metadata.Image
	// Heartbeats holds the last heartbeat of each registered process that has a session.
	Heartbeats map[int32]HealthReport
	// Silent lists the nodes whose lease has ended, and from which a majority of the voters get no response.
	Silent []int32
	// Witnesses maps a node whose heartbeats are overdue to another voter that reaches it.
	Witnesses map[int32]int32
	Now       time.Time
	// Confirmation is how long a symptom must last. It lets the reports of all nodes arrive, so that
	// the first node to notice a common problem is not taken for its cause.
	Confirmation time.Duration
	// MayDemote is broker.demotion.enable. Without it, no rule takes a role away.
	MayDemote bool
}

// HealthReport is a node's report and the time of its arrival.
type HealthReport struct {
	health.Report
	At time.Time
}

func (e Evidence) nodes() nodeSet { return slices.Sorted(maps.Keys(e.Image.Brokers)) }

func (e Evidence) hears(node int32) bool {
	return e.Now.Sub(e.Heartbeats[node].At) <= 2*e.Confirmation
}

// living returns the brokers that count: those that are active, and whose heartbeats arrive.
func (e Evidence) living() nodeSet { return e.nodes().where(e.Image.Active).where(e.hears) }

// heardSince returns the living brokers that have sent a heartbeat at or after a time.
func (e Evidence) heardSince(at time.Time) nodeSet {
	return e.living().where(func(node int32) bool { return !e.Heartbeats[node].At.Before(at) })
}

func most(part, all nodeSet) bool { return health.Most(len(part), len(all)) }

// Vanished returns the silent nodes to fence before their sessions expire. A silent node may only be
// paused, so it must be cheap to replace, and must not have the only copy of an acknowledged record.
func (e Evidence) Vanished() []int32 {
	return nodeSet(e.Silent).where(func(node int32) bool {
		return e.MayDemote && !e.Image.Brokers[node].Is(metadata.AcksAlone) && e.canReplace(node)
	})
}

// canReplace reports whether each replicated partition has another in-sync replica that has outlived a
// silent node and keeps running, and whether the cluster can follow new leaders promptly.
func (e Evidence) canReplace(node int32) bool {
	for id, report := range e.Heartbeats {
		if e.Image.Alive(id) && (id != node && report.SlowSync || len(report.Undialable) > 0) {
			return false
		}
	}
	survivors := e.heardSince(e.Heartbeats[node].At.Add(e.Confirmation)).where(func(id int32) bool { return !e.Heartbeats[id].Stopping })
	for topic := range e.Image.AllTopics() {
		for _, p := range topic.Partitions {
			if len(p.Replicas) > 1 && slices.Contains(p.ISR, node) && !overlaps(p.ISR, survivors) {
				return false
			}
		}
	}
	return true
}

// Successor returns the voter to which the controller on node self must yield, instead of fencing a broker
// whose session has expired. That is the case if other voters reach more brokers that it can't hear than
// it hears. yieldedAt is when it last yielded.
//
// The fault may be with those brokers, so that no controller hears them. A voter therefore yields only
// once in a while, unless it hears no node at all.
func (e Evidence) Successor(self int32, yieldedAt time.Time) (voter int32, ok bool) {
	others := e.nodes().minus(nodeSet{self})
	unheard := others.where(e.Image.Active).where(func(node int32) bool { _, reached := e.Witnesses[node]; return reached })
	expired := unheard.where(func(node int32) bool { _, inSession := e.Heartbeats[node]; return !inSession })
	if !e.MayDemote || len(expired) == 0 || !most(unheard, slices.Concat(unheard, e.living().where(others.has).minus(unheard))) {
		return 0, false
	}
	if e.Now.Sub(yieldedAt) < yieldInterval*e.Confirmation && slices.ContainsFunc(others.minus(unheard), e.hears) {
		return 0, false
	}
	reached := map[int32]int{}
	for _, node := range unheard {
		reached[e.Witnesses[node]]++
	}
	return slices.MaxFunc(slices.Sorted(maps.Keys(reached)), func(a, b int32) int { return reached[a] - reached[b] }), true
}
