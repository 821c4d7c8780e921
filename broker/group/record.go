package group

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/coord"
	"odradek/broker/metadata"
	"odradek/broker/protocol/kept"
)

// The key versions, which serve as record types. An offset commit may have version 0 or 1.
const (
	keyOffsetCommitOld int16 = 0
	keyOffsetCommit    int16 = 1
	keyGroupMetadata   int16 = 2
)

// The versions in which record values are written. Each is the newest version whose fields are all
// used. The exception is an offset commit with its own expiry time (OffsetCommit v2 to v4), which
// is written in the only version that has an expiry field, and loses its topic ID.
const (
	valueOffsetCommit        int16 = 3
	valueOffsetCommitTopicID int16 = 4
	valueOffsetCommitExpires int16 = 1
	valueGroupMetadata       int16 = 3
	// valueNewest is the newest version that can be read, for both record types.
	valueNewest int16 = 4
)

var errMalformed = errors.New("group: malformed record")

// offset is a committed offset.
type offset struct {
	// topicID is zero if the record has none, as those of release 0.7.0 and earlier.
	topicID     metadata.UUID
	offset      int64
	leaderEpoch int32 // -1 if the client did not send one
	metadata    string
	committedMs int64
	expiresMs   int64 // -1 to use the broker's retention
	order       int64 // not stored; greater for later commits
}

func (o offset) hasTopicID() bool { return o.topicID != metadata.UUID{} }

func offsetKey(group, topic string, partition int32) []byte {
	key := kmsg.OffsetCommitKey{Version: keyOffsetCommit, Group: group, Topic: topic, Partition: partition}
	return key.AppendTo(nil)
}

func offsetRecord(group, topic string, partition int32, o offset) coord.Record {
	value := kmsg.OffsetCommitValue{
		Version: valueOffsetCommit, Offset: o.offset, LeaderEpoch: o.leaderEpoch, Metadata: o.metadata,
		CommitTimestamp: o.committedMs, ExpireTimestamp: o.expiresMs, TopicID: o.topicID,
	}
	if o.expiresMs >= 0 {
		value.Version = valueOffsetCommitExpires
	} else if o.hasTopicID() {
		value.Version = valueOffsetCommitTopicID
	}
	return coord.Record{Key: offsetKey(group, topic, partition), Value: value.AppendTo(nil)}
}

func offsetTombstone(group, topic string, partition int32) coord.Record {
	return coord.Record{Key: offsetKey(group, topic, partition)}
}

func groupKey(group string) []byte {
	key := kmsg.GroupMetadataKey{Version: keyGroupMetadata, Group: group}
	return key.AppendTo(nil)
}

func groupTombstone(group string) coord.Record { return coord.Record{Key: groupKey(group)} }

// persist returns the record of the group's current state, and marks its members as recorded. The
// caller must append the record.
func (g *group) persist() coord.Record {
	value := kmsg.GroupMetadataValue{
		Version: valueGroupMetadata, ProtocolType: g.protocolType, Generation: g.generation, Protocol: g.protocol,
		CurrentStateTimestamp: g.stateSinceMs,
	}
	if g.leader != "" {
		value.Leader = &g.leader
	}
	for _, m := range g.members {
		m.recorded = true
		value.Members = append(value.Members, g.storedMember(m))
	}
	for _, m := range g.departed {
		departed := g.storedMember(m)
		departed.InstanceID, departed.SessionTimeoutMillis, departed.RebalanceTimeoutMillis = nil, 0, 0
		value.Members = append(value.Members, departed)
	}
	return coord.Record{Key: groupKey(g.id), Value: value.AppendTo(nil)}
}

func (g *group) storedMember(m *member) kmsg.GroupMetadataValueMember {
	return kmsg.GroupMetadataValueMember{
		MemberID: m.id, InstanceID: m.instance, ClientID: m.client.ID, ClientHost: m.client.Host,
		RebalanceTimeoutMillis: millis(m.rebalanceTimeout), SessionTimeoutMillis: millis(m.sessionTimeout),
		Subscription: m.subscription(g.protocol), Assignment: m.assignment,
	}
}

// Replay implements coord.Machine. It ignores records of unknown types, which belong to other kinds
// of groups.
func (m *Machine) Replay(r coord.Record) error {
	switch version := recordType(r); version {
	case -1:
		return fmt.Errorf("%w: key is too short (%d bytes)", errMalformed, len(r.Key))
	case keyOffsetCommitOld, keyOffsetCommit:
		return m.replayOffset(r)
	case kept.OffsetKeyType:
		return m.replayKept(r)
	case keyGroupMetadata:
		return m.replayGroup(r)
	case keyConsumerGroup, keyConsumerMember, keyConsumerTargetEpoch, keyConsumerTarget, keyConsumerCurrent, keyConsumerRegex:
		return m.replayHeartbeatGroup(consumerType, version, r)
	case keyShareGroup, keyShareMember, keyShareTargetEpoch, keyShareTarget, keyShareCurrent, keyShareInitialized:
		return m.replayHeartbeatGroup(shareType, version, r)
	case keyStreamsGroup, keyStreamsMember, keyStreamsTargetEpoch, keyStreamsTarget, keyStreamsCurrent, keyStreamsTopology:
		return m.replayHeartbeatGroup(streamsType, version, r)
	}
	return nil
}

