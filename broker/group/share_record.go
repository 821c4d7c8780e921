package group

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kbin"

	"odradek/broker/coord"
	"odradek/broker/group/assign"
	"odradek/broker/metadata"
)

// The record types of a share group. The comments show the key and the value.
const (
	keyShareMember      int16 = 10 // group, member: subscription
	keyShareGroup       int16 = 11 // group: group epoch
	keyShareTargetEpoch int16 = 12 // group: epoch of the target assignment
	keyShareTarget      int16 = 13 // group, member: target assignment
	keyShareCurrent     int16 = 14 // group, member: current assignment
	keyShareInitialized int16 = 15 // group: topics that may have share coordinator state
)

func shareGroupRecord(group string, epoch int32, hash int64) coord.Record {
	v := appendTags(kbin.AppendInt64(kbin.AppendInt32(value(), epoch), hash))
	return coord.Record{Key: key(keyShareGroup, group), Value: v}
}

func (m *shareMember) record(group string) coord.Record {
	v := kbin.AppendCompactNullableString(value(), m.rack)
	v = kbin.AppendCompactString(kbin.AppendCompactString(v, m.client.ID), m.client.Host)
	return coord.Record{Key: key(keyShareMember, group, m.id), Value: appendTags(appendStrings(v, m.topics))}
}

func (m *shareMember) currentAssignmentRecord(group string) coord.Record {
	v := kbin.AppendInt32(kbin.AppendInt32(value(), m.epoch), m.previous)
	v = appendPartitions(kbin.AppendInt8(v, int8(memberStable)), m.assigned, nil)
	return coord.Record{Key: key(keyShareCurrent, group, m.id), Value: appendTags(v)}
}

// initializedRecord encodes a group's initialized topics. Kafka's record also lists the topics that
// are being initialized or deleted. These lists are empty here, because the leader of a
// share-partition initializes it when it finds no state.
func initializedRecord(group string, initialized map[metadata.UUID]initializedTopic) coord.Record {
	ids := make([]metadata.UUID, 0, len(initialized))
	for id := range initialized {
		ids = append(ids, id)
	}
	slices.SortFunc(ids, assign.CompareTopics)
	v := kbin.AppendCompactArrayLen(kbin.AppendCompactArrayLen(value(), 0), len(ids))
	for _, id := range ids {
		v = kbin.AppendCompactString(kbin.AppendUuid(v, id), initialized[id].name)
		v = appendTags(appendInt32s(v, initialized[id].partitions))
	}
	return coord.Record{Key: key(keyShareInitialized, group), Value: appendTags(kbin.AppendCompactArrayLen(v, 0))}
}

func (f *fields) initializedTopics(initialized map[metadata.UUID]initializedTopic, withPartitions bool) {
	for n := f.CompactArrayLen(); n > 0 && f.Ok(); n-- {
		id, topic := metadata.UUID(f.Uuid()), initializedTopic{name: f.CompactString()}
		if withPartitions {
			topic.partitions = f.int32s()
			slices.Sort(topic.partitions)
		}
		f.tags(nil)
		initialized[id] = topic
	}
}

func (s *shareGroup) tombstones(id string) []coord.Record {
	return []coord.Record{tombstone(key(keyShareInitialized, id)), tombstone(key(keyShareTargetEpoch, id)), tombstone(key(keyShareGroup, id))}
}

// share replays a value that is specific to share groups.
func (r *replay) share(f *fields) error {
	switch r.kind {
	case keyShareGroup:
		epoch, hash := f.Int32(), f.Int64()
		f.tags(nil)
		return r.apply(f, "share group", func(g *group) { g.share.epoch, g.share.hash = epoch, hash })
	case keyShareInitialized:
		initialized := map[metadata.UUID]initializedTopic{}
		f.initializedTopics(initialized, true)
		f.initializedTopics(initialized, true)
		f.initializedTopics(initialized, false)
		f.tags(nil)
		return r.apply(f, "share-partitions", func(g *group) { g.share.initialized = initialized })
	case keyShareTarget:
		target := f.partitions(nil)
		f.tags(nil)
		return r.apply(f, "target", func(g *group) { g.share.target[r.name] = target })
	case keyShareMember:
		rack, client := f.CompactNullableString(), Client{f.CompactString(), f.CompactString()}
		topics := f.strings()
		slices.Sort(topics)
		f.tags(nil)
		return r.apply(f, "member", func(g *group) {
			next := copyOrNew(g.share.members, r.name, newShareMember)
			g.share.topics.replace(next.topics, topics)
			next.rack, next.client, next.topics = rack, client, topics
			g.share.members[r.name] = next
		})
	}
	epoch, previous := f.Int32(), f.Int32()
	f.Int8()
	assigned := f.partitions(nil)
	f.tags(nil)
	return r.apply(f, "assignment", func(g *group) { g.share.setAssignment(r.name, epoch, previous, assigned) })
}
