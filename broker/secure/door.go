package secure

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/logins"
	"odradek/broker/env"
	"odradek/broker/loggers"
	"odradek/broker/sasl"
	"odradek/broker/wire"
)

// Door is the policy by which a listener authenticates and authorizes the connections that it
// accepts. Apply it with WithDoor.
type Door struct {
	// Mechanisms are the SASL mechanisms by which peers authenticate. Without any, peers are
	// identified by their certificates.
	Mechanisms []sasl.Mechanism
	// Admits reports whether a user is authorized. The anonymous user is "".
	Admits func(user string) bool
	// AdmitsEmptyName authorizes a verified certificate whose user name is empty.
	AdmitsEmptyName bool
	// AdmitsSelf authorizes the connections that this node makes to itself, regardless of their
	// user. They must be dialed through the network that WithDoor returned.
	AdmitsSelf bool
	// FailureDelay delays closing the connection of a rejected peer.
	FailureDelay time.Duration
	Logger       *slog.Logger
	// Refused counts the rejected connections. It may be nil.
	Refused *atomic.Uint64
	// Sessions tracks the connections whose credentials can be revoked. It may be nil.
	Sessions *Sessions
}

// pendingMax limits the connections that are not yet authenticated and authorized.
const pendingMax = 128

// errNotAuthorized means that a user is not authorized.
var errNotAuthorized = errors.New("not allowed to act as a node: it is not in super.users")

var handshakeVersions = wire.NewRegistry(
	wire.Range{Key: kmsg.SASLHandshake.Int16(), Min: 1, Max: 1}, wire.Range{Key: kmsg.SASLAuthenticate.Int16(), Min: 0, Max: 2},
)

// guardedNet is a network whose listeners authenticate and authorize peers with a Door.
type guardedNet struct {
	env.Net
	door doorState
}

// doorState is a Door with its runtime state.
type doorState struct {
	Door
	pending      logins.Table
	rejectionLog loggers.Limiter
	dialed       sync.Map // the endpoints of this node's open connections, for AdmitsSelf
}

// report counts and logs a rejected connection. A peer that merely disconnected, such as a health
// check, is not counted.
func (d *doorState) report(client net.Addr, err error) {
	if env.GaveUp(err) {
		d.Logger.Debug("node refused", "client", client, "error", err)
		return
	}
	if d.Refused != nil {
		d.Refused.Add(1)
	}
	d.rejectionLog.Log(d.Logger, slog.LevelWarn, "node refused", "client", client, "error", err)
}

// WithDoor returns a network whose accepted connections must pass door's authentication and
// authorization before any of their data is returned.
func WithDoor(inner env.Net, door Door) env.Net {
	return &guardedNet{Net: inner, door: doorState{Door: door}}
}

// Listen implements env.Net.
func (g *guardedNet) Listen(address string) (net.Listener, error) {
	inner, err := g.Net.Listen(address)
	if err != nil {
		return nil, err
	}
	return &doorListener{inner, &g.door}, nil
}

type doorListener struct {
	net.Listener
	door *doorState
}

// Accept returns the next connection. If too many connections have not authenticated yet, it first
// closes one of them, and waits if none may be closed yet.
func (l *doorListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	for l.door.pending.Len() >= pendingMax && !l.door.pending.Evict() {
		time.Sleep(logins.RetryPause)
	}
	v := &guardedConn{Conn: conn, door: l.door}
	v.login = l.door.pending.Add(conn.RemoteAddr(), func(reason error) {
		l.door.report(conn.RemoteAddr(), reason)
		conn.SetDeadline(time.Now()) // unblock TLS writes, which would otherwise block Close
		_ = conn.Close()             // the pending read fails
	})
	return v, nil
}

// guardedConn is an accepted connection. Its first read or write authenticates and authorizes the
// peer.
type guardedConn struct {
	net.Conn
	door   *doorState
	login  *logins.Login
	closed atomic.Bool

	once       sync.Once // sets the following fields
	err        error
	credential Revocable // nil if it can't be revoked
	unread     []byte    // the byte that isSelf consumed, which Read returns first
}

func (v *guardedConn) Read(p []byte) (int, error) {
	if err := v.ensureAuthorized(); err != nil {
		return 0, err
	}
	if len(v.unread) > 0 {
		n := copy(p, v.unread)
		v.unread = v.unread[n:]
		return n, nil
	}
	return v.Conn.Read(p)
}

