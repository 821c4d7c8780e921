package coord

import (
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// commits is a queue that holds replies until the records that they depend on are below the high
// watermark. It does not use the shard's lock, because it is updated by whichever goroutine
// advances the high watermark. Its own lock is held only briefly.
type commits struct {
	timeout time.Duration

	mu        sync.Mutex
	committed int64 // all records before this offset are committed
	waiting   []waitingReplies
	closeErr  *kerr.Error // the error that closed the queue, or nil while it is open
	timer     *time.Timer // fires at the deadline of waiting[0]
}

type waitingReplies struct {
	offset   int64 // Invariant: offsets do not decrease along the queue.
	replies  []Reply
	deadline time.Time
}

// await sends replies once all records before offset are committed. On a timeout, callers get a
// retriable error, because the records may still be committed.
func (c *commits) await(offset int64, replies []Reply, now time.Time) {
	if len(replies) == 0 {
		return
	}
	c.mu.Lock()
	closeErr, held := c.closeErr, false
	if closeErr == nil && offset > c.committed {
		held = true
		c.waiting = append(c.waiting, waitingReplies{offset, replies, now.Add(c.timeout)})
		if len(c.waiting) == 1 {
			c.resetTimer(now)
		}
	}
	c.mu.Unlock()
	switch {
	case closeErr != nil:
		failAll(replies, closeErr)
	case !held:
		respondAll(replies)
	}
}

// advance records that all records before offset are committed, and sends the replies that were
// waiting for them.
func (c *commits) advance(offset int64) {
	c.mu.Lock()
	c.committed = max(c.committed, offset)
	n := 0
	for n < len(c.waiting) && c.waiting[n].offset <= c.committed {
		n++
	}
	due := c.dequeue(n, time.Now())
	c.mu.Unlock()
	for _, each := range due {
		respondAll(each.replies)
	}
}

// close fails all current and future replies with err.
func (c *commits) close(err *kerr.Error) {
	c.mu.Lock()
	if c.closeErr == nil {
		c.closeErr = err
	}
	due := c.dequeue(len(c.waiting), time.Now())
	c.mu.Unlock()
	for _, each := range due {
		failAll(each.replies, err)
	}
}

// expire fails the replies whose deadline has passed.
func (c *commits) expire() {
	now := time.Now()
	c.mu.Lock()
	n := 0
	for n < len(c.waiting) && !c.waiting[n].deadline.After(now) {
		n++
	}
	due := c.dequeue(n, now)
	if n == 0 && len(c.waiting) > 0 {
		c.resetTimer(now)
	}
	c.mu.Unlock()
	for _, each := range due {
		failAll(each.replies, kerr.CoordinatorNotAvailable)
	}
}

// dequeue removes and returns the first n entries of the queue. c.mu must be held.
func (c *commits) dequeue(n int, now time.Time) []waitingReplies {
	if n == 0 {
		return nil
	}
	due := c.waiting[:n:n]
	c.waiting = c.waiting[n:]
	if len(c.waiting) > 0 {
		c.resetTimer(now)
	} else {
		c.waiting = nil
		c.timer.Stop()
	}
	return due
}

// resetTimer sets the timer to the deadline of the first entry. c.mu must be held.
func (c *commits) resetTimer(now time.Time) {
	wait := max(c.waiting[0].deadline.Sub(now), 0)
	if c.timer == nil {
		c.timer = time.AfterFunc(wait, c.expire)
		return
	}
	c.timer.Reset(wait)
}

func respondAll(replies []Reply) {
	for _, r := range replies {
		r.To.Answer(r.Response)
	}
}

func failAll(replies []Reply, err *kerr.Error) {
	for _, r := range replies {
		r.To.Refuse(err)
	}
}
