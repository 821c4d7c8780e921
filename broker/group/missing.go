package group

import (
	"slices"
	"time"

	"odradek/broker/coord"
	"odradek/broker/metadata"
)

// librdkafka and KafkaJS commit no offset for a partition until they get a record from it, and by
// default start at its end. After an undo has removed their members or their latest commits
// (renamed.go), they would skip whatever is written to such a partition until they have rejoined. The
// coordinator therefore commits its log start offset, which is the only one that is certain to skip
// nothing.
//
// That is done for running and stopped groups with an offset in the restored or the displaced topic.
// Others keep their auto.offset.reset, and consumers that assign partitions keep their selection.

type groupTopic struct {
	group string
	topic metadata.UUID
}

// missingOffsets lists the partitions of a restored topic for which a group needs an offset.
type missingOffsets struct {
	groupTopic
	partitions []int32
}

// findMissingOffsets runs before the copies of the rejoining groups' offsets are deleted.
func (m *Machine) findMissingOffsets(img *metadata.Image) {
	for _, at := range m.rejoining {
		topic := img.TopicByID(at.topic)
		if topic == nil || m.cfg.OffsetsMissing == nil {
			continue
		}
		var partitions []int32
		for index := range int32(len(topic.Partitions)) {
			if _, has := m.kept[at.topic][groupPartition{at.group, metadata.FormatID(at.topic), index}]; !has {
				partitions = append(partitions, index)
			}
		}
		if len(partitions) > 0 {
			m.missing = append(m.missing, missingOffsets{at, partitions})
			m.cfg.OffsetsMissing()
		}
	}
	m.rejoining = nil
}

// EachMissingOffset visits the partitions whose log start offsets [Machine.CommitMissingOffsets] needs.
func (m *Machine) EachMissingOffset(visit func(topic metadata.UUID, index int32)) {
	for _, each := range m.missing {
		for _, index := range each.partitions {
			visit(each.topic, index)
		}
	}
}

// CommitMissingOffsets commits the log start offsets that are known, unless a group has committed since.
func (m *Machine) CommitMissingOffsets(logStart func(topic metadata.UUID, index int32) (int64, bool), now time.Time) (e coord.Effects) {
	img := m.cfg.Image()
	var remaining []missingOffsets
	for _, each := range m.missing {
		g, topic := m.groups[each.group], img.TopicByID(each.topic)
		if g == nil || g.share != nil || topic == nil {
			continue
		}
		each.partitions = slices.DeleteFunc(each.partitions, func(index int32) bool {
			_, committed := g.offsets[topic.Name][index]
			start, known := logStart(topic.ID, index)
			if known && !committed {
				e.Records = append(e.Records, offsetRecord(g.id, topic.Name, index, offset{topicID: topic.ID, offset: start, leaderEpoch: -1, committedMs: now.UnixMilli(), expiresMs: -1}))
				m.requireExpiry(now)
			}
			return known || committed
		})
		if len(each.partitions) > 0 {
			remaining = append(remaining, each)
		}
	}
	m.missing = remaining
	return e
}
