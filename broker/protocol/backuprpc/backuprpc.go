// Package backuprpc carries the requests of backup and restore to a broker.
//
// A call is a tagged field in an AlterReplicaLogDirs request without directories. Kafka and older
// releases ignore the field, change nothing, and respond without it, which [Result] reports as
// [ErrUnsupported]. Package tier/backup defines the bodies.
package backuprpc

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Operation selects what a call does. The numbers are sent, so they must not change.
type Operation int8

// The operations. Tools need ALTER on the cluster, and brokers CLUSTER_ACTION. The numbers from 16
// belong to package changes.
const (
	// Describe returns what a restore must know about a cluster. It changes nothing.
	Describe Operation = 1
	// Run starts a backup, or returns the progress of one that it has started.
	Run Operation = 2
	// Offsets returns the group offsets that a broker coordinates.
	Offsets Operation = 3
	// Flush makes a broker upload the partitions that it leads.
	Flush Operation = 4
	// Suspects returns the partitions with corruption that only a broker may know of.
	Suspects Operation = 5
	// Written returns the high watermarks of partitions that a broker leads. Release 0.8.0 lacks it.
	Written Operation = 6
	// Find reports whether a broker's store has a backup. Release 0.8.0 lacks it.
	Find Operation = 7
)

// BetweenBrokers reports whether only brokers send the operation.
func (o Operation) BetweenBrokers() bool { return Offsets <= o && o <= Find }

// ErrUnsupported means that the broker has ignored a call.
var ErrUnsupported = errors.New("the broker does not support backups: it is Kafka, or an older release of odradek")

// tag identifies the tagged field, which has this content in Kafka's encoding:
//
//	request:  operation INT8, body
//	response: error code INT16, body or error message
const tag = 0x62616b

// version is the first version of AlterReplicaLogDirs that has tagged fields.
const version = 2

// Request returns the request for a call.
func Request(op Operation, body []byte) *kmsg.AlterReplicaLogDirsRequest {
	req := kmsg.NewPtrAlterReplicaLogDirsRequest()
	req.Version = version
	req.UnknownTags.Set(tag, append([]byte{byte(op)}, body...))
	return req
}

// Of returns the call in a request. ok is false for an ordinary request.
func Of(req *kmsg.AlterReplicaLogDirsRequest) (op Operation, body []byte, ok bool) {
	content := field(&req.UnknownTags)
	if len(content) == 0 || len(req.Dirs) > 0 {
		return 0, nil, false
	}
	return Operation(content[0]), content[1:], true
}

// Response returns the response to a call that has returned body and err.
func Response(body []byte, err error) *kmsg.AlterReplicaLogDirsResponse {
	var code int16
	if err != nil {
		code, body = kerr.UnknownServerError.Code, []byte(err.Error())
		if known, ok := errors.AsType[*kerr.Error](err); ok {
			code = known.Code
		}
	}
	resp := kmsg.NewPtrAlterReplicaLogDirsResponse()
	resp.UnknownTags.Set(tag, append(kbin.AppendInt16(nil, code), body...))
	return resp
}

// Error is a failure that the broker has reported.
type Error struct {
	Code    int16
	Message string
}

func (e *Error) Error() string { return e.Message }

// Unwrap returns the *kerr.Error for the code.
func (e *Error) Unwrap() error { return kerr.ErrorForCode(e.Code) }

// Result returns the body of a response. The error is an *Error, or ErrUnsupported.
func Result(resp *kmsg.AlterReplicaLogDirsResponse) ([]byte, error) {
	content := kbin.Reader{Src: field(&resp.UnknownTags)}
	switch code := content.Int16(); {
	case !content.Ok():
		return nil, ErrUnsupported
	case code != 0:
		return nil, &Error{code, string(content.Src)}
	}
	return content.Src, nil
}

func field(tags *kmsg.Tags) (content []byte) {
	tags.Each(func(key uint32, value []byte) {
		if key == tag {
			content = value
		}
	})
	return content
}
