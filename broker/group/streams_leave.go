package group

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/coord"
)

func (m *Machine) streamsLeave(to coord.Caller, req *kmsg.StreamsGroupHeartbeatRequest, now time.Time) coord.Effects {
	s := m.streamsOf(req.Group)
	switch {
	case m.groups[req.Group] == nil:
		return rejectStreams(to, requestErrorf(kerr.GroupIDNotFound, "Group %s not found.", req.Group))
	case s == nil:
		return rejectStreams(to, requestErrorf(kerr.GroupIDNotFound, "Group %s is not a streams group.", req.Group))
	case s.members[req.MemberID] == nil:
		return rejectStreams(to, requestErrorf(kerr.UnknownMemberID, "Member %s is not a member of group %s.", req.MemberID, req.Group))
	}
	if req.ShutdownApplication {
		s.shutdownMember = req.MemberID
	}
	g := m.groups[req.Group]
	resp := kmsg.NewPtrStreamsGroupHeartbeatResponse()
	resp.MemberID, resp.MemberEpoch, resp.Status = req.MemberID, req.MemberEpoch, []kmsg.StreamsGroupHeartbeatResponseStatus{}
	e := coord.Effects{
		Records: m.fenceStreams(g, s.members[req.MemberID]), Replies: []coord.Reply{{To: to, Response: StreamsAnswer{StreamsGroupHeartbeatResponse: resp}}},
		Refused: m.undo(g, to, rejectStreams),
	}
	return m.reschedule(g, e, now)
}

// fenceStreams returns the records that remove members and bump the group epoch. The new target
// assignment is computed at the next heartbeat.
func (m *Machine) fenceStreams(g *group, leaving ...*streamsMember) (records []coord.Record) {
	s := g.streams
	for _, each := range leaving {
		g.dropSession(each.id)
		for _, kind := range []int16{keyStreamsCurrent, keyStreamsTarget, keyStreamsMember} {
			records = append(records, tombstone(key(kind, g.id, each.id)))
		}
	}
	if len(leaving) == len(s.members) {
		s.shutdownMember = "" // the shutdown request does not apply to later members
	}
	return append(records, streamsGroupRecord(g.id, s.epoch+1, s.hash, s.validated, s.standbys))
}

// tickStreams removes the members whose session has expired or that did not revoke their tasks in
// time.
func (m *Machine) tickStreams(g *group, now time.Time) coord.Effects {
	var removed []*streamsMember
	for _, id := range g.deadlines.Due(now) {
		pending, expired := g.revocations[id], !g.sessions[id].After(now)
		switch each := g.streams.members[id]; {
		case each == nil:
			g.dropSession(id)
		case !expired && (each.epoch != pending.epoch || each.state != memberUnrevoked):
			g.endRevocation(id)
		default:
			removed = append(removed, each)
		}
	}
	if len(removed) == 0 {
		return coord.Effects{}
	}
	return coord.Effects{Records: m.fenceStreams(g, removed...), Refused: m.undo(g, nil, nil)}
}

func (m *Machine) syncStreamsSessions(g *group, now time.Time) {
	members := g.streams.members
	for id := range g.sessions {
		if members[id] == nil {
			g.dropSession(id)
		}
	}
	for id, each := range members {
		if _, known := g.sessions[id]; !known {
			g.extendSession(id, now.Add(m.cfg.Streams.Times(g.id).Reconciled().SessionTimeout))
		}
		if _, known := g.revocations[id]; !known && each.state == memberUnrevoked {
			g.startRevocation(id, revocation{now.Add(each.rebalanceTimeout), each.epoch})
		}
	}
}
