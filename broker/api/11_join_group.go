package api

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/coord"
	"odradek/broker/group"
)

// JoinGroup, key 11, versions 0 to 9, responds when the join phase of the group's rebalance is
// complete.
//
//	v1  a separate rebalance timeout
//	v4  MEMBER_ID_REQUIRED with a new member ID (KIP-394)
//	v5  static members (KIP-345)
//	v7  protocol type in the response
//	v9  skip assignment (KIP-814)
func (h *Handler) joinGroup(_ context.Context, c call, req *kmsg.JoinGroupRequest) {
	to := joinResponder{responder[*kmsg.JoinGroupResponse]{c, func(err *kerr.Error) *kmsg.JoinGroupResponse {
		resp := kmsg.NewPtrJoinGroupResponse()
		resp.ErrorCode, resp.MemberID, resp.Generation = err.Code, req.MemberID, -1
		return resp
	}}}
	if err := cmp.Or(h.checkGroupWrite(c, req.Group), checkProtocols(req.Protocols)); err != nil {
		resp := to.errorResponse(err)
		resp.MemberID = ""
		to.send(resp)
		return
	}
	client := c.client()
	h.Groups.Do(req.Group, to, func(m *group.Machine, now time.Time) coord.Effects {
		if !h.admitToGroup(to.call, to.Refuse, m, req.Group, newClassicMember(req)) {
			return coord.Effects{}
		}
		return m.Join(to, client, req, now)
	})
	c.Release()
}

// The limits of a member's protocols. The coordinator compares them with those of other members, and
// decodes their metadata, which can take 40 times its size.
const (
	protocolsMax             = 100
	protocolMetadataBytesMax = 4 << 20
)

func checkProtocols(protocols []kmsg.JoinGroupRequestProtocol) *kerr.Error {
	tooLarge := func(p kmsg.JoinGroupRequestProtocol) bool { return len(p.Metadata) > protocolMetadataBytesMax }
	if len(protocols) > protocolsMax || slices.ContainsFunc(protocols, tooLarge) {
		return kerr.InvalidRequest
	}
	return nil
}

// joinResponder sends JoinGroup responses. Before version 7, a missing protocol name is encoded as
// an empty string instead of null.
type joinResponder struct {
	responder[*kmsg.JoinGroupResponse]
}

func (j joinResponder) Answer(response any)    { j.send(response.(*kmsg.JoinGroupResponse)) }
func (j joinResponder) Refuse(err *kerr.Error) { j.send(j.errorResponse(err)) }

func (j joinResponder) send(resp *kmsg.JoinGroupResponse) {
	if resp.Protocol == nil && j.Version < 7 {
		none := ""
		resp.Protocol = &none
	}
	j.reply(resp)
}
