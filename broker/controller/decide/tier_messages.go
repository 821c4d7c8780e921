package decide

import (
	"encoding/json"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/metadata"
)

// TierKey is the API key of TierRequest. It is not one of Kafka's keys, so only the controller
// listener accepts it, and clients can't send it through a broker.
const TierKey int16 = -7

// TierRequest is a broker's request to commit a change of a partition's Tier or, if Commit is nil,
// to remove the tombstone of the topic Forget. It implements kmsg.Request, so that it shares the
// controller's queue, batches and retries with Kafka's requests. It is encoded as JSON.
type TierRequest struct {
	tierMessage
	BrokerID    int32
	BrokerEpoch int64
	Commit      *metadata.TierChange `json:",omitempty"`
	Forget      metadata.UUID        `json:",omitzero"`
}

// TierResponse is the response to a TierRequest.
type TierResponse struct {
	tierMessage
	ErrorCode    int16
	ErrorMessage string `json:",omitempty"`
}

// tierMessage has the methods that TierRequest and TierResponse share. There is only version 0.
type tierMessage struct{}

func (tierMessage) Key() int16        { return TierKey }
func (tierMessage) MaxVersion() int16 { return 0 }
func (tierMessage) SetVersion(int16)  {}
func (tierMessage) GetVersion() int16 { return 0 }
func (tierMessage) IsFlexible() bool  { return false }

// AppendTo appends the request's encoding to b.
func (r *TierRequest) AppendTo(b []byte) []byte { return appendJSON(b, r) }

// ReadFrom decodes the request.
func (r *TierRequest) ReadFrom(b []byte) error { return json.Unmarshal(b, r) }

// ResponseKind returns an empty TierResponse.
func (*TierRequest) ResponseKind() kmsg.Response { return new(TierResponse) }

// AppendTo appends the response's encoding to b.
func (r *TierResponse) AppendTo(b []byte) []byte { return appendJSON(b, r) }

// ReadFrom decodes the response.
func (r *TierResponse) ReadFrom(b []byte) error { return json.Unmarshal(b, r) }

// RequestKind returns an empty TierRequest.
func (*TierResponse) RequestKind() kmsg.Request { return new(TierRequest) }

func appendJSON(b []byte, message any) []byte {
	text, err := json.Marshal(message)
	if err != nil {
		panic(err) // unreachable: the messages have only strings and numbers
	}
	return append(b, text...)
}
