package server

import (
	"cmp"
	"context"
	"log/slog"
	"math"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"odradek/broker/base/logins"
	"odradek/broker/base/unread"
	"odradek/broker/env"
	"odradek/broker/internal/budget"
	"odradek/broker/loggers"
	"odradek/broker/metrics"
	"odradek/broker/protocol/clientload"
	"odradek/broker/wire"
)

// Config configures a Server. Zero fields have defaults.
type Config struct {
	Net          env.Net
	Address      string // "host:port" to listen on
	ListenerName string // as in Kafka's listeners, "PLAINTEXT"
	Handler      Handler
	Versions     *wire.Registry
	Logger       *slog.Logger
	Requests     *metrics.Requests // request metrics; nil disables them
	Clients      *clientload.Table // the load by client; nil disables it
	State        *budget.Table     // admits connections; nil admits all
	// ClientsOnly means that nodes use another listener, so no client ID is exempt from State.
	ClientsOnly bool

	// Authentication configures SASL; nil disables it. SetAuthentication changes it.
	Authentication *Authentication

	// Budget limits the memory of all connections' requests, and NodeBudget that of requests from
	// other nodes (see wire.Pool). Servers may share them. nil means no limit.
	Budget, NodeBudget *wire.Budget
	// Unread limits the memory of responses that are not sent yet. Servers may share it. nil means
	// no limit.
	Unread *unread.Table

	FrameBytesMax       int // socket.request.max.bytes; default wire.FrameBytesMax
	ConnectionsMax      int // max.connections; default unlimited
	ConnectionsPerIPMax int // max.connections.per.ip; default unlimited
	// Detain enforces the limit on new connections per IP address. It returns 0 to accept a new
	// connection. Otherwise the server keeps the connection open for the returned time without
	// serving it, and then closes it. If Detain is nil, all connections are accepted.
	Detain func(ip string) time.Duration
	// Pace enforces the node's connection rate. It is called once per new connection, and returns
	// how long to pause accepting. If nil, there is no pause.
	Pace           func() time.Duration
	IdleMax        time.Duration // connections.max.idle.ms; default DefaultIdleMax
	InFlightMax    int           // requests in flight per connection; default DefaultInFlightMax
	QueuedBytesMax int           // bytes in flight per connection; default DefaultQueuedBytesMax
	DrainMax       time.Duration // how long Close waits for responses; default DefaultDrainMax

	// FreeDescriptors closes up to n files that can be reopened, and returns how many it closed. If
	// set, it is called when accepting a connection fails.
	FreeDescriptors func(n int) int

	// OneByOne disables Call.Following, so that Handler.Handle is called for every request.
	OneByOne bool

	// PanicIsFatal lets a handler's panic crash the process, as it should in tests and the
	// simulator. Otherwise the panic is logged with its stack, and the connection is closed.
	PanicIsFatal bool
	// PoisonFrames overwrites the bytes of requests when they are released (wire.Pool).
	PoisonFrames bool
}

func (c Config) withDefaults() Config {
	c.FrameBytesMax = cmp.Or(c.FrameBytesMax, wire.FrameBytesMax)
	c.ConnectionsMax = cmp.Or(c.ConnectionsMax, math.MaxInt)
	c.ConnectionsPerIPMax = cmp.Or(c.ConnectionsPerIPMax, math.MaxInt)
	c.IdleMax = cmp.Or(c.IdleMax, DefaultIdleMax)
	c.InFlightMax = cmp.Or(c.InFlightMax, DefaultInFlightMax)
	c.QueuedBytesMax = cmp.Or(c.QueuedBytesMax, DefaultQueuedBytesMax)
	c.DrainMax = cmp.Or(c.DrainMax, DefaultDrainMax)
	return c
}

// Server is a listener with its connections.
type Server struct {
	config       Config
	listener     net.Listener
	pool         *wire.Pool
	admission    *admission
	logins       logins.Table // connections that have not authenticated yet
	loginPool    *wire.Pool   // buffers for the connections in logins
	rejectionLog loggers.Limiter
	closingLog   loggers.Limiter
	// authentication applies to new connections. It is nil without SASL.
	authentication atomic.Pointer[Authentication]
	ctx            context.Context // done when Close is called
	cancel         context.CancelFunc
	running        sync.WaitGroup // the accepting goroutine and one for each connection
	accepted       atomic.Uint64  // connections
	refused        atomic.Uint64  // connections that failed to authenticate
	charged        atomic.Int64   // open connections that count toward Config.State

	mu     sync.Mutex
	conns  map[*conn]struct{}
	nextID uint64
	closed bool
	// accepting is set by TurnAway or Start, and started only by Start.
	accepting, started bool
}

// Open binds the address. Connections wait in the kernel's queue until Start or TurnAway.
func Open(config Config) (*Server, error) {
	listener, err := config.Net.Listen(config.Address)
	if err != nil {
		return nil, err
	}
	s := &Server{config: config.withDefaults(), listener: listener, conns: make(map[*conn]struct{})}
	// The runtime keeps a used sync.Pool reachable until the second garbage collection. As part of
	// the Server's allocation, a pool would keep the whole node in memory after Close.
	s.pool = &wire.Pool{Poison: config.PoisonFrames, Budget: config.Budget, NodeBudget: config.NodeBudget}
	s.loginPool = &wire.Pool{Poison: config.PoisonFrames}
	s.admission = newAdmission(s.config.ConnectionsMax, s.config.ConnectionsPerIPMax)
	s.SetAuthentication(config.Authentication)
	s.ctx, s.cancel = context.WithCancel(context.Background())
	return s, nil
}

