package link

import (
	"context"
	"sync"
	"time"

	"odradek/broker/env"
	"odradek/broker/wire"
)

// Pool holds the links of one purpose whose requests run concurrently. A request gets a new link only
// if none to its address is idle. A Pool is safe for concurrent use.
type Pool struct {
	Net         env.Net
	ClientID    string
	DialTimeout time.Duration

	mu     sync.Mutex
	idle   map[string][]*Link
	closed bool
}

// Use calls send once, with a connection to address. If that fails, the idle connections to the
// address are closed too, because each of them would probably fail another request.
func (p *Pool) Use(ctx context.Context, address string, send func(*wire.Conn) error) error {
	l := p.acquire(address)
	if _, err := l.Connect(ctx, address); err != nil {
		return err
	}
	err := send(l.conn)
	for _, unused := range p.release(l, err == nil) {
		unused.Close()
	}
	return err
}

// Close closes the idle connections, and the others when their requests return.
func (p *Pool) Close() {
	p.mu.Lock()
	idle := p.idle
	p.idle, p.closed = nil, true
	p.mu.Unlock()
	for _, links := range idle {
		for _, l := range links {
			l.Close()
		}
	}
}

func (p *Pool) acquire(address string) *Link {
	p.mu.Lock()
	defer p.mu.Unlock()
	idle := p.idle[address]
	if len(idle) == 0 {
		return &Link{Net: p.Net, ClientID: p.ClientID, DialTimeout: p.DialTimeout}
	}
	p.idle[address] = idle[:len(idle)-1]
	return idle[len(idle)-1]
}

// release returns the links that the caller must close.
func (p *Pool) release(l *Link, works bool) []*Link {
	p.mu.Lock()
	defer p.mu.Unlock()
	links := append(p.idle[l.address], l)
	if !works || p.closed {
		delete(p.idle, l.address)
		return links
	}
	if p.idle == nil {
		p.idle = map[string][]*Link{}
	}
	p.idle[l.address] = links
	return nil
}
