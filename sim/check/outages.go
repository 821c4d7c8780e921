package check

import (
	"encoding/binary"
	"slices"

	"odradek/chaos"
	"odradek/chaos/oracle"
	"odradek/linearizability/history"
	"odradek/sim/clock"
	"odradek/sim/guest"
)

// A loss is the start or end of a fault that may have cost a node data.
type loss struct {
	node   int32
	at     clock.Time
	synced bool
}

// Took records the start or end of a fault.
func (c *Cluster) Took(now clock.Time, o chaos.Outcome) {
	if o.Fault.Kind.Doubtful() {
		for _, number := range o.Nodes {
			c.losses = append(c.losses, loss{int32(number), now, o.Fault.Kind.LosesSynced()})
		}
	}
}

// PermittedOutage returns the reason why the manual lets a leaderless partition wait for an
// unclean election. It returns "" if the partition has a leader, or must get one without an operator.
func (c *Cluster) PermittedOutage(p history.Partition) oracle.Excuse {
	newest, known := c.View.partitions[p]
	switch {
	case !known || newest.line.Leader >= 0:
		return ""
	case c.View.awaitsDownNode(p, c.Plan.Left()):
		return oracle.AwaitsDownNode
	case !c.Plan.ElectsUncleanly(p.Topic) && c.lostLastReplicas(p):
		return oracle.LostLastReplicas
	case c.lostEmptyLog(p):
		return oracle.LostEmptyLog
	}
	return ""
}

// lostEmptyLog reports whether a restored partition has no records and no eligible replica, after a
// fault that may have removed an empty log. Its node may not be able to tell that log from a deleted one.
func (c *Cluster) lostEmptyLog(p history.Partition) bool {
	line := c.View.partitions[p].line
	hasRecords := func(node int32) bool { return logEnd(c.localSegments(c.Brokers[node-1], p)) > 0 }
	return c.View.WasDeleted(line.TopicID) && len(line.ELR) == 0 && !slices.ContainsFunc(line.Replicas, hasRecords) &&
		slices.ContainsFunc(c.losses, func(l loss) bool { return slices.Contains(line.Replicas, l.node) })
}

func (c *Cluster) lostLastReplicas(p history.Partition) bool {
	nodes, since := c.View.lastInSync(p)
	if ever, known := c.View.everInSync[history.Partition{Topic: c.View.TopicID(p.Topic), Index: p.Index}]; known {
		nodes = slices.DeleteFunc(slices.Clone(nodes), func(node int32) bool { return !slices.Contains(ever, node) })
	}
	lostLog := false
	for _, node := range nodes {
		struck := func(l loss) bool { return l.node == node && l.at >= since }
		if !slices.ContainsFunc(c.losses, struck) && !c.View.lossUnreported(node, since) {
			return false
		}
		lostLog = lostLog || slices.ContainsFunc(c.losses, func(l loss) bool { return struck(l) && l.synced })
	}
	return lostLog || c.logsConflict(p)
}

// noteInSync updates everInSync. As in Kafka, a replica whose node is fenced at the creation of a
// partition is not eligible until it has joined the ISR. If the first leader leaves in the batch that creates
// the partition, no node reports epoch 0, and the ELR has the first ISR.
func (v *View) noteInSync(line guest.Line) {
	key := history.Partition{Topic: line.TopicID, Index: line.Partition}
	isFirst := line.PartitionEpoch == 0 || line.PartitionEpoch == 1 && len(line.ISR) == 0
	if ever, known := v.everInSync[key]; known || isFirst && line.TopicID != "" {
		v.everInSync[key] = slices.Compact(slices.Sorted(slices.Values(slices.Concat(ever, line.ISR, line.ELR))))
	}
}

// logsConflict reports whether two replicas have batches of different leader epochs at one offset.
func (c *Cluster) logsConflict(p history.Partition) bool {
	epochs := map[int64]uint32{}
	for _, number := range c.View.partitions[p].line.Replicas {
		for _, segment := range c.localSegments(c.Brokers[number-1], p) {
			for base, batch := range batches(segment.content) {
				epoch := binary.BigEndian.Uint32(batch[epochAt:])
				if other, known := epochs[base]; known && other != epoch {
					return true
				}
				epochs[base] = epoch
			}
		}
	}
	return false
}
