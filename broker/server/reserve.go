package server

import (
	"errors"
	"time"

	"odradek/broker/base/pause"
	"odradek/broker/protocol/private"
	"odradek/broker/wire"
)

// A listener accepts a few connections beyond its limit, so that clients can't lock out the other nodes
// and the operator. Only the first request shows who has connected.

const (
	// The reserve is 1/reserveShare of the limit, and at most reserveMax connections.
	reserveShare, reserveMax = 4, 64
	// reserveSilenceMax is how long a connection in the reserve may take to send its first request.
	reserveSilenceMax = 2 * time.Second
	// reserveWait is how long another client's request waits for a regular slot.
	reserveWait = 100 * time.Millisecond
)

var errConnectionsMax = errors.New("the listener has reached max.connections, or its share of the limit of open files")

// enterReserve starts the wait for the first request, if the listener is over its limit.
func (c *conn) enterReserve() {
	if !c.server.admission.exceedsLimit() {
		return
	}
	c.inReserve = time.AfterFunc(reserveSilenceMax, func() {
		if c.ctx.Err() == nil && c.server.admission.exceedsLimit() {
			c.rejectOverLimit(wire.Header{})
		}
	})
}

// claimReserve decides at a connection's first request whether it may stay open.
func (c *conn) claimReserve(frame *wire.Frame) error {
	if c.inReserve == nil {
		return nil
	}
	c.inReserve.Stop()
	c.inReserve = nil
	if string(wire.ClientIDOf(frame.Bytes)) == private.Commands || c.isFromNode(frame.Bytes) {
		return nil
	}
	if !pause.For(c.ctx, reserveWait) || !c.server.admission.exceedsLimit() {
		return nil
	}
	header, _, _ := c.parseLogin(frame) // only to name the client
	c.rejectOverLimit(header)
	return errConnectionsMax
}

func (c *conn) rejectOverLimit(header wire.Header) {
	c.server.reportClosing(c.net.RemoteAddr(), header, errConnectionsMax)
	reset(c.net)
	c.close(errConnectionsMax)
}

// isFromNode reports whether a request has a node's client ID, on a listener that nodes use.
func (c *conn) isFromNode(frame []byte) bool {
	return !c.server.config.ClientsOnly && wire.IsFromNode(frame)
}
