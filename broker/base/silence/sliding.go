package silence

import (
	"net"
	"sync"
	"time"
)

// SlideDeadlines returns a connection whose deadlines restart whenever data moves. It is for libraries
// that set one deadline for a whole request: on a slow link, every retry of a large one would fail too.
func SlideDeadlines(conn net.Conn) net.Conn { return &sliding{Conn: conn} }

type sliding struct {
	net.Conn

	mu sync.Mutex
	// A limit is not positive if there is no deadline, or one that was set to interrupt a call.
	readLimit, writeLimit time.Duration
}

func (c *sliding) SetDeadline(t time.Time) error {
	if err := c.SetReadDeadline(t); err != nil {
		return err
	}
	return c.SetWriteDeadline(t)
}

func (c *sliding) SetReadDeadline(t time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.readLimit = time.Until(t)
	return c.Conn.SetReadDeadline(t)
}

func (c *sliding) SetWriteDeadline(t time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.writeLimit = time.Until(t)
	return c.Conn.SetWriteDeadline(t)
}

func (c *sliding) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	return n, c.record(n > 0, err)
}

func (c *sliding) Write(p []byte) (int, error) { return writePieces(c.Conn, p, c.record) }

// record restarts the deadlines after progress. If that fails, so does the next read or write.
func (c *sliding) record(progress bool, err error) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if progress && c.readLimit > 0 {
		_ = c.Conn.SetReadDeadline(time.Now().Add(c.readLimit))
	}
	if progress && c.writeLimit > 0 {
		_ = c.Conn.SetWriteDeadline(time.Now().Add(c.writeLimit))
	}
	return err
}
