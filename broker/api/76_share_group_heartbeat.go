package api

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/coord"
	"odradek/broker/group"
	"odradek/broker/metadata"
)

// ShareGroupHeartbeat, key 76, version 1 (KIP-932), lets a consumer join a share group, subscribe,
// receive its assignment, and leave.
func (h *Handler) shareGroupHeartbeat(_ context.Context, c call, req *kmsg.ShareGroupHeartbeatRequest) {
	to := responder[*kmsg.ShareGroupHeartbeatResponse]{c, func(err *kerr.Error) *kmsg.ShareGroupHeartbeatResponse {
		resp := kmsg.NewPtrShareGroupHeartbeatResponse()
		resp.ErrorCode = err.Code
		return resp
	}}
	switch err := h.checkGroupWrite(c, req.GroupID); {
	case h.protocolDisabled(metadata.ShareVersion):
		to.Refuse(kerr.UnsupportedVersion)
		return
	case err != nil:
		to.Refuse(err)
		return
	}
	for _, topic := range req.SubscribedTopicNames {
		if !h.authorizeTopic(c, OpDescribe, topic) {
			to.Refuse(kerr.TopicAuthorizationFailed)
			return
		}
	}
	client := c.client()
	h.Groups.Do(req.GroupID, to, func(m *group.Machine, now time.Time) coord.Effects {
		if !h.admitToGroup(to.call, to.Refuse, m, req.GroupID, h.newShareMember(m, req)) {
			return coord.Effects{}
		}
		return m.ShareHeartbeat(to, client, req, now)
	})
}
