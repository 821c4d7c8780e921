package group

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/coord"
	"odradek/broker/metadata"
	"odradek/broker/protocol/kept"
)

// The offsets of a deleted topic are deleted, as in Kafka. While the topic is kept, so is a copy of
// them. If the topic is restored, they are committed again under its name at that time.

// keptRetry is the delay after a failed attempt to restore or delete the copies.
const keptRetry = time.Second

func keptRecord(r coord.Record) coord.Record {
	binary.BigEndian.PutUint16(r.Key, uint16(kept.OffsetKeyType))
	return r
}

func (m *Machine) replayKept(r coord.Record) error {
	at, value, err := m.readOffset(r)
	if err != nil {
		return err
	}
	id, err := metadata.ParseID(at.topic)
	switch {
	case err != nil:
		return fmt.Errorf("%w: kept offset: %w", errMalformed, err)
	case value == nil:
		if delete(m.kept[id], at); len(m.kept[id]) == 0 {
			delete(m.kept, id)
		}
	case m.kept[id] == nil:
		m.kept[id] = map[groupPartition]offset{at: *value}
	default:
		m.kept[id][at] = *value
	}
	return nil
}

// KeepOffsets removes the committed offsets of deleted topics, and first copies those of kept topics.
// It must also be called when a deleted topic is restored or no longer kept.
func (m *Machine) KeepOffsets(deleted []string, now time.Time) coord.Effects {
	return m.removeOrphans(deleted, deleted, now)
}

// removeOrphans deletes the orphans under names, and first copies those of kept topics. deleted is as
// for findOrphans.
func (m *Machine) removeOrphans(names, deleted []string, now time.Time) coord.Effects {
	img := m.cfg.Image()
	m.noteRenames(img, now, false)
	deleted = slices.DeleteFunc(slices.Clone(deleted), func(name string) bool {
		topic := img.Topic(name)
		return topic != nil && kept.Find(img, topic.ID).IsRestored() // it is already back
	})
	orphans := m.findOrphans(img, names, deleted)
	e := m.deleteOffsets(orphans)
	copies := append(m.copyOffsets(img, deleted), m.copyOrphans(img, orphans)...)
	e.Records = append(copies, e.Records...)
	e.Refused = func(err *kerr.Error, now time.Time) coord.Effects {
		if err == kerr.InvalidCommitOffsetSize { // The copies will never fit.
			return m.deleteOffsets(m.findOrphans(m.cfg.Image(), names, deleted))
		}
		m.orphansLeft = true
		return m.retryKept(err, now)
	}
	if len(copies)+len(m.kept) > 0 {
		m.keptDue = now
	}
	return e
}

// copyOrphans returns the missing copies of the committed offsets that have a topic ID.
func (m *Machine) copyOrphans(img *metadata.Image, orphans []groupPartition) (copies []coord.Record) {
	for _, at := range orphans {
		o, _ := m.committed(at)
		key := groupPartition{at.group, metadata.FormatID(o.topicID), at.partition}
		if o.hasTopicID() && kept.Find(img, o.topicID).Exists() && m.kept[o.topicID][key].order < o.order {
			copies = append(copies, keptRecord(offsetRecord(key.group, key.topic, key.partition, o)))
		}
	}
	return copies
}

// copyOffsets returns the missing copies of offsets without a topic ID. The coordinator may have missed
// several topics with one name, so such an offset belongs to the first that was deleted after its commit.
// If the name is in deleted, later commits belong to the last of them.
func (m *Machine) copyOffsets(img *metadata.Image, deleted []string) (copies []coord.Record) {
	if len(m.committers) == 0 {
		return nil
	}
	byName := map[string][]kept.Topic{}
	for t := range kept.All(img) {
		if name := t.Name(); len(m.committers[name]) > 0 && (t.IsKept() || slices.Contains(deleted, name)) {
			byName[name] = append(byName[name], t)
		}
	}
	for _, name := range sortedKeys(byName) {
		topics, isDeleted := byName[name], slices.Contains(deleted, name)
		slices.SortFunc(topics, func(a, b kept.Topic) int { return cmp.Compare(a.DeletedMs(), b.DeletedMs()) })
		for _, group := range sortedKeys(m.committers[name]) {
			offsets := m.groups[group].offsets[name]
			for _, index := range slices.Sorted(maps.Keys(offsets)) {
				o := offsets[index]
				if o.hasTopicID() {
					continue
				}
				at := slices.IndexFunc(topics, func(t kept.Topic) bool { return o.precedesDeletion(img, t) })
				if last := len(topics) - 1; at < 0 && isDeleted && (topics[last].IsKept() || topics[last].IsRenamed()) {
					at = last
				} else if at < 0 {
					continue
				}
				key := groupPartition{group, metadata.FormatID(topics[at].ID), index}
				if old, has := m.kept[topics[at].ID][key]; !has || isDeleted && old.order < o.order {
					copies = append(copies, keptRecord(offsetRecord(group, key.topic, index, o)))
				}
			}
		}
	}
	return copies
}

