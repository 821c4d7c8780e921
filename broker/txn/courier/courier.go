// Package courier sends requests of one kind to other nodes, and batches them: everything that is
// posted for a node while a request to it is in flight goes into the next request. An idle node
// costs one open connection and no goroutine.
package courier

import (
	"context"
	"sync"
	"time"

	"odradek/broker/env"
	"odradek/broker/metadata"
	"odradek/broker/protocol/link"
	"odradek/broker/wire"
)

// Config configures a Courier. T is the type of the items that are batched into a request.
type Config[T any] struct {
	Net      env.Net
	ClientID string
	// Timeout limits one request and its response, including the time to connect.
	Timeout time.Duration
	// ItemsMax limits the number of items in a request.
	ItemsMax int
	// Carry sends items and handles the response. If it fails on a reused connection, it is called
	// again on a new one.
	Carry func(ctx context.Context, conn *wire.Conn, items []T) error
	// Failed is called with the items that could not be sent.
	Failed func(items []T, err error)
}

// Courier sends batches of items to other nodes. The caller must Close it.
type Courier[T any] struct {
	cfg        Config[T]
	ctx        context.Context
	cancel     context.CancelFunc
	background sync.WaitGroup

	mu     sync.Mutex
	closed bool
	routes map[int32]*route[T]
}

// route is the queue and connection for one node. While busy is set, the connection belongs to the
// route's goroutine.
type route[T any] struct {
	address string
	items   []T
	busy    bool
	link    *link.Link
}

// New returns a Courier.
func New[T any](cfg Config[T]) *Courier[T] {
	c := &Courier[T]{cfg: cfg, routes: map[int32]*route[T]{}}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	return c
}

// Post queues an item for a node. It does not block.
func (c *Courier[T]) Post(to *metadata.Broker, item T) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return
	}
	r := c.routes[to.ID]
	if r == nil {
		r = &route[T]{link: &link.Link{Net: c.cfg.Net, ClientID: c.cfg.ClientID, DialTimeout: c.cfg.Timeout}}
		c.routes[to.ID] = r
	}
	r.address = link.Address(to)
	r.items = append(r.items, item)
	if !r.busy {
		r.busy = true
		c.background.Go(func() { c.run(r) })
	}
}

// Close cancels the requests in flight, closes all connections and drops the queued items.
func (c *Courier[T]) Close() {
	c.mu.Lock()
	c.closed = true
	c.mu.Unlock()
	c.cancel()
	c.background.Wait()
	for _, r := range c.routes {
		r.link.Close()
	}
}

// run sends the items that are queued for a node until the queue is empty.
func (c *Courier[T]) run(r *route[T]) {
	for {
		items, address := c.nextBatch(r)
		if items == nil {
			return
		}
		if err := c.send(r, address, items); err != nil && c.ctx.Err() == nil {
			c.cfg.Failed(items, err)
		}
	}
}

func (c *Courier[T]) nextBatch(r *route[T]) (items []T, address string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	n := min(len(r.items), c.cfg.ItemsMax)
	if n == 0 || c.closed {
		r.busy = false
		return nil, ""
	}
	items = r.items[:n:n]
	r.items = r.items[n:]
	return items, r.address
}

func (c *Courier[T]) send(r *route[T], address string, items []T) error {
	ctx, cancel := context.WithTimeout(c.ctx, c.cfg.Timeout)
	defer cancel()
	return r.link.Use(ctx, address, func(conn *wire.Conn) error { return c.cfg.Carry(ctx, conn, items) })
}
