package group

import (
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/aging"
	"odradek/broker/coord"
	"odradek/broker/env/sometimes"
)

// The classic group protocol
//
// The members of a classic group agree on an assignment in a rebalance, which produces a new
// generation. The coordinator only relays subscriptions and assignments. A rebalance has two
// phases:
//
//  1. Join (this file and rebalance.go). Every member sends JoinGroup. The coordinator parks the
//     requests until all members have joined or the rebalance timeout expires. It then bumps the
//     generation, selects a protocol and a leader, and sends all subscriptions to the leader.
//  2. Sync (sync.go). Every member sends SyncGroup, and the leader's request contains the
//     assignment. The coordinator stores it and then sends each member its part.
//
// Heartbeats keep a member's session alive and notify it of the next rebalance (heartbeat.go).
//
//	Empty               ──a member joins────────────────────▶ PreparingRebalance
//	PreparingRebalance  ──all have joined, or timeout───────▶ CompletingRebalance
//	PreparingRebalance  ──no member is left─────────────────▶ Empty
//	CompletingRebalance ──the leader's SyncGroup────────────▶ Stable
//	CompletingRebalance ──a member joins, leaves or expires─▶ PreparingRebalance
//	Stable              ──a member joins, leaves or expires─▶ PreparingRebalance
//
// A dynamic member first gets an ID and then joins with it (KIP-394). A static member (KIP-345) can
// restart without a rebalance: its instance ID takes over the assignment, and its old member ID is
// fenced.
//
// Invariants:
//
//   - No member receives an assignment before its record is committed.
//   - SyncGroup, Heartbeat and OffsetCommit requests of a member must carry the current generation.
//   - An instance ID belongs to at most one member.
//
// The group's record is written when the leader's assignment arrives, when a static member is
// replaced without a rebalance, and when members leave (see recordDepartures). Changes are applied
// in memory before the append. Pending joins are not stored: after a failover, members find an
// older generation, or none, and join again.

// The JoinGroup versions that change the response.
const (
	versionMemberIDRequired = 4 // a dynamic member gets its ID before it joins (KIP-394)
	versionSkipAssignment   = 9 // a replaced static leader can skip the assignment (KIP-814)
)

// joinRequest is a JoinGroup request with its context.
type joinRequest struct {
	*kmsg.JoinGroupRequest
	to     coord.Caller
	client Client
	now    time.Time
}

// Join handles JoinGroup. The response is a *kmsg.JoinGroupResponse, which is sent when the join
// phase completes.
func (m *Machine) Join(to coord.Caller, client Client, req *kmsg.JoinGroupRequest, now time.Time) coord.Effects {
	r := &joinRequest{req, to, client, now}
	session := duration(req.SessionTimeoutMillis)
	switch {
	case req.Group == "":
		return r.reject(req.MemberID, kerr.InvalidGroupID)
	case session < m.cfg.SessionTimeoutMin || session > m.cfg.SessionTimeoutMax:
		return r.reject(req.MemberID, kerr.InvalidSessionTimeout)
	case req.MemberID != "" && m.groups[req.Group] == nil:
		return r.reject(req.MemberID, kerr.UnknownMemberID)
	}
	g := m.groupOrNew(req.Group)
	if g.isHeartbeatGroup() {
		return m.joinHeartbeatGroup(g, r)
	}
	var e coord.Effects
	switch {
	case !m.hasCapacity(g, req.MemberID):
		if existing := g.member(req.MemberID); existing != nil {
			m.removeMember(g, existing, &e, "the group has reached group.max.size")
		}
		e.Add(r.reject("", kerr.GroupMaxSizeReached))
	case !g.supportsProtocols(req.ProtocolType, req.Protocols):
		e = r.reject(req.MemberID, kerr.InconsistentGroupProtocol)
	case req.MemberID == "" && req.InstanceID != nil:
		e = m.joinStatic(g, r)
	case req.MemberID == "":
		e = m.joinDynamic(g, r)
	default:
		e = m.rejoin(g, r)
	}
	return m.reschedule(g, e, now)
}

// joinHeartbeatGroup handles JoinGroup for a heartbeat group. An empty consumer or streams group
// becomes a classic group.
func (m *Machine) joinHeartbeatGroup(g *group, r *joinRequest) coord.Effects {
	if g.consumer != nil && !g.empty() {
		return m.joinConsumer(g, r)
	}
	if !g.empty() || g.share != nil || !g.supportsProtocols(r.ProtocolType, r.Protocols) {
		return r.reject(r.MemberID, kerr.InconsistentGroupProtocol)
	}
	tombstones := g.tombstones()
	g.reset()
	e := m.Join(r.to, r.client, r.JoinGroupRequest, r.now)
	if len(e.Records) > 0 {
		return e
	}
	// If the tombstones cannot be appended, the record of the first generation still converts the
	// group to a classic one.
	replies := e
	e.Records, e.Applied = tombstones, true
	e.Refused = func(*kerr.Error, time.Time) coord.Effects { return replies }
	return e
}

