package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// AlterClientQuotas, key 49, versions 0 to 1, sets and removes quotas for users, client IDs and IP
// addresses (KIP-546, KIP-612). It is forwarded to the active controller, and every node enforces
// the result (package quota).
func (h *Handler) alterClientQuotas(ctx context.Context, c call, req *kmsg.AlterClientQuotasRequest) *kmsg.AlterClientQuotasResponse {
	reject := func(err error) *kmsg.AlterClientQuotasResponse {
		resp := kmsg.NewPtrAlterClientQuotasResponse()
		for _, entry := range req.Entries {
			result := kmsg.NewAlterClientQuotasResponseEntry()
			result.ErrorCode, result.ErrorMessage = codeOf(err), messageOf(err)
			for _, part := range entry.Entity {
				one := kmsg.NewAlterClientQuotasResponseEntryEntity()
				one.Type, one.Name = part.Type, part.Name
				result.Entity = append(result.Entity, one)
			}
			resp.Entries = append(resp.Entries, result)
		}
		return resp
	}
	if !h.authorizeCluster(c, OpAlterConfigs) {
		return reject(kerr.ClusterAuthorizationFailed)
	}
	forwarded, err := callController[*kmsg.AlterClientQuotasResponse](ctx, h, c, 0, req)
	if err != nil {
		return reject(err)
	}
	return forwarded
}
