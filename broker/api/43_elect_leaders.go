package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// ElectLeaders, key 43, versions 0 to 2, elects the preferred leaders of partitions. A null topic
// list means all topics. The request is forwarded to the active controller.
//
// From version 1 the client can request an unclean election. If no other replica is available, that
// election may choose one that lacks acknowledged records.
func (h *Handler) electLeaders(ctx context.Context, c call, req *kmsg.ElectLeadersRequest) *kmsg.ElectLeadersResponse {
	resp := kmsg.NewPtrElectLeadersResponse()
	reject := func(err error) *kmsg.ElectLeadersResponse {
		resp.ErrorCode = codeOf(err)
		for _, requested := range req.Topics {
			topic := kmsg.NewElectLeadersResponseTopic()
			topic.Topic = requested.Topic
			for _, index := range requested.Partitions {
				part := kmsg.NewElectLeadersResponseTopicPartition()
				part.Partition, part.ErrorCode, part.ErrorMessage = index, codeOf(err), messageOf(err)
				topic.Partitions = append(topic.Partitions, part)
			}
			resp.Topics = append(resp.Topics, topic)
		}
		return resp
	}
	if !h.authorizeCluster(c, OpAlter) {
		return reject(kerr.ClusterAuthorizationFailed)
	}
	forward := kmsg.NewPtrElectLeadersRequest()
	forward.Version, forward.TimeoutMillis = 2, req.TimeoutMillis
	forward.ElectionType, forward.Topics = req.ElectionType, req.Topics
	forwarded, err := callController[*kmsg.ElectLeadersResponse](ctx, h, c, req.TimeoutMillis, forward)
	if err != nil {
		return reject(err)
	}
	return forwarded
}
