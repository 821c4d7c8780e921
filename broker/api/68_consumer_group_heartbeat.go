package api

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/coord"
	"odradek/broker/group"
	"odradek/broker/internal/budget"
	"odradek/broker/metadata"
)

// ConsumerGroupHeartbeat, key 68, versions 0 to 1 (KIP-848), lets a consumer join a group, report
// the partitions it owns, receive its assignment, and leave.
//
//	v1  client-generated member IDs (KIP-1082), and subscription by regular expression
func (h *Handler) consumerGroupHeartbeat(ctx context.Context, c call, req *kmsg.ConsumerGroupHeartbeatRequest) {
	to := responder[*kmsg.ConsumerGroupHeartbeatResponse]{c, func(err *kerr.Error) *kmsg.ConsumerGroupHeartbeatResponse {
		resp := kmsg.NewPtrConsumerGroupHeartbeatResponse()
		resp.ErrorCode = err.Code
		return resp
	}}
	if h.protocolDisabled(metadata.GroupVersion) {
		to.Refuse(kerr.UnsupportedVersion)
		return
	}
	if err := h.checkGroupWrite(c, req.Group); err != nil {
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
	canDescribe := func(topic string) bool { return h.canDescribe(c, ResourceTopic, topic) }
	var scan group.RegexScan
	for added := newMember(req.MemberEpoch); ; added = (budget.Usage{}) {
		h.Groups.Do(req.Group, to, func(m *group.Machine, now time.Time) coord.Effects {
			if !h.admitToGroup(to.call, to.Refuse, m, req.Group, added) {
				return coord.Effects{}
			}
			return scan.Heartbeat(m, to, client, canDescribe, req, now)
		})
		if !scan.Pending() {
			return
		}
		if scan.Run(ctx) != nil {
			to.Refuse(kerr.CoordinatorNotAvailable)
			return
		}
	}
}
