// Package names dials host names, and keeps their addresses for when name resolution is slow or
// fails.
//
// Every dial starts a lookup, so with a working name server, a new address takes effect immediately.
// The lookup outlives the dial: with one silent name server, it takes longer than most callers wait.
package names

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"time"
)

const (
	// freshWait is how long a lookup may take before the known addresses are used.
	freshWait = 50 * time.Millisecond
	// lookupTimeout covers two attempts of five seconds at each of three name servers.
	lookupTimeout = 30 * time.Second
	// A lookup that fails or takes slowLookup is logged, at most once per warningInterval and host.
	slowLookup      = 2 * time.Second
	warningInterval = time.Minute
	// fallbackDelay is the head start of each address of a host over the next (RFC 8305).
	fallbackDelay = 250 * time.Millisecond
)

// Cache holds the last known addresses of hosts. It is safe for concurrent use.
type Cache struct {
	Lookup  func(ctx context.Context, host string) ([]string, error)
	Connect func(ctx context.Context, address string) (net.Conn, error) // dials an IP address and port
	Logger  *slog.Logger
	// Process, if set, identifies the process that is known to run on a host, or returns 0. While that
	// stays the same, the host keeps its addresses even if its name seems to be deleted. A failure in a
	// search domain looks like that, and so does a fallback name server that lacks the zone.
	Process func(host string) int64

	mu    sync.Mutex
	hosts map[string]*entry
}

type entry struct {
	addresses []string
	process   int64         // when the addresses were found
	err       error         // of the last lookup
	done      chan struct{} // closed when the lookup in flight finishes; nil without one
	startedAt time.Time
	warnedAt  time.Time
}

// Dial connects to a host:port.
func (c *Cache) Dial(ctx context.Context, address string) (net.Conn, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil || !isName(host) {
		return c.Connect(ctx, address)
	}
	addresses, err := c.resolve(ctx, host)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: err}
	}
	return c.connectAny(ctx, addresses, port)
}

// Prefetch looks a host up in the background.
func (c *Cache) Prefetch(host string) {
	if isName(host) {
		c.refresh(host)
	}
}

func isName(host string) bool {
	_, err := netip.ParseAddr(host)
	return err != nil && host != ""
}

// resolve returns at least one address, or an error.
func (c *Cache) resolve(ctx context.Context, host string) ([]string, error) {
	before := c.refresh(host)
	var overdue <-chan time.Time
	if len(before.addresses) > 0 {
		overdue = time.After(freshWait - time.Since(before.startedAt))
	}
	select {
	case <-before.done:
	case <-overdue:
	case <-ctx.Done():
		err := ctx.Err()
		return nil, &net.DNSError{Name: host, Err: err.Error(), UnwrapErr: err, IsTimeout: err == context.DeadlineExceeded}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.hosts[host]
	if len(e.addresses) == 0 {
		return nil, cmp.Or[error](e.err, &net.DNSError{Name: host, Err: "no addresses", IsNotFound: true})
	}
	return e.addresses, nil
}

// refresh starts a lookup unless one is in flight, and returns the host's state.
func (c *Cache) refresh(host string) entry {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.hosts == nil {
		c.hosts = map[string]*entry{}
	}
	e := c.hosts[host]
	if e == nil {
		e = &entry{}
		c.hosts[host] = e
	}
	if e.done == nil {
		e.done, e.startedAt = make(chan struct{}), time.Now()
		go c.lookUp(host, e)
	}
	return *e
}

func (c *Cache) lookUp(host string, e *entry) {
	ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
	defer cancel()
	addresses, err := c.Lookup(ctx, host)
	var process int64
	if c.Process != nil {
		process = c.Process(host)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	// The address of a deleted name is forgotten, because another machine may get it.
	dnsErr, ok := errors.AsType[*net.DNSError](err)
	deleted := ok && dnsErr.IsNotFound && (process == 0 || process != e.process || len(e.addresses) == 0)
	failed := err != nil && !deleted
	if !failed {
		e.addresses, e.process = addresses, process
	}
	if took := time.Since(e.startedAt); (failed || took >= slowLookup) && time.Since(e.warnedAt) >= warningInterval {
		e.warnedAt = time.Now()
		c.Logger.Warn("name resolution is slow or fails: check the name servers", "host", host, "took", took.Round(time.Millisecond), "using", e.addresses, "error", err)
	}
	close(e.done)
	e.done, e.err = nil, err
}

// connectAny returns the first connection to any of the addresses, or the first address's error.
func (c *Cache) connectAny(ctx context.Context, addresses []string, port string) (net.Conn, error) {
	first := net.JoinHostPort(addresses[0], port)
	if len(addresses) == 1 {
		return c.Connect(ctx, first)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	failed, fallback := make(chan struct{}), make(chan net.Conn, 1)
	go func() {
		defer close(fallback)
		select {
		case <-ctx.Done():
			return
		case <-failed:
		case <-time.After(fallbackDelay):
		}
		if conn, err := c.connectAny(ctx, addresses[1:], port); err == nil {
			fallback <- conn
			cancel()
		}
	}()
	conn, err := c.Connect(ctx, first)
	if err == nil {
		cancel()
	} else {
		close(failed)
	}
	if other := <-fallback; other != nil {
		if err != nil {
			return other, nil
		}
		other.Close()
	}
	return conn, err
}
