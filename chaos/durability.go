package chaos

import (
	"slices"
	"strings"
	"time"

	"odradek/linearizability/history"
)

// # Durability limits
//
// If a schedule destroys every copy of an acknowledged record, the loss is not the broker's fault.
// A record is acknowledged when all ISR members have it, which is at least min.insync.replicas
// nodes. By default they have it in the page cache, which survives a crash of the process but not a
// power loss. With flush.messages=1 they have it on disk, which survives both. That is also the default
// of a single replica.
//
// A record that was acknowledged with acks=all therefore survives these faults:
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
// By default, the power loss of one node loses nothing if (a) min.insync.replicas is at least 2, so
// that another node has the record; (b) every power loss of the run hits that same node; and (c) no
// other node shuts down uncleanly during the run. Rule (c) is Kafka's own limit (KIP-966): it
// survives min.insync.replicas - 1 unclean shutdowns, because a restarted broker cannot distinguish
// a crash, which kept the page cache, from a power loss, which did not.
//
// Wiping or rolling back one node's disk loses nothing if (a) holds, and all such faults and all
// power losses hit that same node, selected by number or by its role at the first fault. A disk may
// be wiped only once, so that the node's former identity has left the metadata quorum before a
// further one appears. Only non-voters, the nodes after the third, may have their disk rolled back,
// because a voter that forgets its vote breaks Raft. Misdirected writes count as a rollback until
// the disk is wiped.
// Until the node has replicated its data again, no other disk may fail or return corrupt data,
// because that node would discard its copies and fetch them from the others.
//
// With unclean.leader.election.enable, any fault may lose records. A record that only the leader
// acknowledged (acks=1) is lost with the leader, so any fault may lose it, unless there is no other
// replica and the rules above hold. Planned changes of leaders lose none: elections, reassignments and
// the clean stop of one node. acks=0 guarantees nothing.
//
// A reassignment loses nothing that was acknowledged with acks=all, provided that it leaves at
// least min.insync.replicas replicas. The same holds for node operations, which do not change
// replication factors.
//
// A triggered fault counts as if it hit each of its targets, at any time until its end.
//
// Every rule only restricts what a schedule may contain, so removing faults never weakens the
// guarantees.

