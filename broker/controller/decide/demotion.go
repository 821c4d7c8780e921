package decide

import (
	"slices"
	"time"

	"odradek/broker/metadata"
	"odradek/broker/protocol/health"
)

// reportHeadStart is how long an election ignores the log of a demoted node, so that it finds an
// eligible replica on a healthy one first.
const reportHeadStart = 2 * time.Second

// Demote takes from the demoted nodes every leadership and ISR membership that a partition can do
// without. It returns the verdicts with Leads and Uncopied updated.
//
// It must be repeated while nodes are demoted, because new topics and leaders that don't know of a
// demotion add them again. Rejecting such an ISR change would be unsafe: a rejection promises that no
// controller will ever apply the change, and controllers may disagree about soft state.
func (p *Plan) Demote(d Diagnosis) health.Verdicts {
	p.Avoid(d.Verdicts.Demoted())
	verdicts := slices.Clone(d.Verdicts)
	for i := range verdicts {
		v := &verdicts[i]
		if v.Leads, v.Uncopied = false, 0; !v.Demoted {
			continue
		}
		for topic := range p.Image().AllTopics() {
			for index, partition := range topic.Partitions {
				if !slices.Contains(partition.ISR, v.Node) {
					continue
				}
				if c := p.demotion(d, v, topic, int32(index)); c != nil {
					p.commitOrSkip(topic, int32(index), c)
				}
				if p.isLeader(v.Node, topic.ID, int32(index)) {
					if v.Leads = true; d.isUncopied(v.Node, tailKey{topic.Name, int32(index)}) {
						v.Uncopied++
					}
				}
			}
		}
	}
	return verdicts
}

// demotion returns the change of a partition whose ISR has a demoted node, or nil if it needs the node.
//
// A role is taken only if healthy nodes can take it over, or if the partition is stuck anyway. They
// can't while the node is needed for min.insync.replicas, or is the only one that could replace the
// leader. Such a follower is removed once, to release the writes that wait for it, and may then rejoin.
// Nor can they if one of them syncs slowly, because the partition would stop until that has the change.
// If new connections to one of them fail, it is no better a leader than a node with impaired links.
func (p *Plan) demotion(d Diagnosis, v *health.Verdict, topic *metadata.Topic, index int32) *partitionChange {
	partition := topic.Partition(index)
	healthy, leads, isNew := nodeSet(d.healthy), partition.Leader == v.Node, slices.Contains(d.newlyDemoted, v.Node)
	settings := p.topicConfig(topic.Name)
	needed, others := min(int(settings.MinInsyncReplicas), len(partition.Replicas)), nodeSet(partition.ISR).where(healthy.has)
	heirs := healthy
	if leads && p.Image().Brokers[v.Node].Is(metadata.AcksAlone) {
		heirs, isNew = d.handovers[v.Node].heirs(tailKey{topic.Name, index}, healthy), slices.Contains(d.newHandovers, v.Node)
	}
	// A leader that no follower reaches may already have evicted them all. They are still eligible.
	evicted := len(partition.ISR) == 1 && isNew && p.hasEligible(topic, partition, heirs.has)
	unfit := slices.Contains(d.unfit, v.Node)
	replaceable := len(others) >= needed && (len(others) > 1 || leads || isNew) && (unfit || !overlaps(others, d.slowSync))
	stuck := leads && unfit && (len(others) > 0 || evicted)
	if !replaceable && !stuck {
		return nil
	}
	if leads && v.Reason != health.DiskStalled && overlaps(others, d.undialable) {
		return nil
	}
	canCommit := func(leader int32) bool {
		return len(nodeSet(partition.ISR).where(d.living.has).minus(d.cuts[leader])) >= needed
	}
	if v.Reason == health.Unreachable && len(others) > 0 && canCommit(v.Node) && !slices.ContainsFunc(others, canCommit) {
		return nil // Enough replicas are only on its side of the cut.
	}
	c := p.change(topic, partition)
	successors := slices.DeleteFunc(slices.Clone(others.where(heirs.has)), c.full)
	if near := successors.minus(d.cuts[v.Node]); len(near) > 0 {
		successors = near // They lack the fewest records, and can still be followed by this node.
	}
	if leads {
		c.acceptable = successors.has
	}
	switch {
	case evicted:
		c.targetISR, c.acceptable = nil, func(node int32) bool { return node != v.Node && p.Image().Active(node) }
	case leads && len(successors) == 0:
		return nil
	case replaceable:
		leader := p.Image().Brokers[partition.Leader]
		c.targetISR, c.endsEpoch = without(partition.ISR, []int32{v.Node}), leader != nil && leader.Is(metadata.RedirectsReads)
	}
	return c
}

// hasEligible reports whether a partition without an ISR would get a clean election among the selected nodes.
func (p *Plan) hasEligible(topic *metadata.Topic, partition *metadata.Partition, selected func(int32) bool) bool {
	return slices.ContainsFunc(partition.ELR, selected) && !p.topicConfig(topic.Name).UncleanLeaderElection
}

// Avoid makes the plan's elections choose the given nodes only as a last resort. It replaces no leader,
// because only Demote knows whether that is safe.
func (p *Plan) Avoid(demoted []int32) {
	if len(demoted) == 0 {
		return
	}
	full, logs := p.settings.Full, p.settings.Logs
	p.settings.Full = func(node int32, topic metadata.UUID, index int32) bool {
		return slices.Contains(demoted, node) && !p.isLeader(node, topic, index) || full != nil && full(node, topic, index)
	}
	if logs == nil {
		return
	}
	preferred := func(node int32) bool { return p.Image().Active(node) && !slices.Contains(demoted, node) }
	p.settings.Logs = func(node int32, id metadata.UUID, index int32) *ReplicaLog {
		log, topic := logs(node, id, index), p.Image().TopicByID(id)
		if log != nil && slices.Contains(demoted, node) && log.Age < min(reportHeadStart, p.settings.RecoveryTimeout) &&
			p.hasEligible(topic, topic.Partition(index), preferred) {
			return nil
		}
		return log
	}
}

func (p *Plan) isLeader(node int32, id metadata.UUID, index int32) bool {
	partition := p.Image().TopicByID(id).Partition(index)
	return partition != nil && partition.Leader == node
}
