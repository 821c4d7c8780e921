package chaos

import (
	"slices"
	"time"

	"odradek/linearizability/history"
)

// # Durability limits
//
// If a schedule destroys every copy of an acknowledged record, its loss is not the broker's fault. A record is
// acknowledged when all of the ISR have it, which are at least min.insync.replicas nodes. They then have it
//
//	default           in the page cache, where it survives the death of the process, but not a power loss
//	flush.messages=1  on the disk, where it survives both
//
// So a record that was acknowledged with acks=all survives:
//
//	                                           default               flush.messages=1
//	partitions, resets, slow links             yes                   yes
//	slow and stalling disks, pauses            yes                   yes
//	clean stops; crashes of any, and all       yes                   yes
//	crash loops, too little memory             yes                   yes
//	clocks that are wrong, by less than a day  yes                   yes
//	power loss of one node                     see below             yes
//	power loss of several, or all at once      no                    yes
//	EIO, a full disk, a failed sync            yes                   yes
//	decay of old segments (decay.go)           yes                   yes
//	garbled reads                              yes                   yes
//	disks swapped between two nodes            yes                   yes
//	one node's disk wiped or rolled back       see below             see below
//	one node's log or log directory missing    as a wiped disk       as a wiped disk
//	a bit of one node's log flipped            as a wiped disk       as a wiped disk
//	a file system that fails and is remounted  as power loss         as power loss
//	foreign files in log directories           yes                   yes
//	clones; changed addresses or log.dirs      yes                   yes
//	restored backups, deleted segments         see recovery.go       see recovery.go
//	a replaced node, a recovered quorum        see recovery.go       see recovery.go
//
// By default, a power loss of one node costs nothing if (a) min.insync.replicas is 2 or more, so that another node has
// the record; (b) every power loss of the run hits that same node; and (c) no other node's process dies uncleanly in the
// run. The last is Kafka's own limit (KIP-966): it survives min.insync.replicas - 1 unclean deaths, and after a restart
// a broker can't distinguish a crash, which kept the page cache, from a power loss, which did not.
//
// A wiped or rolled back disk of one node costs nothing if (a) holds, and every such fault and every power loss hits
// that same node, named by its number. A disk may be wiped once, so that the node's former identity has left the
// metadata quorum before there is another. Only nodes that don't vote, those after the third, may have their disk rolled
// back, since a voter that forgets its vote breaks raft. Misdirected writes count as a rolled back disk, until an empty
// disk replaces it. Until the node has its copies again, no other disk may fail or read wrongly, since its node would
// give up copies and fetch them from the others.
//
// With unclean.leader.election.enable, any fault may cost records. A record that only the leader acknowledged (acks=1)
// is lost with the leader, so that any fault and any reassignment may cost it, unless there is no other replica and the
// rules above hold. acks=0 promises nothing.
//
// A reassignment costs nothing that was acknowledged with acks=all, if it leaves at least min.insync.replicas replicas. So do operations on
// nodes, which change no topic's number of replicas.
//
// A fault that waits for a state counts as if it acted on each of its targets, at any time until its end.
//
// Every rule limits what a schedule may contain, so that a schedule with fewer faults never promises less.

// Promises returns what the checks may demand: what the schedule can cost with the plan's configuration is excepted.
func (p *Plan) Promises() history.Promises {
	out := history.Promises{Progress: p.Phases.Heal > 0 && p.Phases.Read > 0 && !slices.ContainsFunc(p.Schedule, p.Schedule.beyondRepair) && p.coreSuffices()}
	for _, t := range p.allTopics() {
		all := slices.ContainsFunc(p.versions(t), p.mayLoseAcksAll)
		if all {
			out.MayLoseAcksAll = append(out.MayLoseAcksAll, t.Name)
		}
		if all || (t.ReplicationFactor > 1 && len(p.Schedule)+len(p.Reassignments)+len(p.Operations) > 0) {
			out.MayLoseAcksOne = append(out.MayLoseAcksOne, t.Name)
		}
		if v := p.vanishing(t, p.Schedule.fastest()); v.Head || v.Compacted {
			if slices.Contains(p.Timeless(), t.Name) {
				v.HeadAfter = 0 // a record without a timestamp goes with older ones of its segment
			}
			out.Vanishing = append(out.Vanishing, v)
		}
	}
	for _, g := range p.Groups {
		if g.Protocol != "" {
			out.HandedOver = append(out.HandedOver, g.Name)
		}
		if g.Static {
			out.Static = append(out.Static, g.Name)
		}
	}
	for _, g := range p.Shares {
		if g.Committed {
			out.Committed = append(out.Committed, g.Name)
		}
	}
	if len(p.Groups)+len(p.Side.Keepers) > 0 && p.mayLoseAcksAll(p.Cluster.offsetsTopic()) {
		out.MayLoseAcksAll = append(out.MayLoseAcksAll, offsetsTopic)
	}
	if len(p.Shares) > 0 && p.mayLoseAcksAll(Topic{Name: shareTopic}) {
		out.MayLoseAcksAll = append(out.MayLoseAcksAll, shareTopic)
	}
	return out
}

