package secure

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"odradek/broker/config"
	"odradek/broker/env"
	server "odradek/broker/sasl"
	"odradek/broker/wire"
)

// loginNet is a network whose dialed connections authenticate with SASL.
type loginNet struct {
	env.Net
	mechanism sasl.Mechanism
	clientID  string
}

// WithLogin returns a network whose dialed connections authenticate with SASL, and re-authenticate
// before their sessions expire.
func WithLogin(inner env.Net, as config.Login, clientID string) env.Net {
	return WithMechanism(inner, Mechanism(as), clientID)
}

// WithMechanism is like WithLogin for any mechanism.
func WithMechanism(inner env.Net, as sasl.Mechanism, clientID string) env.Net {
	return &loginNet{inner, as, clientID}
}

// Mechanism returns the franz-go SASL mechanism for a login.
func Mechanism(l config.Login) sasl.Mechanism {
	switch s := (scram.Auth{User: l.User, Pass: l.Password, IsToken: l.Delegated}); l.Mechanism {
	case server.ScramSHA256:
		return s.AsSha256Mechanism()
	case server.ScramSHA512:
		return s.AsSha512Mechanism()
	}
	return plain.Auth{User: l.User, Pass: l.Password}.AsMechanism()
}

// Dial implements env.Net.
func (l *loginNet) Dial(ctx context.Context, address string) (net.Conn, error) {
	conn, err := l.Net.Dial(ctx, address)
	if err != nil {
		return nil, err
	}
	c := &loginConn{Conn: conn, login: l, address: address}
	if err := c.authenticate(ctx); err != nil {
		return nil, errors.Join(fmt.Errorf("authentication at %s: %w", address, err), conn.Close())
	}
	return c, nil
}

// loginConn is a connection on which this node has authenticated.
type loginConn struct {
	net.Conn
	login    *loginNet
	address  string    // as dialed, because a mechanism may sign the host name
	reauthAt time.Time // zero if the session never expires
}

// CloseWrite half-closes the connection, as env.Net requires.
func (m *loginConn) CloseWrite() error { return m.Conn.(interface{ CloseWrite() error }).CloseWrite() }

// Renew implements env.Renewer.
func (m *loginConn) Renew(ctx context.Context) error {
	if m.reauthAt.IsZero() || time.Now().Before(m.reauthAt) {
		return nil
	}
	return m.authenticate(ctx)
}

func (m *loginConn) authenticate(ctx context.Context) error {
	conn := wire.NewConn(m.Conn, m.login.clientID)
	defer conn.Detach()
	handshake := kmsg.NewPtrSASLHandshakeRequest()
	handshake.Version, handshake.Mechanism = 1, m.login.mechanism.Name()
	resp, err := conn.Do(ctx, handshake)
	if err != nil {
		return err
	}
	if err := kerr.ErrorForCode(resp.(*kmsg.SASLHandshakeResponse).ErrorCode); err != nil {
		return err
	}
	session, message, err := m.login.mechanism.Authenticate(ctx, m.address)
	for done := false; !done && err == nil; {
		var authResp *kmsg.SASLAuthenticateResponse
		if authResp, err = saslAuthenticate(ctx, conn, message); err != nil {
			return err
		}
		m.reauthAt = reauthTime(authResp)
		done, message, err = session.Challenge(authResp.SASLAuthBytes)
	}
	return err
}

func saslAuthenticate(ctx context.Context, conn *wire.Conn, message []byte) (*kmsg.SASLAuthenticateResponse, error) {
	req := kmsg.NewPtrSASLAuthenticateRequest()
	req.Version, req.SASLAuthBytes = 2, message
	resp, err := conn.Do(ctx, req)
	if err != nil {
		return nil, err
	}
	authResp := resp.(*kmsg.SASLAuthenticateResponse)
	if err := kerr.ErrorForCode(authResp.ErrorCode); err != nil {
		if authResp.ErrorMessage != nil {
			err = fmt.Errorf("%w: %s", err, *authResp.ErrorMessage)
		}
		return nil, err
	}
	return authResp, nil
}

// reauthTime returns when to re-authenticate: after four fifths of the session lifetime.
func reauthTime(authResp *kmsg.SASLAuthenticateResponse) time.Time {
	if authResp.SessionLifetimeMillis <= 0 {
		return time.Time{}
	}
	return time.Now().Add(time.Duration(authResp.SessionLifetimeMillis) * time.Millisecond * 4 / 5)
}
