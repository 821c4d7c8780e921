package server

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/logins"
	"odradek/broker/env/memenv"
	"odradek/broker/sasl"
	"odradek/broker/wire"
)

// receiveBytesMax is the default of sasl.server.max.receive.size.
const receiveBytesMax = 512 << 10

// startWithLogins starts a server with all kinds of mechanisms. It accepts ann with the password
// "ann" or with any token, and responds to a heartbeat with the user's name.
func startWithLogins(t *testing.T, config Config) (*Server, *memenv.Net) {
	config.Versions = wire.NewRegistry(
		wire.Range{Key: 12, Max: 4}, wire.Range{Key: 17, Max: 1}, wire.Range{Key: 18, Max: 4}, wire.Range{Key: 36, Max: 2},
	)
	config.Handler = handlerFunc(func(_ context.Context, call *Call) {
		if call.Header.Key == 12 {
			call.Reply(wire.BareResponse([]byte(call.Principal.String())))
			return
		}
		call.Reply(empty(call))
	})
	config.Authentication = &Authentication{FrameBytesMax: receiveBytesMax, Mechanisms: []sasl.Mechanism{
		{Name: sasl.Plain, SessionMax: time.Hour, Begin: func() sasl.Exchange {
			return sasl.NewPlain(func(user string) (string, bool) { return user, user == "ann" })
		}},
		{Name: sasl.ScramSHA256, Begin: func() sasl.Exchange {
			return sasl.NewScram(sasl.SHA256, func(string, bool) (sasl.Account, bool) { return sasl.Account{}, true })
		}},
		{Name: sasl.OAuthBearer, Begin: func() sasl.Exchange {
			return sasl.NewOAuthBearer(func(string) (*sasl.Identity, error) { return &sasl.Identity{User: "ann"}, nil })
		}},
	}}
	return start(t, config)
}

func saslMessage(message string) []byte {
	return appendRequest(nil, &kmsg.SASLAuthenticateRequest{Version: 2, SASLAuthBytes: []byte(message)}, 2)
}

func bearerMessage(tokenBytes int) []byte {
	return saslMessage("n,,\x01auth=Bearer " + strings.Repeat("t", tokenBytes) + "\x01\x01")
}

// logIn authenticates as ann and checks that the server then handles a request.
func (c *client) logIn(mechanism string, message []byte) {
	c.t.Helper()
	c.send(slices.Concat(handshakeRequest(1, 1, mechanism), message, heartbeat(3)))
	c.receive()
	c.receive()
	c.expectUser("ann")
}

// isClosed discards the responses that have arrived, and reports whether the connection has ended.
// It needs a synctest bubble.
func (c *client) isClosed() bool {
	c.SetReadDeadline(time.Now().Add(time.Millisecond))
	defer c.SetReadDeadline(time.Time{})
	_, err := io.Copy(io.Discard, c.Conn)
	return !errors.Is(err, os.ErrDeadlineExceeded)
}

func liveHeap() int {
	runtime.GC()
	runtime.GC() // the second cycle empties the pools
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int(stats.HeapAlloc)
}

func TestUnfinishedLoginsHoldLittleMemory(t *testing.T) {
	const connections = 100
	token := bearerMessage(receiveBytesMax - 100)
	for _, test := range []struct {
		name, mechanism string
		message         []byte
		heapMax         int
	}{
		{"oversized SCRAM nonce", sasl.ScramSHA256, saslMessage("n,,n=ann,r=" + strings.Repeat("r", receiveBytesMax-100)), 4 << 20},
		{"longest SCRAM nonce", sasl.ScramSHA256, saslMessage("n,,n=ann,r=" + strings.Repeat("r", logins.FrameBytesMax-100)), 16 << 20},
		{"incomplete token", sasl.OAuthBearer, token[:len(token)-1], 2 * logins.BytesMax},
	} {
		synctest.Test(t, func(t *testing.T) {
			budget := wire.NewBudget(1 << 20)
			_, network := startWithLogins(t, Config{Budget: budget})
			before := liveHeap()
			for range connections {
				c := dial(t, network)
				c.send(handshakeRequest(1, 1, test.mechanism))
				c.receive()
				c.Write(test.message) // fails if the server has closed the connection
				if c.isClosed() {
					c.Close()
				}
			}
			held := liveHeap() - before
			t.Logf("%s: %d KiB", test.name, held>>10)
			if held > test.heapMax {
				t.Errorf("%s: %d logins hold %d bytes, want at most %d", test.name, connections, held, test.heapMax)
			}
			if used := budget.Used(); used != 0 {
				t.Errorf("%s: the logins hold %d bytes of the request budget, want 0", test.name, used)
			}
			dial(t, network).logIn(sasl.OAuthBearer, token)
		})
	}
}

