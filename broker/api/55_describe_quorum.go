package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// DescribeQuorum, key 55, versions 0 to 2, returns the metadata quorum's leader, voters and
// observers with their replication progress (KIP-595). It is forwarded to the active controller.
//
//	v1  last fetch and last caught-up times (KIP-836)
//	v2  directory IDs and voter endpoints (KIP-853)
func (h *Handler) describeQuorum(ctx context.Context, c call, req *kmsg.DescribeQuorumRequest) *kmsg.DescribeQuorumResponse {
	resp := kmsg.NewPtrDescribeQuorumResponse()
	if !h.authorizeCluster(c, OpDescribe) {
		resp.ErrorCode, resp.ErrorMessage = codeOf(kerr.ClusterAuthorizationFailed), messageOf(kerr.ClusterAuthorizationFailed)
		return resp
	}
	described, err := callController[*kmsg.DescribeQuorumResponse](ctx, h, c, 0, req)
	if err != nil {
		resp.ErrorCode, resp.ErrorMessage = codeOf(err), messageOf(err)
		return resp
	}
	return described
}
