package api

import (
	"context"
	"time"
	"uuid"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/acl"
	"odradek/broker/metadata"
	"odradek/broker/sasl"
	"odradek/broker/server"
)

// userType is the only principal type that can have tokens.
const userType = "User"

// CreateDelegationToken, key 38, versions 1 to 3, creates a token for the client or, from version
// 3, for another owner (KIP-48, KIP-373). The client must have authenticated, and not with a token.
func (h *Handler) createDelegationToken(ctx context.Context, c call, req *kmsg.CreateDelegationTokenRequest) *kmsg.CreateDelegationTokenResponse {
	requester, _ := h.tokenPrincipal(c)
	owner := requester
	if req.OwnerPrincipalName != nil && *req.OwnerPrincipalName != "" && req.OwnerPrincipalType != nil {
		owner = server.Principal{Type: *req.OwnerPrincipalType, Name: *req.OwnerPrincipalName}
	}
	resp := kmsg.NewPtrCreateDelegationTokenResponse()
	resp.PrincipalType, resp.PrincipalName = owner.Type, owner.Name
	resp.TokenRequesterPrincipalType, resp.TokenRequesterPrincipalName = requester.Type, requester.Name
	resp.IssueTimestamp, resp.ExpiryTimestamp, resp.MaxTimestamp = -1, -1, -1
	t := metadata.Token{Owner: owner.String(), Requester: requester.String()}
	err := h.checkNewToken(c, req, &t)
	if err == nil {
		now := time.Now()
		t.ID, t.IssuedMs, t.MaxMs = uuid.New().String(), now.UnixMilli(), deadlineMs(now, req.MaxLifetimeMillis, h.node.Tokens.LifetimeMax)
		t.ExpiresMs = min(t.MaxMs, deadlineMs(now, 0, h.node.Tokens.Renewal))
		forward := *req
		t.Attach(&forward.UnknownTags)
		var stored *kmsg.CreateDelegationTokenResponse
		if stored, err = callController[*kmsg.CreateDelegationTokenResponse](ctx, h, c, 0, &forward); err == nil {
			err = kerr.ErrorForCode(stored.ErrorCode)
		}
	}
	if resp.ErrorCode = codeOf(err); err == nil {
		resp.IssueTimestamp, resp.ExpiryTimestamp, resp.MaxTimestamp = t.IssuedMs, t.ExpiresMs, t.MaxMs
		resp.TokenID, resp.HMAC = t.ID, sasl.TokenHMAC(h.node.Tokens.Secret, t.ID)
	}
	return resp
}

// checkNewToken validates and authorizes the creation of t, and adds the request's renewers to it.
func (h *Handler) checkNewToken(c call, req *kmsg.CreateDelegationTokenRequest, t *metadata.Token) error {
	if err := checkTokenAccess(c); err != nil {
		return err
	}
	if _, ambiguous := h.tokenPrincipal(c); ambiguous && c.isPrincipal(t.Owner) {
		return kerr.DelegationTokenAuthorizationFailed
	}
	if _, restricted := h.restrictingGroup(c); restricted && c.isPrincipal(t.Owner) {
		return kerr.DelegationTokenAuthorizationFailed
	}
	if t.Owner != t.Requester && !h.authorize(c, kmsg.ACLOperationCreateTokens, kmsg.ACLResourceTypeUser, t.Owner, acl.Needed) {
		return kerr.DelegationTokenAuthorizationFailed
	}
	for _, renewer := range req.Renewers {
		if renewer.PrincipalType != userType {
			return kerr.InvalidPrincipalType
		}
		t.Renewers = append(t.Renewers, server.Principal{Type: renewer.PrincipalType, Name: renewer.PrincipalName}.String())
	}
	if h.node.Tokens.Secret == "" {
		return kerr.DelegationTokenAuthDisabled
	}
	return nil
}
