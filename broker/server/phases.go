package server

import (
	"sync/atomic"
	"time"

	"odradek/broker/metrics"
)

// callTimes holds the moments that separate a call's phases (see metrics.Phases), as returned by
// clock:
//
//	    queue       local and Waits       remote        response queue   response send
//	read ─── startedAt ─────── returnedAt ─────── completedAt ─── write starts ─── write ends
//
// A call that is complete when its handler returns has returnedAt equal to completedAt. The calls of
// one write share the readings of the clock at its start and end.
type callTimes struct {
	startedAt time.Duration

	// Guarded by conn.mu until the call is complete.
	returnedAt, completedAt time.Duration
	returned                bool // the handler returned before the call was complete

	key       int16         // see Call.metricKey; set on completion
	queued    time.Duration // the wait for capacity in the connection's queue, before startedAt
	throttled atomic.Int64  // set by Call.Mute, in nanoseconds
}

// Waits accumulates the time for which a handler blocks without working, so that the request
// metrics can distinguish it from local time. The time after the handler has returned counts as
// remote time without being reported here. A nil Waits measures nothing.
type Waits struct{ queue, remote atomic.Int64 }

// Wait is a wait in progress.
type Wait struct {
	total *atomic.Int64
	start time.Duration
}

// StartQueue starts a wait for other requests.
func (w *Waits) StartQueue() Wait {
	if w == nil {
		return Wait{}
	}
	return Wait{&w.queue, clock()}
}

// StartRemote starts a wait for another node or for new records.
func (w *Waits) StartRemote() Wait {
	if w == nil {
		return Wait{}
	}
	return Wait{&w.remote, clock()}
}

// Stop finishes the wait. It must be called once, before the call is completed.
func (w Wait) Stop() {
	if w.total != nil {
		w.total.Add(int64(clock() - w.start))
	}
}

// handlerReturned starts the remote phase of the calls that the handler has left incomplete. The
// caller holds mu.
func (c *conn) handlerReturned() {
	call := c.handling
	c.handling = nil
	if call.next == nil && call != c.queue.tail {
		// The writer has taken the call, so the queue holds only calls from Call.Following.
		call = c.queue.head
	}
	for call != nil && call.completed {
		call = call.next
	}
	if call == nil {
		return
	}
	for now := clock(); call != nil; call = call.next {
		if !call.completed {
			call.returned, call.returnedAt = true, now
		}
	}
}

// countPhases adds the calls of a write that has just finished to the request metrics.
func (c *conn) countPhases(batch []*Call, writeStart time.Duration) {
	phases := metrics.Phases{ResponseSend: clock() - writeStart}
	for _, call := range batch {
		queue, remote := time.Duration(call.Waits.queue.Load()), time.Duration(call.Waits.remote.Load())
		phases.Queue = call.queued + queue
		phases.Local = call.returnedAt - call.startedAt - queue - remote
		phases.Remote = remote + call.completedAt - call.returnedAt
		phases.ResponseQueue = writeStart - call.completedAt
		phases.Throttle = max(time.Duration(call.throttled.Load()), call.response.Mute)
		c.server.config.Requests.Sent(call.key, &phases)
	}
}
