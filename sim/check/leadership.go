package check

import (
	"fmt"
	"slices"
	"time"

	"odradek/chaos"
	"odradek/chaos/result"
	"odradek/linearizability/history"
	"odradek/sim/clock"
	"odradek/sim/guest"
)

// Offices checks leadership stability in plans with only mild faults (chaos.Plan.Gentle). Disks are
// slow and connections are closed, but every node is running and reachable, so the metadata quorum
// and every partition must keep their leaders.
type Offices struct {
	from    clock.Time // the cluster has formed by this time
	until   clock.Time // from this time on, leaders are replaced on purpose
	report  Reporter
	steps   []chaos.ActivityStep
	terms   int32 // the latest term of the quorum
	leaders map[history.Partition]guest.Line
	elected map[history.Partition]bool // an operator has asked for the preferred leader
	tiered  map[history.Partition]bool
	damaged bool            // the object store has lost records, or returned damaged ones
	deleted map[string]bool // topic IDs
	refused map[int]bool    // nodes that have refused connections
	closed  map[int]period  // each node's latest uninterrupted time without new connections
	over    bool            // the check no longer applies
}

type period struct{ from, to chaos.Duration }

// unreachableTime is the shortest time without new connections for which a node can be demoted.
const unreachableTime = chaos.Duration(3 * time.Second)

// NewOffices returns the check for a plan.
func NewOffices(plan *chaos.Plan, report Reporter) *Offices {
	o := &Offices{
		from: clock.Time(plan.Phases.Calm), until: clock.Time(plan.Phases.HealEnd()), report: report, over: !plan.Gentle(),
		leaders: map[history.Partition]guest.Line{}, elected: map[history.Partition]bool{}, refused: map[int]bool{}, closed: map[int]period{}, deleted: map[string]bool{},
		tiered: map[history.Partition]bool{},
	}
	if plan.Activity != nil {
		o.steps = plan.Activity.Steps
	}
	return o
}

// Began records the start of a fault. It turns the check off in three cases in which a leader change
// is legitimate:
//   - The controller accepts no connections. It then gets no heartbeats, and must fence every node.
//   - A node's connections are reset while it refuses new ones. It then looks dead to all others.
//   - A node accepts no connections for unreachableTime. Followers that reconnect can't reach it.
func (o *Offices) Began(f chaos.Fault, nodes []int, controller int) {
	o.damaged = o.damaged || f.Kind == chaos.StoreCorrupt || f.Kind.DestroysObjects()
	for _, number := range nodes {
		o.over = o.over || f.Kind == chaos.NoConnects && number == controller || f.Kind == chaos.Reset && o.refused[number]
		o.refused[number] = o.refused[number] || f.Kind == chaos.NoConnects && f.Params.Refuse
		if f.Kind != chaos.NoConnects {
			continue
		}
		p := o.closed[number]
		if f.At > p.to {
			p.from = f.At
		}
		if p.to = max(p.to, f.End()); p.to-p.from >= unreachableTime {
			o.until = min(o.until, clock.Time(p.from+unreachableTime))
		}
		o.closed[number] = p
	}
}

// Take inspects a broker's report, and reports a violation if the quorum or a partition has a new
// leader.
func (o *Offices) Take(node string, at clock.Time, line guest.Line) {
	if o.over || at > o.until {
		return
	}
	switch line.Event {
	case guest.EventReign:
		if line.LeaderEpoch > o.terms && at > o.from {
			o.lost(at, "%s leads the metadata quorum in term %d, although the leader of term %d was running and reachable", node, line.LeaderEpoch, o.terms)
		}
		o.terms = max(o.terms, line.LeaderEpoch)
	case guest.EventDeleted:
		o.deleted[line.TopicID] = true
	case guest.EventTier:
		o.tiered[history.Partition{Topic: line.Topic, Index: line.Partition}] = true
	case guest.EventPartition:
		p := history.Partition{Topic: line.Topic, Index: line.Partition}
		key := history.Partition{Topic: line.Topic + line.TopicID, Index: line.Partition} // a recreated topic has new leaders
		before, known := o.leaders[key]
		if known && line.PartitionEpoch <= before.PartitionEpoch {
			return
		}
		restored := o.deleted[line.TopicID] && min(line.Leader, before.Leader) < 0                                 // it returns without a leader
		moved := slices.Contains(before.Replicas, before.Leader) && !slices.Contains(line.Replicas, before.Leader) // by the balancer
		o.elected[p] = o.elected[p] || o.requestsElection(at, before)
		elected := o.elected[p] && slices.Index(line.Replicas, line.Leader) == 0
		yielded := o.damaged && o.tiered[p] // to a replica that can upload the records again
		if known && line.Leader != before.Leader && !restored && !moved && !elected && !yielded && !o.maintains(at, before.Leader) && at > o.from {
			o.lost(at, "%s: %d replaced leader %d, which was running and reachable", p, line.Leader, before.Leader)
		}
		o.leaders[key] = line
	}
}

// requestsElection reports whether a step has asked for a partition's preferred leader. A drain does so for
// the partitions that it moves, and the end of a maintenance for those that return.
func (o *Offices) requestsElection(at clock.Time, line guest.Line) bool {
	return slices.ContainsFunc(o.steps, func(s chaos.ActivityStep) bool {
		return clock.Time(s.At) <= at && (s.Do == chaos.ActElect && s.Topics[0] == line.Topic && s.Partition == int(line.Partition) ||
			s.Do == chaos.ActDrain && slices.Contains(line.Replicas, int32(s.Nodes[0])) ||
			s.Do == chaos.ActMaintain && slices.Index(line.Replicas, int32(s.Nodes[0])) == 0)
	})
}

// maintains reports whether a step has put a node into maintenance.
func (o *Offices) maintains(at clock.Time, node int32) bool {
	return slices.ContainsFunc(o.steps, func(s chaos.ActivityStep) bool {
		return clock.Time(s.At) <= at && s.Do == chaos.ActMaintain && int32(s.Nodes[0]) == node
	})
}

// lost reports only the first change of leader, since later ones follow from it.
func (o *Offices) lost(at clock.Time, format string, args ...any) {
	o.over = true
	o.report.Violate(result.Violation{Kind: "leadership-taken", At: at.Sub(0), Words: fmt.Sprintf(format, args...)})
}
