package api

import (
	"crypto/hmac"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/acl"
	"odradek/broker/metadata"
	"odradek/broker/sasl"
	"odradek/broker/server"
)

// checkTokenAccess rejects delegation token requests from clients that are unauthenticated or that
// authenticated with a token.
func checkTokenAccess(c call) error {
	if c.peer.ByToken || c.peer.Principal == server.Anonymous {
		return kerr.DelegationTokenRequestNotAllowed
	}
	return nil
}

// ownToken returns the token with the given HMAC, if the client may change it.
func (h *Handler) ownToken(c call, secret []byte) (t metadata.Token, err error) {
	if err := checkTokenAccess(c); err != nil {
		return t, err
	}
	if h.node.Tokens.Secret == "" {
		return t, kerr.DelegationTokenAuthDisabled
	}
	for _, t := range h.Controller.Image().Tokens() {
		if !hmac.Equal(sasl.TokenHMAC(h.node.Tokens.Secret, t.ID), secret) {
			continue
		}
		if !c.isPrincipal(t.Owner) && !slices.ContainsFunc(t.Renewers, c.isPrincipal) {
			return t, kerr.DelegationTokenOwnerMismatch
		}
		return t, nil
	}
	return t, kerr.DelegationTokenNotFound
}

// rescheduleToken changes the expiry time of the delegation token whose HMAC is secret, if the
// client may change it. expiry computes the new time. store sends the updated token to the active
// controller and returns the response's error code. An expired token can only be removed.
func (h *Handler) rescheduleToken(c call, secret []byte, remove bool, expiry func(t metadata.Token, now time.Time) int64, store func(metadata.Token) (int16, error)) (expiresMs int64, err error) {
	now := time.Now()
	t, err := h.ownToken(c, secret)
	if err != nil {
		return -1, err
	}
	if t.Expired(now) && !remove {
		return -1, kerr.DelegationTokenExpired
	}
	t.ExpiresMs = expiry(t, now)
	code, err := store(t)
	if err == nil {
		err = kerr.ErrorForCode(code)
	}
	if err != nil {
		return -1, err
	}
	return t.ExpiresMs, nil
}

// canDescribeToken reports whether the client may describe a token.
func (h *Handler) canDescribeToken(c call, t metadata.Token) bool {
	return t.IsOf(c.peer.Principal.String()) || c.peer.LegacyName != "" && t.IsOf(c.legacyPrincipal().String()) ||
		h.authorize(c, OpDescribe, kmsg.ACLResourceTypeDelegationToken, t.ID, acl.Tried) ||
		h.authorize(c, kmsg.ACLOperationDescribeTokens, kmsg.ACLResourceTypeUser, t.Owner, acl.Tried)
}

// deadlineMs returns the Unix time in milliseconds that lies requestedMs after now. If requestedMs
// is not positive or exceeds limit, it uses limit.
func deadlineMs(now time.Time, requestedMs int64, limit time.Duration) int64 {
	if requested := time.Duration(requestedMs) * time.Millisecond; requestedMs > 0 && requestedMs < limit.Milliseconds() {
		limit = requested
	}
	return now.Add(limit).UnixMilli()
}

// legacyPrincipal returns the principal that earlier releases derived from the client's certificate
// (see env.CertificateUser).
func (c call) legacyPrincipal() server.Principal {
	return server.Principal{Type: c.peer.Principal.Type, Name: c.peer.LegacyName}
}

// isPrincipal reports whether principal names the client, under either its current or its legacy
// name.
func (c call) isPrincipal(principal string) bool {
	return principal == c.peer.Principal.String() || c.peer.LegacyName != "" && principal == c.legacyPrincipal().String()
}

// tokenPrincipal returns the principal that owns the delegation tokens that the client creates for
// itself.
//
// A client with a certificate can have both a current and a legacy name, but a token has only one.
// The token gets the legacy name if the ACLs mention it, and otherwise the current name. If the
// ACLs mention both, ambiguous is true, because a token would escape the deny rules for the other
// name.
func (h *Handler) tokenPrincipal(c call) (principal server.Principal, ambiguous bool) {
	if c.peer.LegacyName == "" || h.ACLs == nil || !h.ACLs.Mentions(acl.Principal(c.legacyPrincipal())) {
		return c.peer.Principal, false
	}
	return c.legacyPrincipal(), h.ACLs.Mentions(c.principal())
}
