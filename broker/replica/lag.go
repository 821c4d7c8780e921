package replica

import (
	"sync"
	"time"
)

// lagChecker checks the partitions whose followers are behind, at intervals of half of
// replica.lag.time.max.ms. No timer runs while there are none.
type lagChecker struct {
	interval time.Duration

	mu sync.Mutex
	// watched holds each partition once.
	watched []*Partition
	timer   *time.Timer // nil unless a check is scheduled
	stopped bool
}

// watch adds p to the list, where it stays until a check finds no follower behind.
func (c *lagChecker) watch(p *Partition) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.watched = append(c.watched, p)
	c.schedule()
}

// schedule starts the timer unless it is running. c.mu is held.
func (c *lagChecker) schedule() {
	if c.timer == nil && !c.stopped && len(c.watched) > 0 {
		c.timer = time.AfterFunc(c.interval, c.check)
	}
}

func (c *lagChecker) check() {
	c.mu.Lock()
	watched := c.watched
	c.watched = nil
	c.mu.Unlock()

	now := time.Now()
	again := watched[:0]
	for _, p := range watched {
		p.update(func() {
			if p.checkLag(now) {
				again = append(again, p)
			}
		})
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	c.timer = nil
	c.watched = append(c.watched, again...)
	c.schedule()
}

func (c *lagChecker) stop() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.stopped = true
	if c.timer != nil {
		c.timer.Stop()
	}
}