// recordType returns the version of a record's key, or -1 if the key is too short.
func recordType(r coord.Record) int16 {
	if len(r.Key) < 2 {
		return -1
	}
	return int16(binary.BigEndian.Uint16(r.Key))
}

// checkValue rejects unknown versions, which kmsg would decode as the newest version that it knows.
func checkValue(value []byte) error {
	if len(value) < 2 {
		return fmt.Errorf("%w: value is too short (%d bytes)", errMalformed, len(value))
	}
	if version := int16(binary.BigEndian.Uint16(value)); version < 0 || version > valueNewest {
		return fmt.Errorf("%w: unsupported value version %d", errMalformed, version)
	}
	return nil
}

func (m *Machine) replayOffset(r coord.Record) error {
	at, value, err := m.readOffset(r)
	if err != nil {
		return err
	}
	if value != nil {
		m.setOffset(m.groupOrNew(at.group), at.topic, at.partition, *value)
		return nil
	}
	m.pending.dropAll(at)
	if g := m.groups[at.group]; g != nil {
		// As in Kafka, the group remains until it expires.
		m.dropOffset(g, at.topic, at.partition)
	}
	return nil
}

// readOffset decodes an offset commit record. The offset is nil for a tombstone.
func (m *Machine) readOffset(r coord.Record) (groupPartition, *offset, error) {
	key := kbin.Reader{Src: r.Key[2:]}
	at := groupPartition{key.String(), key.String(), key.Int32()}
	if err := coord.CheckKey(&key); err != nil {
		return groupPartition{}, nil, fmt.Errorf("%w: offset commit key: %w", errMalformed, err)
	}
	if r.Value == nil {
		return at, nil, nil
	}
	if err := checkValue(r.Value); err != nil {
		return at, nil, fmt.Errorf("offset commit: %w", err)
	}
	value := kmsg.OffsetCommitValue{LeaderEpoch: -1, ExpireTimestamp: -1}
	if err := value.ReadFrom(r.Value); err != nil {
		return at, nil, fmt.Errorf("%w: offset commit value: %w", errMalformed, err)
	}
	m.order++
	return at, &offset{
		topicID: value.TopicID, offset: value.Offset, leaderEpoch: value.LeaderEpoch, metadata: value.Metadata,
		committedMs: value.CommitTimestamp, expiresMs: value.ExpireTimestamp, order: m.order,
	}, nil
}

func (m *Machine) replayGroup(r coord.Record) error {
	names, err := keyNames(r.Key, 1)
	if err != nil {
		return err
	}
	if r.Value == nil {
		before := m.groups[names[0]]
		if before != nil && !before.isHeartbeatGroup() { // otherwise the group has changed its type
			before.reset()
			m.dropIfUnused(before)
		}
		return nil
	}
	if err := checkValue(r.Value); err != nil {
		return fmt.Errorf("group: %w", err)
	}
	value := kmsg.GroupMetadataValue{CurrentStateTimestamp: -1}
	if err := value.ReadFrom(r.Value); err != nil {
		return fmt.Errorf("%w: group metadata value: %w", errMalformed, err)
	}
	g := m.groupOrNew(names[0])
	g.reset()
	g.restore(&value)
	return nil
}

// reset makes g an empty classic group, but keeps its offsets and timers.
func (g *group) reset() {
	fresh := newGroup(g.id)
	fresh.offsets, fresh.sessions, fresh.revocations, fresh.initialDelayEnd, fresh.wakeAt = g.offsets, g.sessions, g.revocations, g.initialDelayEnd, g.wakeAt
	fresh.deadlines = g.deadlines
	*g = *fresh
}

// restore loads a stored generation into g.
func (g *group) restore(value *kmsg.GroupMetadataValue) {
	g.persisted = true
	g.protocolType, g.generation, g.protocol = value.ProtocolType, value.Generation, value.Protocol
	g.stateSinceMs = value.CurrentStateTimestamp
	for _, each := range value.Members {
		m := &member{
			id: each.MemberID, instance: each.InstanceID, client: Client{each.ClientID, each.ClientHost},
			rebalanceTimeout: duration(each.RebalanceTimeoutMillis), sessionTimeout: duration(each.SessionTimeoutMillis),
			assignment: each.Assignment, recorded: each.SessionTimeoutMillis > 0,
		}
		if each.RebalanceTimeoutMillis <= 0 {
			m.rebalanceTimeout = m.sessionTimeout // version 0 has no such field
		}
		if value.Protocol != nil {
			m.protocols = []protocol{{*value.Protocol, each.Subscription}}
		}
		g.add(m)
	}
	if len(g.members) > 0 {
		g.state = Stable
		if value.Leader != nil && g.member(*value.Leader) != nil {
			g.leader = *value.Leader
		}
	}
	g.readSubscriptions()
}
