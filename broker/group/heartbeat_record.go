package group

import (
	"github.com/twmb/franz-go/pkg/kbin"

	"odradek/broker/coord"
)

// groupType describes a type of heartbeat group.
type groupType struct {
	// name is both the group type and the protocol type in ListGroups.
	name string
	// These are the types of the records that every heartbeat group has.
	member, group, target, targetEpoch, current int16
}

var (
	consumerType = &groupType{TypeConsumer, keyConsumerMember, keyConsumerGroup, keyConsumerTarget, keyConsumerTargetEpoch, keyConsumerCurrent}
	shareType    = &groupType{TypeShare, keyShareMember, keyShareGroup, keyShareTarget, keyShareTargetEpoch, keyShareCurrent}
	streamsType  = &groupType{TypeStreams, keyStreamsMember, keyStreamsGroup, keyStreamsTarget, keyStreamsTargetEpoch, keyStreamsCurrent}
)

func (t *groupType) targetEpochRecord(group string, epoch int32, atMs int64) coord.Record {
	v := appendTags(kbin.AppendInt32(value(), epoch), tag{tagAssignmentTime, kbin.AppendInt64(nil, atMs)})
	return coord.Record{Key: key(t.targetEpoch, group), Value: v}
}

// appendMemberTombstones appends the records that delete a member.
func (t *groupType) appendMemberTombstones(records []coord.Record, group, member string) []coord.Record {
	return append(records, tombstone(key(t.current, group, member)), tombstone(key(t.target, group, member)), tombstone(key(t.member, group, member)))
}

// replay is a record of a heartbeat group while it is replayed.
type replay struct {
	m    *Machine
	t    *groupType
	kind int16
	// id is the group ID. name is the member ID or the regular expression, if the key has one.
	id, name string
}

func (m *Machine) replayHeartbeatGroup(t *groupType, kind int16, record coord.Record) error {
	n := 2
	if kind == t.group || kind == t.targetEpoch || kind == keyShareInitialized || kind == keyStreamsTopology {
		n = 1
	}
	names, err := keyNames(record.Key, n)
	if err != nil {
		return err
	}
	r := replay{m: m, t: t, kind: kind, id: names[0]}
	if n == 2 {
		r.name = names[1]
	}
	if record.Value == nil {
		r.tombstone()
		return nil
	}
	f, err := readFields(record.Value)
	switch {
	case err != nil:
		return err
	case kind == t.targetEpoch:
		epoch, atMs := f.Int32(), f.taggedInt64(tagAssignmentTime)
		return r.apply(f, "target assignment epoch", func(g *group) {
			e := g.heartbeatGroup().epochs()
			e.assignmentEpoch, e.assignedMs = epoch, atMs
		})
	case t == consumerType:
		return r.consumer(f)
	case t == shareType:
		return r.share(f)
	}
	return r.streams(f)
}

// apply applies change to the record's group if f was decoded without error.
func (r *replay) apply(f *fields, what string, change func(*group)) error {
	if err := f.done(what); err != nil {
		return err
	}
	change(r.group())
	return nil
}

// group returns the record's group. It creates the group or changes its type if necessary, because
// a group's records may appear in any order after compaction.
func (r *replay) group() *group {
	g := r.m.groupOrNew(r.id)
	if g.is(r.t) {
		return g
	}
	g.reset() // an empty classic group may have pending member IDs, which would never expire
	switch r.t {
	case consumerType:
		g.consumer = newConsumerGroup()
	case shareType:
		g.share = newShareGroup()
	case streamsType:
		g.streams = newStreamsGroup()
	}
	return g
}

func (r *replay) tombstone() {
	g := r.m.groups[r.id]
	if !g.is(r.t) {
		return
	}
	switch h := g.heartbeatGroup(); r.kind {
	case r.t.group:
		g.reset()
		r.m.dropIfUnused(g)
	case r.t.targetEpoch:
		h.epochs().assignmentEpoch, h.epochs().assignedMs = 0, 0
	case r.t.target:
		h.removeTarget(r.name)
	case r.t.member:
		h.remove(r.name)
	case r.t.current:
		// This tombstone is written together with the tombstone of the member record. If that one
		// was replayed first, the member is already gone.
		if h.member(r.name) != nil {
			h.clearAssignment(r.name)
		}
	case keyConsumerRegex:
		g.consumer.removeRegex(r.name)
	case keyShareInitialized:
		clear(g.share.initialized)
	case keyStreamsTopology:
		g.streams.setTopology(nil)
	}
}

// copyOrNew returns a member that the caller may modify: a copy of the existing one, or a new one.
func copyOrNew[M any](members map[string]*M, id string, newMember func(id string) *M) *M {
	if before := members[id]; before != nil {
		return new(*before)
	}
	return newMember(id)
}
