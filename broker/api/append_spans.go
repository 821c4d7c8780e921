package api

import (
	"sync/atomic"
	"time"
)

// appendWaitMax limits how long a follower's fetch waits for the rest of a request, so that a large
// request or a stalled disk does not delay the records that are already in their logs.
const appendWaitMax = time.Millisecond

// appendSpans lets a follower receive all partitions of a request in one response. The first append
// wakes the follower's fetch. If that responded immediately, the other partitions would wait for the
// next fetch: a round trip later, and with flush.messages=1 also after the follower's syncs.
//
// It affects only timing, so it is enough to track the request that started last.
type appendSpans struct {
	latest atomic.Pointer[chan struct{}] // closed when the request is appended; nil afterwards
}

// run calls write, which appends to the given number of partitions.
func (s *appendSpans) run(partitions int, write func()) {
	if partitions > 1 {
		done := make(chan struct{})
		s.latest.Store(&done)
		defer close(done)
		defer s.latest.CompareAndSwap(&done, nil)
	}
	write()
}

// wait returns when the latest request is appended, or after appendWaitMax.
func (s *appendSpans) wait() {
	done := s.latest.Load()
	if done == nil {
		return
	}
	select {
	case <-*done:
	case <-time.After(appendWaitMax):
		s.latest.CompareAndSwap(done, nil) // Later fetches do not wait for a stalled request.
	}
}