func TestRequestsBeforeLoginAreLimited(t *testing.T) {
	versions := appendRequest(nil, kmsg.NewPtrApiVersionsRequest(), 1)
	taggedVersions, taggedToken := &kmsg.ApiVersionsRequest{Version: 3}, &kmsg.SASLAuthenticateRequest{Version: 2}
	taggedToken.SASLAuthBytes = []byte("n,,\x01auth=Bearer t\x01\x01")
	for tag := range uint32(logins.ElementsMax + 1) {
		taggedVersions.UnknownTags.Set(tag, nil)
		taggedToken.UnknownTags.Set(tag, nil)
	}
	for _, test := range []struct {
		name   string
		sent   []byte
		closed bool
	}{
		{"most requests", bytes.Repeat(versions, loginRequestsMax), false},
		{"too many requests", bytes.Repeat(versions, loginRequestsMax+1), true},
		{"large ApiVersions", appendRequest(nil, &kmsg.ApiVersionsRequest{Version: 3, ClientSoftwareName: strings.Repeat("n", logins.FrameBytesMax)}, 1), true},
		{"tagged fields in ApiVersions", appendRequest(nil, taggedVersions, 1), true},
		{"tagged fields with a token", slices.Concat(handshakeRequest(1, 1, sasl.OAuthBearer), appendRequest(nil, taggedToken, 2)), true},
		{"oversized token", slices.Concat(handshakeRequest(1, 1, sasl.OAuthBearer), bearerMessage(receiveBytesMax)[:100]), true},
	} {
		synctest.Test(t, func(t *testing.T) {
			_, network := startWithLogins(t, Config{})
			c := dial(t, network)
			c.Write(test.sent) // fails if the server has closed the connection
			if got := c.isClosed(); got != test.closed {
				t.Errorf("%s: closed = %v, want %v", test.name, got, test.closed)
			}
		})
	}
}

func TestLoginAndRenewalHaveLimits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, network := startWithLogins(t, Config{})
		silent, renewed, stalled, oversized := dial(t, network), dial(t, network), dial(t, network), dial(t, network)
		for _, c := range []*client{renewed, renewed, stalled, oversized} {
			c.logIn(sasl.Plain, authenticateRequest(2, "ann"))
		}
		stalled.send(handshakeRequest(4, 1, sasl.Plain))
		oversized.send(slices.Concat(handshakeRequest(4, 1, sasl.Plain), authenticateRequest(5, strings.Repeat("p", logins.FrameBytesMax))[:100]))
		if !oversized.isClosed() {
			t.Error("an oversized re-authentication was not rejected")
		}
		time.Sleep(logins.Timeout)
		if a, b, c := silent.isClosed(), stalled.isClosed(), renewed.isClosed(); !a || !b || c {
			t.Errorf("closed after the timeout: silent %v, stalled %v, renewed %v; want true, true, false", a, b, c)
		}
	})
}

func TestUnauthenticatedConnectionsYieldToClients(t *testing.T) {
	for _, connectionsMax := range []int{3, 50, 0} {
		synctest.Test(t, func(t *testing.T) {
			s, network := startWithLogins(t, Config{ConnectionsMax: connectionsMax})
			established := dial(t, network)
			established.logIn(sasl.Plain, authenticateRequest(2, "ann"))
			limit := connectionsMax
			if limit == 0 {
				limit = pendingLoginsMax + 1
			}
			start := time.Now()
			for range limit + 5 {
				dial(t, network)
			}
			dial(t, network).logIn(sasl.Plain, authenticateRequest(2, "ann"))
			if waited := time.Since(start); waited >= logins.Timeout {
				t.Errorf("limit %d: the client waited %v of simulated time, until the others timed out", limit, waited)
			}
			synctest.Wait()
			if got := s.Connections(); got > limit {
				t.Errorf("got %d connections, want at most %d", got, limit)
			}
			established.send(heartbeat(4))
			established.expectUser("ann")
		})
	}
}

func TestRejectionsAreLoggedAtLimitedRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		s, network := startWithLogins(t, Config{Logger: slog.New(slog.NewTextHandler(&log, nil))})
		for range 100 {
			c := dial(t, network)
			c.send(heartbeat(1))
			c.expectClosed()
		}
		if lines := strings.Count(log.String(), "client refused"); lines != 10 || s.Refused() != 100 {
			t.Errorf("got %d lines for %d refusals, want 10 for 100", lines, s.Refused())
		}
	})
}

func TestBurstOfSlowLoginsIsDelayedButNotInterrupted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, network := startWithLogins(t, Config{ConnectionsMax: 20})
		var clients sync.WaitGroup
		for range 100 {
			c := dial(t, network)
			clients.Go(func() {
				defer c.Close()
				for _, request := range [][]byte{handshakeRequest(1, 1, sasl.Plain), authenticateRequest(2, "ann")} {
					time.Sleep(700 * time.Millisecond)
					c.Write(request)
					c.Conn.Read(make([]byte, 1024))
				}
			})
		}
		clients.Wait()
		if s.Accepted() != 100 || s.Refused() != 0 {
			t.Errorf("accepted %d connections and closed %d during their login, want 100 and 0", s.Accepted(), s.Refused())
		}
	})
}
