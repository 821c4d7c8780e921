// Package silence detects connections that have stopped making progress. TCP needs a quarter of an
// hour to give up on one whose packets a firewall drops, and a limit on the whole request would also
// fail a slow transfer that advances.
package silence

import (
	"fmt"
	"net"
	"os"
	"slices"
	"sync"
	"time"
)

// pieceBytes limits one write, so that a large request shows its progress.
const pieceBytes = 64 << 10

// Conn is a connection that fails permanently if no data moves for too long while a response is
// expected. The error then wraps os.ErrDeadlineExceeded. Its methods are safe for concurrent use.
type Conn struct {
	net.Conn
	// IsDead, if set, is called each time that the limit expires, with the duration of the silence. If
	// it returns false, the limit starts again. It may block, and must be set before the first Expect.
	IsDead func(silence time.Duration) bool

	mu    sync.Mutex
	limit time.Duration // 0 while no response is expected
	timer *time.Timer
	err   error
	// since is when the current silence started, and restarts counts the silences.
	since    time.Time
	restarts uint64
}

// Expect starts limiting the silence, unless that is in progress or limit is not positive.
func (c *Conn) Expect(limit time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.limit > 0 || limit <= 0 {
		return
	}
	c.limit = limit
	c.restart()
}

// restart starts a new silence. c.mu is held.
func (c *Conn) restart() {
	c.since = time.Now()
	c.restarts++
	if c.timer == nil {
		c.timer = time.AfterFunc(c.limit, c.expire)
	} else {
		c.timer.Reset(c.limit)
	}
}

// Idle stops limiting the silence.
func (c *Conn) Idle() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.limit > 0 {
		c.limit = 0
		c.timer.Stop()
	}
}

func (c *Conn) expire() {
	c.mu.Lock()
	restarts, silence, expected := c.restarts, time.Since(c.since), c.limit > 0
	c.mu.Unlock()
	dead := expected && (c.IsDead == nil || c.IsDead(silence))
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.limit == 0 || c.restarts != restarts: // data has moved in the meantime
	case dead:
		c.err = fmt.Errorf("no response for %v: %w", silence.Round(time.Millisecond), os.ErrDeadlineExceeded)
		c.SetDeadline(time.Unix(1, 0))
	default:
		c.timer.Reset(c.limit)
	}
}

// Read implements net.Conn.
func (c *Conn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	return n, c.record(n > 0, err)
}

// Write implements net.Conn.
func (c *Conn) Write(p []byte) (int, error) { return writePieces(c.Conn, p, c.record) }

// writePieces passes the outcome of each piece to record. Small writes are not progress, because the
// kernel buffers them even on a dead connection.
func writePieces(conn net.Conn, p []byte, record func(progress bool, err error) error) (written int, err error) {
	for piece := range slices.Chunk(p, pieceBytes) {
		n, err := conn.Write(piece)
		written += n
		if err := record(n == pieceBytes, err); err != nil {
			return written, err
		}
	}
	return written, nil
}

// record restarts the limit after progress, and explains an error that the limit has caused.
func (c *Conn) record(progress bool, err error) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if progress && c.limit > 0 {
		c.restart()
	}
	if err != nil && c.err != nil {
		return c.err
	}
	return err
}