// offsetsTopic holds what groups commit, and what they are; its settings are those of the brokers.
const offsetsTopic = "__consumer_offsets"

func (c *Cluster) offsetsTopic() Topic { return Topic{Name: offsetsTopic} }

func (p *Plan) mayLoseAcksAll(t Topic) bool {
	if p.Cluster.unclean(t) && len(p.Schedule) > 0 {
		return true
	}
	insync := p.Cluster.MinInsyncReplicas(t)
	if !p.Cluster.Durable(t) && !p.Schedule.powerSurvivable(insync) {
		return true
	}
	if p.Schedule.destroysData() {
		return !p.operatorSurvivable(insync)
	}
	return !p.Schedule.disksSurvivable(insync)
}

// voters is how many nodes, from the first on, vote in the metadata quorum.
const voters = 3

// disksSurvivable holds the schedule's lost disks against the rules.
func (s Schedule) disksSurvivable(minInsyncReplicas int) bool {
	if !slices.ContainsFunc(s, func(f Fault) bool { return f.Kind.has(losesSynced) }) {
		return true
	}
	var victim Selector
	wiped := 0
	for _, f := range s {
		if !f.Kind.has(losesSynced) && !f.Kind.has(losesUnsynced) {
			continue
		}
		if !f.Target.one() || victim != "" && f.Target != victim {
			return false
		}
		victim = f.Target
		if f.Kind == WipeDisk {
			wiped += f.acts()
		}
		if c, err := f.Target.parse(); err != nil || f.Kind.has(hidesLoss) && c.nodes[0] <= voters {
			return false
		}
	}
	return minInsyncReplicas >= 2 && wiped <= 1 && !slices.ContainsFunc(s, s.leavesNoCopy)
}

// leavesNoCopy says that a node may give up copies because of f while another lacks them.
func (s Schedule) leavesNoCopy(f Fault) bool {
	return f.Kind.has(givesUpCopies) && slices.ContainsFunc(s, func(lost Fault) bool {
		return lost.Kind.has(losesSynced) && f.Target != lost.Target && f.At < lost.End()+copyingTime && lost.At < f.End()+copyingTime
	})
}

// copyingTime is how long a replica may take until it has again what it has lost.
const copyingTime = Duration(10 * time.Second)

// beyondRepair is true of a fault that leaves behind what nobody promises to mend: a disk with writes in the wrong places, unless an empty one
// takes its place.
func (s Schedule) beyondRepair(f Fault) bool {
	return f.Kind == Misdirected && !slices.ContainsFunc(s, func(g Fault) bool {
		return g.Kind == WipeDisk && g.Target == f.Target && g.At >= f.End() && !g.After.waits()
	})
}

// powerSurvivable holds the schedule's power losses against rules (a), (b) and (c).
func (s Schedule) powerSurvivable(minInsyncReplicas int) bool {
	var victim Selector
	for _, f := range s {
		if !f.Kind.has(losesUnsynced) {
			continue
		}
		// A role may be with another node each time.
		if (victim != "" || f.acts() > 1) && (victim != "" && f.Target != victim || !f.Target.one()) {
			return false
		}
		victim = f.Target
	}
	if victim == "" {
		return true
	}
	c, err := victim.parse()
	if err != nil || minInsyncReplicas < 2 || !(c.role() || victim.one()) {
		return false
	}
	for _, f := range s {
		if f.Kind.unclean() && !f.Kind.has(losesUnsynced) && (f.Target != victim || !victim.one()) {
			return false
		}
	}
	return true
}

// one is true of a selector that is always the same single node.
func (s Selector) one() bool {
	c, err := s.parse()
	return err == nil && len(c.nodes) == 1
}
