package api

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// defaultRequestTimeout applies to controller requests that have no timeout of their own. It
// matches Kafka's request.timeout.ms.
const defaultRequestTimeout = 30 * time.Second

// callController sends a request to the active controller, and waits for the response for at most
// the client's timeout. c is the zero call for the node's own requests.
func callController[R kmsg.Response](ctx context.Context, h *Handler, c call, timeoutMs int32, req kmsg.Request) (resp R, err error) {
	timeout := defaultRequestTimeout
	if timeoutMs > 0 {
		timeout = time.Duration(timeoutMs) * time.Millisecond
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	h.attachOrigin(c, req)
	resume := meterOf(ctx).pause()
	response, err := h.Controller.Request(ctx, req)
	resume()
	if err != nil {
		return resp, err
	}
	return response.(R), nil
}
