package wire

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"time"

	"odradek/broker/base/silence"
	"odradek/broker/env"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// ErrBroken means that the connection failed before, or that a request on it was abandoned. Only
// Close is allowed.
var ErrBroken = errors.New("connection is broken")

// ErrCorrelation means that a response does not belong to the request that was sent.
var ErrCorrelation = errors.New("correlation ID mismatch")

// Conn is a connection to another broker with one request in flight at a time. It is not safe for
// concurrent use.
type Conn struct {
	conn       *silence.Conn
	silenceMax time.Duration
	renewer    env.Renewer // nil if conn does not re-authenticate
	pool       Pool
	reader     *FrameReader
	last       Frame // the frame of the last response; Bytes is nil when there is none
	formatter  *kmsg.RequestFormatter
	out        []byte
	sent       int32 // correlation id of the last request
	broken     error
}

// Dial connects to address. clientID is the client id of this node's requests.
func Dial(ctx context.Context, network env.Net, address, clientID string) (*Conn, error) {
	conn, err := network.Dial(ctx, address)
	if err != nil {
		return nil, err
	}
	return NewConn(conn, clientID), nil
}

// NewConn wraps an established connection.
func NewConn(conn net.Conn, clientID string) *Conn {
	c := &Conn{conn: &silence.Conn{Conn: conn}, formatter: kmsg.NewRequestFormatter(kmsg.FormatterClientID(clientID))}
	c.reader = NewFrameReader(c.conn, &c.pool, AnswerBytesMax)
	c.renewer, _ = conn.(env.Renewer)
	return c
}

// LimitSilence makes later requests fail if no data moves for d, however long they take in total.
func (c *Conn) LimitSilence(d time.Duration) { c.silenceMax = d }

// ConfirmSilence lets isDead decide whether a request fails when the limit of LimitSilence expires.
// Otherwise the limit starts again. Call it before the first request.
func (c *Conn) ConfirmSilence(isDead func(silence time.Duration) bool) { c.conn.IsDead = isDead }

// Detach returns the underlying connection and makes the Conn unusable. No request may be in
// flight.
func (c *Conn) Detach() net.Conn {
	c.releaseLast()
	c.reader.Close()
	c.broken = fmt.Errorf("%w: %w", ErrBroken, net.ErrClosed)
	return c.conn.Conn
}

// Do sends req in the version that is set on it, and returns the response. The response's []byte
// fields point into the connection's buffer and are valid until the next Do or Close; strings are
// copies.
//
// Any error, including the cancellation of ctx, breaks the connection, because a late response
// could be mistaken for the response to the next request. Do cannot send a produce request with
// acks=0, which has no response.
func (c *Conn) Do(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	resp := req.ResponseKind()
	if err := c.DoInto(ctx, req, resp); err != nil {
		return nil, err
	}
	return resp, nil
}

// DoInto is Do with a response that the caller provides, whose memory is reused.
func (c *Conn) DoInto(ctx context.Context, req kmsg.Request, resp kmsg.Response) error {
	if c.broken != nil {
		return c.broken
	}
	err := c.roundTrip(ctx, req, resp)
	if err != nil {
		if ctx.Err() != nil {
			err = context.Cause(ctx)
		}
		c.broken = fmt.Errorf("%w: %w", ErrBroken, err)
	}
	return err
}

// Close closes the connection. The bytes of the last response become invalid.
func (c *Conn) Close() error {
	c.releaseLast()
	c.reader.Close()
	if c.broken == nil {
		c.broken = fmt.Errorf("%w: %w", ErrBroken, net.ErrClosed)
	}
	return c.conn.Close()
}

// aLongTimeAgo is a deadline that interrupts reads and writes immediately.
var aLongTimeAgo = time.Unix(1, 0)

func (c *Conn) roundTrip(ctx context.Context, req kmsg.Request, resp kmsg.Response) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	c.conn.Expect(c.silenceMax)
	defer c.conn.Idle()
	if c.renewer != nil {
		if err := c.renewer.Renew(ctx); err != nil {
			return err
		}
	}
	stop := context.AfterFunc(ctx, func() { c.conn.SetDeadline(aLongTimeAgo) })
	err := c.exchange(req, resp)
	if !stop() && err == nil {
		err = ctx.Err() // ctx was cancelled, so the connection's deadline is or will soon be in the past
	}
	return err
}

func (c *Conn) exchange(req kmsg.Request, resp kmsg.Response) error {
	c.releaseLast()
	c.sent++
	if c.out = c.formatter.AppendRequest(c.out[:0], req, c.sent); c.out == nil {
		return fieldTooLong(req.Key())
	}
	if _, err := c.conn.Write(c.out); err != nil {
		return err
	}
	if cap(c.out) > arenaBytesMax {
		c.out = nil
	}
	frame, err := c.reader.Next()
	if err != nil {
		return err
	}
	c.last = frame
	resp.SetVersion(req.GetVersion())
	return parseResponse(frame.Bytes, c.sent, resp)
}

// parseResponse decodes a frame's content into resp, whose version must be set, and checks the
// correlation ID. Like Parse, it treats the bytes as untrusted.
func parseResponse(frame []byte, correlationID int32, resp kmsg.Response) error {
	version := resp.GetVersion()
	shape := messageSchema().responses.of(resp.Key())
	if shape == nil || !shape.versions.has(version) {
		return fmt.Errorf("%w: key %d version %d", ErrUnsupportedVersion, resp.Key(), version)
	}
	malformed := func(err error) error { return fmt.Errorf("%w: %s v%d: %w", ErrMalformed, shape.name, version, err) }
	if len(frame) < 4 {
		return malformed(errHeaderTruncated)
	}
	if id := int32(binary.BigEndian.Uint32(frame)); id != correlationID {
		return fmt.Errorf("%w: %s has ID %d, expected %d", ErrCorrelation, shape.name, id, correlationID)
	}
	body := frame[4:]
	if resp.IsFlexible() && resp.Key() != keyApiVersions {
		w := walker{rest: body, version: version, flexible: true, elements: ElementsMax}
		w.tags(nil)
		if w.err != nil {
			return malformed(errHeaderTruncated)
		}
		body = w.rest
	}
	if err := shape.walk(version, body); err != nil {
		return malformed(err)
	}
	if err := resp.ReadFrom(body); err != nil {
		return malformed(err)
	}
	return nil
}

func (c *Conn) releaseLast() {
	if c.last.buffer != nil {
		c.last.Release()
		c.last = Frame{}
	}
}
