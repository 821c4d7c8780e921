package netsim

import (
	"fmt"
	"net/netip"
	"time"

	"odradek/sim/clock"
)

// synWait is the initial SYN retransmission timeout (RFC 6298). It doubles with each attempt.
const synWait = time.Second

// handshake is a connection attempt in progress.
type handshake struct {
	target   *Host
	port     uint16
	began    clock.Time
	wait     time.Duration
	leg      func() // what happens when event fires
	event    *clock.Event
	listener *Listener // the listener that responded
}

// Dial starts connecting to address, a "host:port"; the connection's Status has the result. An
// unknown address fails immediately. A machine without a listener refuses the connection after a
// round trip. One that does not respond is retried for Params.SYNTimeout.
func (h *Host) Dial(address string) (*Conn, error) {
	name, port, err := splitAddress(address)
	if err != nil {
		return nil, err
	}
	target := h.net.resolve(h, name)
	if target == nil {
		return nil, fmt.Errorf("%w: %s", ErrUnreachable, address)
	}
	if h.net.OnDial != nil {
		h.net.OnDial(h.name, End{target.name, port})
	}
	c := h.net.newConn(h)
	c.local = netip.AddrPortFrom(h.addr, h.ephemeral())
	c.remote = netip.AddrPortFrom(target.addr, port)
	hs := &handshake{target: target, port: port, began: h.net.queue.Now(), wait: synWait}
	hs.event = clock.NewEvent(func() { hs.leg() })
	c.handshake = hs
	c.sendSYN()
	return c, nil
}

// sendSYN starts an attempt.
func (c *Conn) sendSYN() {
	c.after(c.net.latency(c.host, c.handshake.target), c.arriveSYN)
}

func (c *Conn) after(d time.Duration, leg func()) {
	c.handshake.leg = leg
	c.net.queue.Arm(c.handshake.event, c.net.queue.Now().Add(d))
}

// arriveSYN handles the SYN at the target. A listener responds with a SYN-ACK, a closed port with a
// reset.
func (c *Conn) arriveSYN() {
	n, hs := c.net, c.handshake
	connects := hs.target.connects
	if c.host == hs.target {
		connects = ConnectsAnswered
	}
	if !n.passes(c.host, hs.target) || c.host.filters(hs.target, hs.port) || connects == ConnectsHang {
		c.retrySYN()
		return
	}
	l := hs.target.listener(hs.port)
	if connects == ConnectsRefused || c.host != hs.target && c.host.links[hs.target.index].params.Refuses {
		l = nil
	}
	if l != nil && len(l.backlog) >= n.params.Backlog {
		c.retrySYN() // a full backlog drops it
		return
	}
	hs.listener = l
	c.after(n.latency(hs.target, c.host), c.arriveResponse)
}

func (c *Conn) arriveResponse() {
	n, hs := c.net, c.handshake
	switch {
	case !n.passes(hs.target, c.host):
		c.retrySYN()
	case hs.listener == nil:
		c.fail(ErrRefused)
	default:
		c.establish()
	}
}

func (c *Conn) retrySYN() {
	hs := c.handshake
	if c.net.queue.Now().Sub(hs.began) >= c.net.params.SYNTimeout {
		c.fail(ErrTimedOut)
		return
	}
	c.after(hs.wait, c.sendSYN)
	hs.wait *= 2
}

// establish opens this end, creates the other one, and sends the handshake's final ACK, which adds
// the other end to the backlog.
func (c *Conn) establish() {
	hs := c.handshake
	peer := c.net.newConn(hs.target)
	peer.local, peer.remote = c.remote, c.local
	peer.peer, c.peer = c, peer
	peer.phase, c.phase = open, open
	peer.handshake = &handshake{listener: hs.listener, event: clock.NewEvent(func() {})}
	c.handshake = nil
	c.startKeepAlive()
	c.send(segment{kind: accepted})
	c.notify()
}

// join adds a connection to its listener's backlog.
func (c *Conn) join() {
	l := c.handshake.listener
	c.handshake = nil
	if l.closed || len(l.backlog) >= c.net.params.Backlog {
		c.abort()
		return
	}
	c.startKeepAlive()
	l.backlog = append(l.backlog, c)
	if l.Notify != nil {
		l.Notify()
	}
}

func (c *Conn) startKeepAlive() {
	c.lastReceived = c.net.queue.Now()
	c.net.queue.Arm(c.keepEvent, c.lastReceived.Add(c.net.params.KeepIdle))
}
