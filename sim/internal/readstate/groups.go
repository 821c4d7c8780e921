package readstate

import (
	"cmp"
	"encoding/binary"
	"errors"
	"maps"
	"slices"
	"uuid"

	"odradek/sim/simstate"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The record types in __consumer_offsets for committed offsets and for classic group metadata.
// heartbeatRecords lists those of the other group types.
const (
	keyOffsetOld = 0
	keyOffset    = 1
	keyClassic   = 2
)

// groupLog is the result of replaying a partition of __consumer_offsets.
type groupLog struct {
	topics  map[uuid.UUID]string
	groups  map[groupKey]*storedGroup
	offsets map[offsetKey]commit
	pending map[int64]map[offsetKey]commit // by producer ID
}

// groupKey includes the type, because a group that changes its type briefly has records of both.
type groupKey struct{ id, kind string }

type storedGroup struct {
	epoch   int32
	members map[string]*simstate.Member
}

type offsetKey struct {
	group string
	simstate.TopicPartition
}

// commit is a committed offset, and the position of its record in the log.
type commit struct{ offset, position int64 }

// readGroups returns the groups in a partition of __consumer_offsets. If a record is invalid, it
// returns the error together with the groups as of the preceding record.
func readGroups(log *partitionLog, topics map[uuid.UUID]string) ([]simstate.Group, error) {
	l := groupLog{topics, map[groupKey]*storedGroup{}, map[offsetKey]commit{}, map[int64]map[offsetKey]commit{}}
	err := log.eachRecord(func(batch *kmsg.RecordBatch, record kmsg.Record) error {
		if batch.Attributes&control != 0 {
			const commitMarker = 1
			l.endTransaction(batch.ProducerID, len(record.Key) >= 4 && binary.BigEndian.Uint16(record.Key[2:]) == commitMarker)
			return nil
		}
		switch key := (kbin.Reader{Src: record.Key}); key.Int16() {
		case keyOffsetOld, keyOffset:
			return l.replayOffset(batch, record)
		case keyClassic:
			return l.replayClassic(key.String(), record.Value)
		}
		return l.replayHeartbeatGroup(record)
	})
	return l.list(), err
}

func (l *groupLog) replayOffset(batch *kmsg.RecordBatch, record kmsg.Record) error {
	var key kmsg.OffsetCommitKey
	if err := key.ReadFrom(record.Key); err != nil {
		return err
	}
	at := offsetKey{key.Group, simstate.TopicPartition{Topic: key.Topic, Index: key.Partition}}
	if record.Value == nil {
		delete(l.offsets, at)
		for _, pending := range l.pending {
			delete(pending, at)
		}
		return nil
	}
	var value kmsg.OffsetCommitValue
	if err := value.ReadFrom(record.Value); err != nil {
		return err
	}
	offsets := l.offsets
	if batch.Attributes&transactional != 0 {
		if l.pending[batch.ProducerID] == nil {
			l.pending[batch.ProducerID] = map[offsetKey]commit{}
		}
		offsets = l.pending[batch.ProducerID]
	}
	offsets[at] = commit{value.Offset, batch.FirstOffset + int64(record.OffsetDelta)}
	return nil
}

// endTransaction applies a transaction marker to a producer's pending offsets. A pending offset
// does not replace a committed offset whose record is later in the log.
func (l *groupLog) endTransaction(producer int64, committed bool) {
	for at, c := range l.pending[producer] {
		if committed && c.position >= l.offsets[at].position {
			l.offsets[at] = c
		}
	}
	delete(l.pending, producer)
}

func (l *groupLog) replayClassic(id string, content []byte) error {
	key := groupKey{id, "classic"}
	if content == nil {
		delete(l.groups, key)
		return nil
	}
	var value kmsg.GroupMetadataValue
	if err := value.ReadFrom(content); err != nil {
		return err
	}
	g := &storedGroup{value.Generation, map[string]*simstate.Member{}}
	for _, stored := range value.Members {
		if stored.SessionTimeoutMillis == 0 { // a session timeout of 0 marks a member that has left
			continue
		}
		m := &simstate.Member{ID: stored.MemberID, ClientID: stored.ClientID, Host: stored.ClientHost, Assignment: []string{}}
		var assignment kmsg.ConsumerMemberAssignment
		if value.ProtocolType == "consumer" && assignment.ReadFrom(stored.Assignment) == nil {
			for _, topic := range assignment.Topics {
				for _, index := range topic.Partitions {
					m.Assignment = append(m.Assignment, simstate.TopicPartition{Topic: topic.Topic, Index: index}.Name())
				}
			}
		} else if len(stored.Assignment) > 0 {
			m.Assignment = []string{"unknown format"}
		}
		g.members[m.ID] = m
	}
	l.groups[key] = g
	return nil
}

// heartbeatRecords lists the relevant record types of consumer, share and streams groups. kmsg has
// no schemas for them.
var heartbeatRecords = []struct {
	kind                      string
	epoch, member, assignment int16
}{{"consumer", 3, 5, 8}, {"share", 11, 10, 14}, {"streams", 17, 19, 22}}

func (l *groupLog) replayHeartbeatGroup(record kmsg.Record) error {
	key, value := kbin.Reader{Src: record.Key}, kbin.Reader{Src: record.Value}
	recordType := key.Int16()
	for _, types := range heartbeatRecords {
		if recordType != types.epoch && recordType != types.member && recordType != types.assignment {
			continue
		}
		group, member := groupKey{key.String(), types.kind}, ""
		if recordType != types.epoch {
			member = key.String()
		}
		if record.Value == nil {
			if g := l.groups[group]; recordType == types.epoch {
				delete(l.groups, group)
			} else if g != nil && recordType == types.member {
				delete(g.members, member)
			}
			return key.Complete()
		}
		if value.Int16() != 0 {
			return errors.New("unsupported version of a group record")
		}
		if l.groups[group] == nil { // after compaction, a group's records can be in any order
			l.groups[group] = &storedGroup{members: map[string]*simstate.Member{}}
		}
		g := l.groups[group]
		if recordType == types.epoch {
			g.epoch = value.Int32()
			break
		}
		if g.members[member] == nil {
			g.members[member] = &simstate.Member{ID: member, Assignment: []string{}}
		}
		l.decodeMember(g.members[member], &value, types.kind, recordType == types.assignment)
	}
	return errors.Join(key.Complete(), value.Complete())
}

// decodeMember decodes the leading fields of a member's metadata record or, if isAssignment is set,
// of its current assignment record into m.
func (l *groupLog) decodeMember(m *simstate.Member, value *kbin.Reader, kind string, isAssignment bool) {
	if !isAssignment {
		if kind != "share" {
			value.CompactNullableString() // instance ID
		}
		value.CompactNullableString() // rack
		m.ClientID, m.Host = value.CompactString(), value.CompactString()
		return
	}
	value.Span(4 + 4 + 1) // epoch, previous epoch and state
	m.Assignment = l.decodeAssignment(value, kind)
	switch kind {
	case "streams":
		l.decodeAssignment(value, kind) // standby tasks
		l.decodeAssignment(value, kind) // warm-up tasks
		fallthrough
	case "consumer":
		m.Revoking = l.decodeAssignment(value, kind)
	}
}

// decodeAssignment decodes partitions by topic ID, or tasks by subtopology.
func (l *groupLog) decodeAssignment(value *kbin.Reader, kind string) []string {
	names := []string{}
	for n := value.CompactArrayLen(); n > 0 && value.Ok(); n-- {
		var topic string
		if kind == "streams" {
			topic = "task " + value.CompactString()
		} else {
			id := uuid.UUID(value.Uuid())
			topic = cmp.Or(l.topics[id], id.String())
		}
		for n := value.CompactArrayLen(); n > 0 && value.Ok(); n-- {
			names = append(names, simstate.TopicPartition{Topic: topic, Index: value.Int32()}.Name())
		}
		for tags := value.Uvarint(); tags > 0 && value.Ok(); tags-- {
			value.Uvarint()
			value.Span(int(value.Uvarint()))
		}
	}
	return names
}

// list returns the groups, sorted by ID. A group that only has committed offsets is listed as an
// empty classic group, as in Kafka.
func (l *groupLog) list() []simstate.Group {
	byID := map[string]*simstate.Group{}
	group := func(id string) *simstate.Group {
		if byID[id] == nil {
			byID[id] = &simstate.Group{ID: id, Type: "classic", Members: []simstate.Member{}, Offsets: []simstate.Offset{}}
		}
		return byID[id]
	}
	byName := func(a, b groupKey) int { return cmp.Or(cmp.Compare(a.id, b.id), cmp.Compare(a.kind, b.kind)) }
	for _, key := range slices.SortedFunc(maps.Keys(l.groups), byName) {
		g, stored := group(key.id), l.groups[key]
		g.Type, g.Epoch, g.Members = key.kind, stored.epoch, []simstate.Member{}
		for _, id := range slices.Sorted(maps.Keys(stored.members)) {
			g.Members = append(g.Members, *stored.members[id])
		}
	}
	add := func(offsets map[offsetKey]commit, producer *int64) {
		for at, c := range offsets {
			g := group(at.group)
			g.Offsets = append(g.Offsets, simstate.Offset{TopicPartition: at.TopicPartition, Offset: c.offset, PendingProducer: producer})
		}
	}
	add(l.offsets, nil)
	for _, producer := range slices.Sorted(maps.Keys(l.pending)) {
		add(l.pending[producer], &producer)
	}
	var groups []simstate.Group
	for _, id := range slices.Sorted(maps.Keys(byID)) {
		slices.SortStableFunc(byID[id].Offsets, func(a, b simstate.Offset) int {
			return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Index, b.Index))
		})
		groups = append(groups, *byID[id])
	}
	return groups
}
