package group

import (
	"bytes"
	"strconv"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/coord"
	"odradek/broker/group/streams"
)

// The record types of a streams group, in the order in which a heartbeat writes them. The comments
// show the key and the value.
const (
	keyStreamsTopology    int16 = 23 // group: topology
	keyStreamsMember      int16 = 19 // group, member: member metadata
	keyStreamsGroup       int16 = 17 // group: group epoch
	keyStreamsTarget      int16 = 21 // group, member: target assignment
	keyStreamsTargetEpoch int16 = 20 // group: epoch of the target assignment
	keyStreamsCurrent     int16 = 22 // group, member: current assignment
)

// The tag numbers of the tagged fields.
const (
	tagValidatedEpoch  = 0 // in a group record
	tagAssignmentSetup = 1 // in a group record
)

// streamsStateBase is added to a memberState to get its number in streams records.
const streamsStateBase = 1

// standbySetting is the key under which the group record stores the number of standby replicas.
const standbySetting = "num.standby.replicas"

func streamsGroupRecord(group string, epoch int32, hash int64, validated int32, standbys int) coord.Record {
	v := kbin.AppendInt64(kbin.AppendInt32(value(), epoch), hash)
	setup := appendTags(kbin.AppendCompactString(kbin.AppendCompactString(kbin.AppendCompactArrayLen(nil, 1), standbySetting), strconv.Itoa(standbys)))
	tags := []tag{{tagAssignmentSetup, setup}}
	if validated != notValidated {
		tags = append([]tag{{tagValidatedEpoch, kbin.AppendInt32(nil, validated)}}, tags...)
	}
	return coord.Record{Key: key(keyStreamsGroup, group), Value: appendTags(v, tags...)}
}

func streamsTargetRecord(group, member string, target streams.Roles) coord.Record {
	v := value()
	target.Each(func(tasks streams.Tasks) { v = appendTasks(v, tasks, nil) })
	return coord.Record{Key: key(keyStreamsTarget, group, member), Value: appendTags(v)}
}

// appendTasks encodes tasks by subtopology. If since is not nil, it includes their assignment
// epochs.
func appendTasks(b []byte, tasks streams.Tasks, since map[streamsTask]int32) []byte {
	b = kbin.AppendCompactArrayLen(b, len(tasks))
	for _, id := range sortedKeys(tasks) {
		b = appendInt32s(kbin.AppendCompactString(b, id), tasks[id])
		if since == nil {
			b = appendTags(b)
			continue
		}
		epochs := make([]int32, len(tasks[id]))
		for i, index := range tasks[id] {
			epochs[i] = since[streamsTask{id, index}]
		}
		b = appendTags(b, tag{tagEpochs, appendInt32s(nil, epochs)})
	}
	return b
}

func (f *fields) tasks(since map[streamsTask]int32) streams.Tasks {
	tasks := streams.Tasks{}
	for n := f.CompactArrayLen(); n > 0 && f.Ok(); n-- {
		id, list := f.CompactString(), f.int32s()
		for _, index := range list {
			tasks.Add(id, index)
		}
		f.tags(func(number uint32, content *fields) {
			if number != tagEpochs || since == nil {
				return
			}
			for i, epoch := range content.int32s() {
				if i < len(list) {
					since[streamsTask{id, list[i]}] = epoch
				}
			}
		})
	}
	return tasks
}

// record encodes the member's metadata.
func (m *streamsMember) record(group string) coord.Record {
	v := kbin.AppendCompactNullableString(value(), m.instance)
	v = kbin.AppendCompactNullableString(v, m.rack)
	v = kbin.AppendCompactString(kbin.AppendCompactString(v, m.client.ID), m.client.Host)
	v = kbin.AppendInt32(kbin.AppendInt32(v, millis(m.rebalanceTimeout)), m.topologyEpoch)
	v = kbin.AppendCompactString(v, m.process)
	if m.endpoint == nil {
		v = kbin.AppendInt8(v, -1)
	} else {
		v = appendTags(kbin.AppendUint16(kbin.AppendCompactString(kbin.AppendInt8(v, 1), m.endpoint.host), m.endpoint.port))
	}
	return coord.Record{Key: key(keyStreamsMember, group, m.id), Value: appendTags(appendConfigs(v, m.tags))}
}

func appendConfigs(b []byte, list []streams.Config) []byte {
	b = kbin.AppendCompactArrayLen(b, len(list))
	for _, c := range list {
		b = appendTags(kbin.AppendCompactString(kbin.AppendCompactString(b, c.Key), c.Value))
	}
	return b
}

func (f *fields) configs() (list []streams.Config) {
	for n := f.CompactArrayLen(); n > 0 && f.Ok(); n-- {
		list = append(list, streams.Config{Key: f.CompactString(), Value: f.CompactString()})
		f.tags(nil)
	}
	return list
}

// currentAssignmentRecord encodes the member's current assignment.
func (m *streamsMember) currentAssignmentRecord(group string) coord.Record {
	v := kbin.AppendInt32(kbin.AppendInt32(value(), m.epoch), m.previous)
	v = kbin.AppendInt8(v, int8(m.state)+streamsStateBase)
	for _, roles := range []streams.Roles{m.assigned, m.revoking} {
		v = appendTasks(appendTasks(appendTasks(v, roles.Active, m.assignedEpochs), roles.Standby, nil), roles.Warmup, nil)
	}
	return coord.Record{Key: key(keyStreamsCurrent, group, m.id), Value: appendTags(v)}
}