// hasCapacity reports whether the group can accept a joining member without exceeding
// group.max.size. During the join phase, only members that have already joined count towards the
// limit.
func (m *Machine) hasCapacity(g *group, memberID string) bool {
	existing := g.member(memberID)
	switch g.state {
	case PreparingRebalance:
		return existing != nil && existing.joining != nil || len(g.members) < m.cfg.SizeMax || g.joining() < m.cfg.SizeMax
	case CompletingRebalance, Stable:
		return existing != nil || len(g.members) < m.cfg.SizeMax
	}
	return true
}

// newMemberID returns a unique ID that starts with as much of prefix as fits in a string of the
// protocol.
func (m *Machine) newMemberID(prefix string) string {
	suffix := "-" + m.cfg.NewID()
	return prefix[:min(len(prefix), math.MaxInt16-len(suffix))] + suffix
}

func (m *Machine) joinDynamic(g *group, r *joinRequest) coord.Effects {
	id := m.newMemberID(r.client.ID)
	if r.Version < versionMemberIDRequired {
		return m.addMember(g, r, id)
	}
	g.pendingIDs[id] = r.now.Add(duration(r.SessionTimeoutMillis))
	g.noteExpiry(g.pendingIDs[id])
	return r.reject(id, kerr.MemberIDRequired)
}

func (m *Machine) joinStatic(g *group, r *joinRequest) coord.Effects {
	id := m.newMemberID(*r.InstanceID)
	if before := g.member(g.static[*r.InstanceID]); before != nil {
		return m.replaceStatic(g, r, before, id)
	}
	return m.addMember(g, r, id)
}

// rejoin handles JoinGroup from a client that has a member ID.
func (m *Machine) rejoin(g *group, r *joinRequest) coord.Effects {
	if _, pending := g.pendingIDs[r.MemberID]; pending {
		if r.InstanceID != nil {
			return r.reject(r.MemberID, kerr.UnknownServerError) // only dynamic members get pending IDs
		}
		return m.addMember(g, r, r.MemberID)
	}
	existing, err := g.validate(r.MemberID, r.InstanceID)
	if err != nil {
		return r.reject(r.MemberID, err)
	}
	same := existing.matches(r.Protocols)
	switch {
	case g.state == CompletingRebalance && same, g.state == Stable && same && g.leader != existing.id:
		// The member missed the response and nothing has changed, so no rebalance is needed. The
		// leader gets the subscriptions again if it still has to compute the assignment.
		return coord.Effects{Prompt: []coord.Reply{{To: r.to, Response: g.joinResponse(existing, g.state == CompletingRebalance)}}}
	}
	// The member's protocols have changed, or the leader wants a new assignment.
	var e coord.Effects
	m.updateMember(g, existing, r, &e)
	m.rebalance(g, &e, r.now, withClientReason("member "+existing.id+" rejoined", r.Reason))
	return e
}

// addMember adds a member with the given ID.
func (m *Machine) addMember(g *group, r *joinRequest, id string) coord.Effects {
	added := &member{id: id, instance: r.InstanceID, isNew: true, expires: r.now.Add(aging.NewMemberTimeout.Value())}
	var e coord.Effects
	m.updateMember(g, added, r, &e)
	if len(g.members) == 0 {
		g.protocolType = r.ProtocolType
	}
	g.add(added)
	if g.initial && g.generation == 0 {
		g.newMemberAdded = true
	}
	m.rebalance(g, &e, r.now, withClientReason("member "+id+" joined", r.Reason))
	return e
}

// updateMember applies a member's metadata from the request, and parks the request until the join
// phase completes.
func (m *Machine) updateMember(g *group, each *member, r *joinRequest, e *coord.Effects) {
	if each.joining != nil {
		// The member sent a second request, which supersedes the first.
		e.Prompt = append(e.Prompt, coord.Reply{To: each.joining, Response: joinError(each.id, kerr.RebalanceInProgress)})
	}
	each.client, each.joining = r.client, r.to
	each.sessionTimeout, each.rebalanceTimeout = duration(r.SessionTimeoutMillis), duration(r.RebalanceTimeoutMillis)
	if r.Version < 1 || r.RebalanceTimeoutMillis < 0 {
		each.rebalanceTimeout = each.sessionTimeout
	}
	g.setProtocols(each, r.offered())
}

