package controller

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"odradek/broker/base/silence"
	"odradek/broker/controller/internal/raftnode"
	"odradek/broker/env"
)

const (
	// dialTimeout bounds a connection attempt to another node's controller.
	dialTimeout = 5 * time.Second
	// silenceMin is the shortest silence after which a connection counts as dead.
	silenceMin = time.Second
	// irreplaceableSilenceMax is how long a silent connection is kept while no new one works.
	irreplaceableSilenceMax = 30 * time.Second
)

// peer is a connection to another node's controller. It multiplexes concurrent requests.
//
// A response may take long, because it waits for a commit. Meanwhile the peer is sent hello requests,
// which it serves immediately, so silence means that the connection is dead or the peer is paused.
type peer struct {
	conn    *silence.Conn
	broken  func() // called when the connection fails; may be nil
	mu      sync.Mutex
	next    uint32
	waiting map[uint32]chan responseFrame
	err     error
	// silenceMax is doubled until the peer has responded, so that a retry on a slow link succeeds.
	silenceMax          time.Duration
	responded, checking bool
	// writing is a lock that is held while a request is written. Waiting for a sync.Mutex would
	// stop the clock of a testing/synctest bubble.
	writing chan struct{}
}

func dialPeer(ctx context.Context, network env.Net, address string, broken func()) (*peer, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	conn, err := network.Dial(ctx, address)
	if err != nil {
		return nil, err
	}
	p := &peer{conn: &silence.Conn{Conn: conn}, silenceMax: attemptTimeout, broken: broken, waiting: map[uint32]chan responseFrame{}, writing: make(chan struct{}, 1)}
	if _, err := conn.Write([]byte{raftnode.StreamRequests}); err != nil {
		conn.Close()
		return nil, err
	}
	go p.read()
	return p, nil
}

func (p *peer) read() {
	r := bufio.NewReader(p.conn)
	for {
		b, err := readFrame(r)
		var f responseFrame
		if err == nil {
			f, err = parseResponse(b)
		}
		if err != nil {
			p.fail(err)
			return
		}
		p.mu.Lock()
		p.conn.Idle()
		p.responded = true
		to := p.waiting[f.correlation]
		delete(p.waiting, f.correlation)
		p.mu.Unlock()
		if to != nil {
			to <- f
		}
	}
}

// fail closes the connection and fails all requests in flight.
func (p *peer) fail(err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.err != nil {
		return
	}
	p.err = fmt.Errorf("controller: connection to %s: %w", p.conn.RemoteAddr(), err)
	p.conn.Idle()
	p.conn.Close()
	if p.broken != nil && !errors.Is(err, net.ErrClosed) {
		p.broken()
	}
	for _, to := range p.waiting {
		close(to)
	}
	p.waiting = nil
}

func (p *peer) failed() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.err != nil
}

// call sends a request and waits for its response. The request may still take effect after ctx is
// done.
func (p *peer) call(ctx context.Context, key, version int16, body []byte) (responseFrame, error) {
	to := make(chan responseFrame, 1)
	p.mu.Lock()
	if p.err != nil {
		p.mu.Unlock()
		return responseFrame{}, p.err
	}
	p.next++
	f := requestFrame{correlation: p.next, key: key, version: version, body: body}
	p.waiting[f.correlation] = to
	p.expectResponse()
	p.mu.Unlock()

	p.writing <- struct{}{}
	_, err := p.conn.Write(f.append(nil))
	<-p.writing
	if err != nil {
		p.fail(err)
	}
	select {
	case response, ok := <-to:
		if !ok {
			return responseFrame{}, p.err
		}
		return response, nil
	case <-ctx.Done():
		return responseFrame{}, ctx.Err() // the response stays outstanding
	}
}

// expectResponse starts limiting the connection's silence. p.mu is held.
func (p *peer) expectResponse() {
	if p.responded {
		p.conn.Expect(p.silenceMax)
	} else {
		p.conn.Expect(2 * p.silenceMax)
	}
	if !p.checking {
		p.checking = true
		time.AfterFunc(p.silenceMax/3, p.check)
	}
}

// check sends a hello request if any response is outstanding.
func (p *peer) check() {
	p.mu.Lock()
	outstanding := len(p.waiting) > 0
	p.checking = false
	p.mu.Unlock()
	if outstanding {
		_, _ = p.hello(context.Background()) // an error fails the other requests too
	}
}

// callOnce sends an internal (non-Kafka) request to another node on a new connection, and returns
// the response body. It returns errUnsupported if that node doesn't know the request key.
func (c *Controller) callOnce(ctx context.Context, address string, key int16, body []byte) ([]byte, error) {
	p, err := dialPeer(ctx, c.cfg.Net, address, nil)
	if err != nil {
		return nil, err
	}
	defer p.fail(context.Canceled)
	f, err := p.call(ctx, key, 0, body)
	if err == nil && f.status != statusOK {
		err = errUnsupported
	}
	return f.body, err
}

// hello requests the node's identity.
func (p *peer) hello(ctx context.Context) (hello, error) {
	f, err := p.call(ctx, helloKey, 0, nil)
	if err != nil {
		return hello{}, err
	}
	return parseHello(f.body)
}

// peers caches one connection to another node's controller per address. It calls broken when a
// connection fails. The node needs to know that, because the active controller may have been
// monitoring the connection to detect this node's exit.
type peers struct {
	net        env.Net
	broken     func()
	silenceMax time.Duration
	mu         sync.Mutex
	all        map[string]*peer
}

// newPeers returns a cache that replaces a dead connection well within a session.
func newPeers(network env.Net, session time.Duration, broken func()) *peers {
	return &peers{net: network, broken: broken, silenceMax: max(session/4, silenceMin), all: map[string]*peer{}}
}

func (ps *peers) get(ctx context.Context, address string) (*peer, error) {
	ps.mu.Lock()
	p := ps.all[address]
	ps.mu.Unlock()
	if p != nil && !p.failed() {
		return p, nil
	}
	p, err := dialPeer(ctx, ps.net, address, ps.broken)
	if err != nil {
		return nil, err
	}
	ps.mu.Lock()
	defer ps.mu.Unlock()
	if other := ps.all[address]; other != nil && !other.failed() {
		p.fail(net.ErrClosed) // another goroutine connected first
		return other, nil
	}
	ps.all[address], p.silenceMax = p, ps.silenceMax
	p.conn.IsDead = func(silence time.Duration) bool { return silence >= irreplaceableSilenceMax || ps.canReplace(address) }
	return p, nil
}

// canReplace reports whether a node responds on a new connection. If not, it may only be paused, and
// the existing connection may be the last that it accepts, for example because a certificate has expired.
func (ps *peers) canReplace(address string) bool {
	ctx, cancel := context.WithTimeout(context.Background(), ps.silenceMax)
	defer cancel()
	p, err := dialPeer(ctx, ps.net, address, nil)
	if err != nil {
		return false
	}
	defer p.fail(context.Canceled)
	_, err = p.hello(ctx)
	return err == nil
}

// keepOnly closes all connections except the one to address. An empty address closes them all.
func (ps *peers) keepOnly(address string) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	for a, p := range ps.all {
		if a != address {
			p.fail(net.ErrClosed)
			delete(ps.all, a)
		}
	}
}
