package traffic

import (
	"bytes"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A produce request is rejected by two changes in transit, neither of which alters a length. Invalid
// acks keep the broker from appending anything. Its error is then replaced by one that a broker returns
// during a brief change of the ISR or the leader, after which the next request may well succeed.

// invalidAcks is not among the valid values -1, 0 and 1.
const invalidAcks = 2

// offerErrors lets the receiver of an event choose the error code for the response to a request.
func (c *Conn) offerErrors(e *Event, frame []byte, req *kmsg.ProduceRequest, code *int16) {
	if req.Acks != 0 && !c.reassembled {
		retriable := kerr.NotEnoughReplicas
		if req.Acks == 1 {
			retriable = kerr.NotLeaderForPartition
		}
		e.Reject = func() { *code = rejectRequest(frame, *req, retriable.Code) }
		e.Refuse = func() { *code = rejectRequest(frame, *req, kerr.TopicAuthorizationFailed.Code) }
	}
	if req.Acks == -1 {
		e.FailAfterAppend = func() { *code = kerr.NotEnoughReplicasAfterAppend.Code }
	}
}

// rejectRequest changes the frame of a request, and returns the error for its response, or 0 if the
// frame stays as it is.
func rejectRequest(frame []byte, req kmsg.ProduceRequest, code int16) int16 {
	before := req.AppendTo(nil)
	if req.Acks = invalidAcks; !replaceBody(frame, before, req.AppendTo(nil)) {
		return 0
	}
	return code
}

// reportOffsets reports a request in which a member of a group sends offsets. To refuse it, its
// generation is changed, so that the coordinator itself chooses the error for the group's protocol.
func (c *Conn) reportOffsets(at time.Duration, frame []byte, req kmsg.Request) {
	var generation *int32
	var topics int
	switch req := req.(type) {
	case *kmsg.OffsetCommitRequest:
		generation, topics = &req.Generation, len(req.Topics)
	case *kmsg.TxnOffsetCommitRequest:
		generation, topics = &req.Generation, len(req.Topics)
	}
	if topics == 0 || *generation <= 0 {
		return
	}
	e := Event{At: at, Kind: SendingOffsets}
	if before := req.AppendTo(nil); !c.reassembled && bytes.HasSuffix(frame, before) {
		e.Refuse = func() {
			*generation = math.MaxInt32
			replaceBody(frame, before, req.AppendTo(nil))
		}
	}
	c.report(e)
}

// rejectResponse replaces the error that rejectRequest has caused, or the success of an append. If that
// is impossible, the client gets a reset instead, because it would not retry after either.
func (c *Conn) rejectResponse(frame []byte, resp *kmsg.ProduceResponse, code int16) {
	replaced := kerr.InvalidRequiredAcks.Code
	if code == kerr.NotEnoughReplicasAfterAppend.Code {
		replaced = 0
	}
	before := resp.AppendTo(nil)
	for _, topic := range resp.Topics {
		for i := range topic.Partitions {
			if p := &topic.Partitions[i]; p.ErrorCode == replaced {
				p.ErrorCode = code
			}
		}
	}
	if c.reassembled || !replaceBody(frame, before, resp.AppendTo(nil)) {
		c.Link.DropResponses()
		c.Link.Reset()
	}
}

// replaceBody overwrites the end of a frame, unless the sender's encoding differs from before.
func replaceBody(frame, before, after []byte) bool {
	if !bytes.HasSuffix(frame, before) {
		return false
	}
	copy(frame[len(frame)-len(before):], after)
	return true
}
