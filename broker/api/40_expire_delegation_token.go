package api

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/metadata"
)

// ExpireDelegationToken, key 40, versions 1 to 2, changes a token's expiry time; a negative period
// expires it immediately. Only the token's owner and renewers may do so.
func (h *Handler) expireDelegationToken(ctx context.Context, c call, req *kmsg.ExpireDelegationTokenRequest) *kmsg.ExpireDelegationTokenResponse {
	resp := kmsg.NewPtrExpireDelegationTokenResponse()
	expiresMs, err := h.rescheduleToken(c, req.HMAC, req.ExpiryPeriodMillis < 0, func(t metadata.Token, now time.Time) int64 {
		switch left := t.MaxMs - now.UnixMilli(); {
		case req.ExpiryPeriodMillis < 0:
			return now.UnixMilli()
		case req.ExpiryPeriodMillis < left:
			return now.UnixMilli() + req.ExpiryPeriodMillis
		}
		return t.MaxMs
	}, func(t metadata.Token) (int16, error) {
		forward := *req
		t.Attach(&forward.UnknownTags)
		stored, err := callController[*kmsg.ExpireDelegationTokenResponse](ctx, h, c, 0, &forward)
		if err != nil {
			return 0, err
		}
		return stored.ErrorCode, nil
	})
	resp.ErrorCode, resp.ExpiryTimestamp = codeOf(err), expiresMs
	return resp
}
