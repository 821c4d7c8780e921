package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// UpdateFeatures, key 57, versions 0 to 2, raises or lowers the cluster's finalized feature levels
// (KIP-584). It is forwarded to the active controller, which applies all updates or none.
//
//	v1  upgrade types and validate-only (KIP-778)
//	v2  no per-feature results
func (h *Handler) updateFeatures(ctx context.Context, c call, req *kmsg.UpdateFeaturesRequest) *kmsg.UpdateFeaturesResponse {
	resp := kmsg.NewPtrUpdateFeaturesResponse()
	if !h.authorizeCluster(c, OpAlter) {
		resp.ErrorCode, resp.ErrorMessage = codeOf(kerr.ClusterAuthorizationFailed), messageOf(kerr.ClusterAuthorizationFailed)
		return resp
	}
	forward := kmsg.NewPtrUpdateFeaturesRequest()
	forward.Version, forward.TimeoutMillis, forward.ValidateOnly = 2, req.TimeoutMillis, req.ValidateOnly
	for _, update := range req.FeatureUpdates {
		if c.Version == 0 {
			update.UpgradeType = 1
			if update.AllowDowngrade {
				update.UpgradeType = 2 // safe downgrade
			}
		}
		forward.FeatureUpdates = append(forward.FeatureUpdates, update)
	}
	forwarded, err := callController[*kmsg.UpdateFeaturesResponse](ctx, h, c, req.TimeoutMillis, forward)
	if err != nil {
		resp.ErrorCode, resp.ErrorMessage = codeOf(err), messageOf(err)
		return resp
	}
	if c.Version < 2 && forwarded.ErrorCode == 0 {
		noError := "NONE" // the message that Kafka sends on success
		for _, update := range req.FeatureUpdates {
			result := kmsg.NewUpdateFeaturesResponseResult()
			result.Feature, result.ErrorMessage = update.Feature, &noError
			forwarded.Results = append(forwarded.Results, result)
		}
	}
	return forwarded
}
