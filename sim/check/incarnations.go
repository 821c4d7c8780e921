package check

import (
	"maps"
	"slices"

	"odradek/linearizability/history"
	"odradek/sim/clock"
)

// incarnations distinguishes a topic from earlier topics with the same name.
type incarnations struct {
	ids     map[string]string // the latest reported ID of each topic
	retired map[string]bool   // IDs of topics that were re-created
	// deletedAt holds the latest deletion of each topic ID. The topic's last state stays in the view.
	deletedAt map[string]clock.Time
}

// outdated reports whether the topic ID belongs to a deleted topic that has since been re-created
// under the same name. When it first sees the ID of a re-created topic, it removes the old topic's
// state from the view. It returns false for an empty ID, which older builds report.
func (v *View) outdated(topic, id string) bool {
	known := v.ids[topic]
	if id == "" || id == known || v.retired[id] {
		return v.retired[id]
	}
	v.ids[topic] = id
	if known == "" {
		return false
	}
	v.retired[known] = true
	maps.DeleteFunc(v.partitions, func(p history.Partition, _ nodeReport) bool { return p.Topic == topic })
	v.order = slices.DeleteFunc(v.order, func(p history.Partition) bool { return p.Topic == topic }) // it may have fewer partitions now
	maps.DeleteFunc(v.byEpoch, func(key epochKey, _ nodeReport) bool { return key.Topic == topic })
	maps.DeleteFunc(v.leaders, func(key epochKey, _ nodeReport) bool { return key.Topic == topic })
	maps.DeleteFunc(v.last, func(key nodeKey, _ processEpoch) bool { return key.Topic == topic })
	maps.DeleteFunc(v.learned, func(key nodeKey, _ nodeReport) bool { return key.Topic == topic })
	return false
}

// isDeleted reports whether a partition's topic was deleted, and has not returned under that name.
func (v *View) isDeleted(p history.Partition) bool {
	newest := v.partitions[p]
	at, deleted := v.deletedAt[newest.line.TopicID]
	return deleted && at >= newest.at
}

// RestoredSince reports whether a partition of a deleted topic has returned, without a leader, after
// the given time.
func (v *View) RestoredSince(p history.Partition, since clock.Time) bool {
	newest := v.partitions[p].line
	for epoch := newest.PartitionEpoch; v.deletedAt[newest.TopicID] > 0 && v.byEpoch[epochKey{p, epoch}].at > since; epoch-- {
		// The epoch of the deletion itself is never reported.
		if _, follows := v.byEpoch[epochKey{p, epoch - 1}]; !follows && v.byEpoch[epochKey{p, epoch}].line.Leader < 0 {
			return true
		}
	}
	return false
}
