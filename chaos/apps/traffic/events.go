package traffic

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// An Event is a step in the work of an instance. It is reported before the receiver has the message,
// so a fault can still keep that from arriving.
type Event struct {
	At       time.Duration
	Kind     EventKind
	Instance string
	Link     Link
	// Reject, unless it is nil, makes a produce request fail with a retriable error. It changes the data
	// that the connection observes, and is valid only while the event is reported.
	Reject func()
	// FailAfterAppend is like Reject, but the batches are appended. It is nil without acks=all.
	FailAfterAppend func()
	// Refuse is like Reject, but the error is not retriable. It also applies to SendingOffsets.
	Refuse func()
}

// An EventKind is the message that an Event reports.
type EventKind int

// The kinds of event.
const (
	Fetched        EventKind = iota // a response with records
	Producing                       // a produce request
	Committing                      // a request to commit offsets or a transaction, or to acknowledge records
	Rebalancing                     // a request for the member's new assignment
	Resuming                        // a request for committed offsets
	SendingOffsets                  // a member's request with offsets; outside a transaction, it is also Committing
)

// A Link injects faults into one connection. A direction that drops data does so until Reset.
type Link interface {
	DropRequests()
	DropResponses()
	HoldResponses(until time.Duration)
	Reset()
}

// Subscribe sets the function that receives the events of all instances.
func (o *Observer) Subscribe(onEvent func(Event)) { o.onEvent = onEvent }

func (c *Conn) report(e Event) {
	if c.observer.onEvent != nil && c.process.instance && !c.Orphaned() {
		e.Instance, e.Link = c.client, c.Link
		c.observer.onEvent(e)
	}
}

// eventOf returns the kind of event that a request is, if any.
func eventOf(req kmsg.Request) (kind EventKind, ok bool) {
	switch req := req.(type) {
	case *kmsg.ProduceRequest:
		return Producing, true
	case *kmsg.OffsetCommitRequest:
		return Committing, len(req.Topics) > 0
	case *kmsg.EndTxnRequest:
		return Committing, req.Commit
	case *kmsg.ShareFetchRequest, *kmsg.ShareAcknowledgeRequest:
		return Committing, len(acknowledgementsOf(req)) > 0
	case *kmsg.OffsetFetchRequest:
		return Resuming, true
	case *kmsg.SyncGroupRequest:
		return Rebalancing, true
	case *kmsg.ConsumerGroupHeartbeatRequest:
		return Rebalancing, req.MemberEpoch == 0
	case *kmsg.ShareGroupHeartbeatRequest:
		return Rebalancing, req.MemberEpoch == 0
	case *kmsg.StreamsGroupHeartbeatRequest:
		return Rebalancing, req.MemberEpoch == 0
	}
	return 0, false
}

// recordPoll notes a request that shows a live consumer.
func (c *Conn) recordPoll(at time.Duration, key kmsg.Key) {
	switch key {
	case kmsg.Fetch, kmsg.ShareFetch, kmsg.JoinGroup, kmsg.SyncGroup, kmsg.Heartbeat, kmsg.ConsumerGroupHeartbeat, kmsg.ShareGroupHeartbeat, kmsg.StreamsGroupHeartbeat:
		if o := c.observer; c.process.instance && o.log.Stopped == 0 {
			o.log.Polls[c.client] = Poll{At: at, Session: o.SessionTimeout(), Joining: key == kmsg.JoinGroup}
		}
	}
}
