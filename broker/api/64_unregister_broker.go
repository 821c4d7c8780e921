package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// UnregisterBroker, key 64, version 0, permanently removes a node's registration. Its replicas stay
// assigned to it, so it should be drained first. The request is forwarded to the active controller.
func (h *Handler) unregisterBroker(ctx context.Context, c call, req *kmsg.UnregisterBrokerRequest) *kmsg.UnregisterBrokerResponse {
	resp := kmsg.NewPtrUnregisterBrokerResponse()
	if !h.authorizeCluster(c, OpAlter) {
		resp.ErrorCode, resp.ErrorMessage = codeOf(kerr.ClusterAuthorizationFailed), messageOf(kerr.ClusterAuthorizationFailed)
		return resp
	}
	forwarded, err := callController[*kmsg.UnregisterBrokerResponse](ctx, h, c, 0, req)
	if err != nil {
		resp.ErrorCode, resp.ErrorMessage = codeOf(err), messageOf(err)
		return resp
	}
	return forwarded
}
