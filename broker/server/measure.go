package server

import (
	"time"

	"odradek/broker/metrics"
	"odradek/broker/protocol/clientload"
	"odradek/broker/wire"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// started is the origin of clock.
var started = time.Now()

// clock returns a monotonic time for measuring durations. It is cheaper than time.Now.
func clock() time.Duration { return time.Since(started) }

// authenticateKey is the API key under which SASL messages without a header are counted.
var authenticateKey = kmsg.SASLAuthenticate.Int16()

// metricKey returns the key under which the call is counted in the request metrics.
func (c *Call) metricKey() int16 {
	switch req := c.Request.(type) {
	case nil:
		return authenticateKey
	case *kmsg.FetchRequest:
		if node, _ := wire.FollowerOf(req); node >= 0 {
			return metrics.FollowerFetch
		}
	}
	return c.Header.Key
}

// notLoggedIn is the user under which requests before authentication are counted. Their client ID
// is left out, so that strangers can't fill the table.
const notLoggedIn = "(not logged in)"

// clientCache holds the counters of the client that has sent a connection's latest request.
type clientCache struct {
	peer     *Peer
	clientID string
	expires  time.Duration // as returned by clock
	counters *clientload.Counters
}

// countLoad adds a completed call to its client's load. The caller holds mu.
func (c *conn) countLoad(call *Call, response wire.Response, now time.Duration) {
	if c.server.config.Clients == nil {
		return
	}
	if c.client.peer != call.Peer || now >= c.client.expires || c.client.clientID != call.Header.ClientID {
		client := clientload.Client{ID: call.Header.ClientID, User: call.Principal.Name, Host: call.Host}
		if call.LoginPending {
			client.ID, client.User = "", notLoggedIn
		}
		counters, valid := c.server.config.Clients.Counters(client, time.Now())
		c.client = clientCache{call.Peer, call.Header.ClientID, now + valid, counters}
	}
	size := 0
	if !response.IsZero() {
		size = response.Len()
	}
	c.client.counters.Add(len(call.frame.Bytes), size)
	if delay := max(response.Mute, c.uncountedMute); delay > 0 {
		c.client.counters.Throttle(delay, time.Now())
		c.uncountedMute = 0
	}
}
