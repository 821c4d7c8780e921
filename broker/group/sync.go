package group

import (
	"bytes"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/coord"
)

// Sync handles SyncGroup. The response is a *kmsg.SyncGroupResponse, which is sent once the
// leader's assignment is committed.
func (m *Machine) Sync(to coord.Caller, req *kmsg.SyncGroupRequest, now time.Time) coord.Effects {
	reject := func(err *kerr.Error) coord.Effects {
		return coord.Effects{Prompt: []coord.Reply{{To: to, Response: syncError(err)}}}
	}
	if req.Group == "" {
		return reject(kerr.InvalidGroupID)
	}
	g := m.groups[req.Group]
	if g != nil && g.consumer != nil {
		return m.syncConsumer(to, g, req, now)
	}
	if g == nil || g.isHeartbeatGroup() {
		return reject(kerr.UnknownMemberID)
	}
	each, err := g.validate(req.MemberID, req.InstanceID)
	switch {
	case err != nil:
		return reject(err)
	case req.Generation != g.generation:
		return reject(kerr.IllegalGeneration)
	case req.ProtocolType != nil && *req.ProtocolType != g.protocolType,
		req.Protocol != nil && (g.protocol == nil || *req.Protocol != *g.protocol):
		return reject(kerr.InconsistentGroupProtocol)
	case g.state == PreparingRebalance:
		return reject(kerr.RebalanceInProgress)
	case g.state == Empty:
		return reject(kerr.UnknownMemberID)
	}
	m.checkSyncAccepted(g, req)
	delete(g.unsynced, each.id)
	if len(g.unsynced) == 0 {
		g.syncDeadline = time.Time{}
	}
	if g.state == Stable {
		return m.reschedule(g, coord.Effects{Replies: []coord.Reply{{To: to, Response: g.syncResponse(each)}}}, now)
	}
	var e coord.Effects
	if each.syncing != nil {
		e.Prompt = append(e.Prompt, coord.Reply{To: each.syncing, Response: syncError(kerr.RebalanceInProgress)})
	}
	each.syncing = to
	if g.leader == each.id {
		m.assign(g, req.GroupAssignment, &e, now)
		m.checkAssigned(g, req.GroupAssignment)
	}
	return m.reschedule(g, e, now)
}

// assign stores the leader's assignment. Members that it omits get an empty assignment.
func (m *Machine) assign(g *group, assignments []kmsg.SyncGroupRequestGroupAssignment, e *coord.Effects, now time.Time) {
	byMember := make(map[string][]byte, len(assignments))
	for _, a := range assignments {
		byMember[a.MemberID] = a.MemberAssignment
	}
	wasPersisted, since, departed := g.persisted, g.stateSinceMs, g.departed
	g.transitionTo(Stable, now)
	g.persisted, g.departed, g.unrecorded = true, nil, 0
	for _, each := range g.members {
		each.assignment = bytes.Clone(byMember[each.id]) // the connection owns the request buffer
		if each.assignment == nil {
			each.assignment = []byte{}
		}
	}
	var waiting []coord.Caller
	for _, each := range g.members {
		if each.syncing != nil {
			waiting = append(waiting, each.syncing)
			e.Replies = append(e.Replies, coord.Reply{To: each.syncing, Response: g.syncResponse(each)})
			each.syncing = nil
			g.setExpiry(each, now.Add(each.sessionTimeout))
		}
	}
	e.Records, e.Applied = []coord.Record{g.persist()}, true
	prompt := e.Prompt
	e.Refused = func(err *kerr.Error, now time.Time) coord.Effects {
		// No member has received the assignment, so abandon this generation and rebalance again.
		g.persisted, g.stateSinceMs, g.departed = wasPersisted, since, append(departed, g.departed...)
		undone := coord.Effects{Prompt: prompt}
		for _, to := range waiting {
			undone.Prompt = append(undone.Prompt, coord.Reply{To: to, Response: syncError(err)})
		}
		m.resetAssignments(g, &undone, err, now)
		m.prepareRebalance(g, &undone, now, "storing the assignment failed: "+err.Message)
		return m.reschedule(g, undone, now)
	}
}

func (g *group) syncResponse(each *member) *kmsg.SyncGroupResponse {
	resp := kmsg.NewPtrSyncGroupResponse()
	resp.ProtocolType, resp.Protocol, resp.MemberAssignment = &g.protocolType, g.protocol, each.assignment
	return resp
}

func syncError(err *kerr.Error) *kmsg.SyncGroupResponse {
	resp := kmsg.NewPtrSyncGroupResponse()
	resp.ErrorCode, resp.MemberAssignment = err.Code, []byte{}
	return resp
}
