//go:build unix

package osenv

import (
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"syscall"

	"odradek/broker/env"
)

// conn is a TCP connection that makes its own system calls, readSocket and writeSocket. Package net
// still waits for the socket, and implements deadlines and Close.
type conn struct {
	*net.TCPConn
	reader, writer direction
}

// direction holds the state of a connection's reads or writes, so that they need no allocation.
type direction struct {
	op      string // as in net.OpError
	run     func(attempt func(fd uintptr) (done bool)) error
	attempt func(fd uintptr) (done bool)

	mu     sync.Mutex // held during a transfer, whose arguments and results follow
	buffer []byte
	wait   bool
	count  int
	err    error
}

func newConn(c net.Conn) net.Conn {
	tcp := c.(*net.TCPConn)
	raw, _ := tcp.SyscallConn() // fails only for the zero value
	wrapped := &conn{TCPConn: tcp}
	wrapped.reader.init("read", raw.Read, readSocket)
	wrapped.writer.init("write", raw.Write, writeSocket)
	return wrapped
}

func (d *direction) init(op string, run func(func(uintptr) bool) error, call func(fd int, p []byte) (int, error)) {
	d.op, d.run = op, run
	d.attempt = func(fd uintptr) bool {
		for d.err = syscall.EINTR; d.err == syscall.EINTR; {
			d.count, d.err = call(int(fd), d.buffer)
		}
		return d.err != syscall.EAGAIN || !d.wait
	}
}

// transfer moves a prefix of p, which is not empty. If the socket is not ready and wait is false, it
// returns 0. Errors have the same form as those of package net. d.mu is held.
func (c *conn) transfer(d *direction, p []byte, wait bool) (int, error) {
	d.buffer, d.wait = p, wait
	err := d.run(d.attempt)
	d.buffer = nil
	switch {
	case err != nil:
		err = errors.Unwrap(err) // of a net.OpError with another Op
	case d.err == syscall.EAGAIN:
		return 0, nil
	case d.err != nil:
		err = os.NewSyscallError(d.op, d.err)
	case d.count > 0:
		return d.count, nil
	case d == &c.reader:
		return 0, io.EOF
	default:
		err = io.ErrUnexpectedEOF
	}
	return 0, &net.OpError{Op: d.op, Net: "tcp", Source: c.LocalAddr(), Addr: c.RemoteAddr(), Err: err}
}

func (c *conn) Read(p []byte) (int, error) {
	if len(p) == 0 {
		return c.TCPConn.Read(p)
	}
	c.reader.mu.Lock()
	defer c.reader.mu.Unlock()
	return c.transfer(&c.reader, p, true)
}

func (c *conn) Write(p []byte) (int, error) { return c.write(p, true) }

func (c *conn) write(p []byte, wait bool) (written int, err error) {
	if len(p) == 0 {
		return c.TCPConn.Write(p)
	}
	c.writer.mu.Lock()
	defer c.writer.mu.Unlock()
	for {
		n, err := c.transfer(&c.writer, p[written:], wait)
		written += n
		if err != nil || written == len(p) || !wait {
			return written, err
		}
	}
}

var _ env.TryWriter = network{}

// TryWriter implements env.TryWriter for plain TCP. Writes to wrapped connections, such as TLS,
// must block.
func (network) TryWriter(nc net.Conn) func(p []byte) (n int, err error) {
	c, ok := nc.(*conn)
	if !ok {
		return nil
	}
	return func(p []byte) (int, error) { return c.write(p, false) }
}
