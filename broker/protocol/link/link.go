// Package link manages a node's connections to other brokers. Its rule is that a connection which may
// still work is closed only once its replacement has responded. Many faults prevent only new connections:
// a connection limit, a name server that is down, an expired certificate or a changed password.
//
// The network that a Link is given resolves names, encrypts and logs in.
package link

import (
	"context"
	"errors"
	"net"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/pause"
	"odradek/broker/env"
	"odradek/broker/metadata"
	"odradek/broker/wire"
)

// retryMin and retryMax bound the pause between two attempts to replace a connection.
const retryMin, retryMax = 100 * time.Millisecond, time.Second

// ErrReplaced means that a request was abandoned, and that the link has a new connection.
var ErrReplaced = errors.New("the connection was replaced")

// Address returns a broker's inter-broker address.
func Address(b *metadata.Broker) string { return net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port))) }

// Ping returns a request that every release serves without a permission or its disk.
func Ping() *kmsg.ApiVersionsRequest {
	req := kmsg.NewPtrApiVersionsRequest()
	req.Version, req.ClientSoftwareName, req.ClientSoftwareVersion = 3, "odradek", "node"
	return req
}

// Link is the connection to one broker for one purpose. Only Interrupt may be called concurrently
// with other methods.
type Link struct {
	Net         env.Net
	ClientID    string
	DialTimeout time.Duration
	// OnStuck, if set, is called in the background each time that a silent connection can't be replaced.
	OnStuck func(error)

	conn    *wire.Conn
	address string
	// Calls of Await share ctx until it is cancelled, because a small record needs a fetch of its own.
	parent, ctx context.Context
	cancel      context.CancelFunc
	replacing   sync.WaitGroup

	mu   sync.Mutex
	call call
}

// call is the state of the current call of Await, or of the next one.
type call struct {
	inFlight, interrupted, silent bool
	silenceMax                    time.Duration
	stopReplacing                 context.CancelFunc // nil unless a replacement was started
	replacement                   *wire.Conn
}

// Connect ensures that there is a connection to address, and reports whether there already was one.
func (l *Link) Connect(ctx context.Context, address string) (reused bool, err error) {
	if l.conn != nil && l.address == address {
		return true, nil
	}
	l.Close()
	l.address = address
	l.conn, err = l.dial(ctx, address)
	return false, err
}

// Conn returns the current connection, or nil. After a request on it has failed, close the link.
func (l *Link) Conn() *wire.Conn { return l.conn }

// Use calls send with a connection to address. If that fails on a reused connection, which the peer may
// have closed as idle, it is repeated on a new one.
func (l *Link) Use(ctx context.Context, address string, send func(*wire.Conn) error) error {
	for repeated := false; ; repeated = true {
		reused, err := l.Connect(ctx, address)
		if err == nil {
			err = send(l.conn)
		}
		if err != nil && !errors.Is(err, ErrReplaced) {
			l.Close()
		}
		if err == nil || !reused || repeated || ctx.Err() != nil {
			return err
		}
	}
}

// Await sends a request on the current connection, and waits for the response. After a silence of
// patience, or a call of Interrupt, it also tries new connections. If one of those works before the
// response arrives, Await returns ErrReplaced. Otherwise it fails after a silence of at least silenceMax.
func (l *Link) Await(ctx context.Context, req kmsg.Request, resp kmsg.Response, patience, silenceMax time.Duration) error {
	l.startCall(ctx, silenceMax)
	l.conn.LimitSilence(min(patience, silenceMax))
	err := l.conn.DoInto(l.ctx, req, resp)
	switch replacement := l.finishCall(); {
	case replacement == nil:
	case err == nil:
		replacement.Close()
	default:
		l.conn.Close()
		l.conn, err = replacement, ErrReplaced
	}
	return err
}

// Interrupt makes the current or next call of Await return early, provided that a new connection
// works. It does not block.
func (l *Link) Interrupt() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.call.interrupted = true
	l.replaceIfDue()
}

// Close closes the connection. The link can connect again.
func (l *Link) Close() {
	l.replacing.Wait()
	if l.cancel != nil {
		l.cancel()
	}
	if l.conn != nil {
		l.conn.Close()
		l.conn = nil
	}
}

func (l *Link) dial(ctx context.Context, address string) (*wire.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, l.DialTimeout)
	defer cancel()
	conn, err := wire.Dial(ctx, l.Net, address, l.ClientID)
	if err == nil {
		conn.ConfirmSilence(l.isDead)
	}
	return conn, err
}

func (l *Link) startCall(ctx context.Context, silenceMax time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.parent != ctx || l.ctx.Err() != nil {
		l.parent = ctx
		l.ctx, l.cancel = context.WithCancel(ctx)
	}
	l.call.inFlight, l.call.silenceMax = true, silenceMax
	l.replaceIfDue()
}

func (l *Link) finishCall() (replacement *wire.Conn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.call.stopReplacing != nil {
		l.call.stopReplacing()
	}
	replacement, l.call = l.call.replacement, call{}
	return replacement
}

func (l *Link) isDead(silence time.Duration) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.call.inFlight || silence >= l.call.silenceMax {
		return true
	}
	l.call.silent = true
	l.replaceIfDue()
	return false
}

// replaceIfDue starts trying new connections until the call finishes. l.mu is held.
func (l *Link) replaceIfDue() {
	c := &l.call
	if !c.inFlight || c.stopReplacing != nil || !c.interrupted && !c.silent {
		return
	}
	ctx, stop := context.WithCancel(l.ctx)
	c.stopReplacing = stop
	l.replacing.Go(func() {
		for backoff := retryMin; !l.replace(ctx) && pause.For(ctx, backoff); {
			backoff = min(2*backoff, retryMax)
		}
	})
}

// replace makes one attempt, and reports whether it has succeeded. A dial alone proves nothing, because
// the kernel completes it even for a process that is paused or at its connection limit.
func (l *Link) replace(ctx context.Context) bool {
	conn, err := l.dial(ctx, l.address)
	if err == nil {
		pingCtx, cancel := context.WithTimeout(ctx, l.DialTimeout)
		_, err = conn.Do(pingCtx, Ping())
		cancel()
	}
	l.mu.Lock()
	wanted, silent := ctx.Err() == nil, l.call.silent
	if wanted && err == nil {
		l.call.replacement = conn
		l.cancel()
		l.mu.Unlock()
		return true
	}
	l.mu.Unlock()
	if conn != nil {
		conn.Close()
	}
	if wanted && silent && l.OnStuck != nil {
		l.OnStuck(err)
	}
	return false
}
