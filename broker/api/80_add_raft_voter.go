package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// AddRaftVoter, key 80, versions 0 to 1, adds a controller to the metadata quorum's voters
// (KIP-853). It is forwarded to the active controller.
//
//	v1  can respond before the change is committed (KIP-1186)
func (h *Handler) addRaftVoter(ctx context.Context, c call, req *kmsg.AddRaftVoterRequest) *kmsg.AddRaftVoterResponse {
	resp := kmsg.NewPtrAddRaftVoterResponse()
	if !h.authorizeCluster(c, OpAlter) {
		resp.ErrorCode, resp.ErrorMessage = codeOf(kerr.ClusterAuthorizationFailed), messageOf(kerr.ClusterAuthorizationFailed)
		return resp
	}
	added, err := callController[*kmsg.AddRaftVoterResponse](ctx, h, c, req.TimeoutMillis, req)
	if err != nil {
		resp.ErrorCode, resp.ErrorMessage = codeOf(err), messageOf(err)
		return resp
	}
	return added
}
