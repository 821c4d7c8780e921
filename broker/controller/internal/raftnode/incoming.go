package raftnode

import (
	"bytes"
	"io"
	"net"
	"time"

	"github.com/hashicorp/raft"
)

// This file keeps a peer that stops in the middle of a call from blocking this node. Raft (v1.7.3)
// sets no deadline on the connections that it accepts, and its main loop reads a snapshot directly
// from the connection. It responds to no other call in the meantime, not even to a vote request.

// receiveSnapshot reads the content of a snapshot, and then sends the call to t.received.
func (t *transport) receiveSnapshot(call raft.RPC, size int64) {
	var content bytes.Buffer
	if _, err := io.CopyN(&content, call.Reader, size); err != nil {
		call.Respond(nil, err)
		return
	}
	call.Reader = &content
	select {
	case t.received <- call:
	case <-t.done:
	}
}

// deadlineStream applies a timeout to the connections that Raft accepts.
type deadlineStream struct {
	raft.StreamLayer
	timeout time.Duration
}

// Accept implements net.Listener.
func (s deadlineStream) Accept() (net.Conn, error) {
	conn, err := s.StreamLayer.Accept()
	if err != nil {
		return nil, err
	}
	return &incomingConn{Conn: conn, timeout: s.timeout}, nil
}

// incomingConn fails permanently if its peer is silent for too long in the middle of a call. Between
// calls, it may be idle for any time. Raft never reads and writes it concurrently.
type incomingConn struct {
	net.Conn
	timeout time.Duration
	inCall  bool  // data has arrived since the last response
	readErr error // after it, the rest of a call could be mistaken for the next call
}

// Read implements net.Conn.
func (c *incomingConn) Read(p []byte) (n int, err error) {
	if c.readErr != nil {
		return 0, c.readErr
	}
	if c.inCall {
		c.SetReadDeadline(time.Now().Add(c.timeout))
		defer c.SetReadDeadline(time.Time{})
	}
	n, c.readErr = c.Conn.Read(p)
	c.inCall = true
	return n, c.readErr
}

// Write implements net.Conn.
func (c *incomingConn) Write(p []byte) (int, error) {
	c.inCall = false
	c.SetWriteDeadline(time.Now().Add(c.timeout))
	return c.Conn.Write(p)
}
