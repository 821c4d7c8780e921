package bench

import (
	"context"
	"errors"
	"io"
	"net"
	"sync/atomic"
	"syscall"
)

// Wire is the client's network traffic in bytes, including protocol overhead.
type Wire struct {
	SentBytes     int64 `json:"sent_bytes"`
	ReceivedBytes int64 `json:"received_bytes"`
}

// wire counts the traffic of the connections that it dials. A nil wire reports no traffic.
type wire struct {
	sent, received atomic.Int64
	// disconnected is set when the other side closes a connection.
	disconnected atomic.Bool
	// via and viaAuthenticated are Options.Dial and Options.DialAuthenticated.
	via, viaAuthenticated func(ctx context.Context, network, address string) (net.Conn, error)
}

func (w *wire) dial(ctx context.Context, network, address string) (net.Conn, error) {
	return w.dialBy(w.via, ctx, network, address)
}

func (w *wire) dialAuthenticated(ctx context.Context, network, address string) (net.Conn, error) {
	if w.viaAuthenticated != nil {
		return w.dialBy(w.viaAuthenticated, ctx, network, address)
	}
	return w.dial(ctx, network, address)
}

func (w *wire) dialBy(dial func(context.Context, string, string) (net.Conn, error), ctx context.Context, network, address string) (net.Conn, error) {
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	conn, err := dial(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return &countedConn{conn, w}, nil
}

// since returns the traffic since an earlier sample.
func (w *wire) since(before Wire) Wire {
	if w == nil {
		return Wire{}
	}
	return Wire{w.sent.Load() - before.SentBytes, w.received.Load() - before.ReceivedBytes}
}

type countedConn struct {
	net.Conn
	wire *wire
}

func (c *countedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.wire.received.Add(int64(n))
	if err == io.EOF || errors.Is(err, syscall.ECONNRESET) {
		c.wire.disconnected.Store(true)
	}
	return n, err
}

func (c *countedConn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	c.wire.sent.Add(int64(n))
	return n, err
}

// writeAll writes the pieces in order, with a single system call if possible.
func (c *countedConn) writeAll(pieces net.Buffers) error {
	n, err := pieces.WriteTo(c.Conn)
	c.wire.sent.Add(n)
	return err
}
