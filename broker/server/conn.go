package server

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/unread"
	"odradek/broker/env"
	"odradek/broker/sasl"
	"odradek/broker/wire"
)

// Reasons for closing a connection, other than errors from the peer or a handler.
var (
	errIdle    = errors.New("idle for too long")
	errSlow    = errors.New("request arrives too slowly")
	errUnread  = errors.New("responses are not read while memory is scarce")
	errDrained = errors.New("server is shutting down")
	errPanic   = errors.New("a handler panicked")
)

// conn is one connection.
type conn struct {
	server       *Server
	id           uint64
	openedAt     time.Duration // as returned by clock
	net          net.Conn
	reader       *wire.FrameReader
	tryWrite     func([]byte) (int, error) // non-blocking write (env.TryWriter); nil if unsupported
	peer         *Peer                     // for subsequent calls; owned by the reader
	auth         *sasl.Authenticator       // nil on a listener without SASL; owned by the reader
	failureDelay time.Duration             // delay after a failed authentication
	login        loginState
	early        bool          // accepted before Server.Start
	inReserve    *time.Timer   // set until the first request, if accepted beyond the limit; owned by the reader
	queued       time.Duration // how long the next call waited for capacity in queue; owned by the reader
	linger       linger        // owned by the reader
	groupEnd     time.Time     // until when Call.Following waits, or zero; owned by the reader

	flushing []*Call // reusable buffer for the calls whose responses the reader sends

	ctx           context.Context // passed to handlers; done when the connection or server closes
	cancel        context.CancelFunc
	dead          chan struct{} // closed when the connection is closed
	wake          chan struct{} // wakes the writer: the head call is complete, or the reader is done
	capacityFreed chan struct{} // wakes the reader: a response was written or a frame released
	reaper        *time.Timer
	holder        unread.Holder // the connection's entry in Config.Unread

	mu           sync.Mutex
	queue        queue
	waitingBytes int // size of the frame that waits for capacity in queue
	mutedUntil   time.Time
	readErr      error // why the reader stopped; nil while it runs
	// handling is the first call of the running handler. Its response is sent when the handler
	// returns.
	handling  *Call
	lastPeer  *Peer     // of the latest call; nil before the first
	writing   bool      // a network write is in progress, or unsent is not empty
	unsent    []byte    // remainder of the reader's non-blocking write, which the writer sends first
	progress  uint64    // incremented for each frame read and each piece written
	frames    uint64    // incremented for each frame read
	produced  latencies // of the produce requests that were completed since the last frame was read
	lastCheck snapshot  // state at the reaper's last check
	session   session
	closed    bool
	// disconnecting is set once a call has requested the close. Later calls could get no response, so
	// they are not handled: the client's retry would repeat their effect.
	disconnecting atomic.Bool

	client        clientCache
	uncountedMute time.Duration // set by mute, until countLoad records it
}

func newConn(s *Server, nc net.Conn, id uint64) *conn {
	peer := &Peer{ConnectionID: id, Principal: Anonymous, ListenerName: s.config.ListenerName, ClientAddr: nc.RemoteAddr(), Host: hostOf(nc.RemoteAddr())}
	c := &conn{
		server:        s,
		id:            id,
		openedAt:      clock(),
		net:           nc,
		tryWrite:      env.TryWriterOf(s.config.Net, nc),
		peer:          peer,
		linger:        linger{since: clock()},
		dead:          make(chan struct{}),
		wake:          make(chan struct{}, 1),
		capacityFreed: make(chan struct{}, 1),
	}
	c.holder.Close = func() { c.close(errUnread) }
	c.reader = wire.NewFrameReader(loginReader{c}, s.pool, s.config.FrameBytesMax)
	if a := s.authentication.Load(); a != nil {
		c.failureDelay = a.FailureDelay
		c.auth, peer.LoginPending = sasl.NewAuthenticator(a.Mechanisms), true
		c.login.frameBytesMax = a.FrameBytesMax
	}
	c.ctx, c.cancel = context.WithCancel(s.ctx)
	c.reader.StopWith(c.ctx.Done())
	c.mu.Lock()
	defer c.mu.Unlock()
	c.lastCheck.at = time.Now()
	c.lastCheck.lastActive = c.lastCheck.at
	c.reaper = time.AfterFunc(s.config.reapInterval(), c.reap)
	return c
}

// run serves the connection until it is closed and all of its completed calls are released.
func (c *conn) run() {
	written := make(chan struct{})
	go func() {
		defer close(written)
		c.write()
	}()
	c.read()
	<-written
	c.endLogin()
	c.refundConnection()
}

