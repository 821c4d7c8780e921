package raftnode

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"syscall"
	"time"
	"uuid"

	"github.com/hashicorp/raft"

	"odradek/broker/base/silence"
	"odradek/broker/env"
)

// The first byte of a connection to the controller listener selects the protocol (see also
// streamOffer). streamRaft is followed by the 16-byte directory ID of the member that the dialer
// wants to reach.
const (
	streamRaft     byte = 'R'
	StreamRequests byte = 'K'
)

// preambleTimeout limits how long a new connection may take to send its preamble.
const preambleTimeout = 5 * time.Second

// Listener accepts Raft connections and controller requests on one port, so that a node has a
// single address at which its liveness can be probed.
type Listener struct {
	Advertised string    // the address that other nodes dial
	Since      time.Time // when it was opened

	net    env.Net
	inner  net.Listener
	member uuid.UUID // this node's directory ID
	raft   chan net.Conn
	serve  func(net.Conn) // serves a connection for controller requests
	// raftClosed is called when an incoming Raft connection closes.
	raftClosed func()
	offers     *offers
	book       addressBook

	mu     sync.Mutex
	closed chan struct{}
	conns  map[net.Conn]struct{}
	done   sync.WaitGroup
}

// Listen opens the listener of a member. It accepts no connections before Start.
func Listen(network env.Net, address, advertise string, member uuid.UUID) (*Listener, error) {
	inner, err := network.Listen(address)
	if errors.Is(err, syscall.EADDRNOTAVAIL) && address == advertise {
		// The advertised address belongs to a load balancer or NAT, so listen on its port on all
		// interfaces.
		_, port, _ := net.SplitHostPort(address)
		inner, err = network.Listen(net.JoinHostPort("", port))
	}
	if err != nil {
		return nil, fmt.Errorf("controller: %w", err)
	}
	return &Listener{
		net: network, inner: inner, Since: time.Now(), Advertised: boundAddress(advertise, inner.Addr().String()), member: member,
		raft: make(chan net.Conn), closed: make(chan struct{}), conns: map[net.Conn]struct{}{}, offers: newOffers(),
	}, nil
}

// boundAddress returns the address to advertise, which is normally advertise itself. If advertise
// is not a host:port, it returns the bound address. If the port in advertise is 0, it substitutes
// the bound port.
func boundAddress(advertise, bound string) string {
	host, port, err := net.SplitHostPort(advertise)
	if err != nil {
		return bound
	}
	if port == "0" {
		_, port, _ = net.SplitHostPort(bound)
	}
	return net.JoinHostPort(host, port)
}

// Start accepts connections in the background. Close waits for that loop too, so that it cannot miss
// a connection whose goroutine is about to start.
func (l *Listener) Start(serve func(net.Conn), raftClosed func()) {
	l.serve, l.raftClosed = serve, raftClosed
	l.done.Go(l.run)
}

// Bound returns the address to which the listener is bound.
func (l *Listener) Bound() string { return l.inner.Addr().String() }

// run accepts connections until the listener is closed.
func (l *Listener) run() {
	for {
		conn, err := l.inner.Accept()
		if err != nil {
			select {
			case <-l.closed:
				return
			case <-time.After(50 * time.Millisecond): // for example, out of file descriptors
				continue
			}
		}
		if !l.track(conn) {
			conn.Close()
			return
		}
		l.done.Go(func() { l.route(conn) })
	}
}

func (l *Listener) track(conn net.Conn) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	select {
	case <-l.closed:
		return false
	default:
	}
	l.conns[conn] = struct{}{}
	return true
}

func (l *Listener) untrack(conn net.Conn) {
	conn.Close()
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.conns, conn)
}

// route reads a connection's preamble and passes the connection to its handler.
func (l *Listener) route(conn net.Conn) {
	conn.SetReadDeadline(time.Now().Add(preambleTimeout))
	kind, wanted, err := readPreamble(conn)
	conn.SetReadDeadline(time.Time{})
	switch {
	case err == nil && kind == StreamRequests:
		l.serve(conn)
		l.untrack(conn)
	case err == nil && kind == streamOffer:
		if !l.offers.keep(wanted, conn) {
			l.untrack(conn)
		}
	case err == nil:
		l.handToRaft(conn, kind, wanted)
	default:
		l.untrack(conn)
	}
}

// handToRaft passes a connection to Raft if it is intended for this member, and closes it
// otherwise.
func (l *Listener) handToRaft(conn net.Conn, kind byte, wanted uuid.UUID) bool {
	if kind == streamRaft && wanted == l.member {
		select {
		case l.raft <- &raftConn{Conn: conn, listener: l}:
			return true
		case <-l.closed:
		}
	}
	l.untrack(conn)
	return false
}

func readPreamble(conn net.Conn) (kind byte, member uuid.UUID, err error) {
	var first [1]byte
	if _, err = io.ReadFull(conn, first[:]); err == nil && (first[0] == streamRaft || first[0] == streamOffer) {
		_, err = io.ReadFull(conn, member[:])
	}
	return first[0], member, err
}

// raftConn notifies the listener when the connection closes.
type raftConn struct {
	net.Conn
	listener *Listener
	once     sync.Once
}

func (c *raftConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if err != nil {
		c.once.Do(c.listener.raftClosed)
	}
	if errors.Is(err, net.ErrClosed) || errors.Is(err, io.ErrClosedPipe) {
		err = io.EOF // closed locally: Raft should not log an error
	}
	return n, err
}

func (c *raftConn) Close() error {
	c.listener.untrack(c.Conn)
	return nil
}

// Accept returns the next incoming Raft connection.
func (l *Listener) Accept() (net.Conn, error) {
	select {
	case conn := <-l.raft:
		return conn, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

// Addr returns the advertised address, which Raft includes in its messages.
func (l *Listener) Addr() net.Addr { return advertised(l.Advertised) }

type advertised string

func (advertised) Network() string  { return "tcp" }
func (a advertised) String() string { return string(a) }

// Dial opens a Raft connection to a member.
func (l *Listener) Dial(address raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	id, _ := splitMemberAddress(address)
	member, err := uuid.Parse(string(id))
	if err != nil {
		return nil, fmt.Errorf("controller: member %q: %w", id, err)
	}
	if member == l.member {
		return l.dialSelf()
	}
	var conn net.Conn
	if offered := l.offers.take(member, min(timeout, offerWait), l.closed); offered != nil {
		conn = &offeredConn{offered, l}
	} else if conn, err = l.net.Dial(ctx, l.book.lookup(address)); err != nil {
		return nil, err
	}
	if _, err := conn.Write(append([]byte{streamRaft}, member[:]...)); err != nil {
		conn.Close()
		return nil, err
	}
	return silence.SlideDeadlines(conn), nil
}

// dialSelf connects Raft to its own node through an in-memory pipe. A network connection might
// fail: the advertised address may be unreachable from this node, and no TLS certificate covers the
// bound address.
func (l *Listener) dialSelf() (net.Conn, error) {
	near, far := net.Pipe()
	if !l.track(far) || !l.handToRaft(far, streamRaft, l.member) {
		return nil, net.ErrClosed
	}
	return near, nil
}

// Close stops accepting, and closes all accepted connections.
func (l *Listener) Close() error {
	l.mu.Lock()
	select {
	case <-l.closed:
		l.mu.Unlock()
		return nil
	default:
	}
	close(l.closed)
	err := l.inner.Close()
	for conn := range l.conns {
		conn.Close()
	}
	l.mu.Unlock()
	l.done.Wait()
	return err
}
