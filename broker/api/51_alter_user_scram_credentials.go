package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// AlterUserScramCredentials, key 51, version 0, sets and removes users' SCRAM credentials
// (KIP-554). It is forwarded to the active controller.
func (h *Handler) alterUserSCRAM(ctx context.Context, c call, req *kmsg.AlterUserSCRAMCredentialsRequest) *kmsg.AlterUserSCRAMCredentialsResponse {
	reject := func(err error) *kmsg.AlterUserSCRAMCredentialsResponse {
		resp := kmsg.NewPtrAlterUserSCRAMCredentialsResponse()
		seen := map[string]bool{}
		add := func(user string) {
			if seen[user] {
				return
			}
			seen[user] = true
			result := kmsg.NewAlterUserSCRAMCredentialsResponseResult()
			result.User, result.ErrorCode, result.ErrorMessage = user, codeOf(err), messageOf(err)
			resp.Results = append(resp.Results, result)
		}
		for _, each := range req.Deletions {
			add(each.Name)
		}
		for _, each := range req.Upsertions {
			add(each.Name)
		}
		return resp
	}
	if !h.authorizeCluster(c, OpAlter) {
		return reject(kerr.ClusterAuthorizationFailed)
	}
	forwarded, err := callController[*kmsg.AlterUserSCRAMCredentialsResponse](ctx, h, c, 0, req)
	if err != nil {
		return reject(err)
	}
	return forwarded
}
