package tlsnet

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"os"
	"sync"
	"time"

	"odradek/broker/config"
	"odradek/broker/env"
	"odradek/broker/secure"
)

// reloadCheckInterval is the minimum time between two checks for changed store files. New
// connections trigger the check.
const reloadCheckInterval = time.Second

// Net is a network of encrypted connections over another network.
type Net struct {
	inner  env.Net
	logger *slog.Logger

	mu        sync.Mutex
	settings  config.TLS
	current   *material
	stamps    [2]stamp
	checkedAt time.Time
	warnedAt  time.Time // last warning about certificate expiry
	failure   string    // why the changed files could not be loaded, as last logged

	loggedNames map[string]bool // legacy names of certificates
}

// expiryWarnInterval is the time between two warnings that a certificate expires soon.
const expiryWarnInterval = 24 * time.Hour

// stamp identifies a version of a file, to detect changes.
type stamp struct{ info os.FileInfo } // nil if the file is missing

func (s stamp) equal(other stamp) bool {
	if s.info == nil || other.info == nil {
		return s.info == other.info
	}
	return os.SameFile(s.info, other.info) && s.info.ModTime().Equal(other.info.ModTime()) && s.info.Size() == other.info.Size()
}

// Open returns a network whose connections are encrypted according to settings. Errors name the
// configuration key and the file.
func Open(inner env.Net, settings config.TLS, logger *slog.Logger) (secure.TLSNet, error) {
	n := &Net{inner: inner, logger: logger}
	return n, n.Set(settings)
}

// Set changes the settings for new connections. After an error, the old settings remain.
func (n *Net) Set(settings config.TLS) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	stamps := stampsOf(&settings)
	loaded, err := load(&settings, time.Now())
	if err != nil {
		return settings.Conceal(err)
	}
	n.settings, n.checkedAt = settings, time.Now()
	n.use(loaded, stamps)
	n.warnOfExpiry(n.checkedAt)
	return nil
}

// use makes loaded the current TLS configuration, and logs its warnings. stamps identifies the
// versions of the files that it was loaded from.
func (n *Net) use(loaded *material, stamps [2]stamp) {
	n.current, n.stamps, n.failure = loaded, stamps, ""
	for _, warning := range loaded.warnings {
		n.logger.Warn("part of the TLS settings is not used", "reason", warning)
	}
}

// warnOfExpiry warns when less than a tenth of the certificate's validity period remains.
func (n *Net) warnOfExpiry(now time.Time) {
	if len(n.current.server.Certificates) == 0 || now.Sub(n.warnedAt) < expiryWarnInterval {
		return
	}
	first := firstToExpire(n.current.server.Certificates[0])
	if first.NotAfter.Sub(now) < first.NotAfter.Sub(first.NotBefore)/10 {
		n.warnedAt = now
		n.logger.Warn("the certificate expires soon: replace it in time, for which no restart is needed", "keystore", n.settings.KeystoreLocation, "expires", first.NotAfter, "subject", first.Subject.String())
	}
}

// Expires implements secure.Expirer.
func (n *Net) Expires() (at time.Time, ok bool) {
	if certificates := n.material().server.Certificates; len(certificates) > 0 {
		return firstToExpire(certificates[0]).NotAfter, true
	}
	return at, false
}

func stampsOf(c *config.TLS) (stamps [2]stamp) {
	for i, name := range []string{c.KeystoreLocation, c.TruststoreLocation} {
		if info, err := os.Stat(name); err == nil {
			stamps[i] = stamp{info}
		}
	}
	return stamps
}

