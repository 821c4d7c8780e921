// Package netsim simulates a network: hosts with addresses, a link in each direction between every
// pair, and TCP-like streams. It is independent of guests. Its behavior depends only on its
// generator and on the order of calls.
//
// A stream gives TCP's guarantee: bytes arrive once and in order, or the connection fails. Packet
// loss therefore appears as delay. Data sent over a blocked link is retransmitted with a growing
// timeout, and arrives after the link has healed. If there is no acknowledgement for
// Params.UserTimeout, the sender gives up, and the receiver is left with a half-open connection.
//
// After its process has died (Host.Kill), a machine responds to data on old connections with a
// reset. Without power (Host.PowerOff), it does not respond.
package netsim

import (
	"errors"
	"fmt"
	"math/bits"
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"

	"odradek/sim/clock"
)

// Socket errors, with the kernel's messages.
var (
	ErrAgain       = errors.New("would block")
	ErrInProgress  = errors.New("connection in progress")
	ErrRefused     = errors.New("connection refused")
	ErrReset       = errors.New("connection reset by peer")
	ErrTimedOut    = errors.New("connection timed out")
	ErrUnreachable = errors.New("host unreachable")
	ErrPipe        = errors.New("broken pipe")
	ErrNotConn     = errors.New("socket is not connected")
	ErrAddrInUse   = errors.New("address in use")
	ErrBadAddress  = errors.New("bad address")
)

// Params are the TCP settings of every host.
type Params struct {
	Window       int           // bytes in flight or unread before a writer blocks
	RTOMin       time.Duration // initial retransmission timeout, which then doubles
	RTOMax       time.Duration // maximum retransmission timeout
	UserTimeout  time.Duration // how long data may be unacknowledged before ErrTimedOut
	SYNTimeout   time.Duration // timeout of a connection attempt
	KeepIdle     time.Duration // idle time before each keepalive probe
	KeepProbes   int           // failed keepalive probes before the connection fails
	Backlog      int           // connections that wait to be accepted
	ShortReadPPM uint32        // rate of short reads, in parts per million
	ShortSendPPM uint32        // rate of short writes, in parts per million
}

// DefaultParams returns Linux's defaults for Go programs, except for UserTimeout: Linux waits 15
// minutes, which is longer than most simulations.
func DefaultParams() Params {
	return Params{
		Window: 256 << 10, RTOMin: 200 * time.Millisecond, RTOMax: 5 * time.Second, UserTimeout: 15 * time.Second,
		SYNTimeout: 60 * time.Second, KeepIdle: 15 * time.Second, KeepProbes: 9, Backlog: 128,
	}
}

// LinkParams describe one direction between two hosts.
type LinkParams struct {
	Latency        Dist
	BytesPerSecond int64 // 0 is no cap
	Refuses        bool  // new connections are refused
}

// End is one end of a connection.
type End struct {
	Host string
	Port uint16
}

// Network is a set of hosts and the links between them. It isn't safe for concurrent use.
type Network struct {
	// OnSend, if not nil, is called with the data written to connections. The data is valid only
	// during the call.
	OnSend func(from, to End, data []byte)
	// OnDial, if not nil, is called when a host starts connecting to one that exists.
	OnDial func(from string, to End)

	queue  *clock.Queue
	rng    *rand.Rand
	params Params
	local  LinkParams // for the loopback link
	link   LinkParams // the default for all other links
	hosts  []*Host
	byIP   map[netip.Addr]*Host
	byName map[string]*Host
}

// link is one direction between two hosts.
type link struct {
	params  LinkParams
	blocked bool
	only    uint16     // if not 0, connections to any other port are blocked
	busy    clock.Time // until when earlier data occupies a link with limited bandwidth
}

// New returns an empty network. link is the initial state of every link.
func New(queue *clock.Queue, rng *rand.Rand, params Params, link LinkParams) *Network {
	return &Network{
		queue: queue, rng: rng, params: params, link: link,
		local: LinkParams{Latency: Constant(10 * time.Microsecond)},
		byIP:  map[netip.Addr]*Host{}, byName: map[string]*Host{},
	}
}

// AddHost adds a machine with a name and an address. It is up.
func (n *Network) AddHost(name, ip string) (*Host, error) {
	addr, err := netip.ParseAddr(ip)
	if err != nil {
		return nil, fmt.Errorf("%w: %s: %w", ErrBadAddress, name, err)
	}
	if n.byIP[addr] != nil || n.byName[name] != nil {
		return nil, fmt.Errorf("%w: %s %s", ErrAddrInUse, name, ip)
	}
	h := &Host{net: n, name: name, addr: addr, index: len(n.hosts), up: true, nextPort: firstEphemeral}
	n.hosts = append(n.hosts, h)
	n.byIP[addr], n.byName[name] = h, h
	for _, from := range n.hosts {
		for len(from.links) < len(n.hosts) {
			from.links = append(from.links, &link{params: n.link})
		}
	}
	h.links[h.index].params = n.local
	return h, nil
}

// Host finds a host by its name.
func (n *Network) Host(name string) *Host { return n.byName[name] }

// Connected reports whether a connection is open at both ends, and data currently passes in both
// directions.
func (n *Network) Connected(a, b End) bool {
	host := n.byName[a.Host]
	return host != nil && slices.ContainsFunc(host.conns, func(c *Conn) bool {
		return c.phase == open && !c.closed && c.local.Port() == a.Port && c.remote.Port() == b.Port && c.peer != nil && c.peer.host.name == b.Host &&
			c.peer.phase == open && !c.peer.closed && c.passes() && c.peer.passes()
	})
}

// Open reports whether end a of a connection can still receive data from end b.
func (n *Network) Open(a, b End) bool { return n.openConn(a, b) != nil }

