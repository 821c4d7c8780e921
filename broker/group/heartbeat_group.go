package group

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"odradek/broker/coord"
)

// Heartbeat groups
//
// Consumer, share and streams groups have the same member life cycle, which consumer.go explains.
// This file holds the state that they have in common. The other common parts are the steps of a
// heartbeat (heartbeat_steps.go), sessions and the removal of members (heartbeat_sessions.go), and
// records (heartbeat_record.go).
//
// The protocols differ in which groups a first member may replace, what bumps the group epoch, and
// how assignments are computed and reconciled. Each has its own code for those.

// heartbeatGroup is a group whose members send only heartbeats: a consumer group (KIP-848), a share
// group (KIP-932) or a streams group (KIP-1071).
type heartbeatGroup interface {
	groupType() *groupType
	state() State
	epochs() *groupEpochs
	// size returns the number of members.
	size() int
	// member returns the member with an ID, or nil.
	member(id string) *baseMember
	// memberIDs returns the sorted IDs of the members.
	memberIDs() []string
	// remove removes a member, if it exists.
	remove(id string)
	// removeTarget removes a member's target assignment, if it has one.
	removeTarget(id string)
	// clearAssignment resets the epochs and the current assignment of an existing member.
	clearAssignment(id string)
	// tombstones returns the records that delete the group, except for its offsets.
	tombstones(id string) []coord.Record
	// invalidateTopics makes the next heartbeat look up the group's topics, even if none has
	// changed.
	invalidateTopics()
	checkMembers() error
	checkIndexes() error
}

// baseMember holds the fields that the members of all heartbeat groups have.
type baseMember struct {
	id     string
	rack   *string
	client Client
	// epoch is the epoch of the member's current assignment. previous is the member's prior epoch,
	// which it may still send if the response with the new epoch was lost.
	epoch, previous int32
	// A member of a share group never revokes anything, so it is always stable and has no rebalance
	// timeout.
	state            memberState
	rebalanceTimeout time.Duration
}

func (m *baseMember) base() *baseMember { return m }

// anyMember is a pointer to a member of a heartbeat group.
type anyMember interface{ base() *baseMember }

// groupEpochs holds the epochs of a heartbeat group.
type groupEpochs struct {
	// epoch is the group epoch. It increases whenever a member, a subscription or a topic changes.
	// hash is the hash of the group's topics at that epoch.
	epoch int32
	// assignmentEpoch is the group epoch for which the target assignment was computed, at time
	// assignedMs.
	assignmentEpoch  int32
	hash, assignedMs int64
}

func (e *groupEpochs) epochs() *groupEpochs { return e }

// baseGroup holds the fields that all heartbeat groups have. They are derived from the group's
// records, and change only when a record is replayed. A is the type of an assignment.
type baseGroup[M anyMember, A any] struct {
	groupEpochs
	members map[string]M
	target  map[string]A // the target assignment of each member
}

func newBaseGroup[M anyMember, A any]() baseGroup[M, A] {
	return baseGroup[M, A]{groupEpochs{epoch: firstEpoch}, map[string]M{}, map[string]A{}}
}

func (b *baseGroup[M, A]) size() int              { return len(b.members) }
func (b *baseGroup[M, A]) memberIDs() []string    { return sortedKeys(b.members) }
func (b *baseGroup[M, A]) removeTarget(id string) { delete(b.target, id) }

func (b *baseGroup[M, A]) member(id string) *baseMember {
	if m, ok := b.members[id]; ok {
		return m.base()
	}
	return nil
}

// state returns the group's state, using Kafka's names.
func (b *baseGroup[M, A]) state() State {
	switch {
	case len(b.members) == 0:
		return Empty
	case b.epoch > b.assignmentEpoch:
		return Assigning
	}
	for _, each := range b.members {
		if m := each.base(); m.state != memberStable || m.epoch != b.assignmentEpoch {
			return Reconciling
		}
	}
	return Stable
}

// sortedMembers returns the members ordered by ID.
func sortedMembers[M anyMember](members map[string]M) []M {
	return slices.SortedFunc(maps.Values(members), func(a, b M) int { return cmp.Compare(a.base().id, b.base().id) })
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }

// heartbeatGroup returns the protocol-specific state of g, or nil for a classic group.
func (g *group) heartbeatGroup() heartbeatGroup {
	switch {
	case g.consumer != nil:
		return g.consumer
	case g.share != nil:
		return g.share
	case g.streams != nil:
		return g.streams
	}
	return nil
}

// isHeartbeatGroup reports whether g is a consumer, share or streams group.
func (g *group) isHeartbeatGroup() bool { return g.heartbeatGroup() != nil }

// is reports whether g is a heartbeat group of type t. g may be nil.
func (g *group) is(t *groupType) bool {
	return g != nil && g.isHeartbeatGroup() && g.heartbeatGroup().groupType() == t
}

// empty reports whether the group has no members.
func (g *group) empty() bool {
	if h := g.heartbeatGroup(); h != nil {
		return h.size() == 0
	}
	return g.state == Empty
}

// listing returns the group's type, protocol type and state for ListGroups.
func (g *group) listing() (kind, protocol string, state State) {
	if h := g.heartbeatGroup(); h != nil {
		return h.groupType().name, h.groupType().name, h.state()
	}
	return TypeClassic, g.protocolType, g.state
}

// tombstones returns the records that delete the group, except for its offsets.
func (g *group) tombstones() []coord.Record {
	if h := g.heartbeatGroup(); h != nil {
		return h.tombstones(g.id)
	}
	return []coord.Record{groupTombstone(g.id)}
}
