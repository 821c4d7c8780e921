package history

import (
	"context"
	"encoding/json"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/metadata"
	"odradek/broker/protocol/backuprpc"
	"odradek/broker/protocol/changes"
	"odradek/broker/protocol/kept"
)

// Key is the API key of Request. Only the controller listener accepts it.
const Key int16 = -12

// Request is a broker's request to the active controller about the history or a deleted topic. It
// is encoded as JSON. The first of its operations that is set applies, and each may be repeated.
type Request struct {
	message
	Report  *Report       `json:",omitempty"`
	Outcome *kept.Outcome `json:",omitempty"`
	// RestoreAs is the name under which to restore the topic.
	RestoreAs string `json:",omitempty"`
	Erase     bool   `json:",omitempty"`

	// Replace lets a restore displace the topic that has the name.
	Replace bool `json:",omitempty"`
	// Appended records that a displaced topic's records have been appended.
	Appended bool `json:",omitempty"`
	// Claim starts, renews or ends an append.
	Claim *changes.Claim `json:",omitempty"`
	// Hold changes the hold on the producers of HeldName.
	Hold     changes.Hold `json:",omitempty"`
	HeldName string       `json:",omitempty"`

	TopicID      metadata.UUID   `json:",omitzero"`
	Origin       *changes.Origin `json:",omitempty"`
	ValidateOnly bool            `json:",omitempty"`
}

// Report holds changes that a node has made outside the metadata.
type Report struct {
	Node    int32
	ID      string
	Changes []changes.Change
}

// Response is the response to a Request.
type Response struct {
	message
	ErrorCode    int16
	ErrorMessage string `json:",omitempty"`
}

// Controller is the part of *controller.Controller that sends requests.
type Controller interface {
	Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error)
}

// Send executes the request. A rejection wraps a *kerr.Error.
func (r *Request) Send(ctx context.Context, c Controller) error {
	resp, err := c.Request(ctx, r)
	if result, ok := resp.(*Response); ok && result.ErrorCode != 0 {
		return &backuprpc.Error{Code: result.ErrorCode, Message: result.ErrorMessage}
	}
	return err
}

// message has the methods that Request and Response share. There is only version 0.
type message struct{}

func (message) Key() int16                  { return Key }
func (message) MaxVersion() int16           { return 0 }
func (message) SetVersion(int16)            {}
func (message) GetVersion() int16           { return 0 }
func (message) IsFlexible() bool            { return false }
func (message) RequestKind() kmsg.Request   { return new(Request) }
func (message) ResponseKind() kmsg.Response { return new(Response) }

// AppendTo appends the request's encoding to b.
func (r *Request) AppendTo(b []byte) []byte { return append(b, changes.Encode(r)...) }

// ReadFrom decodes the request.
func (r *Request) ReadFrom(b []byte) error { return json.Unmarshal(b, r) }

// AppendTo appends the response's encoding to b.
func (r *Response) AppendTo(b []byte) []byte { return append(b, changes.Encode(r)...) }

// ReadFrom decodes the response.
func (r *Response) ReadFrom(b []byte) error { return json.Unmarshal(b, r) }
