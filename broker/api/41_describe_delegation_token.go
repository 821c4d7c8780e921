package api

import (
	"context"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/metadata"
	"odradek/broker/sasl"
	"odradek/broker/server"
)

// DescribeDelegationToken, key 41, versions 1 to 3, returns the tokens of the given principals, or
// all tokens if the list is null. It omits tokens that the client may not describe.
func (h *Handler) describeDelegationToken(_ context.Context, c call, req *kmsg.DescribeDelegationTokenRequest) *kmsg.DescribeDelegationTokenResponse {
	resp := kmsg.NewPtrDescribeDelegationTokenResponse()
	err := checkTokenAccess(c)
	if err == nil && h.node.Tokens.Secret == "" {
		err = kerr.DelegationTokenAuthDisabled
	}
	if err != nil {
		resp.ErrorCode = codeOf(err)
		return resp
	}
	owners := map[string]bool{}
	for _, o := range req.Owners {
		owners[server.Principal{Type: o.PrincipalType, Name: o.PrincipalName}.String()] = true
	}
	for _, t := range h.Controller.Image().Tokens() {
		selected := req.Owners == nil || owners[t.Owner] || owners[t.Requester] || slices.ContainsFunc(t.Renewers, func(r string) bool { return owners[r] })
		if selected && h.canDescribeToken(c, t) {
			resp.TokenDetails = append(resp.TokenDetails, h.tokenDetail(t))
		}
	}
	return resp
}

func (h *Handler) tokenDetail(t metadata.Token) kmsg.DescribeDelegationTokenResponseTokenDetail {
	detail := kmsg.NewDescribeDelegationTokenResponseTokenDetail()
	detail.PrincipalType, detail.PrincipalName, _ = strings.Cut(t.Owner, ":")
	detail.TokenRequesterPrincipalType, detail.TokenRequesterPrincipalName, _ = strings.Cut(t.Requester, ":")
	detail.IssueTimestamp, detail.ExpiryTimestamp, detail.MaxTimestamp = t.IssuedMs, t.ExpiresMs, t.MaxMs
	detail.TokenID, detail.HMAC = t.ID, sasl.TokenHMAC(h.node.Tokens.Secret, t.ID)
	for _, principal := range t.Renewers {
		renewer := kmsg.NewDescribeDelegationTokenResponseTokenDetailRenewer()
		renewer.PrincipalType, renewer.PrincipalName, _ = strings.Cut(principal, ":")
		detail.Renewers = append(detail.Renewers, renewer)
	}
	return detail
}
