package api

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/coord"
	"odradek/broker/group"
)

// LeaveGroup, key 13, versions 0 to 5, removes members from a group.
//
//	v3  several members; static members may be named by instance ID alone (KIP-345)
//	v5  a reason (ignored)
func (h *Handler) leaveGroup(_ context.Context, c call, req *kmsg.LeaveGroupRequest) {
	to := leaveResponder{responder[*kmsg.LeaveGroupResponse]{c, func(err *kerr.Error) *kmsg.LeaveGroupResponse {
		resp := kmsg.NewPtrLeaveGroupResponse()
		resp.ErrorCode = err.Code
		return resp
	}}}
	if !h.authorizeGroup(c, OpRead, req.Group) {
		to.Refuse(kerr.GroupAuthorizationFailed)
		return
	}
	if c.Version < 3 {
		one := kmsg.NewLeaveGroupRequestMember()
		one.MemberID = req.MemberID
		req.Members = []kmsg.LeaveGroupRequestMember{one}
	}
	recording := observer{to, func(resp any) { h.recordRemovals(c, req, resp.(*kmsg.LeaveGroupResponse)) }}
	h.Groups.Do(req.Group, to, func(m *group.Machine, now time.Time) coord.Effects { return m.Leave(recording, req, now) })
}

// leaveResponder sends LeaveGroup responses. Before version 3, the single member's error becomes
// the top-level error.
type leaveResponder struct {
	responder[*kmsg.LeaveGroupResponse]
}

func (l leaveResponder) Answer(response any) {
	resp := response.(*kmsg.LeaveGroupResponse)
	if l.Version < 3 && len(resp.Members) == 1 {
		resp.ErrorCode, resp.Members = resp.Members[0].ErrorCode, nil
	}
	l.reply(resp)
}
