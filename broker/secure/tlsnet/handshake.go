package tlsnet

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
)

// handshakeBytesMax limits the bytes that a peer may send during a TLS handshake, and thus the
// memory that an unauthenticated connection holds. Without it, crypto/tls would buffer up to 256
// KiB of certificates. Java allows 32 KiB per message.
const handshakeBytesMax = 64 << 10

var errHandshakeSize = errors.New("the TLS handshake exceeds 64 KiB")

// handshakeLimiter wraps an accepted connection below the TLS layer, and fails reads once the
// handshake exceeds handshakeBytesMax.
type handshakeLimiter struct {
	net.Conn
	lifted   atomic.Bool // the handshake is complete
	read     int         // bytes of the handshake; crypto/tls never reads concurrently
	progress func()      // see OnHandshakeProgress; may be nil
}

func (l *handshakeLimiter) Read(p []byte) (int, error) {
	if l.lifted.Load() {
		return l.Conn.Read(p)
	}
	if l.read == handshakeBytesMax {
		return 0, errHandshakeSize
	}
	n, err := l.Conn.Read(p[:min(len(p), handshakeBytesMax-l.read)])
	l.read += n
	if n > 0 && l.progress != nil {
		l.progress()
	}
	return n, err
}

// OnHandshakeProgress makes an accepted connection call progress whenever bytes of its handshake
// arrive. It must be called before the first read.
func (c *conn) OnHandshakeProgress(progress func()) { c.limiter.progress = progress }

// limitedHandshake completes the handshake, within handshakeBytesMax if the connection was accepted.
func (c *conn) limitedHandshake(ctx context.Context) error {
	err := c.HandshakeContext(ctx)
	if err == nil && c.limiter != nil {
		c.limiter.lifted.Store(true)
	}
	return err
}

// Read implements net.Conn. It completes the handshake first, so that application data does not
// count toward handshakeBytesMax.
func (c *conn) Read(p []byte) (int, error) {
	if c.limiter != nil && !c.limiter.lifted.Load() {
		if err := c.limitedHandshake(context.Background()); err != nil {
			return 0, err
		}
	}
	return c.Conn.Read(p)
}