// commitRaceMs bounds how long after a topic's deletion a coordinator may not have applied it.
const commitRaceMs = 1000

// precedesDeletion reports whether an offset was committed before a topic's deletion took effect. A
// commit can have a later timestamp than that deletion. The coordinator then copies the offset when it
// applies the deletion, unless the offsets topic is deleted too. All commits that returned with the
// offsets topic are older in that case.
func (o offset) precedesDeletion(img *metadata.Image, t kept.Topic) bool {
	if o.committedMs <= t.DeletedMs() {
		return true
	}
	topic := img.Topic(metadata.GroupTopic)
	if topic == nil {
		return false
	}
	offsets := kept.Find(img, topic.ID)
	return o.committedMs < offsets.RestoredMs() && offsets.DeletedMs() <= t.DeletedMs()+commitRaceMs
}

// settleKept deletes the copies of topics that are no longer kept. Those of a restored topic become
// committed offsets, unless the group has committed since.
func (m *Machine) settleKept(img *metadata.Image, now time.Time) (all []coord.Effects) {
	m.findMissingOffsets(img)
	byGroup := map[string][]coord.Record{}
	for id, offsets := range m.kept {
		deletion, topic := kept.Find(img, id), img.TopicByID(id)
		if deletion.IsKept() {
			continue
		}
		for at, o := range offsets {
			if topic != nil && m.acceptsRestored(groupPartition{at.group, topic.Name, at.partition}, deletion.RestoredMs()) {
				// The group may have expired, and must not do so again. Nor may a slow clock attribute
				// the offset to a topic that had the name before.
				o.topicID, o.committedMs = id, max(now.UnixMilli(), deletion.RestoredMs()+1)
				byGroup[at.group] = append(byGroup[at.group], offsetRecord(at.group, topic.Name, at.partition, o))
				m.requireExpiry(now)
			}
			byGroup[at.group] = append(byGroup[at.group], keptRecord(offsetTombstone(at.group, at.topic, at.partition)))
		}
	}
	m.keptDue = time.Time{}
	for _, group := range sortedKeys(byGroup) {
		slices.SortFunc(byGroup[group], func(a, b coord.Record) int { return slices.Compare(a.Key, b.Key) })
		all = append(all, coord.Effects{Records: byGroup[group], Refused: m.retryKept})
	}
	return all
}

// checkRestored returns a retriable error while a topic is back, and settleKept has yet to commit the
// group's offsets for it. Clients can learn of the topic before the coordinator does.
func (m *Machine) checkRestored(group string) *kerr.Error {
	for id, offsets := range m.kept {
		if img := m.cfg.Image(); img.TopicByID(id) == nil || kept.Find(img, id).IsKept() {
			continue
		}
		for at := range offsets {
			if at.group == group {
				return kerr.CoordinatorLoadInProgress
			}
		}
	}
	return nil
}

func (m *Machine) retryKept(_ *kerr.Error, now time.Time) coord.Effects {
	m.keptDue = now.Add(keptRetry)
	return coord.Effects{}
}

func (m *Machine) acceptsRestored(at groupPartition, restoredMs int64) bool {
	g := m.groups[at.group]
	return g == nil || g.share == nil && g.offsets[at.topic][at.partition].committedMs < restoredMs
}
