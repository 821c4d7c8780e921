package tier

import (
	"container/list"
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"odradek/broker/base/broadcast"
)

// errBusy means that too many downloads are waiting already.
var errBusy = errors.New("too many downloads from the object store are queued")

const (
	// queuedMax limits the number of a cache's downloads that are waiting or running.
	queuedMax = 1024
	// holdTime is how long a requested download is safe from eviction if it has not been read. Without
	// that, readers that compete for a small cache could evict each other's downloads forever.
	holdTime = 2 * time.Second
	// Each partial read holds an entry for borrowTime, up to borrowTimeMax after the download.
	// Otherwise a consumer of many partitions would download a chunk again for every fetch. The times
	// are short because other downloads wait, also for a reader that never returns.
	borrowTime    = 500 * time.Millisecond
	borrowTimeMax = 10 * time.Second
	// entryOverhead is the memory that is counted for an entry in addition to its value.
	entryOverhead = 256
)

// cacheKey identifies a range of an object. Objects never change, so entries never become stale.
type cacheKey struct {
	stem     string
	position int64
}

// download describes how to obtain a cache entry.
type download[T any] struct {
	key cacheKey
	// size is the memory that is reserved before load is called. load returns the actual size.
	size int64
	load func(context.Context) (T, int64, error)
}

// cache holds downloads up to a total size, and evicts the least recently used ones. Running
// downloads count towards that size. An empty cache admits an entry of any size.
type cache[T any] struct {
	node     *Node
	capacity int64
	// admission is held by the download that is waiting for memory, so that the others queue in order.
	admission semaphore
	// changed is sent when an entry may have become evictable.
	changed broadcast.Signal

	mu       sync.Mutex
	entries  map[cacheKey]*cacheEntry[T]
	finished list.List // of *cacheEntry[T], the least recently used first
	used     int64
	queued   int
}

type cacheEntry[T any] struct {
	key     cacheKey
	pending *Pending
	size    int64         // its part of cache.used
	element *list.Element // in cache.finished; nil until the download has finished
	value   T
	err     error
	// heldUntil is the end of the hold time, or zero once the value was released. For a failed
	// download, it is when the error expires.
	heldUntil  time.Time
	finishedAt time.Time
	// requested is set if a reader waits for the download, as opposed to read-ahead.
	requested bool
}

func newCache[T any](n *Node, capacity int64) *cache[T] {
	return &cache[T]{node: n, capacity: capacity, admission: make(semaphore, 1), entries: make(map[cacheKey]*cacheEntry[T])}
}

func (c *cache[T]) size() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.used
}

func (c *cache[T]) contains(key cacheKey) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.entries[key] != nil
}

// get returns the value of d. If that is not cached, it starts the download and returns a *Pending.
func (c *cache[T]) get(d download[T]) (T, error) {
	value, err := c.borrow(d)
	if err == nil {
		c.release(d.key)
	}
	return value, err
}

// release ends the hold on an entry that its reader no longer needs.
func (c *cache[T]) release(key cacheKey) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if e := c.entries[key]; e != nil && e.err == nil && !e.heldUntil.IsZero() {
		e.heldUntil = time.Time{}
		c.changed.Send()
	}
}

// borrow is like get, but keeps the entry held for a reader that may return for more of it.
func (c *cache[T]) borrow(d download[T]) (value T, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.entries[d.key]
	if e != nil && e.err != nil && !time.Now().Before(e.heldUntil) {
		c.remove(e)
		e = nil
	}
	switch {
	case e == nil && c.queued >= queuedMax:
		return value, errBusy
	case e == nil:
		return value, c.start(d, true)
	case e.element == nil:
		e.requested = true
		e.pending.recordInterest(0)
		return value, e.pending
	case e.err == nil && !e.heldUntil.IsZero():
		e.heldUntil = time.Time{}
		if c.isRoomy(d.size) {
			e.heldUntil = e.finishedAt.Add(min(time.Since(e.finishedAt)+borrowTime, borrowTimeMax))
		}
		c.changed.Send()
	}
	c.finished.MoveToBack(e.element)
	return e.value, e.err
}

