package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// AlterPartitionReassignments, key 45, versions 0 to 1, starts or cancels partition reassignments
// (KIP-455). It is forwarded to the active controller, which responds once the reassignment has
// started.
//
//	v1  the client can forbid changing the replication factor (KIP-860)
func (h *Handler) alterPartitionReassignments(ctx context.Context, c call, req *kmsg.AlterPartitionAssignmentsRequest) *kmsg.AlterPartitionAssignmentsResponse {
	resp := kmsg.NewPtrAlterPartitionAssignmentsResponse()
	reject := func(err error) *kmsg.AlterPartitionAssignmentsResponse {
		resp.ErrorCode, resp.ErrorMessage = codeOf(err), messageOf(err)
		return resp
	}
	if !h.authorizeCluster(c, OpAlter) {
		for _, requested := range req.Topics {
			topic := kmsg.NewAlterPartitionAssignmentsResponseTopic()
			topic.Topic = requested.Topic
			for _, part := range requested.Partitions {
				one := kmsg.NewAlterPartitionAssignmentsResponseTopicPartition()
				one.Partition, one.ErrorCode, one.ErrorMessage = part.Partition, codeOf(kerr.ClusterAuthorizationFailed), messageOf(kerr.ClusterAuthorizationFailed)
				topic.Partitions = append(topic.Partitions, one)
			}
			resp.Topics = append(resp.Topics, topic)
		}
		return reject(kerr.ClusterAuthorizationFailed)
	}
	forward := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	forward.Version, forward.TimeoutMillis, forward.Topics = 1, req.TimeoutMillis, req.Topics
	forward.AllowReplicationFactorChange = c.Version == 0 || req.AllowReplicationFactorChange
	forwarded, err := callController[*kmsg.AlterPartitionAssignmentsResponse](ctx, h, c, req.TimeoutMillis, forward)
	if err != nil {
		return reject(err)
	}
	return forwarded
}
