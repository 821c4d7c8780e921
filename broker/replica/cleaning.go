package replica

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"odradek/broker/config"
)

// cleanBackoffMin is the shortest delay before compaction is retried after it could
// not read a log. The delay doubles with each consecutive failure.
const cleanBackoffMin = 100 * time.Millisecond

// cleanerManager compacts the logs of compacted topics, the dirtiest first. Every replica cleans
// its own log. No timer runs while there is no compacted topic.
//
// A scan of the compacted logs queues all that are due for compaction, and the next scan starts
// when the queue is empty. The cost of cleaning one log therefore does not depend on the number of
// logs.
type cleanerManager struct {
	manager  *Manager
	throttle throttle

	mu      sync.Mutex
	cfg     config.Cleaner
	timer   *time.Timer // nil unless a scan is scheduled
	workers int
	stopped bool
	// logs holds every online replica of a compacted topic. The next scan removes entries that no
	// longer qualify. A partition is added and removed with its own mutex held.
	logs map[*compactor]struct{}
	// queue holds the logs that were due at the last scan and were not taken yet, the dirtiest first.
	queue []*compactor
}

// add includes a log in the scans. p.mu is held.
func (c *cleanerManager) add(p *compactor) {
	c.mu.Lock()
	c.logs[p] = struct{}{}
	c.mu.Unlock()
	c.schedule()
}

// remove excludes a log from the scans. p.mu is held.
func (c *cleanerManager) remove(p *compactor) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.logs, p)
}

// schedule schedules a scan after the cleaner's backoff, unless one is scheduled or running.
func (c *cleanerManager) schedule() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.timer == nil && c.workers == 0 && len(c.logs) > 0 && !c.stopped && c.threads() > 0 {
		// A delay of 0 would be a busy loop.
		c.timer = time.AfterFunc(max(c.cfg.Backoff, time.Millisecond), c.startWorkers)
	}
}

// threads returns how many logs may be cleaned concurrently. c.mu is held.
func (c *cleanerManager) threads() int {
	if !c.cfg.Enabled {
		return 0
	}
	return int(c.cfg.Threads)
}

// disabledBy returns the setting that disables compaction, or "" if it is enabled.
func (c *cleanerManager) disabledBy() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case !c.cfg.Enabled:
		return "log.cleaner.enable=false"
	case c.cfg.Threads == 0:
		return "log.cleaner.threads=0"
	}
	return ""
}

func (c *cleanerManager) stop() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.stopped = true
	if c.timer != nil {
		c.timer.Stop()
	}
}

// SetCompaction changes the cleaner's configuration. Rounds in progress keep the previous one.
func (m *Manager) SetCompaction(cfg config.Cleaner) {
	c := &m.cleaner
	c.mu.Lock()
	c.cfg = cfg
	c.mu.Unlock()
	c.throttle.setLimit(cfg.BytesPerSecondMax)
	c.schedule() // compaction may have been disabled until now
}

// startWorkers starts the cleaner's goroutines.
func (c *cleanerManager) startWorkers() {
	c.mu.Lock()
	c.timer = nil
	threads := min(c.threads(), len(c.logs)) // 0 if compaction was disabled after the timer was set
	c.workers = threads
	c.mu.Unlock()
	for range threads {
		if !c.manager.spawn(c.work) {
			return
		}
	}
}

// work cleans logs until none is due.
func (c *cleanerManager) work() {
	for c.manager.ctx.Err() == nil {
		p := c.next()
		if p == nil {
			if !c.scan() {
				break
			}
			continue
		}
		// The log may have changed while it was queued, so the round is planned now.
		if plan, due := p.plan(time.Now()); due && p.begin() {
			p.clean(plan)
		}
	}
	c.mu.Lock()
	c.workers--
	c.mu.Unlock()
	c.schedule()
}

// next takes the first log from the queue. It returns nil if the queue is empty.
func (c *cleanerManager) next() *compactor {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.queue) == 0 {
		c.queue = nil
		return nil
	}
	p := c.queue[0]
	c.queue = c.queue[1:]
	return p
}

// scan replaces the queue with the logs that are due, and reports whether there are any.
func (c *cleanerManager) scan() bool {
	c.mu.Lock()
	logs := slices.Collect(maps.Keys(c.logs))
	c.mu.Unlock()
	var queue []*compactor
	ratios, now := map[*compactor]float64{}, time.Now()
	for _, p := range logs {
		if plan, due := p.plan(now); due {
			queue, ratios[p] = append(queue, p), plan.DirtyRatio()
		}
	}
	slices.SortFunc(queue, func(a, b *compactor) int { return cmp.Or(cmp.Compare(ratios[b], ratios[a]), a.compare(&b.identity)) })
	c.mu.Lock()
	defer c.mu.Unlock()
	c.queue = queue
	return len(queue) > 0
}
