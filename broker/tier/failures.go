package tier

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"odradek/broker/base/aging"
	"odradek/broker/tier/store"
)

const (
	// failingTimeMin is how long requests must have failed to be reported. A timeout has lasted already.
	failingTimeMin = 10 * time.Second
	// failuresMax limits the number of targets whose failures are kept for each operation.
	failuresMax = 256
)

// failures tracks the requests that keep failing, whichever part of the node makes them. They are kept
// by target, because a store may deny some objects and serve others.
type failures struct {
	memory time.Duration

	mu       sync.Mutex
	byTarget [Operations]map[string]failure
}

// failure describes the failed requests for a target since the last successful one.
type failure struct {
	first, last time.Time
	key         string
	err         error
}

// record notes the outcome of a request for a key or a prefix.
func (f *failures) record(op Operation, key string, err error) {
	if op == Delete {
		return // sweeps, purges and the pruning of backups report their deletions themselves
	}
	target := key
	if op == Put || op == Copy { // a retry has another name
		target = key[:strings.LastIndexByte(key, '/')+1]
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	switch {
	case errors.Is(err, context.Canceled):
	case !isFailure(err):
		delete(f.byTarget[op], target)
	default:
		now := time.Now()
		f.expire(op, now)
		if f.byTarget[op] == nil {
			f.byTarget[op] = map[string]failure{}
		}
		if before, known := f.byTarget[op][target]; known || len(f.byTarget[op]) < failuresMax {
			f.byTarget[op][target] = failure{cmp.Or(before.first, now), now, key, err}
		}
	}
}

// expire forgets the failures of requests that are no longer made. f.mu is held.
func (f *failures) expire(op Operation, now time.Time) {
	maps.DeleteFunc(f.byTarget[op], func(_ string, each failure) bool {
		return aging.StoreFailureMemory.ReachedIf(now.Sub(each.last) > f.memory)
	})
}

// FailingRequests returns an error for each operation whose requests keep failing for some object or
// prefix. A failure ends when the request succeeds, or when it has not been repeated for a while.
func (n *Node) FailingRequests() (found []error) {
	f, now := &n.counters.failures, time.Now()
	f.mu.Lock()
	defer f.mu.Unlock()
	for op := range Operations {
		f.expire(op, now)
		lasting := slices.DeleteFunc(slices.Collect(maps.Values(f.byTarget[op])), func(each failure) bool {
			return each.last.Sub(each.first) < failingTimeMin && !errors.Is(each.err, store.ErrTimeout)
		})
		if len(lasting) > 0 {
			oldest := slices.MinFunc(lasting, func(a, b failure) int { return cmp.Or(a.first.Compare(b.first), cmp.Compare(a.key, b.key)) })
			found = append(found, fmt.Errorf("%s %s, from %v until %v ago: %w", op, oldest.key, now.Sub(oldest.first).Round(time.Second), now.Sub(oldest.last).Round(time.Second), oldest.err))
		}
	}
	return found
}
