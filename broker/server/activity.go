package server

import (
	"maps"
	"slices"
	"time"

	"odradek/broker/metrics"
)

// Activity is a snapshot of what a server's connections are doing.
type Activity struct {
	// Queued counts the requests that wait for memory, or for capacity in their connection's queue.
	Queued int
	// Handling counts the requests that have been passed to the handler and are not complete.
	Handling int
	// Responding counts the complete requests whose responses have not been written yet.
	Responding int
	// Throttled counts the connections that a quota has muted.
	Throttled int
	// Software counts the connections that have logged in, by their client software.
	Software map[metrics.Software]int
}

// Activity inspects every connection. The request path keeps no counters for it.
func (s *Server) Activity() Activity {
	s.mu.Lock()
	conns := slices.Collect(maps.Keys(s.conns))
	s.mu.Unlock()
	activity, now := Activity{Software: map[metrics.Software]int{}}, time.Now()
	for _, c := range conns {
		c.addActivity(&activity, now)
	}
	return activity
}

func (c *conn) addActivity(a *Activity, now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return
	}
	if c.waitingBytes > 0 || c.reader.UnderWay().Arrived < 0 {
		a.Queued++
	}
	incomplete := 0
	for call := c.queue.head; call != nil; call = call.next {
		if !call.completed {
			incomplete++
		}
	}
	a.Handling += incomplete
	a.Responding += c.queue.count - incomplete
	if c.mutedUntil.After(now) {
		a.Throttled++
	}
	if peer := c.lastPeer; peer != nil && !peer.LoginPending {
		a.Software[metrics.Software{Listener: peer.ListenerName, Name: peer.SoftwareName, Version: peer.SoftwareVersion}]++
	}
}
