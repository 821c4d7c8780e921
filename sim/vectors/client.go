package vectors

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Dialer connects to the broker under test.
type Dialer func(ctx context.Context) (net.Conn, error)

// errClosed means that the broker closed the connection instead of responding.
var errClosed = errors.New("connection closed by the broker")

const (
	responseTimeout  = 20 * time.Second
	responseBytesMax = 64 << 20
)

// client sends one request at a time.
type client struct {
	conn      net.Conn
	formatter *kmsg.RequestFormatter
	sent      int32
}

func newClient(conn net.Conn) *client {
	return &client{conn: conn, formatter: kmsg.NewRequestFormatter(kmsg.FormatterClientID("vectors"))}
}

// send sends req without waiting for a response.
func (c *client) send(req kmsg.Request) error {
	c.sent++
	if err := c.conn.SetDeadline(time.Now().Add(responseTimeout)); err != nil {
		return err
	}
	_, err := c.conn.Write(c.formatter.AppendRequest(nil, req, c.sent))
	return err
}

// roundTrip sends req and reads its response, which it decodes in responseVersion.
func (c *client) roundTrip(req kmsg.Request, responseVersion int16) (kmsg.Response, error) {
	if err := c.send(req); err != nil {
		return nil, err
	}
	return c.receive(req, responseVersion)
}

// receive reads the response to the last request that was sent.
func (c *client) receive(req kmsg.Request, responseVersion int16) (kmsg.Response, error) {
	var header [8]byte
	if _, err := io.ReadFull(c.conn, header[:]); err != nil {
		if timeout, ok := errors.AsType[net.Error](err); ok && timeout.Timeout() {
			return nil, err
		}
		return nil, fmt.Errorf("%w: %w", errClosed, err)
	}
	size := int32(binary.BigEndian.Uint32(header[:]))
	if size < 4 || size > responseBytesMax {
		return nil, fmt.Errorf("invalid response size of %d bytes", size)
	}
	if id := int32(binary.BigEndian.Uint32(header[4:])); id != c.sent {
		return nil, fmt.Errorf("response has correlation ID %d, want %d", id, c.sent)
	}
	body := make([]byte, size-4)
	if _, err := io.ReadFull(c.conn, body); err != nil {
		return nil, err
	}
	resp := req.ResponseKind()
	resp.SetVersion(responseVersion)
	if resp.IsFlexible() && resp.Key() != int16(kmsg.ApiVersions) {
		if len(body) == 0 || body[0] != 0 {
			return nil, errors.New("response header must end with an empty list of tagged fields")
		}
		body = body[1:]
	}
	if err := resp.ReadFrom(body); err != nil {
		return nil, fmt.Errorf("decode %s v%d: %w", kmsg.NameForKey(resp.Key()), responseVersion, err)
	}
	return resp, nil
}

// LoggedIn returns a dialer whose connections authenticate with SASL PLAIN. The password is the
// user name.
func LoggedIn(dial Dialer, user string) Dialer {
	return func(ctx context.Context) (net.Conn, error) {
		conn, err := dial(ctx)
		if err != nil {
			return nil, err
		}
		c := newClient(conn)
		handshake := kmsg.NewPtrSASLHandshakeRequest()
		handshake.Version, handshake.Mechanism = 1, "PLAIN"
		resp, err := c.roundTrip(handshake, handshake.Version)
		if err == nil {
			err = kerr.ErrorForCode(resp.(*kmsg.SASLHandshakeResponse).ErrorCode)
		}
		if err == nil {
			login := kmsg.NewPtrSASLAuthenticateRequest()
			login.Version, login.SASLAuthBytes = 1, []byte("\x00"+user+"\x00"+user)
			if resp, err = c.roundTrip(login, login.Version); err == nil {
				err = kerr.ErrorForCode(resp.(*kmsg.SASLAuthenticateResponse).ErrorCode)
			}
		}
		if err != nil {
			conn.Close()
			return nil, fmt.Errorf("log in as %s: %w", user, err)
		}
		return conn, nil
	}
}
