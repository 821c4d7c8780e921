package group

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/coord"
	"odradek/broker/group/assign"
)

// consumerLeave removes a member, or marks a static member as temporarily absent.
func (m *Machine) consumerLeave(to coord.Caller, req *kmsg.ConsumerGroupHeartbeatRequest, now time.Time) coord.Effects {
	g, err := m.findGroup(consumerType, req.Group)
	if err != nil {
		return rejectConsumer(to, err)
	}
	resp := kmsg.NewPtrConsumerGroupHeartbeatResponse()
	resp.MemberID, resp.MemberEpoch = &req.MemberID, req.MemberEpoch
	if req.InstanceID != nil {
		if err := checkInstance(g.consumer.member(g.consumer.static[*req.InstanceID]), req.MemberID, *req.InstanceID); err != nil {
			return rejectConsumer(to, err)
		}
	}
	if req.MemberEpoch == epochLeaveStatic {
		next := *g.consumer.members[req.MemberID]
		next.epoch, next.revoking = epochLeaveStatic, assign.Partitions{}
		next.assignedEpochs = next.assignedEpochsOf(next.assigned)
		g.endRevocation(next.id)
		e := coord.Effects{Replies: []coord.Reply{{To: to, Response: resp}}, Refused: m.undo(g, to, rejectConsumer)}
		e.Records = []coord.Record{next.currentAssignmentRecord(g.id)}
		return m.reschedule(g, e, now)
	}
	return m.leaveHeartbeatGroup(to, g, req.MemberID, resp, rejectConsumer, now)
}

// appendConsumerEpoch appends the records that bump the group epoch when members leave, and that
// delete the regular expressions that only those members used.
func (m *Machine) appendConsumerEpoch(records []coord.Record, g *group, leaving []string) []coord.Record {
	c := g.consumer
	b := &beat{baseBeat: baseBeat{m: m, g: g, img: m.cfg.Image(), records: records}, c: c}
	b.start()
	var expressions []string
	for _, id := range leaving {
		b.replaceMember(c.members[id], nil)
		expressions = append(expressions, c.members[id].expressions()...)
	}
	b.dropUnusedRegexes(sortedTopics(expressions))
	b.write(consumerGroupRecord(g.id, c.epoch+1, b.currentHash()))
	return b.records
}

// leaveConsumer handles LeaveGroup for a consumer group. It is sent by classic members, and by
// administrators to remove members.
func (m *Machine) leaveConsumer(to coord.Caller, g *group, req *kmsg.LeaveGroupRequest, now time.Time) coord.Effects {
	resp := kmsg.NewPtrLeaveGroupResponse()
	c := g.consumer
	removed := map[string]bool{}
	for _, leaving := range req.Members {
		memberResp := kmsg.NewLeaveGroupResponseMember()
		memberResp.MemberID, memberResp.InstanceID = leaving.MemberID, leaving.InstanceID
		each := c.members[leaving.MemberID]
		if leaving.InstanceID != nil {
			each = c.members[c.static[*leaving.InstanceID]]
		}
		switch {
		case each == nil || removed[each.id]:
			memberResp.ErrorCode = kerr.UnknownMemberID.Code
		case leaving.InstanceID != nil && leaving.MemberID != "" && leaving.MemberID != each.id:
			memberResp.ErrorCode = kerr.FencedInstanceID.Code
		default:
			removed[each.id] = true
			m.reportRemoval(g, each.id, each.client, withClientReason(reasonLeft, leaving.Reason))
		}
		resp.Members = append(resp.Members, memberResp)
	}
	e := coord.Effects{Replies: []coord.Reply{{To: to, Response: resp}}}
	if len(removed) == 0 {
		return e
	}
	e.Refused = func(err *kerr.Error, now time.Time) coord.Effects {
		m.syncSessions(g, now)
		failure := kmsg.NewPtrLeaveGroupResponse()
		failure.ErrorCode = err.Code
		return m.reschedule(g, coord.Effects{Prompt: []coord.Reply{{To: to, Response: failure}}}, now)
	}
	m.removeMembers(g, &e, now, sortedKeys(removed)...)
	return m.reschedule(g, e, now)
}
