package group

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/coord"
)

// revocation holds the deadline by which a member must revoke its partitions or tasks, and the
// member's epoch when the deadline was set.
type revocation struct {
	deadline time.Time
	epoch    int32
}

func (g *group) extendSession(id string, expires time.Time) {
	if g.sessions == nil {
		g.sessions = map[string]time.Time{}
	}
	g.sessions[id] = expires
	g.updateDeadline(id)
}

// startRevocation gives a member one rebalance timeout from now to confirm a revocation.
func (g *group) startRevocation(each *baseMember, now time.Time) {
	if g.revocations == nil {
		g.revocations = map[string]revocation{}
	}
	g.revocations[each.id] = revocation{now.Add(each.rebalanceTimeout), each.epoch}
	g.updateDeadline(each.id)
}

func (g *group) endRevocation(id string) {
	if _, pending := g.revocations[id]; pending {
		delete(g.revocations, id)
		g.updateDeadline(id)
	}
}

// updateRevocation starts or cancels a member's revocation deadline after a heartbeat.
func (g *group) updateRevocation(each *baseMember, now time.Time) {
	pending, revoking := g.revocations[each.id]
	switch {
	case each.state != memberUnrevoked:
		g.endRevocation(each.id)
	case !revoking || pending.epoch != each.epoch:
		g.startRevocation(each, now)
	}
}

func (g *group) dropSession(id string) {
	delete(g.sessions, id)
	delete(g.revocations, id)
	g.deadlines.Delete(id)
}

// updateDeadline sets a member's entry in g.deadlines to the earlier of its session expiry and its
// revocation deadline. It must be called after either has changed.
func (g *group) updateDeadline(id string) {
	if first := earlier(g.sessions[id], g.revocations[id].deadline); first.IsZero() {
		g.deadlines.Delete(id)
	} else {
		g.deadlines.Set(id, first)
	}
}

// syncSessions starts a session for each member that has none, and drops the sessions of
// non-members. It is called after loading and after a failed append.
func (m *Machine) syncSessions(g *group, now time.Time) {
	h := g.heartbeatGroup()
	for id := range g.sessions {
		if h == nil || h.member(id) == nil {
			g.dropSession(id)
		}
	}
	if h == nil {
		return
	}
	for _, id := range h.memberIDs() {
		if _, known := g.sessions[id]; !known {
			g.extendSession(id, now.Add(m.sessionTimeout(g, id)))
		}
		if _, known := g.revocations[id]; !known && h.member(id).state == memberUnrevoked {
			g.startRevocation(h.member(id), now)
		}
	}
}

// sessionTimeout returns the session timeout of a member of a heartbeat group.
func (m *Machine) sessionTimeout(g *group, id string) time.Duration {
	switch {
	case g.share != nil:
		return m.cfg.Share.Times(g.id).SessionTimeout
	case g.streams != nil:
		return m.cfg.Streams.Times(g.id).SessionTimeout
	}
	return m.consumerSessionTimeout(g, g.consumer.members[id])
}

// tickHeartbeatGroup removes the members whose session has expired or that did not confirm a
// revocation in time. A classic member of a consumer group is removed at any missed deadline.
func (m *Machine) tickHeartbeatGroup(g *group, now time.Time) (e coord.Effects) {
	var removed []string
	for _, id := range g.deadlines.Due(now) {
		switch each := g.heartbeatGroup().member(id); {
		case each == nil:
			g.dropSession(id)
		case !g.sessions[id].After(now), each.state == memberUnrevoked && each.epoch == g.revocations[id].epoch,
			g.consumer != nil && g.consumer.members[id].classic != nil:
			removed = append(removed, id)
			reason := reasonExpired
			if g.sessions[id].After(now) {
				reason = "it did not complete a rebalance within its timeout"
			}
			m.reportRemoval(g, id, each.client, reason)
		default:
			g.endRevocation(id)
		}
	}
	if len(removed) > 0 {
		e.Refused = m.undo(g, nil, nil)
		m.removeMembers(g, &e, now, removed...)
	}
	return e
}

// rejecter builds the error response of one protocol's heartbeat request.
type rejecter func(coord.Caller, *requestError) coord.Effects

// leaveHeartbeatGroup removes a member at its own request, and sends it resp.
func (m *Machine) leaveHeartbeatGroup(to coord.Caller, g *group, id string, resp any, reject rejecter, now time.Time) coord.Effects {
	if g.heartbeatGroup().member(id) == nil {
		return reject(to, unknownMember(id, g.id))
	}
	e := coord.Effects{Replies: []coord.Reply{{To: to, Response: resp}}, Refused: m.undo(g, to, reject)}
	m.reportRemoval(g, id, g.heartbeatGroup().member(id).client, reasonLeft)
	m.removeMembers(g, &e, now, id)
	return m.reschedule(g, e, now)
}

// removeMembers removes members from a heartbeat group and bumps the group epoch. The new target
// assignment is computed at the next heartbeat. A consumer group is downgraded instead if all
// remaining members use the classic protocol.
func (m *Machine) removeMembers(g *group, e *coord.Effects, now time.Time, leaving ...string) {
	if g.consumer != nil && m.maybeDowngrade(g, e, now, leaving) {
		return
	}
	for _, id := range leaving {
		g.dropSession(id)
		e.Records = g.heartbeatGroup().groupType().appendMemberTombstones(e.Records, g.id, id)
	}
	switch {
	case g.consumer != nil:
		e.Records = m.appendConsumerEpoch(e.Records, g, leaving)
	case g.share != nil:
		e.Records = append(e.Records, m.shareEpochWithout(g, leaving))
	default:
		s := g.streams
		if len(leaving) == len(s.members) {
			s.shutdownMember = "" // the shutdown request does not apply to later members
		}
		e.Records = append(e.Records, streamsGroupRecord(g.id, s.epoch+1, s.hash, s.validated, s.standbys))
	}
}

// undo returns a coord.Effects.Refused handler for a failed append. The request has already started
// or dropped sessions for members that it meant to add or remove, so the handler makes the sessions
// match the group's members again. If to is not nil, the handler also sends it the error response
// that reject builds.
func (m *Machine) undo(g *group, to coord.Caller, reject rejecter) func(*kerr.Error, time.Time) coord.Effects {
	return func(err *kerr.Error, now time.Time) coord.Effects {
		m.syncSessions(g, now)
		if h := g.heartbeatGroup(); h != nil {
			h.invalidateTopics()
		}
		var e coord.Effects
		if to != nil {
			e = reject(to, &requestError{err, err.Description})
		}
		return m.reschedule(g, e, now)
	}
}
