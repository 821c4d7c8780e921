package server

import (
	"errors"
	"log/slog"
	"maps"
	"slices"
	"time"

	"odradek/broker/sasl"
)

var (
	errWithdrawn = errors.New("the user or its delegation token was deleted")
	errReplaced  = errors.New("the user's password was changed")
)

// session is the credential with which a connection has last authenticated. conn.mu guards it.
type session struct {
	user       string
	credential sasl.Reviewable // nil if it can't change
	grace      *time.Timer     // ends the session; nil unless the password was replaced
}

func (s *session) stopGrace() {
	if s.grace != nil {
		s.grace.Stop()
		s.grace = nil
	}
}

// ReviewSessions closes the connections whose credentials were withdrawn. Those whose password was
// replaced are closed after sasl.PasswordGrace, unless they authenticate again. Call it after each
// change of credentials. It does not block.
func (s *Server) ReviewSessions() {
	s.mu.Lock()
	conns := slices.Collect(maps.Keys(s.conns))
	s.mu.Unlock()
	for _, c := range conns {
		c.reviewSession()
	}
}

// startSession records a successful authentication. It reviews the credential afterwards, so that a
// change during the exchange is not missed.
func (c *conn) startSession(user string) {
	c.mu.Lock()
	c.session.user, c.session.credential = user, c.auth.Credential()
	c.mu.Unlock()
	c.reviewSession()
}

func (c *conn) reviewSession() {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := &c.session
	if s.credential == nil || c.closed {
		return
	}
	user := s.user
	switch validity := s.credential.Validity(); {
	case validity == sasl.Valid:
		s.stopGrace()
	case validity == sasl.Withdrawn:
		c.disconnecting.Store(true)
		go c.endSession(user, errWithdrawn) // closing can block for seconds
	case s.grace == nil:
		s.grace = time.AfterFunc(sasl.PasswordGrace, func() { c.endSession(user, errReplaced) })
	}
}

func (c *conn) endSession(user string, reason error) {
	c.net.SetDeadline(time.Now()) // unblock TLS writes, which would otherwise block Close
	c.server.closingLog.Log(c.logger(), slog.LevelInfo, "session ended", "user", user, "reason", reason)
	c.close(reason)
}
