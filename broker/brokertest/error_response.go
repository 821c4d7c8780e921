package brokertest

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/protocol/errorresponse"
)

// ErrorResponse returns a response to req that reports err for every topic, partition, group or
// resource in the request. If the request names none, err is the top-level error. Use it in
// Fault.Respond, and modify the result if needed.
func ErrorResponse(req kmsg.Request, err *kerr.Error) kmsg.Response {
	return errorresponse.To(req, err)
}