func (v *guardedConn) Write(p []byte) (int, error) {
	if err := v.ensureAuthorized(); err != nil {
		return 0, err
	}
	return v.Conn.Write(p)
}

func (v *guardedConn) Close() error {
	v.closed.Store(true)
	v.login.Done()
	if v.door.Sessions != nil {
		v.door.Sessions.remove(v)
	}
	return v.Conn.Close()
}

// CloseWrite half-closes the connection, as env.Net requires.
func (v *guardedConn) CloseWrite() error {
	return v.Conn.(interface{ CloseWrite() error }).CloseWrite()
}

func (v *guardedConn) ensureAuthorized() error {
	v.once.Do(func() {
		err := v.authorize()
		if err == nil {
			err = v.startSession()
		}
		if err != nil {
			v.door.report(v.RemoteAddr(), err)
			time.Sleep(v.door.FailureDelay)
			v.err = errors.Join(err, v.Close())
		}
		v.login.Succeed() // no effect after Close
	})
	return v.err
}

// authorize identifies the peer and returns an error unless it is admitted.
func (v *guardedConn) authorize() error {
	// The handshake is subject to the deadline of the Read that triggered it.
	certified, err := env.IdentifyCertificate(context.Background(), v.Conn)
	if err != nil {
		return err
	}
	name, admitted := "ANONYMOUS", false
	switch {
	case len(v.door.Mechanisms) > 0:
		if name, err = v.authenticate(); err != nil {
			return err
		}
		admitted = v.door.Admits(name)
	case certified != nil:
		name, admitted = certified.Name, v.door.admitsCertificate(certified)
	default:
		admitted = v.door.Admits("")
	}
	if !admitted && v.door.AdmitsSelf {
		admitted, err = v.isSelf()
	}
	if !admitted && err == nil {
		err = fmt.Errorf("user %q: %w", name, errNotAuthorized)
	}
	return err
}

func (d *Door) admitsCertificate(user *env.CertificateUser) bool {
	switch {
	case user.LegacyName != "" && d.Admits(user.LegacyName):
		return true
	case user.Name == "":
		return d.AdmitsEmptyName
	}
	return d.Admits(user.Name)
}

// startSession registers the connection in Door.Sessions, so that it is closed if its credential is
// revoked. It checks the credential after registering, so that a revocation during the login is not
// missed.
func (v *guardedConn) startSession() error {
	if v.credential == nil || v.door.Sessions == nil {
		return nil
	}
	v.door.Sessions.add(v)
	if v.credential.Revoked() {
		return errRevoked
	}
	return nil
}

func (v *guardedConn) authenticate() (string, error) {
	reader := wire.NewFrameReader(v.Conn, new(wire.Pool), logins.FrameBytesMax)
	defer reader.Close()
	a := sasl.NewAuthenticator(v.mechanisms())
	for a.Identity() == nil {
		frame, err := reader.Next()
		if err != nil {
			return "", err
		}
		err = v.handleSASL(a, frame.Bytes)
		frame.Release()
		if err != nil {
			return "", err
		}
	}
	return a.Identity().User, nil
}

// mechanisms returns the door's SASL mechanisms, wrapped so that starting a Revocable exchange
// stores it in v.credential.
func (v *guardedConn) mechanisms() (all []sasl.Mechanism) {
	for _, m := range v.door.Mechanisms {
		begin := m.Begin
		m.Begin = func() sasl.Exchange {
			exchange := begin()
			v.credential, _ = exchange.(Revocable)
			return exchange
		}
		all = append(all, m)
	}
	return all
}

func (v *guardedConn) handleSASL(a *sasl.Authenticator, frame []byte) error {
	if _, err := a.Takes(wire.KeyOf(frame), time.Now); err != nil {
		return err
	}
	header, req, err := wire.ParseLimited(frame, handshakeVersions.Supports, logins.ElementsMax)
	if err != nil {
		return err
	}
	resp, failure := a.Answer(req, time.Now())
	encoded := wire.EncodeResponse(header, resp)
	defer encoded.Release()
	out, err := encoded.AppendTo(nil)
	if err == nil {
		_, err = v.Conn.Write(out)
	}
	return errors.Join(failure, err)
}
