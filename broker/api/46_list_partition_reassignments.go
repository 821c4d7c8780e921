package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// ListPartitionReassignments, key 46, version 0, returns the reassignments in progress, for all
// partitions or the requested ones. It is forwarded to the active controller, which is the first to
// know of a reassignment.
func (h *Handler) listPartitionReassignments(ctx context.Context, c call, req *kmsg.ListPartitionReassignmentsRequest) *kmsg.ListPartitionReassignmentsResponse {
	resp := kmsg.NewPtrListPartitionReassignmentsResponse()
	reject := func(err error) *kmsg.ListPartitionReassignmentsResponse {
		resp.ErrorCode, resp.ErrorMessage = codeOf(err), messageOf(err)
		return resp
	}
	if !h.authorizeCluster(c, OpDescribe) {
		for _, requested := range req.Topics {
			topic := kmsg.NewListPartitionReassignmentsResponseTopic()
			topic.Topic = requested.Topic
			for _, index := range requested.Partitions {
				topic.Partitions = append(topic.Partitions, kmsg.ListPartitionReassignmentsResponseTopicPartition{Partition: index})
			}
			resp.Topics = append(resp.Topics, topic)
		}
		return reject(kerr.ClusterAuthorizationFailed)
	}
	found, err := callController[*kmsg.ListPartitionReassignmentsResponse](ctx, h, c, req.TimeoutMillis, req)
	if err != nil {
		return reject(err)
	}
	return found
}