// openConn returns end a of a connection, or nil if that is not open.
func (n *Network) openConn(a, b End) *Conn {
	if host := n.byName[a.Host]; host != nil {
		for _, c := range host.conns {
			if c.phase != dead && !c.closed && c.local.Port() == a.Port && c.remote.Port() == b.Port && (c.peer == nil || c.peer.host == n.byName[b.Host]) {
				return c
			}
		}
	}
	return nil
}

// DropData discards all further data in one direction of a connection, like a proxy that has stopped
// forwarding it.
func (n *Network) DropData(from, to End) {
	if c := n.openConn(to, from); c != nil {
		c.dropsData = true
	}
}

// HoldData keeps further data in one direction of a connection from arriving before a time.
func (n *Network) HoldData(from, to End, until clock.Time) {
	if c := n.openConn(from, to); c != nil {
		c.arrival = max(c.arrival, until)
	}
}

// ResetConn resets one connection at both ends.
func (n *Network) ResetConn(a, b End) {
	for _, c := range []*Conn{n.openConn(a, b), n.openConn(b, a)} {
		if c != nil {
			c.fail(ErrReset)
		}
	}
}

// Block cuts the link from one host to another: what is sent over it is lost until Unblock.
func (n *Network) Block(from, to *Host) { from.links[to.index].blocked = true }

// Unblock restores the link. Senders notice when they next retry.
func (n *Network) Unblock(from, to *Host) { from.links[to.index].blocked = false }

// AllowOnly blocks the connections that one host has opened or opens to another, except those to a
// port. Port 0 allows all again.
func (n *Network) AllowOnly(from, to *Host, port uint16) { from.links[to.index].only = port }

// filters reports whether AllowOnly blocks data from h to a port of another host.
func (h *Host) filters(to *Host, port uint16) bool {
	only := h.links[to.index].only
	return only != 0 && port != only && port < firstEphemeral
}

// SetLink changes a link's parameters. They apply to data that is sent from now on. The new
// bandwidth also applies to data that is already queued, so the queue of a slow link drains as soon
// as the link becomes fast.
func (n *Network) SetLink(from, to *Host, params LinkParams) {
	l := from.links[to.index]
	before := l.params.BytesPerSecond
	l.params = params
	if before == params.BytesPerSecond || l.busy <= n.queue.Now() {
		return
	}
	l.busy = n.rescale(l.busy, before, params.BytesPerSecond)
	for _, c := range from.conns {
		if c.peer != nil && c.peer.host == to {
			c.rescale(before, params.BytesPerSecond)
		}
	}
}

// never is a time after the end of every simulation.
const never = clock.Time(1 << 62)

// rescale returns the new departure time of queued data when the link's bandwidth changes.
func (n *Network) rescale(leaves clock.Time, before, after int64) clock.Time {
	now := n.queue.Now()
	switch {
	case leaves <= now:
		return leaves
	case after == 0:
		return now
	}
	high, low := bits.Mul64(uint64(leaves.Sub(now)), uint64(before))
	if high >= uint64(after) {
		return never
	}
	span, _ := bits.Div64(high, low, uint64(after))
	return now.Add(time.Duration(min(span, uint64(never.Sub(now)))))
}

// DefaultLink returns the initial state of every link.
func (n *Network) DefaultLink() LinkParams { return n.link }

// ResetLink resets every connection between two hosts, like a middlebox that has lost its state.
// Both ends see the reset.
func (n *Network) ResetLink(a, b *Host) {
	for _, c := range append([]*Conn(nil), a.conns...) {
		if c.peer != nil && c.peer.host == b {
			peer := c.peer
			c.fail(ErrReset)
			peer.fail(ErrReset)
		}
	}
}

// LoseConns silently drops everything sent on the open connections between two hosts, like a
// middlebox that has lost its state and sends no reset. Each end has to detect that itself. New
// connections work. The returned function ends the fault.
func (n *Network) LoseConns(a, b *Host) (end func()) {
	var lost []*Conn
	for _, c := range a.conns {
		if c.peer != nil && c.peer.host == b {
			lost = append(lost, c, c.peer)
		}
	}
	for _, c := range lost {
		c.lost++
	}
	return func() {
		for _, c := range lost {
			c.lost--
		}
	}
}

// passes reports whether data on the connection currently reaches the peer.
func (c *Conn) passes() bool {
	return c.lost == 0 && c.net.passes(c.host, c.peer.host) && !c.host.filters(c.peer.host, c.remote.Port())
}

// passes reports whether data from a currently reaches b.
func (n *Network) passes(a, b *Host) bool {
	return a.up && b.up && !a.links[b.index].blocked
}

// latency samples the latency from a to b.
func (n *Network) latency(a, b *Host) time.Duration {
	return a.links[b.index].params.Latency.Sample(n.rng)
}

// arrival returns when size bytes that a sends now will have left, and when they reach b.
func (n *Network) arrival(a, b *Host, size int) (leaves, arrives clock.Time) {
	l := a.links[b.index]
	leaves = n.queue.Now()
	if l.params.BytesPerSecond > 0 {
		leaves = max(leaves, l.busy).Add(time.Duration(int64(size) * int64(time.Second) / l.params.BytesPerSecond))
		l.busy = leaves
	}
	return leaves, leaves.Add(l.params.Latency.Sample(n.rng))
}

// resolve finds a host by name or IP address. Loopback addresses resolve to from.
func (n *Network) resolve(from *Host, name string) *Host {
	if h := n.byName[name]; h != nil {
		return h
	}
	if name == "localhost" {
		return from
	}
	addr, err := netip.ParseAddr(name)
	if err != nil {
		return nil
	}
	if addr.IsLoopback() || addr.IsUnspecified() {
		return from
	}
	return n.byIP[addr]
}