// Promises returns the guarantees that the checks may enforce. It exempts whatever the schedule can
// lose under the plan's configuration.
func (p *Plan) Promises() history.Promises {
	out := history.Promises{Progress: p.Phases.Heal > 0 && p.Phases.Read > 0 && !slices.ContainsFunc(p.Schedule, p.Schedule.beyondRepair) && p.survivorsSuffice()}
	out.MayDuplicate = p.forgetsProducers()
	for _, t := range p.allTopics() {
		all := slices.ContainsFunc(p.versions(t), p.mayLoseAcksAll)
		if all {
			out.MayLoseAcksAll = append(out.MayLoseAcksAll, t.Name)
		}
		if all || t.ReplicationFactor > 1 && (!p.Schedule.isPlanned() || len(p.Operations) > 0 || p.Activity != nil) {
			out.MayLoseAcksOne = append(out.MayLoseAcksOne, t.Name)
		}
		if v := p.vanishing(t, p.Schedule.clockAheadMax()); v.Head || v.Compacted {
			if slices.Contains(p.Timeless(), t.Name) {
				// As in Kafka, a record without a timestamp is as old as the others of its segment.
				v.HeadAfter, v.CompactedAfter = 0, 0
			}
			out.Vanishing = append(out.Vanishing, v)
		}
	}
	for _, t := range p.Activity.incarnations() {
		out.Renewed = append(out.Renewed, t.Name)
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
		if g.DeadLetters != nil && !p.mayLoseAcksAll(*g.DeadLetters) {
			out.DeadLetters = append(out.DeadLetters, g.Name)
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

// harmlessDelay is a delay of links at which no session expires and no handover is abandoned.
const harmlessDelay = Duration(50 * time.Millisecond)

// isPlanned reports whether the schedule only moves leaderships, delays links a little, and cleanly stops
// one node at a time. Each stop leaves the previous node the time to return to the ISRs.
func (s Schedule) isPlanned() bool {
	for i, f := range s {
		overlaps := func(g Fault) bool {
			return g.Kind == Stop && f.At < g.End()+copyingTime && g.At < f.End()+copyingTime
		}
		stopsOne := f.Kind == Stop && f.Target.isSameNode() && f.firingsMax() == 1 && !slices.ContainsFunc(s[:i], overlaps)
		addsDistance := f.Kind == SlowLink && f.Params.BytesPerSecond == 0 && f.Params.Delay != nil &&
			f.Params.Delay.Distribution == "constant" && f.Params.Delay.Mean <= harmlessDelay
		if f.Kind != HandOver && !stopsOne && !addsDistance {
			return false
		}
	}
	return true
}

// offsetsTopic stores committed offsets and group metadata. It uses the brokers' default settings.
const offsetsTopic = "__consumer_offsets"

func (c *Cluster) offsetsTopic() Topic { return Topic{Name: offsetsTopic} }

// Durable reports whether every acknowledged batch of a topic has been synced, so that it survives a
// power loss.
func (p *Plan) Durable(t Topic) bool { return p.Cluster.flushesEach(t) || p.syncsSingleReplica(t) }

// syncsSingleReplica reports whether a topic has one replica and no flush setting throughout the run.
// Release 0.8.0 does not sync such a topic.
func (p *Plan) syncsSingleReplica(t Topic) bool {
	c := &p.Cluster
	if c.Nodes > 1 && (t.ReplicationFactor != 1 || len(p.Reassignments) > 0 || p.Activity != nil) {
		return false
	}
	return !slices.ContainsFunc(p.Schedule, func(f Fault) bool { return f.Kind == OldVersion }) && !hasFlushSetting(c.Config) &&
		!slices.ContainsFunc(c.Own, func(own OwnSettings) bool { return hasFlushSetting(own.Config) }) &&
		!slices.ContainsFunc(p.versions(t), func(t Topic) bool { return hasFlushSetting(t.Config) })
}

func hasFlushSetting(settings map[string]string) bool {
	for key := range settings {
		if strings.HasPrefix(strings.TrimPrefix(key, "log."), "flush.") {
			return true
		}
	}
	return false
}

func (p *Plan) mayLoseAcksAll(t Topic) bool {
	if p.Cluster.unclean(t) && len(p.Schedule) > 0 {
		return true
	}
	insync := p.Cluster.MinInsyncReplicas(t)
	if !p.Durable(t) && !p.Schedule.powerSurvivable(insync) {
		return true
	}
	if p.Schedule.destroysData() {
		return !p.operatorSurvivable(insync)
	}
	return !p.Schedule.disksSurvivable(insync)
}

// voters is the size of the initial metadata quorum, which consists of the lowest-numbered nodes.
const voters = 3

// disksSurvivable reports whether the schedule's disk losses are within the durability limits.
func (s Schedule) disksSurvivable(minInsyncReplicas int) bool {
	if !slices.ContainsFunc(s, func(f Fault) bool { return f.Kind.has(losesSyncedData) }) {
		return true
	}
	var victim Selector
	wiped := 0
	for _, f := range s {
		if !f.Kind.has(losesSyncedData) && !f.Kind.has(losesUnsyncedData) {
			continue
		}
		if !f.Target.isSameNode() || victim != "" && f.Target != victim {
			return false
		}
		victim = f.Target
		if f.Kind == WipeDisk {
			wiped += f.firingsMax()
		}
		if c, err := f.Target.parse(); err != nil || f.Kind.has(hidesLoss) && (c.role() || c.nodes[0] <= voters) {
			return false
		}
	}
	return minInsyncReplicas >= 2 && wiped <= 1 && !slices.ContainsFunc(s, s.leavesNoCopy)
}

// leavesNoCopy reports whether f may destroy the last copy of a record. That happens if f makes one
// node discard its replicas while another fault has destroyed the data of a second node.
func (s Schedule) leavesNoCopy(f Fault) bool {
	return f.Kind.has(discardsReplicas) && slices.ContainsFunc(s, func(lost Fault) bool {
		return lost.Kind.has(losesSyncedData) && f.Target != lost.Target && f.At < lost.End()+copyingTime && lost.At < f.End()+copyingTime
	})
}

// copyingTime is the time that a replica may need to replicate what it has lost.
const copyingTime = Duration(10 * time.Second)

// beyondRepair reports whether f causes damage that the broker does not promise to repair:
// misdirected writes to a disk that is not later wiped.
func (s Schedule) beyondRepair(f Fault) bool {
	return f.Kind == Misdirected && !slices.ContainsFunc(s, func(g Fault) bool {
		return g.Kind == WipeDisk && g.Target == f.Target && g.At >= f.End() && !g.After.waits()
	})
}

// powerSurvivable reports whether records that are only in the page cache survive the schedule's
// power losses. That requires min.insync.replicas of at least 2, all power losses on the same node,
// and no unclean shutdown of any other node.
func (s Schedule) powerSurvivable(minInsyncReplicas int) bool {
	var victim Selector
	for _, f := range s {
		if !f.Kind.has(losesUnsyncedData) {
			continue
		}
		// A target such as "the leader" may be a different node each time, so repeated power losses
		// must select it by number, or as that of the first fault.
		if (victim != "" || f.firingsMax() > 1) && (victim != "" && f.Target != victim || !f.Target.isSameNode()) {
			return false
		}
		victim = f.Target
	}
	if victim == "" {
		return true
	}
	c, err := victim.parse()
	if err != nil || minInsyncReplicas < 2 || !(c.role() || victim.isFixedNode()) {
		return false
	}
	for _, f := range s {
		if f.Kind.unclean() && !f.Kind.has(losesUnsyncedData) && (f.Target != victim || !victim.isSameNode()) {
			return false
		}
	}
	return true
}

// isSameNode reports whether s selects the same single node throughout a run.
func (s Selector) isSameNode() bool {
	c, err := s.parse()
	return err == nil && c.sameNode()
}

// isFixedNode reports whether s selects a single node by number.
func (s Selector) isFixedNode() bool {
	c, err := s.parse()
	return err == nil && len(c.nodes) == 1
}

// Gentle reports whether no fault or operation of the plan stops a node or cuts it off from the
// others. In such a plan, the cluster has no reason to change leaders.
func (p *Plan) Gentle() bool {
	return len(p.Reassignments)+len(p.ReplicaMoves)+len(p.Operations)+len(p.VoterChanges) == 0 && !slices.ContainsFunc(p.Schedule, func(f Fault) bool { return !f.Kind.has(gentle) })
}
