package server

import (
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/logins"
	"odradek/broker/env"
	"odradek/broker/protocol/clientload"
	"odradek/broker/sasl"
	"odradek/broker/wire"
)

// loginState tracks the resource limits that apply to a connection while its client authenticates.
// Only the reader goroutine uses it.
type loginState struct {
	pending       *logins.Login // nil once the client has authenticated, or if it does not have to
	requests      int           // received while pending
	frameBytesMax int           // Authentication.FrameBytesMax
	renewal       *time.Timer   // closes the connection if a re-authentication takes too long; otherwise nil
}

// startLogin applies the limits for unauthenticated clients, if the listener uses TLS or SASL.
// Until its SASL exchange completes, the connection reads into a buffer pool that is outside the
// memory budget. It therefore cannot take memory that requests from authenticated clients and nodes
// are waiting for. Package logins limits its memory instead.
func (c *conn) startLogin() {
	if _, encrypted := c.net.(env.CertificateIdentifier); !encrypted && c.auth == nil {
		return
	}
	c.login.pending = c.server.logins.Add(c.net.RemoteAddr(), c.abortLogin)
	if encrypted, ok := c.net.(interface{ OnHandshakeProgress(func()) }); ok {
		encrypted.OnHandshakeProgress(c.login.pending.Progress)
	}
	if c.auth != nil {
		c.reader.SetPool(c.server.loginPool)
		c.limitFrames()
	}
}

// completeLogin is endLogin for a client that has authenticated.
func (c *conn) completeLogin() {
	if c.login.pending != nil {
		c.login.pending.Succeed()
	}
	c.endLogin()
}

// endLogin removes the connection from the pending logins and stops its login timeouts. It is
// called when the client has authenticated or the connection has closed.
func (c *conn) endLogin() {
	if c.login.renewal != nil {
		c.login.renewal.Stop()
		c.login.renewal = nil
	}
	if c.login.pending != nil {
		c.login.pending.Done()
		c.login.pending = nil
	}
}

// abortLogin closes a connection whose login has timed out or was evicted.
func (c *conn) abortLogin(reason error) {
	c.reportRejection(reason)
	c.net.SetDeadline(time.Now()) // unblock TLS writes, which would otherwise block Close
	c.close(reason)
}

// reportRejection counts and logs a client that did not authenticate.
func (c *conn) reportRejection(reason error) {
	c.server.refused.Add(1)
	logger := c.logger()
	if failed, ok := errors.AsType[*sasl.LoginError](reason); ok {
		r := clientload.Rejection{Reason: clientload.FailedLogin, User: fmt.Sprintf("%.*s", clientIDRunesMax, failed.User), Host: ipOf(c.net.RemoteAddr())}
		if clients := c.server.config.Clients; clients != nil {
			clients.Rejections.Add(r, time.Now())
		}
		logger = logger.With("user", r.User)
	}
	c.server.rejectionLog.Log(logger, slog.LevelInfo, "client refused", "error", reason)
}

// loginReader reads from a connection, and counts the bytes while its login is pending.
type loginReader struct{ *conn }

func (r loginReader) Read(p []byte) (int, error) {
	if pending := r.login.pending; pending != nil {
		return pending.Read(r.net, p)
	}
	return r.net.Read(p)
}

// countLoginRequest fails when a client has sent more requests than any login needs.
func (c *conn) countLoginRequest() error {
	if c.login.pending == nil {
		return nil
	}
	if c.login.requests++; c.login.requests > loginRequestsMax {
		return fmt.Errorf("%w: more than %d requests", sasl.ErrUnauthenticated, loginRequestsMax)
	}
	return nil
}

// parse decodes a request, within tighter limits before authentication.
func (c *conn) parse(frame *wire.Frame) (wire.Header, kmsg.Request, error) {
	if c.login.pending != nil {
		return c.parseLogin(frame)
	}
	return frame.Parse(c.server.config.Versions.Supports, c.ctx.Done())
}

func (c *conn) parseLogin(frame *wire.Frame) (wire.Header, kmsg.Request, error) {
	return wire.ParseLimited(frame.Bytes, c.server.config.Versions.Supports, logins.ElementsMax)
}

// limitFrames sets the size limit for the next request of an authentication.
func (c *conn) limitFrames() {
	limit := c.login.frameBytesMax
	if c.auth.InProgress() != sasl.OAuthBearer {
		limit = min(limit, logins.FrameBytesMax)
	}
	c.reader.SetMax(limit)
}

// limitRenewal starts the timer that closes the connection if a re-authentication takes too long.
// The timeout is extended by the time for which a quota is throttling the connection.
func (c *conn) limitRenewal() {
	if c.login.pending != nil || c.login.renewal != nil {
		return
	}
	c.mu.Lock()
	muted := max(time.Until(c.mutedUntil), 0)
	c.mu.Unlock()
	c.login.renewal = time.AfterFunc(muted+logins.Timeout, func() { c.abortLogin(logins.ErrTimeout) })
}

// awaitCapacity waits until the listener's connection limits allow a newly accepted connection. To
// free a slot, it closes a connection whose login makes no progress, if there is one. It returns
// false if the server closes first.
func (s *Server) awaitCapacity() bool {
	for s.logins.Len() >= pendingLoginsMax || s.logins.Len() > 0 && s.admission.isFull() {
		if s.logins.Evict() {
			break
		}
		select {
		case <-time.After(logins.RetryPause):
		case <-s.ctx.Done():
			return false
		}
	}
	return s.admission.await(s.ctx.Done())
}
