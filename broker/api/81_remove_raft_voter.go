package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// RemoveRaftVoter, key 81, version 0, removes a node from the metadata quorum's voters (KIP-853).
// It is forwarded to the active controller, which transfers leadership first if it is the node to
// be removed.
func (h *Handler) removeRaftVoter(ctx context.Context, c call, req *kmsg.RemoveRaftVoterRequest) *kmsg.RemoveRaftVoterResponse {
	resp := kmsg.NewPtrRemoveRaftVoterResponse()
	if !h.authorizeCluster(c, OpAlter) {
		resp.ErrorCode, resp.ErrorMessage = codeOf(kerr.ClusterAuthorizationFailed), messageOf(kerr.ClusterAuthorizationFailed)
		return resp
	}
	removed, err := callController[*kmsg.RemoveRaftVoterResponse](ctx, h, c, 0, req)
	if err != nil {
		resp.ErrorCode, resp.ErrorMessage = codeOf(err), messageOf(err)
		return resp
	}
	return removed
}
