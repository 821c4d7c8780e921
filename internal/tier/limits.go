package tier

import (
	"context"
	"sync"
	"time"

	"odradek/internal/base/broadcast"
)

// semaphore limits concurrency to its capacity.
type semaphore chan struct{}

func (s semaphore) acquire(ctx context.Context) error {
	select {
	case s <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (s semaphore) release() { <-s }

// rateLimiter spaces transfers so that they don't exceed an average rate.
type rateLimiter struct {
	mu             sync.Mutex
	bytesPerSecond int64
	// free is when the transfers that were admitted so far have used up their time.
	free time.Time
	// changed is sent when the rate changes.
	changed broadcast.Signal
}

// setRate sets the rate, and makes waiting transfers queue again at that rate.
func (r *rateLimiter) setRate(bytesPerSecond int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if bytesPerSecond != r.bytesPerSecond {
		r.bytesPerSecond, r.free = bytesPerSecond, time.Time{}
		r.changed.Send()
	}
}

// wait returns when a transfer of the given size may start.
func (r *rateLimiter) wait(ctx context.Context, bytes int64) error {
	for {
		r.mu.Lock()
		now, changed := time.Now(), r.changed.Next()
		delay := max(r.free.Sub(now), 0)
		r.free = now.Add(delay + time.Duration(float64(bytes)/float64(r.bytesPerSecond)*float64(time.Second)))
		r.mu.Unlock()
		if delay == 0 {
			return ctx.Err()
		}
		select {
		case <-changed:
		case <-time.After(delay):
			return ctx.Err()
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
