package api

import "odradek/broker/wire"

// Unlike a fetch, a share fetch copies its records into memory. Only a few at a time may hold more
// than ordinaryShareBytes, until their responses are sent.
const (
	ordinaryShareBytes   = 4 << 20
	largeShareFetchesMax = 2
)

// mayHold reports whether the request may read that many more bytes.
func (r *shareFetchRun) mayHold(bytes int) bool {
	if r.large || r.held+bytes <= ordinaryShareBytes {
		return true
	}
	if r.large = r.h.largeShareFetches.Add(1) <= largeShareFetchesMax; !r.large {
		r.h.largeShareFetches.Add(-1)
	}
	return r.large
}

// largeShareReplier counts a share fetch as large until its response is released.
type largeShareReplier struct {
	replier
	h *Handler
}

func (r largeShareReplier) Reply(resp wire.Response) {
	resp.OnRelease(func() { r.h.largeShareFetches.Add(-1) })
	r.replier.Reply(resp)
}
