package proc

import (
	"slices"

	"odradek/chaos"
)

// SetBlockedPorts implements chaos.Firewalls.
func (c *cluster) SetBlockedPorts(act chaos.Act) error { return c.SetLinks(act) }

// LoseConnections implements chaos.ConnectionLosses.
func (c *cluster) LoseConnections(act chaos.Act) error {
	c.links.lose(act)
	return c.SetLinks(act)
}

// RestoreConnections implements chaos.ConnectionLosses.
func (c *cluster) RestoreConnections(act chaos.Act) error { return c.SetLinks(act) }

// lose marks the open connections that a fault affects.
func (l *links) lose(act chaos.Act) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for c := range l.conns {
		if l.hits(act, c.from, c.to) {
			c.lostBy = append(c.lostBy, act.Index)
		}
	}
}

// awaitFirewall waits while a fault drops the traffic of this connection in particular. It never gives
// up, because the ends must detect that themselves.
func (l *links) awaitFirewall(c *relayed) {
	drops := func(act chaos.Act) bool {
		betweenNodes := c.from != chaos.Clients && c.from <= l.nodes && c.from != c.to
		return slices.Contains(c.lostBy, act.Index) || act.Fault.Kind == chaos.BlockPort && c.brokerPort && betweenNodes && act.Hits(c.to)
	}
	for {
		l.mu.Lock()
		dropped, changed := slices.ContainsFunc(l.inForce, drops), l.changed
		l.mu.Unlock()
		if !dropped {
			return
		}
		<-changed
	}
}