// close closes the connection immediately. Only the first reason is logged.
func (c *conn) close(reason error) {
	c.mu.Lock()
	if c.closed {
		c.mu.Unlock()
		return
	}
	c.closed = true
	c.reaper.Stop()
	c.session.stopGrace()
	c.reportProgress(c.queue.responseBytes)
	var unsent []wire.Response
	for call := c.queue.head; call != nil; call = call.next {
		if !call.response.IsZero() {
			unsent = append(unsent, call.response)
		}
	}
	c.mu.Unlock()
	for _, response := range unsent {
		response.Release()
	}
	// The reader has already logged a rejection, with its request.
	if reason != io.EOF && reason != errDrained && rejectionReason(reason) == "" {
		c.logger().Debug("connection ended", "reason", reason)
	}
	c.cancel()
	close(c.dead)
	c.net.Close()
}

// logger returns a logger that identifies the connection. It is created on demand, because most
// connections never log.
func (c *conn) logger() *slog.Logger {
	return c.server.config.Logger.With("listener", c.server.config.ListenerName, "client", c.net.RemoteAddr(), "connection", c.id)
}

// drain stops reading, so that the connection closes once the requests already read are complete.
func (c *conn) drain() { c.net.SetReadDeadline(time.Unix(1, 0)) }

func (c *conn) progressed() {
	c.mu.Lock()
	c.progress++
	c.reportProgress(c.queue.responseBytes)
	c.mu.Unlock()
}

// reportProgress updates Config.Unread after a write, or after the connection has closed. before is
// the earlier value of queue.responseBytes. The caller holds mu.
func (c *conn) reportProgress(before int) {
	switch {
	case before <= unread.OrdinaryBytesMax:
	case c.closed:
		c.server.config.Unread.Progress(&c.holder, 0)
	default:
		c.server.config.Unread.Progress(&c.holder, c.queue.responseBytes)
	}
}

// mute delays the next request by d.
func (c *conn) mute(d time.Duration) {
	until := time.Now().Add(d)
	c.mu.Lock()
	c.uncountedMute = d
	if until.After(c.mutedUntil) {
		c.mutedUntil = until
	}
	c.mu.Unlock()
}

// complete completes a call with a response, with no response, or by closing the connection.
func (c *conn) complete(call *Call, response wire.Response, closeErr error) {
	var mutedUntil time.Time
	key := call.metricKey()
	if response.Mute > 0 {
		mutedUntil = time.Now().Add(response.Mute)
		c.server.config.Requests.Throttled(key, response.Mute)
	}
	now := clock()
	c.server.config.Requests.Answered(key, now-call.startedAt)
	c.mu.Lock()
	if call.completed {
		c.mu.Unlock()
		panic("server: call completed twice")
	}
	call.completed, call.completedAt, call.key = true, now, key
	if call.Header.Key == kmsg.Produce.Int16() {
		c.produced.add(latencyOf(now - call.startedAt))
	}
	if !call.returned || call.returnedAt > now {
		call.returnedAt = now
	}
	c.countLoad(call, response, now)
	held := c.takeFrame(call)
	ended := c.closed
	if !ended {
		call.response, call.closeErr = response, closeErr
		if !response.IsZero() {
			size := response.MemoryLen()
			c.queue.responseBytes += size
			c.server.config.Unread.Hold(&c.holder, call.Principal.Name, size, c.queue.responseBytes)
		}
		if mutedUntil.After(c.mutedUntil) {
			c.mutedUntil = mutedUntil
		}
	}
	// If the call's handler is still running, the reader goroutine sends the response when the
	// handler returns, so the writer need not be woken.
	wake := c.queue.head == call && c.handling != call
	c.mu.Unlock()
	if held {
		call.frame.Release() // no need to wake the reader: the writer will
	}
	switch {
	case ended && !response.IsZero():
		response.Release()
	case wake:
		signal(c.wake)
	}
}

func (c *conn) releaseFrame(call *Call) {
	c.mu.Lock()
	held := c.takeFrame(call)
	c.mu.Unlock()
	if held {
		call.frame.Release()
		signal(c.capacityFreed)
	}
}

// takeFrame detaches the frame from the call and the queue's byte count. It reports whether the
// caller must now release the frame. The caller holds mu.
func (c *conn) takeFrame(call *Call) bool {
	if !call.frameHeld {
		return false
	}
	call.frameHeld = false
	c.queue.bytes -= len(call.frame.Bytes)
	return true
}

// signal wakes the goroutine that waits on ch, or makes its next wait return.
func signal(ch chan struct{}) {
	select {
	case ch <- struct{}{}:
	default:
	}
}
