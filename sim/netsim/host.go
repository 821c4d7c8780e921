package netsim

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"time"
)

// Linux's range of ephemeral ports.
const (
	firstEphemeral = 32768
	lastEphemeral  = 60999
)

// Host is a machine: its address, the sockets of its process, and its outgoing links.
type Host struct {
	NameServer NameServer

	net       *Network
	name      string
	addr      netip.Addr
	index     int
	up        bool
	links     []*link // by index of the other host
	listeners []*Listener
	conns     []*Conn // in creation order; a map would be nondeterministic
	nextPort  uint16
	connects  Connects
	shortPPM  uint32 // rate of short reads and writes, if higher than in Params
}

// NameServer describes the faults of a host's name resolution. The zero value has none.
type NameServer struct {
	Delay time.Duration
	Fails bool
}

// Connects specifies how a host treats incoming connections.
type Connects uint8

// A host can handle an incoming connection normally, ignore it, or refuse it.
const (
	ConnectsAnswered Connects = iota
	ConnectsHang
	ConnectsRefused
)

// SetConnects changes how connections from other hosts are treated. Open connections are not
// affected.
func (h *Host) SetConnects(c Connects) { h.connects = c }

// SetShort sets the rate of short reads and writes on the host's sockets, in parts per million.
func (h *Host) SetShort(ppm uint32) { h.shortPPM = ppm }

// Name returns the host's name.
func (h *Host) Name() string { return h.name }

// Addr returns the host's address.
func (h *Host) Addr() netip.Addr { return h.addr }

// Kill closes every socket, as the kernel does when a process dies. Listeners refuse new
// connections, and connections with unread data are reset. Each other connection is reset or closed
// cleanly at random: on a real machine that depends on the data in flight, so peers must handle
// both.
func (h *Host) Kill() {
	for len(h.listeners) > 0 {
		h.listeners[0].Close()
	}
	for _, c := range slices.Clone(h.conns) {
		if c.closed {
			continue // the kernel still delivers its remaining data
		}
		if h.net.rng.Uint32()&1 == 0 {
			c.abort()
		} else {
			c.Close()
		}
	}
}

// PowerOff drops every socket without notifying the peers. The host does not respond until PowerOn.
func (h *Host) PowerOff() {
	h.up = false
	for _, l := range h.listeners {
		l.closed = true
	}
	h.listeners = nil
	for _, c := range slices.Clone(h.conns) {
		c.Notify = nil
		c.discard()
	}
}

// PowerOn makes the host reachable again. Data on an earlier connection gets a reset.
func (h *Host) PowerOn() { h.up = true }

// Listener accepts connections on a port.
type Listener struct {
	host    *Host
	port    uint16
	closed  bool
	backlog []*Conn
	// Notify is called when a connection can be accepted. May be nil.
	Notify func()
}

// Listen listens on address, a "host:port" whose host must be empty, unspecified or this host. Port
// 0 selects a free port.
func (h *Host) Listen(address string) (*Listener, error) {
	name, port, err := splitAddress(address)
	if err != nil {
		return nil, err
	}
	if name != "" && h.net.resolve(h, name) != h {
		return nil, fmt.Errorf("%w: %s is not %s", ErrBadAddress, name, h.name)
	}
	if port == 0 {
		for port = h.ephemeral(); h.listener(port) != nil; {
			port = h.ephemeral()
		}
	}
	if h.listener(port) != nil {
		return nil, fmt.Errorf("%w: port %d", ErrAddrInUse, port)
	}
	l := &Listener{host: h, port: port}
	h.listeners = append(h.listeners, l)
	return l, nil
}

// Listening reports whether the host has a listener on a port.
func (h *Host) Listening(port uint16) bool { return h.listener(port) != nil }

func (h *Host) listener(port uint16) *Listener {
	for _, l := range h.listeners {
		if l.port == port {
			return l
		}
	}
	return nil
}

func (h *Host) ephemeral() uint16 {
	port := h.nextPort
	h.nextPort++
	if h.nextPort > lastEphemeral {
		h.nextPort = firstEphemeral
	}
	return port
}

// Addr returns the listener's address.
func (l *Listener) Addr() netip.AddrPort { return netip.AddrPortFrom(l.host.addr, l.port) }

// Accept returns the connection that has waited longest, or ErrAgain.
func (l *Listener) Accept() (*Conn, error) {
	if len(l.backlog) == 0 {
		return nil, ErrAgain
	}
	c := l.backlog[0]
	l.backlog = l.backlog[1:]
	return c, nil
}

// Ready reports whether Accept would succeed.
func (l *Listener) Ready() bool { return len(l.backlog) > 0 }

// Close refuses connections from now on, and resets those that wait to be accepted.
func (l *Listener) Close() {
	if l.closed {
		return
	}
	l.closed = true
	l.host.listeners = slices.DeleteFunc(l.host.listeners, func(other *Listener) bool { return other == l })
	for _, c := range l.backlog {
		c.abort()
	}
	l.backlog = nil
}

func splitAddress(address string) (host string, port uint16, err error) {
	host, text, err := net.SplitHostPort(address)
	if err != nil {
		return "", 0, fmt.Errorf("%w: %w", ErrBadAddress, err)
	}
	number, err := strconv.ParseUint(text, 10, 16)
	if err != nil {
		return "", 0, fmt.Errorf("%w: %s: %w", ErrBadAddress, address, err)
	}
	return host, uint16(number), nil
}
