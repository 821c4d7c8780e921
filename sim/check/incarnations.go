package check

import (
	"maps"
	"slices"

	"odradek/linearizability/history"
	"odradek/sim/clock"
	"odradek/sim/guest"
)

// incarnations distinguishes a topic from earlier topics with the same name.
type incarnations struct {
	ids map[string]string // the latest reported ID of each topic
	// epochs holds the highest partition epoch that was reported for each partition, whose topic is
	// the name followed by the ID.
	epochs  map[history.Partition]int32
	retired map[string]bool // the names, followed by the IDs, of topics that have lost their names
	// deletedAt holds the latest deletion of each topic ID, and of each name followed by the ID, because
	// a rename deletes only the former name. The topic's last state stays in the view.
	deletedAt map[string]clock.Time
	deletions map[deletion]bool
}

// A deletion is a topic's ID, and the version of the metadata that has deleted it.
type deletion struct {
	topicID string
	version uint64
}

// noteDeletion records a node's report of a deletion. A lagging node may repeat it after the topic
// was restored.
func (v *View) noteDeletion(at clock.Time, line guest.Line) {
	v.deletedAt[line.TopicID] = at
	if key := (deletion{line.TopicID, line.Entry}); !v.deletions[key] {
		v.deletions[key], v.deletedAt[line.Topic+line.TopicID] = true, at
	}
}

// outdated reports whether the topic ID belongs to a deleted topic that has since been re-created
// under the same name. When it first sees the ID of a re-created topic, it removes the old topic's
// state from the view. A topic that gets its name back returns with a new state that has no leader.
func (v *View) outdated(line guest.Line) bool {
	topic, id, known := line.Topic, line.TopicID, v.ids[line.Topic]
	key := history.Partition{Topic: topic + id, Index: line.Partition}
	if line.PartitionEpoch > v.epochs[key] && line.Leader < 0 {
		delete(v.retired, key.Topic)
	}
	v.epochs[key] = max(v.epochs[key], line.PartitionEpoch)
	if id == known || v.retired[key.Topic] {
		return v.retired[key.Topic]
	}
	v.ids[topic] = id
	if known == "" {
		return false
	}
	v.retired[topic+known] = true
	maps.DeleteFunc(v.partitions, func(p history.Partition, _ nodeReport) bool { return p.Topic == topic })
	v.order = slices.DeleteFunc(v.order, func(p history.Partition) bool { return p.Topic == topic }) // it may have fewer partitions now
	maps.DeleteFunc(v.byEpoch, func(key epochKey, _ nodeReport) bool { return key.Topic == topic })
	maps.DeleteFunc(v.leaders, func(key epochKey, _ nodeReport) bool { return key.Topic == topic })
	maps.DeleteFunc(v.last, func(key nodeKey, _ processEpoch) bool { return key.Topic == topic })
	maps.DeleteFunc(v.learned, func(key nodeKey, _ nodeReport) bool { return key.Topic == topic })
	return false
}

// TopicID returns the latest reported ID of a topic.
func (v *View) TopicID(topic string) string { return v.ids[topic] }

// WasDeleted reports whether the topic with an ID has ever been deleted.
func (v *View) WasDeleted(id string) bool { return v.deletedAt[id] > 0 }

// isDeleted reports whether a partition's topic was deleted, and has not returned under that name.
func (v *View) isDeleted(p history.Partition) bool {
	newest := v.partitions[p]
	at, deleted := v.deletedAt[p.Topic+newest.line.TopicID]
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

// MayLack reports whether a node may have regarded a partition's topic as deleted or replaced at some
// time since the given one.
func (v *View) MayLack(node string, p history.Partition, id string, since clock.Time) bool {
	deleted, learned := v.deletedAt[id], v.learned[nodeKey{p, node}]
	return v.ids[p.Topic] != id && v.ids[p.Topic] != "" || deleted > 0 && (learned.at <= deleted || learned.at >= since)
}
