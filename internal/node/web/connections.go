package web

import (
	"cmp"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"

	"odradek/broker/base/unread"
)

// limitedListener bounds the number of open connections. It never makes a new connection wait,
// because that could be the health check that keeps the node alive. Instead it evicts the least
// important connection; see [limitedListener.compare].
type limitedListener struct {
	net.Listener
	max    int
	unread *unread.Table

	mu     sync.Mutex
	open   map[*conn]struct{}
	byHost map[netip.Addr]int // the number of open connections
	busy   int                // the number of busy connections
	// clock is a logical clock, incremented whenever a connection is accepted or used.
	clock uint64
}

func limit(inner net.Listener, connectionsMax int) *limitedListener {
	return &limitedListener{Listener: inner, max: connectionsMax, unread: unread.NewTable(unreadBytesMax), open: map[*conn]struct{}{}, byHost: map[netip.Addr]int{}}
}

// conn is a connection of a limitedListener.
type conn struct {
	net.Conn
	listener *limitedListener
	host     netip.Addr
	holder   unread.Holder
	user     atomic.Value // the name of the latest request's user, as a string

	// Guarded by listener.mu.
	busy bool // whether an authenticated request is in progress
	// lastUsed is the value of listener.clock at the connection's last use.
	lastUsed uint64
}

// Accept implements net.Listener.
func (l *limitedListener) Accept() (net.Conn, error) {
	inner, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	c := &conn{Conn: inner, listener: l, host: ParseAddress(inner.RemoteAddr().String())}
	c.holder.Close = func() { c.Close() }
	if evicted := l.add(c); evicted != nil {
		go evicted.Conn.Close() // closing a TLS connection can block on its peer
	}
	return c, nil
}

// add registers a new connection. If the listener is at its limit, add also removes an existing
// connection and returns it for the caller to close.
func (l *limitedListener) add(c *conn) (evicted *conn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.open) >= l.max {
		for other := range l.open {
			if evicted == nil || l.compare(other, evicted) < 0 {
				evicted = other
			}
		}
		l.remove(evicted)
	}
	l.open[c] = struct{}{}
	l.byHost[c.host]++
	l.clock++
	c.lastUsed = l.clock
	return evicted
}

// compare orders connections for eviction: those without an authenticated request in progress
// first, then those of the host with the most connections, then the least recently used.
func (l *limitedListener) compare(a, b *conn) int {
	switch {
	case a.busy == b.busy:
		return cmp.Or(cmp.Compare(l.byHost[b.host], l.byHost[a.host]), cmp.Compare(a.lastUsed, b.lastUsed))
	case a.busy:
		return 1
	}
	return -1
}

// remove stops tracking a connection. l.mu must be held.
func (l *limitedListener) remove(c *conn) {
	if _, ok := l.open[c]; !ok {
		return
	}
	l.setBusy(c, false)
	delete(l.open, c)
	if l.byHost[c.host]--; l.byHost[c.host] == 0 {
		delete(l.byHost, c.host)
	}
}

// setBusy marks an open connection as busy or idle. Busy connections are evicted last, so at most
// half of the connection limit may be marked busy. Otherwise, a new connection could be the only
// candidate for eviction. l.mu must be held.
func (l *limitedListener) setBusy(c *conn, busy bool) {
	if _, ok := l.open[c]; !ok || c.busy == busy {
		return
	}
	if !busy {
		c.busy = false
		l.busy--
	} else if l.busy < l.max/2 {
		c.busy = true
		l.busy++
	}
}

// setBusy records that an authenticated request has started or finished.
func (c *conn) setBusy(busy bool) {
	l := c.listener
	l.mu.Lock()
	defer l.mu.Unlock()
	l.clock++
	c.lastUsed = l.clock
	l.setBusy(c, busy)
}

// Write implements net.Conn. A handler encodes its response in memory and writes it in one call, so
// p is what the client has left unread.
func (c *conn) Write(p []byte) (written int, err error) {
	if len(p) <= unread.OrdinaryBytesMax {
		return c.Conn.Write(p)
	}
	user, _ := c.user.Load().(string)
	table := c.listener.unread
	table.Hold(&c.holder, user, len(p), len(p))
	defer table.Progress(&c.holder, 0)
	for written < len(p) && err == nil {
		var n int
		n, err = c.Conn.Write(p[written:min(written+writePieceBytes, len(p))])
		written += n
		table.Progress(&c.holder, len(p))
	}
	return written, err
}

// Close implements net.Conn.
func (c *conn) Close() error {
	c.listener.mu.Lock()
	c.listener.remove(c)
	c.listener.mu.Unlock()
	return c.Conn.Close()
}
