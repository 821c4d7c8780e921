package decide

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/metadata"
)

// The broker that receives a client's request creates, renews and validates delegation tokens,
// because that broker knows the client's identity and the token secret. The broker attaches the
// resulting token to the request that it forwards to the controller (metadata.AttachedToken). The
// controller only stores the token.

// tokenBytesMax limits the encoded size of a token, including its renewers. It is half the limit of
// a string in a metadata record.
const tokenBytesMax = 512 << 10

// CreateDelegationToken stores a new token.
func (p *Plan) CreateDelegationToken(req *kmsg.CreateDelegationTokenRequest) *kmsg.CreateDelegationTokenResponse {
	resp := req.ResponseKind().(*kmsg.CreateDelegationTokenResponse)
	t, ok := metadata.AttachedToken(&req.UnknownTags)
	record := t.Record(false)
	if !ok || len(record.Value) > tokenBytesMax {
		resp.ErrorCode = kerr.InvalidRequest.Code
		return resp
	}
	p.trace.observeToken(p.Image(), t, false)
	p.add(record)
	return resp
}

// RenewDelegationToken stores a token with its extended expiry time.
func (p *Plan) RenewDelegationToken(req *kmsg.RenewDelegationTokenRequest) *kmsg.RenewDelegationTokenResponse {
	resp := req.ResponseKind().(*kmsg.RenewDelegationTokenResponse)
	resp.ErrorCode = p.changeToken(&req.UnknownTags, false)
	return resp
}

// ExpireDelegationToken stores a token with its new expiry time, or removes it.
func (p *Plan) ExpireDelegationToken(req *kmsg.ExpireDelegationTokenRequest) *kmsg.ExpireDelegationTokenResponse {
	resp := req.ResponseKind().(*kmsg.ExpireDelegationTokenResponse)
	resp.ErrorCode = p.changeToken(&req.UnknownTags, req.ExpiryPeriodMillis < 0)
	return resp
}

// changeToken updates or removes an existing token, and returns an error code.
func (p *Plan) changeToken(tags *kmsg.Tags, remove bool) int16 {
	t, ok := metadata.AttachedToken(tags)
	if !ok {
		return kerr.InvalidRequest.Code
	}
	if _, exists := p.Image().Token(t.ID); !exists {
		return kerr.DelegationTokenNotFound.Code
	}
	p.trace.observeToken(p.Image(), t, remove)
	p.add(t.Record(remove))
	return 0
}

// DropExpiredTokens removes the tokens that have expired.
func (p *Plan) DropExpiredTokens(now time.Time) {
	for _, t := range p.Image().Tokens() {
		if t.Expired(now) {
			p.add(t.Record(true))
		}
	}
}
