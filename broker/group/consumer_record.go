package group

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kbin"

	"odradek/broker/coord"
	"odradek/broker/group/assign"
	"odradek/broker/metadata"
)

// The record types of a consumer group, in the order in which a heartbeat writes them. The comments
// show the key and the value. Type 4 (the group's topics, written by Kafka before 4.1) is ignored.
const (
	keyConsumerMember      int16 = 5  // group, member: subscription
	keyConsumerRegex       int16 = 16 // group, expression: matching topics
	keyConsumerGroup       int16 = 3  // group: group epoch
	keyConsumerTarget      int16 = 7  // group, member: target assignment
	keyConsumerTargetEpoch int16 = 6  // group: epoch of the target assignment
	keyConsumerCurrent     int16 = 8  // group, member: current assignment
)

// The tag numbers of the tagged fields.
const (
	tagClassicMember  = 0 // in a member record
	tagMetadataHash   = 0 // in a group record
	tagAssignmentTime = 0 // in a target epoch record
	tagEpochs         = 0 // in each topic of a current assignment
)

func consumerGroupRecord(group string, epoch int32, hash int64) coord.Record {
	v := kbin.AppendInt32(value(), epoch)
	if hash == 0 {
		v = appendTags(v)
	} else {
		v = appendTags(v, tag{tagMetadataHash, kbin.AppendInt64(nil, hash)})
	}
	return coord.Record{Key: key(keyConsumerGroup, group), Value: v}
}

// targetRecord encodes the target assignment of a member of a consumer or share group.
func (t *groupType) targetRecord(group, member string, target assign.Partitions) coord.Record {
	v := appendTags(appendPartitions(value(), target, nil))
	return coord.Record{Key: key(t.target, group, member), Value: v}
}

func consumerRegexRecord(group, expression string, r regularExpression) coord.Record {
	v := appendStrings(value(), r.topics)
	v = kbin.AppendInt64(kbin.AppendInt64(v, r.version), r.atMs)
	return coord.Record{Key: key(keyConsumerRegex, group, expression), Value: appendTags(v)}
}

func (m *consumerMember) record(group string) coord.Record {
	v := kbin.AppendCompactNullableString(value(), m.instance)
	v = kbin.AppendCompactNullableString(v, m.rack)
	v = kbin.AppendCompactString(v, m.client.ID)
	v = kbin.AppendCompactString(v, m.client.Host)
	v = appendStrings(v, m.topics)
	v = kbin.AppendCompactNullableString(v, &m.regex)
	v = kbin.AppendInt32(v, millis(m.rebalanceTimeout))
	v = kbin.AppendCompactNullableString(v, m.assignor)
	v = appendTags(v, tag{tagClassicMember, m.classic.encode()})
	return coord.Record{Key: key(keyConsumerMember, group, m.id), Value: v}
}

// encode encodes c as a nullable struct, which starts with a presence byte. The field is always
// written, because Kafka treats a member without it as a classic member.
func (c *classicMetadata) encode() []byte {
	if c == nil {
		return []byte{0}
	}
	b := kbin.AppendInt8(nil, 1)
	b = kbin.AppendInt32(b, millis(c.sessionTimeout))
	b = kbin.AppendCompactArrayLen(b, len(c.protocols))
	for _, p := range c.protocols {
		b = appendTags(kbin.AppendCompactBytes(kbin.AppendCompactString(b, p.name), p.metadata))
	}
	return appendTags(b)
}

func (f *fields) classic() *classicMetadata {
	if f.Int8() <= 0 {
		return nil
	}
	c := &classicMetadata{sessionTimeout: duration(f.Int32())}
	for n := f.CompactArrayLen(); n > 0 && f.Ok(); n-- {
		c.protocols = append(c.protocols, protocol{f.CompactString(), f.CompactBytes()})
		f.tags(nil)
	}
	f.tags(nil)
	return c
}

// currentAssignmentRecord encodes the member's current assignment.
func (m *consumerMember) currentAssignmentRecord(group string) coord.Record {
	epochs := func(topic metadata.UUID, list []int32) []tag {
		since := make([]int32, len(list))
		for i, index := range list {
			since[i] = m.assignedEpochs[partition{topic, index}]
		}
		return []tag{{tagEpochs, appendInt32s(nil, since)}}
	}
	v := kbin.AppendInt32(kbin.AppendInt32(value(), m.epoch), m.previous)
	v = kbin.AppendInt8(v, int8(m.state))
	v = appendPartitions(appendPartitions(v, m.assigned, epochs), m.revoking, epochs)
	return coord.Record{Key: key(keyConsumerCurrent, group, m.id), Value: appendTags(v)}
}

// consumerOf returns the consumer group with the given ID, or nil.
func (m *Machine) consumerOf(id string) *consumerGroup {
	if g := m.groups[id]; g != nil {
		return g.consumer
	}
	return nil
}

// consumer replays a value that is specific to consumer groups.
func (r *replay) consumer(f *fields) error {
	switch r.kind {
	case keyConsumerGroup:
		epoch, hash := f.Int32(), f.taggedInt64(tagMetadataHash)
		return r.apply(f, "consumer group", func(g *group) { g.consumer.epoch, g.consumer.hash = epoch, hash })
	case keyConsumerRegex:
		regex := regularExpression{topics: f.strings(), version: f.Int64(), atMs: f.Int64()}
		slices.Sort(regex.topics)
		f.tags(nil)
		return r.apply(f, "regular expression", func(g *group) {
			g.consumer.topics.replace(g.consumer.regexes[r.name].topics, regex.topics)
			g.consumer.regexes[r.name] = regex
		})
	case keyConsumerTarget:
		target := f.partitions(nil)
		f.tags(nil)
		return r.apply(f, "target", func(g *group) { g.consumer.target[r.name] = target })
	case keyConsumerMember:
		return r.group().consumer.replayMember(f, r.name)
	}
	return r.group().consumer.replayCurrent(f, r.name)
}

func (c *consumerGroup) replayMember(f *fields, id string) error {
	next := copyOrNew(c.members, id, newConsumerMember)
	next.instance, next.rack = f.CompactNullableString(), f.CompactNullableString()
	next.client = Client{f.CompactString(), f.CompactString()}
	next.topics, next.regex, next.classic = f.strings(), "", nil
	slices.Sort(next.topics)
	if regex := f.CompactNullableString(); regex != nil {
		next.regex = *regex
	}
	next.rebalanceTimeout, next.assignor = duration(f.Int32()), f.CompactNullableString()
	f.tags(func(number uint32, content *fields) {
		if number == tagClassicMember {
			next.classic = content.classic()
		}
	})
	if err := f.done("member"); err != nil {
		return err
	}
	c.put(next)
	return nil
}

func (c *consumerGroup) replayCurrent(f *fields, id string) error {
	next := copyOrNew(c.members, id, newConsumerMember)
	next.epoch, next.previous, next.state = f.Int32(), f.Int32(), memberState(f.Int8())
	next.assignedEpochs = map[partition]int32{}
	epochs := func(topic metadata.UUID, list []int32, number uint32, content *fields) {
		if number != tagEpochs {
			return
		}
		for i, since := range content.int32s() {
			if i < len(list) {
				next.assignedEpochs[partition{topic, list[i]}] = since
			}
		}
	}
	next.assigned, next.revoking = f.partitions(epochs), f.partitions(epochs)
	f.tags(nil)
	if err := f.done("assignment"); err != nil {
		return err
	}
	if next.state < memberStable || next.state > memberUnreleased {
		return fmt.Errorf("%w: unknown member state %d", errMalformed, next.state)
	}
	c.put(next)
	return nil
}
