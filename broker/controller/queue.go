package controller

import (
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// pending is a request that waits for the active controller. done is called exactly once, from any
// goroutine, and must not block. On success it receives the response and the metadata version that
// includes the request's effects.
type pending struct {
	req  kmsg.Request
	conn *serverConn // nil for a local request
	done func(resp kmsg.Response, version uint64, err error)
	// heldSince is when the active controller first considered an election (see handovers).
	heldSince time.Time
}

// queue holds the requests that wait for the active controller. No request is lost: even if put
// races with close, the request is either returned by take or rejected.
type queue struct {
	wake   chan struct{} // has an element when something is queued
	mu     sync.Mutex
	items  []*pending
	closed bool
}

func newQueue() *queue { return &queue{wake: make(chan struct{}, 1)} }

// put adds a request, or rejects it if the queue is full or closed.
func (q *queue) put(p *pending) {
	q.mu.Lock()
	refused := q.closed || len(q.items) >= requestsQueuedMax
	if !refused {
		q.items = append(q.items, p)
	}
	q.mu.Unlock()
	if refused {
		p.done(nil, 0, errNotActive)
		return
	}
	q.signal()
}

func (q *queue) signal() {
	select {
	case q.wake <- struct{}{}:
	default:
	}
}

// take removes up to n requests.
func (q *queue) take(n int) []*pending {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.items) > n {
		taken := q.items[:n:n]
		q.items = q.items[n:]
		q.signal()
		return taken
	}
	taken := q.items
	q.items = nil
	return taken
}

// close rejects all queued and future requests.
func (q *queue) close() {
	q.mu.Lock()
	q.closed = true
	left := q.items
	q.items = nil
	q.mu.Unlock()
	for _, p := range left {
		p.done(nil, 0, errNotActive)
	}
}
