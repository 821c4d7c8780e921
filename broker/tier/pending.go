package tier

import (
	"context"
	"errors"
	"sync"
	"time"
)

// failureTime is how long a failed download's error is returned before it is tried again.
const failureTime = 500 * time.Millisecond

// Pending is the error of a call that needs a download. The download continues regardless of the
// caller, who repeats the call when it has finished.
type Pending struct {
	done   context.Context
	finish context.CancelFunc

	mu      sync.Mutex
	waiters int
	// lastInterest is when a reader last requested the download or stopped waiting for it.
	lastInterest time.Time
}

func newPending() *Pending {
	p := &Pending{lastInterest: time.Now()}
	p.done, p.finish = context.WithCancel(context.Background())
	return p
}

func (p *Pending) Error() string { return "waiting for a download from the object store" }

// recordInterest notes that a reader needs the download now, and adjusts the number of waiters.
func (p *Pending) recordInterest(addedWaiters int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.waiters += addedWaiters
	p.lastInterest = time.Now()
}

// idleTime returns for how long no reader has requested the download or waited for it.
func (p *Pending) idleTime() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.waiters > 0 {
		return 0
	}
	return time.Since(p.lastInterest)
}

// AfterFunc calls f in its own goroutine when the download has finished or failed, also if it
// already has. stop cancels that, and reports whether it prevented the call.
func (p *Pending) AfterFunc(f func()) (stop func() bool) {
	p.recordInterest(1)
	unwatch := context.AfterFunc(p.done, f)
	return func() bool {
		prevented := unwatch()
		if prevented {
			p.recordInterest(-1)
		}
		return prevented
	}
}

// Wait returns nil when the download has finished or failed, and an error if ctx is done first.
func (p *Pending) Wait(ctx context.Context) error {
	p.recordInterest(1)
	defer p.recordInterest(-1)
	select {
	case <-p.done.Done():
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// await repeats try until its error is not a *Pending.
func await[T any](ctx context.Context, try func() (T, error)) (T, error) {
	for {
		value, err := try()
		pending, ok := errors.AsType[*Pending](err)
		if !ok {
			return value, err
		}
		if err := pending.Wait(ctx); err != nil {
			return value, err
		}
	}
}
