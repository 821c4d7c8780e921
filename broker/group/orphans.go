package group

import (
	"cmp"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/coord"
	"odradek/broker/metadata"
	"odradek/broker/protocol/kept"
)

// Offsets are stored under their topic's name, but belong to its ID. An offset is an orphan if its
// topic no longer has that name. The ID shows that even if no coordinator has seen the name without a
// topic. An offset without an ID is an orphan only if a coordinator has.
//
// A topic cannot be missing merely because this node's metadata is stale: the metadata that made
// this node the coordinator is newer than every commit that the previous coordinator accepted.

// TopicsCreated removes the offsets that new topics would inherit from earlier ones with their names.
func (m *Machine) TopicsCreated(names []string, now time.Time) coord.Effects {
	if len(m.findOrphans(m.cfg.Image(), names, nil)) == 0 {
		return coord.Effects{}
	}
	return m.removeOrphans(names, nil, now)
}

// longAgo is a due time that has always passed.
var longAgo = time.UnixMilli(0)

// checkInherited returns a retriable error until the offsets under a name belong to the topic that has
// it now, and schedules that work. Requests can see a topic before the machine is told of it. A fetch
// would then return the former topic's offset. A commit would replace that before it is copied, or be
// moved with it.
func (m *Machine) checkInherited(g *group, name string, index int32) *kerr.Error {
	img := m.cfg.Image()
	m.noteRenames(img, longAgo, false)
	for _, r := range m.renames {
		if !r.done && r.topic.Name() == name {
			return kerr.CoordinatorLoadInProgress
		}
	}
	if topic := img.Topic(name); g == nil || topic == nil || !g.offsets[name][index].isOrphan(img, topic) {
		return nil
	}
	if !m.orphansLeft {
		m.orphansLeft, m.keptDue = true, longAgo
	}
	return kerr.CoordinatorLoadInProgress
}

// isOrphan reports whether an offset under a topic's name has the ID of another one, and is not left to
// vacateNames.
func (o offset) isOrphan(img *metadata.Image, topic *metadata.Topic) bool {
	if !o.hasTopicID() || o.topicID == topic.ID {
		return false
	}
	former := kept.Find(img, o.topicID)
	return !former.IsRenamed() || former.Name() != topic.Name
}

// offsetTopics lists the topics that have committed or pending offsets.
func (m *Machine) offsetTopics() []string {
	names := sortedKeys(m.committers)
	for at := range m.pending.open {
		names = append(names, at.topic)
	}
	return names
}

// deletedTopics lists the topics that have committed offsets but no longer exist. These were
// deleted while their groups had no coordinator.
func (m *Machine) deletedTopics() []string {
	img := m.cfg.Image()
	return slices.DeleteFunc(sortedKeys(m.committers), func(topic string) bool { return img.Topic(topic) != nil })
}

// findOrphans returns the orphans under names, in a fixed order. deleted lists the names that this
// coordinator has seen without a topic.
//
// A pending offset stays until another topic has its name, because its own may be restored.
func (m *Machine) findOrphans(img *metadata.Image, names, deleted []string) (orphans []groupPartition) {
	selected := map[string]bool{}
	for _, name := range names {
		selected[name] = true
	}
	for name := range selected {
		topic, wasDeleted := img.Topic(name), slices.Contains(deleted, name)
		for id := range m.committers[name] {
			for index, o := range m.groups[id].offsets[name] {
				orphan := wasDeleted
				if o.hasTopicID() {
					orphan = topic == nil || o.isOrphan(img, topic)
				}
				if orphan {
					orphans = append(orphans, groupPartition{id, name, index})
				}
			}
		}
	}
	for _, offsets := range m.pending.byProducer {
		for at, o := range offsets {
			if !selected[at.topic] || !o.hasTopicID() {
				continue
			}
			// A tombstone deletes the committed offset too, so that one decides if it exists.
			_, committed := m.committed(at)
			if topic := img.Topic(at.topic); topic != nil && topic.ID != o.topicID && !committed {
				orphans = append(orphans, at)
			}
		}
	}
	slices.SortFunc(orphans, func(a, b groupPartition) int {
		return cmp.Or(cmp.Compare(a.topic, b.topic), cmp.Compare(a.group, b.group), cmp.Compare(a.partition, b.partition))
	})
	return slices.Compact(orphans)
}

func (m *Machine) committed(at groupPartition) (o offset, ok bool) {
	if g := m.groups[at.group]; g != nil {
		o, ok = g.offsets[at.topic][at.partition]
	}
	return o, ok
}

func (m *Machine) deleteOffsets(partitions []groupPartition) coord.Effects {
	e := coord.Effects{Postcondition: m.expectOffsetsDeleted(func(at groupPartition) bool { return slices.Contains(partitions, at) })}
	for _, at := range partitions {
		e.Records = append(e.Records, offsetTombstone(at.group, at.topic, at.partition))
	}
	return e
}
