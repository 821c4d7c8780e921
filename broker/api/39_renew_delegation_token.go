package api

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/metadata"
)

// RenewDelegationToken, key 39, versions 1 to 2, extends a token's expiry time. Only the token's
// owner and renewers may do so.
func (h *Handler) renewDelegationToken(ctx context.Context, c call, req *kmsg.RenewDelegationTokenRequest) *kmsg.RenewDelegationTokenResponse {
	resp := kmsg.NewPtrRenewDelegationTokenResponse()
	expiresMs, err := h.rescheduleToken(c, req.HMAC, false, func(t metadata.Token, now time.Time) int64 {
		return min(t.MaxMs, deadlineMs(now, req.RenewTimeMillis, h.node.Tokens.Renewal))
	}, func(t metadata.Token) (int16, error) {
		forward := *req
		t.Attach(&forward.UnknownTags)
		stored, err := callController[*kmsg.RenewDelegationTokenResponse](ctx, h, c, 0, &forward)
		if err != nil {
			return 0, err
		}
		return stored.ErrorCode, nil
	})
	resp.ErrorCode, resp.ExpiryTimestamp = codeOf(err), expiresMs
	return resp
}
