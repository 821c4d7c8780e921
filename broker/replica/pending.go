package replica

import (
	"math"
	"slices"
	"sort"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
)

// PendingAppend is an append that may not have completed yet.
type PendingAppend struct {
	partition *Partition
	// required is the value that the high watermark or the synced offset must reach for the append
	// to complete.
	required int64
	// deleted is the number of offsets that a DeleteRecords request removes.
	deleted int64
	// acks is the append's acks setting, set once the records are in the log. It is 0 for a
	// DeleteRecords request.
	acks   int16
	result AppendResult
	// done is set to nil after it has been called.
	done func(AppendResult)
	// queue is the queue in which the append waits, or nil.
	queue *pendingQueue
}

// Expire fails the append with REQUEST_TIMED_OUT unless it has completed. The records stay in the
// log and may still be committed.
func (a *PendingAppend) Expire() { a.abandon(kerr.RequestTimedOut) }

func (a *PendingAppend) abandon(err *kerr.Error) {
	p := a.partition
	p.update(func() {
		if a.queue != nil {
			a.queue.remove(a)
			p.complete(a, err)
		}
	})
}

// pendingQueue holds appends, ordered by the offset that they wait for. Appends arrive in that
// order, except for retries of old batches, so adding and releasing are cheap.
type pendingQueue struct {
	waiting []*PendingAppend
}

func (q *pendingQueue) add(a *PendingAppend) {
	a.queue = q
	if n := len(q.waiting); n == 0 || q.waiting[n-1].required <= a.required {
		q.waiting = append(q.waiting, a)
		return
	}
	at := sort.Search(len(q.waiting), func(i int) bool { return q.waiting[i].required > a.required })
	q.waiting = slices.Insert(q.waiting, at, a)
}

// release removes the appends whose required offset is at most reached, and calls each for them in
// order.
func (q *pendingQueue) release(reached int64, each func(*PendingAppend)) {
	n := 0
	for n < len(q.waiting) && q.waiting[n].required <= reached {
		a := q.waiting[n]
		a.queue = nil
		each(a)
		n++
	}
	if n > 0 {
		q.waiting = slices.Delete(q.waiting, 0, n)
	}
}

// releaseAll removes all appends, and calls each for them in order.
func (q *pendingQueue) releaseAll(each func(*PendingAppend)) { q.release(math.MaxInt64, each) }

func (q *pendingQueue) remove(a *PendingAppend) {
	a.queue = nil
	at := sort.Search(len(q.waiting), func(i int) bool { return q.waiting[i].required >= a.required })
	for ; at < len(q.waiting); at++ {
		if q.waiting[at] == a {
			q.waiting = slices.Delete(q.waiting, at, at+1)
			return
		}
	}
}

// completions holds the results that were decided under a partition's lock and must be delivered
// outside it. Only one goroutine delivers at a time, which preserves the order: the first one to
// finish an update also delivers the results that others add meanwhile.
type completions struct {
	ready      []*PendingAppend
	spare      []*PendingAppend // the other half of a double buffer
	delivering bool
}

// deliverAndUnlock releases mu, which guards c, and delivers the results.
func (c *completions) deliverAndUnlock(mu *sync.Mutex) {
	for !c.delivering && len(c.ready) > 0 {
		batch := c.ready
		c.ready, c.delivering = c.spare[:0], true
		mu.Unlock()
		for i, a := range batch {
			a.done(a.result)
			a.done, batch[i] = nil, nil
		}
		mu.Lock()
		c.spare, c.delivering = batch, false
	}
	mu.Unlock()
}