func streamsTopologyRecord(group string, t *streams.Topology) coord.Record {
	return coord.Record{Key: key(keyStreamsTopology, group), Value: encodeTopology(t)}
}

func (s *streamsGroup) tombstones(id string) []coord.Record {
	return []coord.Record{tombstone(key(keyStreamsTopology, id)), tombstone(key(keyStreamsTargetEpoch, id)), tombstone(key(keyStreamsGroup, id))}
}

func encodeTopology(t *streams.Topology) []byte {
	v := kbin.AppendCompactArrayLen(kbin.AppendInt32(value(), t.Epoch), len(t.Subtopologies))
	for _, s := range t.Subtopologies {
		v = appendStrings(appendStrings(kbin.AppendCompactString(v, s.ID), s.Sources), s.SourcePatterns)
		v = appendInternalTopics(appendStrings(appendInternalTopics(v, s.Changelogs), s.Sinks), s.Repartitioned)
		v = kbin.AppendCompactArrayLen(v, len(s.Alike))
		for _, alike := range s.Alike {
			v = appendTags(appendInt16s(appendInt16s(appendInt16s(v, alike.Sources), alike.SourcePatterns), alike.Repartitioned))
		}
		v = appendTags(v)
	}
	return appendTags(v)
}

func appendInternalTopics(b []byte, topics []streams.InternalTopic) []byte {
	b = kbin.AppendCompactArrayLen(b, len(topics))
	for _, topic := range topics {
		b = kbin.AppendInt16(kbin.AppendInt32(kbin.AppendCompactString(b, topic.Name), topic.Partitions), topic.ReplicationFactor)
		b = appendTags(appendConfigs(b, topic.Configs))
	}
	return b
}

func appendInt16s(b []byte, list []int16) []byte {
	b = kbin.AppendCompactArrayLen(b, len(list))
	for _, i := range list {
		b = kbin.AppendInt16(b, i)
	}
	return b
}

func (f *fields) topology() *streams.Topology {
	t := &streams.Topology{Epoch: f.Int32()}
	for n := f.CompactArrayLen(); n > 0 && f.Ok(); n-- {
		s := streams.Subtopology{ID: f.CompactString(), Sources: f.strings(), SourcePatterns: f.strings()}
		s.Changelogs = f.internalTopics()
		s.Sinks = f.strings()
		s.Repartitioned = f.internalTopics()
		for n := f.CompactArrayLen(); n > 0 && f.Ok(); n-- {
			s.Alike = append(s.Alike, streams.Alike{Sources: f.int16s(), SourcePatterns: f.int16s(), Repartitioned: f.int16s()})
			f.tags(nil)
		}
		f.tags(nil)
		t.Subtopologies = append(t.Subtopologies, s)
	}
	return t
}

func (f *fields) internalTopics() (topics []streams.InternalTopic) {
	for n := f.CompactArrayLen(); n > 0 && f.Ok(); n-- {
		topic := streams.InternalTopic{Name: f.CompactString(), Partitions: f.Int32(), ReplicationFactor: f.Int16()}
		topic.Configs = f.configs()
		f.tags(nil)
		topics = append(topics, topic)
	}
	return topics
}

func (f *fields) int16s() (list []int16) {
	for n := f.CompactArrayLen(); n > 0 && f.Ok(); n-- {
		list = append(list, f.Int16())
	}
	return list
}

// sameTopology reports whether two topologies are equal.
func sameTopology(a, b *streams.Topology) bool {
	return bytes.Equal(encodeTopology(a), encodeTopology(b))
}

// topologyOf converts the topology of a heartbeat request.
func topologyOf(reported *kmsg.StreamsGroupHeartbeatRequestTopology) *streams.Topology {
	t := &streams.Topology{Epoch: reported.Epoch}
	for _, s := range reported.Subtopologies {
		sub := streams.Subtopology{
			ID: s.SubtopologyID, Sources: s.SourceTopics, SourcePatterns: s.SourceTopicRegex, Sinks: s.RepartitionSinkTopics,
			Changelogs: internalTopicsOf(s.StateChangelogTopics), Repartitioned: internalTopicsOf(s.RepartitionSourceTopics),
		}
		for _, c := range s.CopartitionGroups {
			sub.Alike = append(sub.Alike, streams.Alike{Sources: c.SourceTopics, SourcePatterns: c.SourceTopicRegex, Repartitioned: c.RepartitionSourceTopics})
		}
		t.Subtopologies = append(t.Subtopologies, sub)
	}
	return t
}

func internalTopicsOf(reported []kmsg.TopicInfo) (topics []streams.InternalTopic) {
	for _, topic := range reported {
		one := streams.InternalTopic{Name: topic.Topic, Partitions: topic.NumPartitions, ReplicationFactor: topic.ReplicationFactor}
		for _, c := range topic.Configs {
			one.Configs = append(one.Configs, streams.Config{Key: c.Key, Value: c.Value})
		}
		topics = append(topics, one)
	}
	return topics
}
