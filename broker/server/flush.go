package server

import (
	"bytes"
	"time"

	"odradek/broker/wire"
)

// afterHandler arranges for the responses at the head of the queue to be sent, after the handler
// has returned:
//
//   - If no further request has arrived, the reader sends them itself without blocking. Waking the
//     writer costs more than the system call, and the peer would wait for both.
//   - If the next request is a plain produce, whose handler does not block, sending is deferred so
//     that both responses share one write.
//   - Otherwise the writer sends them while the reader continues.
func (c *conn) afterHandler() {
	next := c.reader.Peek()
	if c.tryWrite != nil && next != nil && wire.IsPlainProduce(next) {
		c.mu.Lock()
		c.handlerReturned()
		c.mu.Unlock()
		return
	}
	more := c.tryWrite == nil || next != nil
	c.mu.Lock()
	c.handlerReturned()
	if !c.queue.ready() || c.writing || c.closed { // a write in progress checks the queue afterwards
		c.mu.Unlock()
		return
	}
	if more || !c.queue.small() {
		c.mu.Unlock()
		signal(c.wake)
		return
	}
	batch := c.queue.take(c.flushing[:0])
	c.writing = true
	immediate := c.queue.count == 1 && !batch[0].returned
	c.mu.Unlock()
	start := batch[0].completedAt // the handler has just completed it; this saves reading the clock
	if !immediate {
		start = clock()
	}
	c.flush(batch, start)
}

// flush sends a batch of responses from the reader goroutine, without blocking. start is the
// current time, as returned by clock.
func (c *conn) flush(batch []*Call, start time.Duration) {
	scratch := scratches.Get().(*[scratchBytes]byte)
	defer scratches.Put(scratch)
	out, err := encode(scratch[:0], batch)
	sent := 0
	if err == nil && len(out) > 0 {
		sent, err = c.tryWrite(out)
	}
	c.countPhases(batch, start) // without the writer's wait for the rest of a partial write
	c.mu.Lock()
	if err == nil && sent < len(out) {
		c.unsent = bytes.Clone(out[sent:])
	}
	c.mu.Unlock()
	c.flushing = batch
	c.releaseWritten(batch)
	switch {
	case err != nil:
		c.close(err)
	case sent < len(out) || c.hasCompleted():
		signal(c.wake)
	}
}

// hasCompleted reports whether the call at the head of the queue is complete.
func (c *conn) hasCompleted() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.queue.ready()
}

// encode appends the responses of batch to out, which must have enough capacity for them.
func encode(out []byte, batch []*Call) ([]byte, error) {
	for _, call := range batch {
		if call.response.IsZero() {
			continue
		}
		err := call.response.Each(func(bytes []byte, slice wire.Slice) error {
			if slice == nil {
				out = append(out, bytes...)
				return nil
			}
			at := len(out)
			out = out[:at+slice.Len()]
			return slice.ReadInto(out[at:])
		})
		if err != nil {
			return nil, err
		}
	}
	return out, nil
}