// prefetch returns the value of d if it is cached. Otherwise it starts the download, provided that
// no other download has to wait for it.
func (c *cache[T]) prefetch(d download[T]) (value T, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if e := c.entries[d.key]; e != nil {
		return e.value, e.element != nil && e.err == nil
	}
	if c.queued < cap(c.node.readers) && len(c.admission) == 0 && c.isRoomy(d.size) {
		_ = c.start(d, false) // no reader waits for it yet
	}
	return value, false
}

// isRoomy reports whether one reader's entries of this size, including its read-ahead, take at most
// half of the cache. A smaller cache has no capacity to spare for either read-ahead or borrowing.
func (c *cache[T]) isRoomy(size int64) bool {
	return (size+entryOverhead)*2*(readAheadChunks+1) <= c.capacity
}

// start starts a download, and returns its *Pending or ErrStopped. c.mu is held.
func (c *cache[T]) start(d download[T], requested bool) error {
	e := &cacheEntry[T]{key: d.key, pending: newPending(), requested: requested}
	if !c.node.spawn(func() { c.run(e, d) }) {
		return ErrStopped
	}
	c.entries[d.key] = e
	c.queued++
	return e.pending
}

func (c *cache[T]) run(e *cacheEntry[T], d download[T]) {
	var value T
	var size int64
	ctx, queuedAt := c.node.ctx, time.Now()
	err := c.reserve(ctx, e, d.size+entryOverhead)
	memoryWait := time.Since(queuedAt)
	if err == nil {
		err = c.node.readers.acquire(ctx)
	}
	if err == nil {
		value, size, err = d.load(ctx)
		c.node.readers.release()
	}
	if err != nil && ctx.Err() == nil {
		c.node.downloadLog.Log(c.node.cfg.Logger, slog.LevelWarn, "download from the object store failed", "error", err)
	}
	c.mu.Lock()
	now := time.Now()
	e.value, e.err, e.finishedAt, e.heldUntil = value, err, now, now
	if err != nil {
		size, e.heldUntil = 0, now.Add(failureTime)
	} else if e.requested {
		// Waiting for memory without a reader uses up the hold time. Otherwise the queued downloads of
		// readers that have left would block the cache one after another, each for the full time.
		e.heldUntil = now.Add(holdTime - min(memoryWait, e.pending.idleTime()))
	}
	c.used += size + entryOverhead - e.size
	e.size, e.element = size+entryOverhead, c.finished.PushBack(e)
	c.queued--
	c.mu.Unlock()
	c.changed.Send()
	e.pending.finish()
}

// reserve waits until size bytes are free, and assigns them to e.
func (c *cache[T]) reserve(ctx context.Context, e *cacheEntry[T], size int64) error {
	if err := c.admission.acquire(ctx); err != nil {
		return err
	}
	defer c.admission.release()
	for {
		changed := c.changed.Next()
		c.mu.Lock()
		fits, heldFor := c.evict(size)
		if fits {
			e.size, c.used = size, c.used+size
		}
		c.mu.Unlock()
		if fits {
			return nil
		}
		select {
		case <-changed:
		case <-time.After(heldFor):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// evict removes entries until size bytes are free, and reports whether they are. If not, heldFor is
// the time until another entry can be evicted. c.mu is held.
func (c *cache[T]) evict(size int64) (fits bool, heldFor time.Duration) {
	now, heldFor := time.Now(), holdTime
	for element := c.finished.Front(); element != nil && c.used+size > c.capacity; {
		e := element.Value.(*cacheEntry[T])
		element = element.Next()
		if now.Before(e.heldUntil) {
			heldFor = min(heldFor, e.heldUntil.Sub(now))
		} else {
			c.remove(e)
		}
	}
	return c.used == 0 || c.used+size <= c.capacity, heldFor
}

func (c *cache[T]) remove(e *cacheEntry[T]) {
	delete(c.entries, e.key)
	c.finished.Remove(e.element)
	c.used -= e.size
}
