package group

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/coord"
)

// Heartbeat extends a member's session and notifies it of a rebalance. The response is a
// *kmsg.HeartbeatResponse.
func (m *Machine) Heartbeat(to coord.Caller, req *kmsg.HeartbeatRequest, now time.Time) coord.Effects {
	resp := kmsg.NewPtrHeartbeatResponse()
	if err := m.heartbeat(req, now); err != nil {
		resp.ErrorCode = err.Code
	}
	m.checkHeartbeatResult(req, resp.ErrorCode, now)
	return coord.Effects{Prompt: []coord.Reply{{To: to, Response: resp}}}
}

func (m *Machine) heartbeat(req *kmsg.HeartbeatRequest, now time.Time) *kerr.Error {
	if req.Group == "" {
		return kerr.InvalidGroupID
	}
	g := m.groups[req.Group]
	if g != nil && g.consumer != nil {
		return m.heartbeatConsumer(g, req, now)
	}
	if g == nil || g.isHeartbeatGroup() {
		return kerr.UnknownMemberID
	}
	each, err := g.validate(req.MemberID, req.InstanceID)
	switch {
	case err != nil:
		return err
	case req.Generation != g.generation:
		return kerr.IllegalGeneration
	}
	g.extendClassicSession(each, now)
	if g.state == PreparingRebalance {
		return kerr.RebalanceInProgress
	}
	return nil
}

// extendClassicSession extends a member's session. The expiry only moves later, so the group's
// timer need not change. A member with a parked request may have no expiry; its session restarts
// when the response is sent.
func (g *group) extendClassicSession(each *member, now time.Time) {
	if !each.isNew && !each.expires.IsZero() {
		each.expires = now.Add(each.sessionTimeout)
	}
}

// Leave removes members. req must be version 3 or later. The response is a
// *kmsg.LeaveGroupResponse.
func (m *Machine) Leave(to coord.Caller, req *kmsg.LeaveGroupRequest, now time.Time) coord.Effects {
	postcondition := m.expectRemoved(req)
	e := m.leaveGroup(to, req, now)
	e.Postcondition = postcondition
	return e
}

func (m *Machine) leaveGroup(to coord.Caller, req *kmsg.LeaveGroupRequest, now time.Time) coord.Effects {
	resp := kmsg.NewPtrLeaveGroupResponse()
	// The response is sent only after the record of the members' removal is committed.
	e := coord.Effects{Replies: []coord.Reply{{To: to, Response: resp}}}
	if req.Group == "" {
		resp.ErrorCode = kerr.InvalidGroupID.Code
		return e
	}
	g := m.groups[req.Group]
	if g != nil && g.consumer != nil {
		return m.leaveConsumer(to, g, req, now)
	}
	if g != nil && g.isHeartbeatGroup() {
		g = nil // share and streams members do not use LeaveGroup
	}
	removed := false
	for _, leaving := range req.Members {
		memberResp := kmsg.NewLeaveGroupResponseMember()
		memberResp.MemberID, memberResp.InstanceID = leaving.MemberID, leaving.InstanceID
		if err := m.leave(g, leaving, &e); err != nil {
			memberResp.ErrorCode = err.Code
		} else {
			removed = true
		}
		resp.Members = append(resp.Members, memberResp)
	}
	if g == nil {
		return e
	}
	if removed {
		m.onMembersRemoved(g, &e, now)
	}
	return m.reschedule(g, e, now)
}

// leave removes one member. An administrator may identify a static member by its instance ID alone.
func (m *Machine) leave(g *group, leaving kmsg.LeaveGroupRequestMember, e *coord.Effects) *kerr.Error {
	if g == nil {
		return kerr.UnknownMemberID
	}
	id := leaving.MemberID
	if id == "" && leaving.InstanceID != nil {
		id = g.static[*leaving.InstanceID]
	}
	if _, pending := g.pendingIDs[id]; pending {
		delete(g.pendingIDs, id)
		return nil
	}
	each, err := g.validate(id, leaving.InstanceID)
	if err != nil {
		return err
	}
	m.removeMember(g, each, e, withClientReason(reasonLeft, leaving.Reason))
	return nil
}
