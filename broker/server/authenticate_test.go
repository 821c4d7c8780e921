package server

import (
	"bytes"
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"odradek/broker/sasl"
	"odradek/broker/wire"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// startGuarded starts a server that accepts the user ann with the password "ann", and responds to a
// heartbeat with the user's name.
func startGuarded(t *testing.T, delay time.Duration) *client {
	versions := wire.NewRegistry(
		wire.Range{Key: 12, Min: 0, Max: 4}, wire.Range{Key: 17, Min: 0, Max: 1}, wire.Range{Key: 18, Min: 0, Max: 4}, wire.Range{Key: 36, Min: 0, Max: 2},
	)
	_, network := start(t, Config{
		Versions: versions,
		Handler: handlerFunc(func(_ context.Context, call *Call) {
			if call.Header.Key == 12 {
				call.Reply(wire.BareResponse([]byte(call.Principal.String())))
				return
			}
			call.Reply(empty(call))
		}),
		Authentication: &Authentication{
			FrameBytesMax: 1000, FailureDelay: delay,
			Mechanisms: []sasl.Mechanism{{Name: sasl.Plain, SessionMax: time.Minute, Begin: func() sasl.Exchange {
				return sasl.NewPlain(func(user string) (string, bool) { return user, user == "ann" })
			}}},
		},
	})
	return dial(t, network)
}

func handshakeRequest(id int32, version int16, mechanism string) []byte {
	return appendRequest(nil, &kmsg.SASLHandshakeRequest{Version: version, Mechanism: mechanism}, id)
}

func authenticateRequest(id int32, password string) []byte {
	return appendRequest(nil, &kmsg.SASLAuthenticateRequest{Version: 2, SASLAuthBytes: []byte("\x00ann\x00" + password)}, id)
}

// expectUser checks that the next response names the user.
func (c *client) expectUser(name string) {
	c.t.Helper()
	frame, err := c.reader.Next()
	if err != nil || string(frame.Bytes) != "User:"+name {
		c.t.Fatalf("%q, %v; want the user %s", frame.Bytes, err, name)
	}
}

// A client may send the whole SASL exchange and its first requests in one write.
func TestPipelinedAuthentication(t *testing.T) {
	c := startGuarded(t, 0)
	versions := kmsg.NewPtrApiVersionsRequest()
	c.send(slices.Concat(appendRequest(nil, versions, 1), handshakeRequest(2, 1, sasl.Plain), authenticateRequest(3, "ann"), heartbeat(4), heartbeat(5)))
	for id := range int32(3) {
		if got, _ := c.receive(); got != id+1 {
			t.Fatalf("response %d, want %d", got, id+1)
		}
	}
	c.expectUser("ann")
	c.expectUser("ann")
}

// The connection is closed without a response.
func TestRequestsBeforeAuthenticationCloseConnection(t *testing.T) {
	for name, frames := range map[string][][]byte{
		"a request":                       {heartbeat(1)},
		"a message without a handshake":   {authenticateRequest(1, "ann")},
		"a frame that is larger":          {produceOf(1, make([]byte, 2000))},
		"no request":                      {{0, 0, 0, 1, 0}},
		"a request during authentication": {handshakeRequest(1, 1, sasl.Plain), heartbeat(2)},
	} {
		c := startGuarded(t, 0)
		c.send(slices.Concat(frames...))
		if len(frames) > 1 {
			c.receive()
		}
		if frame, err := c.reader.Next(); err == nil {
			t.Errorf("%s: got response %x, want none", name, frame.Bytes)
		}
	}
}

func TestNegotiationDuringExchangeGetsIllegalState(t *testing.T) {
	for _, request := range [][]byte{appendRequest(nil, kmsg.NewPtrApiVersionsRequest(), 2), handshakeRequest(2, 1, sasl.Plain)} {
		c := startGuarded(t, 0)
		c.send(slices.Concat(handshakeRequest(1, 1, sasl.Plain), request, authenticateRequest(3, "ann")))
		c.receive()
		// Both responses start with the error code.
		if _, body := c.receive(); !bytes.HasPrefix(body, []byte{0, byte(kerr.IllegalSaslState.Code)}) {
			t.Errorf("request %x: got %x, want ILLEGAL_SASL_STATE", request, body)
		}
		c.expectClosed()
	}
}

// The failure response is delayed, and the connection is then closed.
func TestFailedAuthenticationIsDelayed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startGuarded(t, time.Second)
		began := time.Now()
		c.send(slices.Concat(handshakeRequest(1, 1, sasl.Plain), authenticateRequest(2, "eve")))
		c.receive()
		_, body := c.receive()
		resp := kmsg.NewPtrSASLAuthenticateResponse()
		resp.SetVersion(2)
		if err := resp.ReadFrom(body[1:]); err != nil || resp.ErrorCode != kerr.SaslAuthenticationFailed.Code {
			t.Errorf("got %+v, %v; want SASL_AUTHENTICATION_FAILED", resp, err)
		}
		if waited := time.Since(began); waited != time.Second {
			t.Errorf("response after %v, want 1s", waited)
		}
		c.expectClosed()
	})
}

// This is how clients authenticated before Kafka 1.0.
func TestSASLMessagesWithoutHeaders(t *testing.T) {
	c := startGuarded(t, 0)
	c.send(handshakeRequest(1, 0, sasl.Plain))
	c.receive()
	message := []byte("\x00ann\x00ann")
	c.send(slices.Concat([]byte{0, 0, 0, byte(len(message))}, message, heartbeat(2)))
	if frame, err := c.reader.Next(); err != nil || !bytes.Equal(frame.Bytes, nil) {
		t.Fatalf("got %x, %v; want an empty frame", frame.Bytes, err)
	}
	c.expectUser("ann")
}

// A client whose session has expired is disconnected at its next request, unless it has
// re-authenticated.
func TestExpiredSessionClosesConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, again := range []bool{true, false} {
			c := startGuarded(t, 0)
			c.send(slices.Concat(handshakeRequest(1, 1, sasl.Plain), authenticateRequest(2, "ann")))
			c.receive()
			c.receive()
			time.Sleep(50 * time.Second)
			if again {
				c.send(slices.Concat(handshakeRequest(3, 1, sasl.Plain), authenticateRequest(4, "ann")))
				c.receive()
				c.receive()
			}
			time.Sleep(50 * time.Second)
			c.send(heartbeat(5))
			if again {
				c.expectUser("ann")
			} else {
				c.expectClosed()
			}
		}
	})
}
