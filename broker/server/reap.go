package server

import (
	"time"

	"odradek/broker/base/aging"
	"odradek/broker/wire"
)

// snapshot is the state of a connection at one periodic check by conn.reap.
type snapshot struct {
	at         time.Time
	lastActive time.Time // time of the last check that saw activity
	progress   uint64
	frames     uint64
	request    wire.UnderWay
}

// reap runs periodically, and closes the connection if it holds memory without making progress.
// That is the case if:
//   - it has been idle for IdleMax,
//   - a partially received request arrives too slowly, or
//   - memory is scarce, and it holds requests while the peer does not read its responses.
//
// A connection is not idle while a request waits for its handler or for memory.
func (c *conn) reap() {
	config := &c.server.config
	scarce, now := config.Budget.Scarce(), time.Now()
	c.mu.Lock()
	last := c.lastCheck
	c.lastCheck = snapshot{at: now, lastActive: last.lastActive, progress: c.progress, frames: c.frames, request: c.reader.UnderWay()}
	still := c.progress == last.progress
	if !still || c.lastCheck.request.Arrived < 0 || c.queue.count > 0 && !c.writing || now.Before(c.mutedUntil) {
		c.lastCheck.lastActive = now
	}
	var reason error
	switch {
	case c.lastCheck.isSlow(last, config.IdleMax):
		reason = errSlow
	case scarce && still && c.writing && c.queue.bytes+c.waitingBytes > stalledBytesMax:
		reason = errUnread
	case now.Sub(c.lastCheck.lastActive) >= config.IdleMax:
		aging.ConnectionIdle.Reached()
		reason = errIdle
	}
	if reason == nil && !c.closed {
		c.reaper.Reset(config.reapInterval())
	}
	c.mu.Unlock()
	if reason != nil {
		c.close(reason)
	}
}

// isSlow reports whether a request that was incomplete at the previous check, last, is arriving too
// slowly. It must arrive at arrivalRateMin or more, and fast enough to complete within idleMax.
func (l *snapshot) isSlow(last snapshot, idleMax time.Duration) bool {
	now, before := l.request, last.request
	if l.frames != last.frames || before.Arrived <= 0 || now.Arrived <= 0 || now.Waits != before.Waits {
		return false
	}
	rate := max(arrivalRateMin, float64(now.Size)/idleMax.Seconds())
	return float64(now.Arrived-before.Arrived) < rate*l.at.Sub(last.at).Seconds()
}

// reapInterval returns the time until the reaper's next check.
func (c *Config) reapInterval() time.Duration {
	if c.Budget.Scarce() {
		return min(c.IdleMax/2, reapIntervalScarce)
	}
	return min(c.IdleMax/2, reapIntervalMax)
}
