package serde

import (
	"container/list"
	"context"
	"fmt"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"
)

// Limits bound the memory of all codecs that share a [Pool].
type Limits struct {
	// RecordBytes caps the estimated memory for converting one key or value.
	RecordBytes int
	// CacheBytes caps the estimated memory of parsed schemas.
	CacheBytes int
	// CacheAge is how long a cached schema is used before it is fetched again, which also rechecks
	// the user's permissions. 0 means forever.
	CacheAge time.Duration
}

const (
	// Converting an input of n bytes may use budgetBase + n*budgetPerByte bytes of memory. Real
	// data stays far below that: the densest has one byte per field, which expands to the field's
	// name and a short value.
	budgetBase    = 256 << 10
	budgetPerByte = 512
	// smallInputMax is the largest key or value that is decoded without acquiring the Pool.large
	// semaphore.
	smallInputMax = 4 << 10
	// largeConversionsMax limits the concurrent conversions that hold the Pool.large semaphore: all
	// encoding, and the decoding of inputs larger than smallInputMax.
	largeConversionsMax = 2
	// failureTTL is how long the failure to load a schema is cached. Any binary data may look like a
	// schema ID, so a search would otherwise query the registry for each record.
	failureTTL = 10 * time.Second
	// entryBytes is the estimated memory of a cache entry without its schema.
	entryBytes = 2 << 10
)

// Pool holds the schema cache and the concurrency limits that codecs share, so that memory does not
// grow with the number of users. Cache entries are private to the codec that loaded them.
type Pool struct {
	limits  Limits
	large   *semaphore.Weighted // conversions that may use all of RecordBytes
	loading *semaphore.Weighted // schemas are fetched and parsed one at a time

	mu      sync.Mutex
	entries map[cacheKey]*list.Element
	recent  list.List // of *cacheEntry, the most recently used first
	bytes   int       // Invariant: bytes <= limits.CacheBytes, or there is one entry.
}

type cacheKey struct {
	codec   uint64
	schema  SchemaID
	subject string // selects the context in which the ID is looked up
}

type cacheEntry struct {
	key     cacheKey
	schema  *parsed
	err     error
	bytes   int
	expires time.Time // zero: never
}

// NewPool returns a Pool with the given limits.
func NewPool(limits Limits) *Pool {
	return &Pool{
		limits: limits, large: semaphore.NewWeighted(largeConversionsMax), loading: semaphore.NewWeighted(1),
		entries: map[cacheKey]*list.Element{},
	}
}

// budget returns the memory, in bytes, that converting an input of the given size may use.
func (p *Pool) budget(inputBytes int) int {
	return int(min(budgetBase+budgetPerByte*int64(inputBytes), int64(p.limits.RecordBytes)))
}

func overBudget(limit int) error {
	return fmt.Errorf("%w: the conversion needs more than %d KiB", ErrTooExpensive, limit>>10)
}

func tooDeep(limit int) error {
	return fmt.Errorf("%w: the data is nested deeper than %d levels", ErrTooExpensive, limit)
}

// schema returns a cached schema, or fetches and parses it.
func (p *Pool) schema(ctx context.Context, key cacheKey, fetch func() (*source, error)) (*parsed, error) {
	if e := p.get(key); e != nil {
		return e.schema, e.err
	}
	if err := p.loading.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	defer p.loading.Release(1)
	e := &cacheEntry{key: key, bytes: entryBytes}
	s, err := fetch()
	if err == nil {
		e.schema, err = parse(s)
	}
	switch {
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case err != nil:
		e.err, e.expires = err, time.Now().Add(failureTTL)
		e.bytes += len(err.Error())
	default:
		e.bytes += e.schema.bytes
		if p.limits.CacheAge > 0 {
			e.expires = time.Now().Add(p.limits.CacheAge)
		}
	}
	p.put(e)
	return e.schema, e.err
}

func (p *Pool) get(key cacheKey) *cacheEntry {
	p.mu.Lock()
	defer p.mu.Unlock()
	element := p.entries[key]
	if element == nil {
		return nil
	}
	e := element.Value.(*cacheEntry)
	if !e.expires.IsZero() && time.Now().After(e.expires) {
		return nil
	}
	p.recent.MoveToFront(element)
	return e
}

func (p *Pool) put(e *cacheEntry) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if old := p.entries[e.key]; old != nil {
		p.evict(old)
	}
	for p.bytes+e.bytes > p.limits.CacheBytes && p.recent.Len() > 0 {
		p.evict(p.recent.Back())
	}
	p.entries[e.key] = p.recent.PushFront(e)
	p.bytes += e.bytes
}

// evict removes a cache entry. p.mu must be held.
func (p *Pool) evict(element *list.Element) {
	e := p.recent.Remove(element).(*cacheEntry)
	delete(p.entries, e.key)
	p.bytes -= e.bytes
}
