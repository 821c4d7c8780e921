package server

import (
	"errors"
	"fmt"
	"io"
	"runtime/debug"
	"time"

	"odradek/broker/sasl"
	"odradek/broker/wire"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// read is the reader goroutine. It passes requests to the handler until the stream ends, the server
// closes, or a frame is invalid.
func (c *conn) read() {
	defer c.reader.Close()
	reason := c.identify()
	if reason == nil {
		if c.auth == nil {
			c.completeLogin()
		}
		reason = c.readCalls()
	}
	if c.ctx.Err() != nil {
		reason = errDrained // most likely the deadline set by drain
	}
	if !isGraceful(reason) {
		c.close(reason)
		return
	}
	c.mu.Lock()
	c.readErr = reason
	c.mu.Unlock()
	signal(c.wake)
}

// isGraceful reports whether the responses to earlier requests should still be sent after the
// reader has stopped for the given reason. That is the case if the peer has only half-closed the
// connection, its last request was rejected, or the server is shutting down. Any other reason means
// that the connection is broken.
func isGraceful(reason error) bool {
	for _, fine := range []error{
		io.EOF, io.ErrUnexpectedEOF, errDrained,
		wire.ErrFrameSize, wire.ErrMalformed, wire.ErrUnknownKey, wire.ErrUnsupportedVersion,
		sasl.ErrFailed, sasl.ErrUnauthenticated, sasl.ErrExpired,
	} {
		if errors.Is(reason, fine) {
			return true
		}
	}
	return false
}

// readCalls reads and dispatches requests, and returns the error that stopped it.
func (c *conn) readCalls() error {
	for {
		frame, err := c.reader.Next()
		if err != nil {
			c.server.reportClosing(c.peer.ClientAddr, wire.Header{}, err)
			return err
		}
		if !c.awaitQueueCapacity(frame) {
			frame.Release()
			return errDrained
		}
		if err := c.dispatch(frame); err != nil {
			return err
		}
	}
}

// awaitQueueCapacity waits until the request in frame may be queued and the connection is not muted
// by a quota. It returns false if the connection or the server has closed.
//
// While memory is scarce, a connection may have only one request in flight. A muted connection
// stops waiting early if other requests need the memory that frame holds. Its quota then throttles
// it for longer afterwards.
func (c *conn) awaitQueueCapacity(frame wire.Frame) bool {
	config := &c.server.config
	for {
		bytesMax := config.QueuedBytesMax
		if config.Budget.Scarce() {
			bytesMax = 0
		}
		c.mu.Lock()
		hasRoom := c.queue.hasCapacity(len(frame.Bytes), config.InFlightMax, bytesMax)
		mutedUntil := c.mutedUntil
		c.waitingBytes = 0
		if !hasRoom {
			c.waitingBytes = len(frame.Bytes)
		}
		c.mu.Unlock()
		var unmuted <-chan time.Time
		if !mutedUntil.IsZero() {
			if pause := time.Until(mutedUntil); pause > 0 && !frame.Wanted() {
				hasRoom = false
				unmuted = time.After(min(pause, mutePollInterval))
			}
		}
		if hasRoom {
			return c.ctx.Err() == nil
		}
		signal(c.wake) // the reader may have deferred some responses
		start := clock()
		select {
		case <-c.capacityFreed:
		case <-unmuted:
		case <-c.ctx.Done():
			return false
		}
		if unmuted == nil { // otherwise the wait is the throttle time of an earlier request
			c.queued += clock() - start
		}
	}
}

// dispatch takes ownership of the frame and handles its request. After an error, nothing more can
// be read from the stream.
func (c *conn) dispatch(frame wire.Frame) error {
	if c.turnsAway(frame.Bytes) {
		frame.Release()
		reset(c.net)
		return errNotStarted
	}
	if err := c.claimReserve(&frame); err != nil {
		frame.Release()
		return err
	}
	if c.auth != nil {
		if taken, err := c.authenticate(frame); taken || err != nil {
			return err
		}
	}
	header, request, err := c.parse(&frame)
	unsupportedVersion := errors.Is(err, wire.ErrUnsupportedVersion) && header.Key == apiVersionsKey
	if err != nil && !unsupportedVersion {
		frame.Release()
		c.server.reportClosing(c.peer.ClientAddr, header, err)
		return err
	}
	if err := c.chargeConnection(header, frame.Bytes); err != nil {
		frame.Release()
		return err
	}
	if versions, ok := request.(*kmsg.ApiVersionsRequest); ok {
		c.recordClientSoftware(versions)
	}
	call := c.enqueue(header, request, frame)
	if c.disconnecting.Load() {
		call.NoReply()
	} else if unsupportedVersion {
		call.Reply(c.server.config.Versions.UnsupportedApiVersions(header))
	} else if c.early {
		c.replyEarly(call)
	} else if err := c.handle(call); err != nil {
		return err
	}
	c.afterHandler()
	return nil
}

// enqueue queues a request that the reader is about to handle.
func (c *conn) enqueue(header wire.Header, request kmsg.Request, frame wire.Frame) *Call {
	call := &Call{Header: header, Request: request, Peer: c.peer, conn: c, frame: frame, frameHeld: true}
	call.startedAt, call.queued, c.queued = clock(), c.queued, 0
	c.mu.Lock()
	c.lastPeer = c.peer
	c.progress++
	c.frames++
	pipelined, completed := c.queue.tail != nil && !c.queue.tail.completed, c.produced
	c.produced = latencies{}
	c.queue.push(call)
	first := c.handling == nil
	if first {
		c.handling = call
	}
	c.mu.Unlock()
	c.noteForLinger(call, first, pipelined, completed)
	return call
}

// following implements Call.Following. While memory is scarce, a connection may have only one
// request in flight.
func (c *conn) following() *Call {
	config := &c.server.config
	if config.OneByOne || config.Budget.Scarce() {
		return nil
	}
	next := c.awaitFollowing()
	if next == nil || !c.isAuthenticated(next) {
		return nil
	}
	c.mu.Lock()
	hasRoom := c.queue.hasCapacity(len(next), config.InFlightMax, config.QueuedBytesMax) && c.mutedUntil.IsZero()
	c.mu.Unlock()
	if !hasRoom || c.ctx.Err() != nil {
		return nil
	}
	header, request := wire.ParsePlainProduce(next, config.Versions.Supports)
	if request == nil {
		return nil
	}
	frame, err := c.reader.Next()
	if err != nil {
		return nil
	}
	return c.enqueue(header, request, frame)
}

// isAuthenticated reports whether a pipelined request may go to the handler: the session is valid,
// and the request is not part of a SASL exchange.
func (c *conn) isAuthenticated(frame []byte) bool {
	if c.auth == nil {
		return true
	}
	taken, err := c.auth.Takes(wire.KeyOf(frame), time.Now)
	return !taken && err == nil
}

// apiVersionsKey is the API with which clients discover the supported versions.
var apiVersionsKey = kmsg.ApiVersions.Int16()

// recordClientSoftware records the client's software name and version for this and later calls.
func (c *conn) recordClientSoftware(req *kmsg.ApiVersionsRequest) {
	if req.Version < 3 || !wire.ValidClientSoftware(req) {
		return
	}
	peer := *c.peer
	peer.SoftwareName, peer.SoftwareVersion = req.ClientSoftwareName, req.ClientSoftwareVersion
	c.peer = &peer
}

// handle calls the handler. Unless Config.PanicIsFatal is set, a panic closes only this connection.
// The call's buffer is then never reused, because the handler may have left references to it.
func (c *conn) handle(call *Call) (err error) {
	if !c.server.config.PanicIsFatal {
		defer func() {
			if fault := recover(); fault != nil {
				c.logger().Error("request handler panicked", "key", call.Header.Key, "version", call.Header.Version,
					"panic", fmt.Sprint(fault), "stack", string(debug.Stack()))
				c.abandon(call)
				c.close(errPanic)
				err = errPanic
			}
		}()
	}
	c.server.config.Handler.Handle(c.ctx, call)
	return nil
}

// abandon calls wire.Frame.Abandon, after a handler has panicked, for the frame of call and for
// those of the later calls that the handler took with Call.Following.
func (c *conn) abandon(call *Call) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for ; call != nil; call = call.next {
		if c.takeFrame(call) {
			call.frame.Abandon()
		}
	}
}
