package netsim

import (
	"net/netip"

	"odradek/sim/clock"
)

// phase is the state of one end of a connection.
type phase uint8

const (
	connecting phase = iota
	open
	dead // failed, or its process is gone; incoming data gets a reset
)

// Conn is one end of a connection.
//
// Sent data waits in outbox until its arrival time (or longer, if the link is blocked), and then
// moves to the peer's inbox. credit is the free space in the peer's window. An end that its process
// has closed exists until its outbox is empty.
//
// Invariant: while both ends exist, credit + bytes in outbox + the peer's unread bytes + the peer's
// owed credit = Params.Window.
type Conn struct {
	net           *Network
	host          *Host
	peer          *Conn // nil until the handshake is over
	local, remote netip.AddrPort
	phase         phase
	err           error // why it failed; reported once, as in the kernel
	errReported   bool

	lost      int // number of active faults that drop everything it sends
	outbox    []segment
	credit    int
	arrival   clock.Time // arrival time of the last segment; later ones cannot overtake it
	pumpEvent *clock.Event
	stuck     stuck
	finSent   bool

	inbox     [][]byte
	unread    int
	eof       bool // the peer will send no more
	readShut  bool
	dropsData bool // a fault discards the data that arrives
	closed    bool // closed by its own process
	owed      int  // bytes that were read, but not yet returned to the peer as credit
	owedEvent *clock.Event

	lastReceived clock.Time // when the last segment arrived from the peer
	probes       int
	keepEvent    *clock.Event
	handshake    *handshake

	// Notify is called whenever reading or writing may have become possible. May be nil.
	Notify func()
}

// segment is the unit of transmission: data, or a control flag.
type segment struct {
	kind    kind
	data    []byte
	leaves  clock.Time // when its last byte enters the link
	arrives clock.Time
}

type kind uint8

const (
	data     kind = iota
	finished      // FIN: no more bytes
	reset         // RST
	accepted      // the handshake's last leg
)

func (n *Network) newConn(h *Host) *Conn {
	c := &Conn{net: n, host: h, credit: n.params.Window, lastReceived: n.queue.Now()}
	c.pumpEvent = clock.NewEvent(c.pump)
	c.owedEvent = clock.NewEvent(c.sendWindowUpdate)
	c.keepEvent = clock.NewEvent(c.keepAlive)
	h.conns = append(h.conns, c)
	return c
}

// LocalAddr returns this end's address.
func (c *Conn) LocalAddr() netip.AddrPort { return c.local }

// RemoteAddr returns the other end's address.
func (c *Conn) RemoteAddr() netip.AddrPort { return c.remote }

// Status returns nil once connected, ErrInProgress before that, and otherwise the cause of the
// failure.
func (c *Conn) Status() error {
	switch {
	case c.phase == connecting:
		return ErrInProgress
	case c.err != nil:
		return c.takeError(c.err)
	}
	return nil
}

// takeError returns the connection's error the first time that it is called. Later calls return the
// fallback error in the parameter after.
func (c *Conn) takeError(after error) error {
	if c.errReported {
		return after
	}
	c.errReported = true
	return c.err
}

// Readable reports whether Read would not block.
func (c *Conn) Readable() bool {
	return c.phase != connecting && (c.unread > 0 || c.eof || c.readShut || c.phase == dead)
}

// Writable reports whether a write is worth trying: a quarter of the window is free, or the
// connection has failed.
func (c *Conn) Writable() bool {
	return c.phase == dead || c.phase == open && (c.credit >= c.net.params.Window/4 || c.finSent)
}

// Read reads into p. It returns 0 without an error at the end of the stream, and ErrAgain when
// there is no data yet.
func (c *Conn) Read(p []byte) (int, error) {
	switch {
	case c.phase == connecting:
		return 0, ErrNotConn
	case c.unread > 0 && !c.readShut:
		return c.take(p), nil
	case c.err != nil:
		return 0, c.takeError(nil)
	case c.eof || c.readShut || c.phase == dead:
		return 0, nil
	}
	return 0, ErrAgain
}

