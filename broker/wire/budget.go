package wire

import (
	"cmp"
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"odradek/broker/env/sometimes"
)

// Budget limits the memory that requests hold while they are read and handled
// (queued.max.request.bytes). All connections and listeners can share one Budget. It is safe for
// concurrent use; a nil Budget has no limit.
//
// A request acquires memory as its bytes arrive. The first half of the budget is granted on demand.
// The second half is granted in FIFO order, and in amounts large enough to complete most requests.
//
// Partially received requests can still exhaust the budget, and would then wait for each other
// forever. To avoid that deadlock, the request that has waited longest may exceed the budget until
// it has been handled, while the others wait. Every request whose bytes keep arriving therefore
// completes. Total use never exceeds the budget, plus one request, plus the bytes counted with Add.
type Budget struct {
	max     int64
	used    atomic.Int64
	waiting atomic.Int64 // len(queue)

	mu        sync.Mutex
	turns     uint64
	queue     []*claim // sorted by turn
	overdraft *claim   // the request that may exceed max; nil when none does
}

// claim is a request's entry in the queue of requests that wait for memory. Its turn determines its
// position. A request keeps its turn until it is handled, even if it has to wait several times.
type claim struct {
	turn               uint64 // 0 until the request first waits
	minBytes, maxBytes int    // range of bytes requested
	granted            chan int
}

// errEnded means that a connection was closed while its request waited for memory.
var errEnded = errors.New("connection closed while a request waited for memory")

// NewBudget returns a Budget of max bytes.
func NewBudget(max int64) *Budget { return &Budget{max: max} }

// Max returns the size of the budget in bytes.
func (b *Budget) Max() int64 { return b.max }

// Used returns how many bytes are held.
func (b *Budget) Used() int64 { return b.used.Load() }

// Scarce reports whether more than half of the budget is in use. Callers should then not hold
// memory that is only an optimization.
func (b *Budget) Scarce() bool { return b != nil && b.used.Load() > b.max/2 }

// Add counts bytes that are already allocated, without waiting. A negative number releases them.
func (b *Budget) Add(bytes int) {
	if b == nil || bytes == 0 {
		return
	}
	b.used.Add(int64(bytes))
	if bytes < 0 && b.waiting.Load() > 0 {
		b.mu.Lock()
		b.grant()
		b.mu.Unlock()
	}
}

// acquireWithin acquires bytes if the total stays within limit.
func (b *Budget) acquireWithin(limit, bytes int64) bool {
	for {
		used := b.used.Load()
		if used+bytes > limit {
			return false
		}
		if b.used.CompareAndSwap(used, used+bytes) {
			return true
		}
	}
}

// tryAcquire acquires bytes from the first half of the budget, and reports whether it succeeded.
func (b *Budget) tryAcquire(bytes int) bool {
	return b == nil || b.acquireWithin(b.max/2, int64(bytes))
}

// acquire acquires between minBytes and maxBytes for the request with claim c, and returns the
// amount. If the memory is not available, it waits in FIFO order. It fails if done is closed first.
func (b *Budget) acquire(c *claim, minBytes, maxBytes int, done <-chan struct{}) (bytes int, err error) {
	if b.waiting.Load() == 0 && b.acquireWithin(b.max, int64(maxBytes)) {
		return maxBytes, nil
	}
	b.mu.Lock()
	if b.overdraft == c {
		b.used.Add(int64(maxBytes))
		b.mu.Unlock()
		return maxBytes, nil
	}
	if c.turn == 0 {
		b.turns++
		c.turn = b.turns
	}
	c.minBytes, c.maxBytes, c.granted = minBytes, maxBytes, make(chan int, 1)
	at, _ := slices.BinarySearchFunc(b.queue, c.turn, func(other *claim, turn uint64) int { return cmp.Compare(other.turn, turn) })
	b.queue = slices.Insert(b.queue, at, c)
	b.waiting.Store(int64(len(b.queue)))
	b.grant()
	b.mu.Unlock()
	sometimes.Reached(sometimes.RequestAwaitedMemory)
	select {
	case bytes = <-c.granted:
		return bytes, nil
	case <-done:
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if at := slices.Index(b.queue, c); at >= 0 {
		b.queue = slices.Delete(b.queue, at, at+1)
		b.waiting.Store(int64(len(b.queue)))
	} else {
		b.used.Add(-int64(<-c.granted))
	}
	b.grant()
	return 0, errEnded
}

// grant grants memory to waiting requests in order. The caller holds mu.
func (b *Budget) grant() {
	for len(b.queue) > 0 {
		c := b.queue[0]
		bytes := c.maxBytes
		switch {
		case b.acquireWithin(b.max, int64(c.maxBytes)):
		case b.acquireWithin(b.max, int64(c.minBytes)):
			bytes = c.minBytes
		case b.overdraft == nil:
			b.overdraft = c
			b.used.Add(int64(c.maxBytes))
		default:
			return
		}
		b.queue = slices.Delete(b.queue, 0, 1)
		b.waiting.Store(int64(len(b.queue)))
		c.granted <- bytes
	}
}

// finish is called after a request's memory has been released. If that request was the one allowed
// to exceed the budget, the next waiting request may now do so.
func (b *Budget) finish(c *claim) {
	if c.turn == 0 {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.overdraft == c {
		b.overdraft = nil
		b.grant()
	}
}

// reservation tracks a request's use of a budget apart from its buffer: its position in the wait
// queue, and the bytes charged for its decoded form.
type reservation struct {
	budget *Budget
	claim  claim
	bytes  int
}

// release returns the reservation to its budget. It does nothing on a nil receiver.
func (h *reservation) release() {
	if h != nil {
		h.budget.Add(-h.bytes)
		h.budget.finish(&h.claim)
	}
}
