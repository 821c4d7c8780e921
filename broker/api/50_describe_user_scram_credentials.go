package api

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/metadata"
	"odradek/broker/sasl"
)

// DescribeUserScramCredentials, key 50, version 0, returns the SCRAM mechanisms of users (KIP-554).
// An empty list means all users. Only a credential's iteration count is disclosed, and its salt
// on request.
func (h *Handler) describeUserSCRAM(_ context.Context, c call, req *kmsg.DescribeUserSCRAMCredentialsRequest) *kmsg.DescribeUserSCRAMCredentialsResponse {
	resp := kmsg.NewPtrDescribeUserSCRAMCredentialsResponse()
	if !h.authorizeCluster(c, OpDescribe) {
		resp.ErrorCode, resp.ErrorMessage = codeOf(kerr.ClusterAuthorizationFailed), messageOf(kerr.ClusterAuthorizationFailed)
		// As in Kafka, an unauthorized client gets one result per requested user, without the
		// user's name.
		for range req.Users {
			resp.Results = append(resp.Results, kmsg.DescribeUserSCRAMCredentialsResponseResult{ErrorCode: resp.ErrorCode})
		}
		return resp
	}
	img := h.Controller.Image()
	counts := map[string]int{}
	for _, user := range req.Users {
		counts[user.Name]++
	}
	if len(counts) == 0 {
		for user := range img.ScramUsers() {
			counts[user.Name] = 1
		}
	}
	withSalts := false
	req.UnknownTags.Each(func(tag uint32, _ []byte) { withSalts = withSalts || tag == sasl.SaltTag })
	for _, name := range slices.Sorted(maps.Keys(counts)) {
		resp.Results = append(resp.Results, scramOf(img, name, counts[name], withSalts))
	}
	return resp
}

func scramOf(img *metadata.Image, name string, count int, withSalts bool) kmsg.DescribeUserSCRAMCredentialsResponseResult {
	result := kmsg.NewDescribeUserSCRAMCredentialsResponseResult()
	result.User = name
	if count > 1 {
		text := "Cannot describe SCRAM credentials for the same user twice in a single request: " + name
		result.ErrorCode, result.ErrorMessage = kerr.DuplicateResource.Code, &text
		return result
	}
	for _, mechanism := range metadata.ScramMechanisms {
		if credential := img.Credential(metadata.ScramUser{Name: name, Mechanism: mechanism}); credential != nil {
			info := kmsg.NewDescribeUserSCRAMCredentialsResponseResultCredentialInfo()
			info.Mechanism, info.Iterations = mechanism, credential.Iterations
			if withSalts {
				info.UnknownTags.Set(sasl.SaltTag, credential.Salt)
			}
			result.CredentialInfos = append(result.CredentialInfos, info)
		}
	}
	if len(result.CredentialInfos) == 0 {
		text := fmt.Sprintf("Attempt to describe a user credential that does not exist: %s", name)
		result.ErrorCode, result.ErrorMessage = kerr.ResourceNotFound.Code, &text
	}
	return result
}