func (c *Conn) take(p []byte) int {
	p = c.short(p, c.net.params.ShortReadPPM)
	total := 0
	for len(p) > 0 && len(c.inbox) > 0 {
		moved := copy(p, c.inbox[0])
		p, total = p[moved:], total+moved
		if moved == len(c.inbox[0]) {
			c.inbox[0] = nil
			c.inbox = c.inbox[1:]
		} else {
			c.inbox[0] = c.inbox[0][moved:]
		}
	}
	c.unread -= total
	c.owe(total)
	return total
}

// Write writes at least one byte of p, or fails with ErrAgain.
func (c *Conn) Write(p []byte) (int, error) {
	switch {
	case c.phase == connecting:
		return 0, ErrNotConn
	case c.err != nil:
		return 0, c.takeError(ErrPipe)
	case c.finSent || c.phase == dead:
		return 0, ErrPipe
	case len(p) == 0:
		return 0, nil
	case c.credit == 0:
		return 0, ErrAgain
	}
	p = c.short(p[:min(len(p), c.credit)], c.net.params.ShortSendPPM)
	c.credit -= len(p)
	p = append([]byte(nil), p...) // OnSend may change the data in transit
	if c.net.OnSend != nil {
		c.net.OnSend(End{c.host.name, c.local.Port()}, End{c.peer.host.name, c.remote.Port()}, p)
	}
	c.send(segment{kind: data, data: p})
	return len(p), nil
}

// short occasionally shortens a buffer, to simulate a short read or write.
func (c *Conn) short(p []byte, ppm uint32) []byte {
	if ppm = max(ppm, c.host.shortPPM); len(p) > 1 && ppm > 0 && c.net.rng.Uint32N(million) < ppm {
		return p[:1+c.net.rng.IntN(len(p)-1)]
	}
	return p
}

// CloseWrite ends the stream; the peer can still read what was written.
func (c *Conn) CloseWrite() error {
	switch {
	case c.phase == connecting:
		return ErrNotConn
	case c.phase == dead:
		return ErrNotConn
	case !c.finSent:
		c.finSent = true
		c.send(segment{kind: finished})
	}
	return nil
}

// CloseRead shuts down reading. Data that the peer still sends is discarded.
func (c *Conn) CloseRead() error {
	if c.phase != open {
		return ErrNotConn
	}
	c.readShut = true
	c.owe(c.unread)
	c.inbox, c.unread = nil, 0
	c.notify()
	return nil
}

// Close closes the connection for its process: cleanly if everything was read, and otherwise with a
// reset.
func (c *Conn) Close() {
	if c.closed {
		return
	}
	if c.phase != open || c.unread > 0 {
		c.abort()
		return
	}
	c.closed = true
	c.Notify = nil
	if !c.finSent {
		c.finSent = true
		c.send(segment{kind: finished})
	}
	c.cleanUp()
}

// abort ends the connection with a reset.
func (c *Conn) abort() {
	c.closed = true
	c.Notify = nil
	if c.phase != open {
		c.discard()
		return
	}
	c.send(segment{kind: reset})
	c.phase = dead
	c.cleanUp()
}

// fail breaks the connection with an error, and notifies its process.
func (c *Conn) fail(err error) {
	if c.phase == dead {
		return
	}
	c.err = err
	c.discard()
	c.notify()
}

// discard drops this end's state without notifying the peer.
func (c *Conn) discard() {
	c.phase = dead
	c.outbox = nil
	c.stuck = stuck{}
	c.cleanUp()
}

// cleanUp stops the timers of a dead or closed end, and removes it from its host once it has
// nothing in flight.
func (c *Conn) cleanUp() {
	q := c.net.queue
	if c.phase == dead || c.closed {
		q.Cancel(c.keepEvent)
		q.Cancel(c.owedEvent)
	}
	if c.handshake != nil && c.phase == dead {
		q.Cancel(c.handshake.event)
	}
	if (c.phase == dead || c.closed) && len(c.outbox) == 0 && !c.stuck.is {
		q.Cancel(c.pumpEvent)
		c.host.forget(c)
	}
}

func (h *Host) forget(c *Conn) {
	for i, other := range h.conns {
		if other == c {
			h.conns = append(h.conns[:i], h.conns[i+1:]...)
			return
		}
	}
}

func (c *Conn) notify() {
	if c.Notify != nil {
		c.Notify()
	}
}
