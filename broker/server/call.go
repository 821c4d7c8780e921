package server

import (
	"context"
	"net"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/strset"
	"odradek/broker/internal/budget"
	"odradek/broker/wire"
)

// Handler handles requests.
type Handler interface {
	// Handle is called for each request of a connection, in order, on that connection's reader
	// goroutine. It must complete the call (see Call), either before it returns or later. While it
	// blocks, no further request of the connection is read. ctx is done when the connection or the
	// server closes, and Handle must then return promptly.
	Handle(ctx context.Context, call *Call)
}

// Principal is the authenticated user of a connection.
type Principal struct{ Type, Name string }

// Anonymous is the principal of a connection that did not authenticate.
var Anonymous = Principal{Type: "User", Name: "ANONYMOUS"}

// String is the form that Kafka uses in ACLs and logs, "User:ANONYMOUS".
func (p Principal) String() string { return p.Type + ":" + p.Name }

// Peer describes the client of a connection. It is immutable: a change creates a new Peer.
type Peer struct {
	ConnectionID uint64 // unique within the process
	Principal    Principal
	ByToken      bool // authenticated by a delegation token
	ListenerName string
	ClientAddr   net.Addr
	// Host is the client's address in the form that ACLs use: without a zone, and not IPv4-mapped.
	// It is the zero Addr if the client has no IP address.
	Host netip.Addr
	// The client's software, as reported in ApiVersions v3 or later (KIP-511). Empty until then.
	SoftwareName, SoftwareVersion string
	// LegacyName is the user name that earlier releases derived from the client's certificate, if
	// it differs from the current one (see env.CertificateUser).
	LegacyName string
	// Groups are the groups in the OAuth token of the latest authentication.
	Groups strset.Set
	// LoginPending reports that the listener uses SASL and the client has not authenticated yet.
	LoginPending bool
	// Admission is nil before the login and without Config.State. Only Handler.Handle may use it.
	Admission *budget.Charge
}

func hostOf(addr net.Addr) netip.Addr {
	at, _ := netip.ParseAddrPort(addr.String())
	return at.Addr().Unmap().WithZone("")
}

// Call is a request in flight. Exactly one of Reply, NoReply and Disconnect must be called to
// complete it, from any goroutine. None of them blocks. Completing a call twice panics.
//
// The request's []byte fields, such as a produce request's records, point into the connection's
// buffer. They are valid until the call is completed or released. Strings are copies.
type Call struct {
	Header  wire.Header
	Request kmsg.Request
	*Peer
	// Denials lets the handler count how often the request was not authorized.
	Denials atomic.Int32
	// Waits lets the handler report the time for which it blocks.
	Waits Waits

	conn  *conn
	frame wire.Frame
	next  *Call // in the queue
	callTimes

	// Guarded by conn.mu.
	frameHeld bool // frame is not released
	completed bool
	response  wire.Response // zero when there is none to send
	closeErr  error         // if set, close the connection after the responses to earlier calls
}

// Reply sends a response, and takes over its ownership. If the response could not be encoded, Reply
// closes the connection instead.
func (c *Call) Reply(response wire.Response) {
	if response.IsZero() {
		panic("server: Reply without a response")
	}
	if err := response.Err(); err != nil {
		response.Release()
		c.Disconnect(err)
		return
	}
	c.conn.complete(c, response, nil)
}

// NoReply completes a request that has no response (produce with acks 0).
func (c *Call) NoReply() { c.conn.complete(c, wire.Response{}, nil) }

// Disconnect completes the call by closing the connection, with err as the reason. The responses to
// earlier requests are sent first, and requests that are read later are discarded. Use it for a request
// that has no valid response, or for a failed produce request with acks=0, whose failure cannot be
// reported in any other way.
func (c *Call) Disconnect(err error) {
	c.conn.disconnecting.Store(true)
	c.conn.complete(c, wire.Response{}, err)
}

// ConnectionAge returns how long the connection had been open when the request arrived.
func (c *Call) ConnectionAge() time.Duration { return c.startedAt - c.conn.openedAt }

// Mute throttles the client by not reading from its connection for the duration d. Use it for
// requests without a response. For other requests, set wire.Response.Mute.
func (c *Call) Mute(d time.Duration) {
	c.conn.server.config.Requests.Throttled(c.metricKey(), d)
	c.throttled.Store(int64(d))
	c.conn.mute(d)
}

// Following takes the connection's next request, so that the handler can process it together with
// this one. It returns nil unless that request has already arrived and is a non-transactional
// produce request. For a busy producer, it first waits for that request (see linger). The handler
// must complete the returned call as if it had been passed to Handle.
// Following may only be called from Handle, before Handle returns.
func (c *Call) Following() *Call { return c.conn.following() }

// Release releases the request's bytes before the call is complete, for example while an appended
// produce request waits for replication. Calling it again, or after completion, does nothing.
func (c *Call) Release() { c.conn.releaseFrame(c) }

// Backlogged reports whether unread responses are near their limit (Config.Unread), and some are
// this user's. A handler that can choose should then build a small response, so that the user's slow
// connections need not be closed.
func (c *Call) Backlogged() bool { return c.conn.server.config.Unread.Backlogged(c.Principal.Name) }
