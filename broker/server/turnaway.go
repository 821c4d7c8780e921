package server

import (
	"errors"
	"net"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/wire"
)

var errNotStarted = errors.New("the node is not part of the cluster yet")

// TurnAway stops holding connections in the kernel's queue until Start, so that clients try other
// nodes. A connection that is accepted before Start gets responses only to ApiVersions, which shows
// tools that the process runs, and is reset at any other request. That includes a login, which could
// fail for lack of metadata: clients don't retry after that.
func (s *Server) TurnAway() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.startAccepting()
}

// startAccepting requires s.mu.
func (s *Server) startAccepting() {
	if !s.closed && !s.accepting {
		s.accepting = true
		s.running.Go(s.accept)
	}
}

// turnsAway reports whether a request ends its connection. A node's ping does, because it is meant for
// a registered process.
func (c *conn) turnsAway(frame []byte) bool {
	return c.early && (wire.KeyOf(frame) != apiVersionsKey || wire.IsFromNode(frame))
}

// replyEarly responds to ApiVersions before the cluster's features are known.
func (c *conn) replyEarly(call *Call) {
	resp := c.server.config.Versions.ApiVersions(call.Request.(*kmsg.ApiVersionsRequest), wire.Features{Epoch: -1})
	call.Reply(wire.EncodeResponse(call.Header, resp))
}

// reset aborts a TCP connection. franz-go takes an orderly close at the first request for a wrong
// security protocol, and does not retry.
func reset(nc net.Conn) {
	switch nc := nc.(type) {
	case interface{ NetConn() net.Conn }:
		reset(nc.NetConn())
	case interface {
		net.Conn
		SetLinger(seconds int) error
	}:
		_ = nc.SetLinger(0) // fails only if the connection is already closed
		nc.Close()
	}
}