// material returns the current TLS configuration. It first reloads the key store and trust store if
// their files have changed. If the changed files are unusable, it returns the previous
// configuration.
func (n *Net) material() *material {
	n.mu.Lock()
	defer n.mu.Unlock()
	if time.Since(n.checkedAt) < reloadCheckInterval {
		return n.current
	}
	n.checkedAt = time.Now()
	n.warnOfExpiry(n.checkedAt)
	stamps := stampsOf(&n.settings)
	if stamps[0].equal(n.stamps[0]) && stamps[1].equal(n.stamps[1]) {
		return n.current
	}
	loaded, err := load(&n.settings, time.Now())
	if err != nil {
		// Keep the old file stamps, so that the next check tries again. A certificate can become
		// valid, or a file readable, without any change to the file's stamp.
		if err.Error() != n.failure {
			n.failure = err.Error()
			n.logger.Error("changed certificates cannot be used yet; keeping the old ones and retrying", "error", err)
		}
		return n.current
	}
	n.logger.Info("certificates were read again", "keystore", n.settings.KeystoreLocation, "truststore", n.settings.TruststoreLocation)
	n.use(loaded, stamps)
	return n.current
}

// Listen implements env.Net.
func (n *Net) Listen(address string) (net.Listener, error) {
	if len(n.material().server.Certificates) == 0 {
		return nil, errors.New("there is no certificate: set ssl.keystore.location, or ssl.keystore.key and ssl.keystore.certificate.chain")
	}
	inner, err := n.inner.Listen(address)
	if err != nil {
		return nil, err
	}
	return &listener{inner, n}, nil
}

type listener struct {
	net.Listener
	net *Net
}

func (l *listener) Accept() (net.Conn, error) {
	inner, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	m := l.net.material()
	limiter := &handshakeLimiter{Conn: inner}
	out := &joiner{Conn: limiter}
	return &conn{Conn: tls.Server(out, m.server), net: l.net, material: m, out: out, limiter: limiter}, nil
}

// Dial implements env.Net.
func (n *Net) Dial(ctx context.Context, address string) (net.Conn, error) {
	return n.dial(ctx, address, true)
}

// WithoutCertificate implements secure.AnonymousDialer.
func (n *Net) WithoutCertificate() env.Net { return anonymousNet{n} }

type anonymousNet struct{ *Net }

// Dial implements env.Net.
func (a anonymousNet) Dial(ctx context.Context, address string) (net.Conn, error) {
	return a.dial(ctx, address, false)
}

func (n *Net) dial(ctx context.Context, address string, withCertificate bool) (net.Conn, error) {
	inner, err := n.inner.Dial(ctx, address)
	if err != nil {
		return nil, err
	}
	m := n.material()
	host, _, _ := net.SplitHostPort(address)
	out := &joiner{Conn: inner}
	settings := m.clientFor(host)
	if !withCertificate {
		settings.Certificates, settings.GetClientCertificate = nil, nil
	}
	c := &conn{Conn: tls.Client(out, settings), net: n, material: m, out: out}
	if err := c.HandshakeContext(ctx); err != nil {
		return nil, errors.Join(&net.OpError{Op: "dial", Net: "tls", Addr: inner.RemoteAddr(), Err: err}, inner.Close())
	}
	return c, nil
}

// conn is an encrypted connection.
type conn struct {
	*tls.Conn
	net      *Net
	material *material
	writing  sync.Mutex
	out      *joiner           // the connection below the TLS layer
	limiter  *handshakeLimiter // the connection below out; nil for a connection that was dialed
}

// Write implements net.Conn.
func (c *conn) Write(p []byte) (int, error) {
	if len(p) <= recordBytes {
		return c.Conn.Write(p)
	}
	if err := c.Handshake(); err != nil { // handshake messages must not be buffered
		return 0, err
	}
	c.writing.Lock()
	defer c.writing.Unlock()
	c.out.expected.Store(int64((len(p) + recordBytes - 1) / recordBytes))
	defer c.out.expected.Store(0) // an error leaves it nonzero
	return c.Conn.Write(p)
}

// NetConn returns the connection of the inner network.
func (c *conn) NetConn() net.Conn {
	if c.limiter != nil {
		return c.limiter.Conn
	}
	return c.out.Conn
}
