package workload

import (
	"context"
	"sync"
)

// A Pace holds the share of an app's inputs that may be sent. It is safe for concurrent use, and its
// zero value has released nothing.
type Pace struct {
	mu      sync.Mutex
	share   float64
	changed chan struct{} // nil unless a sender waits
}

// Release raises the share, which is 1 for all inputs.
func (p *Pace) Release(share float64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.share = max(p.share, share); p.changed != nil {
		close(p.changed)
		p.changed = nil
	}
}

// Await waits until the share exceeds a position, or ctx is done, and returns the share. The position
// of record i of n is i/n.
func (p *Pace) Await(ctx context.Context, position float64) float64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	for p.share <= position && ctx.Err() == nil {
		if p.changed == nil {
			p.changed = make(chan struct{})
		}
		changed := p.changed
		p.mu.Unlock()
		select {
		case <-changed:
		case <-ctx.Done():
		}
		p.mu.Lock()
	}
	return p.share
}