// SetAuthentication changes the authentication settings for new connections.
func (s *Server) SetAuthentication(a *Authentication) { s.authentication.Store(a) }

// SetLimits changes ConnectionsMax and ConnectionsPerIPMax. overrides replaces the latter for
// individual IP addresses (max.connections.per.ip.overrides). Existing connections stay open.
func (s *Server) SetLimits(connectionsMax, connectionsPerIPMax int, overrides map[string]int) {
	s.admission.setLimits(connectionsMax, connectionsPerIPMax, overrides)
}

// Addr returns the listener's address. If port 0 was configured, it has the actual port.
func (s *Server) Addr() net.Addr { return s.listener.Addr() }

// Connections returns how many connections are open.
func (s *Server) Connections() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.conns)
}

// IsFull reports whether the listener has reached its limit of connections.
func (s *Server) IsFull() bool { return s.admission.isFull() }

// Accepted returns how many connections were accepted so far.
func (s *Server) Accepted() uint64 { return s.accepted.Load() }

// Refused returns how many connections were closed because the client did not authenticate.
func (s *Server) Refused() uint64 { return s.refused.Load() }

// Start starts accepting connections. It does nothing after Close has been called.
func (s *Server) Start() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.started = true
	s.startAccepting()
}

// Close stops accepting connections and requests, cancels the handlers' contexts, waits up to
// DrainMax for the responses to earlier requests, and closes the connections. It returns when no
// handler is running. A second call does nothing.
func (s *Server) Close() error {
	s.mu.Lock()
	closed := s.closed
	s.closed = true
	conns := make([]*conn, 0, len(s.conns))
	for c := range s.conns {
		conns = append(conns, c)
	}
	s.mu.Unlock()
	if closed {
		return nil
	}
	s.cancel()
	err := s.listener.Close()
	for _, c := range conns {
		c.drain()
	}
	late := time.AfterFunc(s.config.DrainMax, func() {
		for _, c := range conns {
			c.close(errDrained)
		}
	})
	s.running.Wait()
	late.Stop()
	return err
}

// Disconnect closes the open connections in the background, even those whose handlers are blocked.
func (s *Server) Disconnect(reason error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.conns {
		go c.close(reason)
	}
}

// accept is the accepting goroutine.
func (s *Server) accept() {
	backoff := acceptBackoffMin
	// Accept even at the connection limit if some connection has not authenticated yet, because
	// that one can be closed to make room.
	for s.logins.Len() > 0 || s.admission.await(s.ctx.Done()) {
		nc, err := s.listener.Accept()
		if err == nil {
			backoff = acceptBackoffMin
			s.pace()
			if !s.awaitCapacity() {
				nc.Close()
				return
			}
			s.admit(nc)
			continue
		}
		if s.ctx.Err() != nil {
			return
		}
		if free := s.config.FreeDescriptors; free != nil && free(1) > 0 {
			continue
		}
		s.config.Logger.Warn("accepting a connection failed", "listener", s.config.ListenerName, "error", err)
		select {
		case <-time.After(backoff):
		case <-s.ctx.Done():
		}
		backoff = min(2*backoff, acceptBackoffMax)
	}
}

// pace waits until the connection rate limit admits the new connection, or the server closes.
func (s *Server) pace() {
	if s.config.Pace == nil {
		return
	}
	wait := s.config.Pace()
	if wait <= 0 {
		return
	}
	select {
	case <-time.After(wait):
	case <-s.ctx.Done():
	}
}

// admit serves a connection, unless its address has too many or the server is closed.
func (s *Server) admit(nc net.Conn) {
	addr := nc.RemoteAddr()
	if !s.admission.enter(addr) {
		s.reportClosing(addr, wire.Header{}, errConnectionsPerIP)
		nc.Close()
		return
	}
	detained := time.Duration(0)
	if s.config.Detain != nil {
		detained = s.config.Detain(ipOf(addr))
	}
	s.mu.Lock()
	if s.closed {
		s.mu.Unlock()
		s.admission.leave(addr)
		nc.Close()
		return
	}
	if detained > 0 {
		s.running.Add(1)
		s.mu.Unlock()
		go s.detain(nc, detained)
		return
	}
	s.nextID++
	c := newConn(s, nc, s.nextID)
	c.early = !s.started
	c.startLogin()
	c.enterReserve()
	s.conns[c] = struct{}{}
	s.running.Add(1)
	s.mu.Unlock()
	s.accepted.Add(1)
	go func() {
		defer s.running.Done()
		c.run()
		s.mu.Lock()
		delete(s.conns, c)
		s.mu.Unlock()
		s.admission.leave(addr)
	}()
}

// detain keeps a connection open for d without serving it, and then closes it. The connection
// counts toward the connection limits in the meantime.
func (s *Server) detain(nc net.Conn, d time.Duration) {
	defer s.running.Done()
	s.config.Logger.Debug("connection delayed: its address opens connections too fast", "client", nc.RemoteAddr(), "for", d)
	select {
	case <-time.After(d):
	case <-s.ctx.Done():
	}
	s.admission.leave(nc.RemoteAddr())
	nc.Close()
}
