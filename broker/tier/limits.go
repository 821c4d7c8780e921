package tier

import (
	"context"
	"io"
	"sync"
	"time"

	"odradek/broker/base/broadcast"
	"odradek/broker/base/pause"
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

// rateLimiter spaces transfers so that they don't exceed an average rate. A transfer waits before
// it opens its request, because servers close a connection that stays silent.
type rateLimiter struct {
	// turn is held by the transfer that starts next, so that the others queue in order.
	turn semaphore

	mu             sync.Mutex
	bytesPerSecond int64
	// free is when the transfers that were admitted so far have used up their time.
	free time.Time
	// changed is sent when free moves back.
	changed broadcast.Signal
}

func newRateLimiter() *rateLimiter { return &rateLimiter{turn: make(semaphore, 1)} }

// setRate sets the rate, and forgets the transfers that were admitted at another one.
func (r *rateLimiter) setRate(bytesPerSecond int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if bytesPerSecond != r.bytesPerSecond {
		r.bytesPerSecond, r.free = bytesPerSecond, time.Time{}
		r.changed.Send()
	}
}

// transferTime returns how long a transfer takes at a rate, up to a century.
func transferTime(bytes, bytesPerSecond int64) time.Duration {
	const century = 100 * 365 * 24 * time.Hour
	return time.Duration(min(float64(bytes)/float64(bytesPerSecond)*float64(time.Second), float64(century)))
}

// wait returns when a transfer of the given size may start.
func (r *rateLimiter) wait(ctx context.Context, bytes int64) error {
	if err := r.turn.acquire(ctx); err != nil {
		return err
	}
	defer r.turn.release()
	for {
		r.mu.Lock()
		now, changed := time.Now(), r.changed.Next()
		delay := r.free.Sub(now)
		if delay <= 0 {
			r.free = now.Add(transferTime(bytes, r.bytesPerSecond))
		}
		r.mu.Unlock()
		if delay <= 0 {
			return ctx.Err()
		}
		select {
		case <-changed:
		case <-time.After(delay):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// isExhausted reports whether a transfer would have to wait.
func (r *rateLimiter) isExhausted() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return time.Until(r.free) >= pauseMin
}

// refund returns the time of bytes that were admitted but not transferred.
func (r *rateLimiter) refund(bytes int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.free = r.free.Add(-transferTime(bytes, r.bytesPerSecond))
	r.changed.Send()
}

const (
	// pacedBytes is both the lowest rate of an open upload, per second, and the most that it sends
	// between two pauses. No pause is therefore much longer than a second.
	pacedBytes = 256 << 10
	// pauseMin keeps a fast upload from starting a timer for every read.
	pauseMin = 10 * time.Millisecond
)

// pacedBody spreads an admitted upload over its time, so that a large segment is not one burst.
type pacedBody struct {
	ctx     context.Context
	body    io.Reader
	limiter *rateLimiter
	due     time.Time // of the next read
}

func (b *pacedBody) Read(p []byte) (int, error) {
	if delay := time.Until(b.due); delay >= pauseMin && !pause.For(b.ctx, delay) {
		return 0, b.ctx.Err()
	} else if delay < -pauseMin {
		b.due = time.Now()
	}
	n, err := b.body.Read(p[:min(len(p), pacedBytes)])
	b.limiter.mu.Lock()
	defer b.limiter.mu.Unlock()
	b.due = b.due.Add(transferTime(int64(n), max(b.limiter.bytesPerSecond, pacedBytes)))
	return n, err
}
