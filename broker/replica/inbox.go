package replica

import (
	"sync"
	"time"
)

// interruptSpacing is the minimum time between two interruptions, so that a burst of new partitions
// causes only one.
const interruptSpacing = 20 * time.Millisecond

// inbox passes assigned and removed partitions to a running fetcher. A new partition interrupts the
// long poll in flight. Otherwise it would not be fetched, and writes to it would not be committed,
// until that poll timed out.
type inbox struct {
	mu sync.Mutex
	// changes maps each changed partition to whether it must now be fetched. The last change wins.
	changes map[*Partition]bool
	// urgent is set if changes includes a partition to fetch.
	urgent bool
	// signal holds a value while there are changes.
	signal chan struct{}
	// interrupt ends the poll in flight early. polling is set if there is one that it has not been called for.
	interrupt func()
	polling   bool
	// interruptedAt is when a poll was last interrupted.
	interruptedAt time.Time
	// timer is set while an interruption is delayed by interruptSpacing.
	timer *time.Timer
}

func newInbox(interrupt func()) *inbox {
	return &inbox{signal: make(chan struct{}, 1), interrupt: interrupt}
}

func (b *inbox) put(p *Partition, fetch bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.changes == nil {
		b.changes = make(map[*Partition]bool)
	}
	b.changes[p] = fetch
	select {
	case b.signal <- struct{}{}:
	default:
	}
	if fetch {
		b.urgent = true
		b.interruptSoon()
	}
}

// interruptSoon interrupts the poll in flight, after a delay if the last interruption was too
// recent. b.mu is held.
func (b *inbox) interruptSoon() {
	if !b.urgent || !b.polling || b.timer != nil {
		return
	}
	if wait := interruptSpacing - time.Since(b.interruptedAt); wait > 0 {
		b.timer = time.AfterFunc(wait, func() {
			b.mu.Lock()
			defer b.mu.Unlock()
			b.timer = nil
			b.interruptSoon()
		})
		return
	}
	b.interruptedAt = time.Now()
	b.interrupt()
	b.polling = false
}

// take returns the changes since the last call.
func (b *inbox) take() map[*Partition]bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	changes := b.changes
	b.changes = nil
	b.urgent = false
	select {
	case <-b.signal:
	default:
	}
	return changes
}

// startPoll records that a poll can be interrupted. It returns false if a new partition is
// already waiting.
func (b *inbox) startPoll() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.urgent {
		return false
	}
	b.polling = true
	return true
}

// finishPoll records that the poll has ended.
func (b *inbox) finishPoll() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.polling = false
}
