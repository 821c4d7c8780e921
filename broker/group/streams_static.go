package group

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/group/streams"
)

// Static members of streams groups
//
// A member with an instance ID that leaves with epochLeaveStatic stays in the group, and keeps its
// tasks until its session expires. The next member that joins with that instance ID replaces it,
// and inherits its target assignment without a rebalance.

// absent returns the state of a static member after it has left. It has stopped all of its tasks,
// so those that it had to revoke are free.
func (m *streamsMember) absent() *streamsMember {
	next := *m
	next.epoch, next.state, next.revoking = epochLeaveStatic, memberStable, streams.NoRoles()
	return &next
}

// successor returns the member that replaces m. It gets its tasks from the reconciliation and not
// from m, because it may run in another process, which may already have a copy of one of them.
func (m *streamsMember) successor(id string) *streamsMember {
	next := m.unassigned()
	next.id = id
	return next
}

func (s *streamsGroup) checkInstance(id, instance string) *requestError {
	return checkInstance(s.member(s.static[instance]), id, instance)
}

// claimInstance validates the request's instance ID, if it has one, and sets b.replaced.
func (b *streamsBeat) claimInstance() *requestError {
	if b.req.InstanceID == nil {
		return nil
	}
	id, instance := b.req.MemberID, *b.req.InstanceID
	switch owner := b.s.members[b.s.static[instance]]; {
	case b.req.MemberEpoch != epochJoin:
		return b.s.checkInstance(id, instance)
	case owner == nil, owner.id == id && owner.epoch != epochLeaveStatic:
		// The owner joins again if it was fenced or has lost a response.
	case owner.epoch != epochLeaveStatic:
		return unreleasedInstance(id, instance, owner.id)
	case owner.id != id && b.s.members[id] != nil:
		return requestErrorf(kerr.InvalidRequest, "Member %s is already in the group, and cannot take over instance id %s.", id, instance)
	default:
		b.replaced = owner
	}
	return nil
}

// storedID returns the ID under which the group has the member until the beat's records are applied.
func (b *streamsBeat) storedID() string {
	if b.replaced != nil {
		return b.replaced.id
	}
	return b.member.id
}

// removeReplaced removes the replaced member, and moves its target assignment to its successor.
func (b *streamsBeat) removeReplaced() {
	if b.replaced == nil {
		return
	}
	b.g.dropSession(b.replaced.id)
	b.records = streamsType.appendMemberTombstones(b.records, b.g.id, b.replaced.id)
	if target, has := b.s.target[b.replaced.id]; has {
		b.write(streamsTargetRecord(b.g.id, b.member.id, target))
	}
}
