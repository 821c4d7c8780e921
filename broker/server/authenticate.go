package server

import (
	"errors"
	"time"

	"odradek/broker/env"
	"odradek/broker/sasl"
	"odradek/broker/wire"
)

// Authentication configures SASL authentication on a listener.
type Authentication struct {
	Mechanisms []sasl.Mechanism // at least one
	// FrameBytesMax is the largest request, in bytes, during authentication
	// (sasl.server.max.receive.size). Only requests with an OAuth token may exceed 16 KiB.
	FrameBytesMax int
	// FailureDelay delays the response and the close after a failed authentication
	// (connection.failed.authentication.delay.ms).
	FailureDelay time.Duration
}

// identify waits for the TLS handshake, if there is one. Unless the listener also requires SASL,
// the client certificate then determines the principal.
func (c *conn) identify() error {
	user, err := env.IdentifyCertificate(c.ctx, c.net)
	if err != nil && !env.GaveUp(err) {
		c.rejectLogin(err)
	}
	if err != nil {
		return err
	}
	if user != nil && c.auth == nil {
		peer := *c.peer
		peer.Principal, peer.LegacyName = Principal{Type: "User", Name: user.Name}, user.LegacyName
		c.peer = &peer
	}
	return nil
}

// setPrincipal sets the principal for subsequent requests.
func (c *conn) setPrincipal(user *sasl.Identity) {
	peer := *c.peer
	peer.Principal, peer.ByToken = Principal{Type: "User", Name: user.User}, user.ByToken
	peer.Groups, peer.LoginPending = user.Groups, false
	c.peer = &peer
}

// authenticate handles a frame if it belongs to a SASL exchange, and then returns taken as true. If
// taken is true or there is an error, authenticate has taken ownership of the frame. After an
// error, the connection must be closed.
func (c *conn) authenticate(frame wire.Frame) (taken bool, err error) {
	if err := c.countLoginRequest(); err != nil {
		frame.Release()
		c.rejectLogin(err)
		return true, err
	}
	if c.auth.WantsBare() {
		return true, c.handleBareSASL(frame)
	}
	if taken, err = c.auth.Takes(wire.KeyOf(frame.Bytes), time.Now); err != nil {
		frame.Release()
		c.rejectLogin(err)
	}
	if err != nil || !taken {
		return false, err
	}
	header, request, err := c.parseLogin(&frame)
	if err != nil {
		frame.Release()
		c.server.reportClosing(c.peer.ClientAddr, header, err)
		return true, err
	}
	call := c.enqueue(header, request, frame)
	resp, err := c.auth.Answer(request, time.Now())
	c.finishSASLStep(err)
	if errors.Is(err, sasl.ErrUnverifiable) {
		call.Disconnect(err)
	} else {
		call.Reply(wire.EncodeResponse(header, resp))
	}
	c.afterHandler()
	return true, err
}

// handleBareSASL handles a SASL message that has no Kafka header.
func (c *conn) handleBareSASL(frame wire.Frame) error {
	answer, err := c.auth.AnswerBare(frame.Bytes, time.Now())
	c.finishSASLStep(err)
	if err != nil {
		frame.Release()
		return err
	}
	c.enqueue(wire.Header{}, nil, frame).Reply(wire.BareResponse(answer))
	c.afterHandler()
	return nil
}

// finishSASLStep updates the connection after a SASL message was processed with the result err. The
// authentication has then either failed, or needs another message, or has succeeded. On success,
// the login limits are lifted and the principal is set.
func (c *conn) finishSASLStep(err error) {
	if err != nil {
		c.rejectLogin(err)
		return
	}
	if c.auth.InProgress() != "" {
		c.limitFrames()
		c.limitRenewal()
		return
	}
	identity := c.auth.Identity()
	c.completeLogin()
	c.startSession(identity.User)
	c.reader.SetPool(c.server.pool)
	c.reader.SetMax(c.server.config.FrameBytesMax)
	if c.peer.LoginPending || identity.User != c.peer.Principal.Name || identity.ByToken != c.peer.ByToken || identity.Groups != c.peer.Groups {
		c.setPrincipal(identity)
	}
}

// rejectLogin reports a failed authentication and delays the client, to slow down password
// guessing.
func (c *conn) rejectLogin(err error) {
	if errors.Is(err, sasl.ErrExpired) || c.ctx.Err() != nil {
		return
	}
	c.reportRejection(err)
	select {
	case <-time.After(c.failureDelay):
	case <-c.ctx.Done():
	}
}