// replaceStatic replaces a static member with its new incarnation and fences the old member ID. A
// stable group needs no rebalance unless the selected protocol changes.
func (m *Machine) replaceStatic(g *group, r *joinRequest, before *member, id string) coord.Effects {
	var e coord.Effects
	sometimes.Reached(sometimes.StaticMemberReplaced)
	old, oldLeader := *before, g.leader
	m.fence(before, &e)
	g.rename(before, id)
	m.updateMember(g, before, r, &e)
	g.setExpiry(before, r.now.Add(before.sessionTimeout))
	switch {
	case g.state == Stable && g.protocol != nil && g.selectProtocol() == *g.protocol:
		before.joining = nil
		e.Records, e.Applied = []coord.Record{g.persist()}, true
		e.Replies = append(e.Replies, coord.Reply{To: r.to, Response: g.staticRejoinResponse(before, r.Version, oldLeader)})
		e.Refused = func(err *kerr.Error, now time.Time) coord.Effects {
			g.rename(before, old.id)
			g.setProtocols(before, old.protocols)
			*before = old
			before.joining, before.syncing = nil, nil
			g.setExpiry(before, now.Add(old.sessionTimeout))
			undone := coord.Effects{Prompt: e.Prompt}
			undone.Add(r.reject("", err))
			return m.reschedule(g, undone, now)
		}
	case g.state == PreparingRebalance:
		m.maybeCompleteJoin(g, &e, r.now)
	default:
		m.prepareRebalance(g, &e, r.now, "static member "+id+" restarted")
	}
	return e
}

// fence fails the parked requests of a member whose ID has been replaced.
func (m *Machine) fence(each *member, e *coord.Effects) {
	if each.joining != nil {
		e.Prompt = append(e.Prompt, coord.Reply{To: each.joining, Response: joinError(each.id, kerr.FencedInstanceID)})
	}
	if each.syncing != nil {
		e.Prompt = append(e.Prompt, coord.Reply{To: each.syncing, Response: syncError(kerr.FencedInstanceID)})
	}
	each.joining, each.syncing = nil, nil
}

// rename gives a static member a new ID.
func (g *group) rename(each *member, id string) {
	if g.leader == each.id {
		g.leader = id
	}
	if g.unsynced[each.id] {
		delete(g.unsynced, each.id)
		g.unsynced[id] = true
	}
	delete(g.byID, each.id)
	each.id, g.byID[id] = id, each
	g.static[*each.instance] = id
}

// joinResponse returns the JoinGroup response for a member. The leader also gets the list of
// members if it has to compute the assignment.
func (g *group) joinResponse(to *member, withMembers bool) *kmsg.JoinGroupResponse {
	resp := kmsg.NewPtrJoinGroupResponse()
	resp.Generation, resp.ProtocolType, resp.Protocol = g.generation, &g.protocolType, g.protocol
	resp.LeaderID, resp.MemberID = g.leader, to.id
	resp.Members = []kmsg.JoinGroupResponseMember{}
	if withMembers && g.leader == to.id {
		for _, each := range g.members {
			one := kmsg.NewJoinGroupResponseMember()
			one.MemberID, one.InstanceID, one.ProtocolMetadata = each.id, each.instance, each.subscription(g.protocol)
			resp.Members = append(resp.Members, one)
		}
	}
	return resp
}

// staticRejoinResponse returns the response for a static member that rejoins without a rebalance.
// If the member is the leader, it must not compute an assignment. A client that is too old for
// SkipAssignment is therefore sent the previous leader ID, so that it does not see itself as the
// leader.
func (g *group) staticRejoinResponse(to *member, version int16, oldLeader string) *kmsg.JoinGroupResponse {
	resp := g.joinResponse(to, version >= versionSkipAssignment)
	if version >= versionSkipAssignment {
		resp.SkipAssignment = g.leader == to.id
	} else {
		resp.LeaderID = oldLeader
	}
	return resp
}

// reject responds to a JoinGroup request immediately with an error.
func (r *joinRequest) reject(memberID string, err *kerr.Error) coord.Effects {
	return coord.Effects{Prompt: []coord.Reply{{To: r.to, Response: joinError(memberID, err)}}}
}

func joinError(memberID string, err *kerr.Error) *kmsg.JoinGroupResponse {
	resp := kmsg.NewPtrJoinGroupResponse()
	resp.ErrorCode, resp.MemberID, resp.Generation = err.Code, memberID, -1
	resp.Members = []kmsg.JoinGroupResponseMember{}
	return resp
}
