package api

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// codeOf translates an error from the lower layers to a Kafka error code. Errors from replica and
// controller are already of type *kerr.Error.
func codeOf(err error) int16 {
	if err == nil {
		return 0
	}
	if known, ok := errors.AsType[*kerr.Error](err); ok {
		return known.Code
	}
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		return kerr.RequestTimedOut.Code
	case errors.Is(err, context.Canceled):
		// The connection is closing or the node is stopping. If the client still reads the
		// response, it should try another node.
		return kerr.BrokerNotAvailable.Code
	}
	return kerr.UnknownServerError.Code
}

// codeFor is like codeOf, but takes the request's version into account. If the message schema says
// that the version predates an error code, codeFor returns the older equivalent.
func codeFor(c call, err error) int16 {
	code := codeOf(err)
	switch kmsg.Key(c.Key) {
	case kmsg.Produce:
		if code == kerr.KafkaStorageError.Code && c.Version < 4 {
			return kerr.NotLeaderForPartition.Code
		}
	case kmsg.Fetch:
		if code == kerr.KafkaStorageError.Code && c.Version < 6 {
			return kerr.NotLeaderForPartition.Code
		}
	case kmsg.ListOffsets:
		if code == kerr.OffsetNotAvailable.Code && c.Version < 5 {
			return kerr.LeaderNotAvailable.Code
		}
	}
	return code
}

// messageOf returns the error message for a response, or nil if err is nil.
func messageOf(err error) *string {
	if err == nil {
		return nil
	}
	text := err.Error()
	if known, ok := errors.AsType[*kerr.Error](err); ok {
		text = known.Description
	}
	return &text
}
