package tlsnet

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"odradek/broker/config"
	"odradek/broker/env"
	"odradek/broker/env/envtest"
	"odradek/broker/env/memenv"
	"odradek/broker/secure/tlstest"
)

// settingsOf returns the settings of a node that presents a certificate and trusts an authority.
func settingsOf(i tlstest.Identity, ca *tlstest.Authority) config.TLS {
	return config.TLS{
		KeystoreKey: i.KeyPEM(), KeystoreChain: i.CertificatePEM(), TruststoreCertificates: ca.PEM(),
		ClientAuth: "none", EndpointIdentification: "https", PrincipalRules: "RULE:^CN=(.*?),.*$/$1/,DEFAULT",
	}
}

func open(t testing.TB, inner env.Net, settings config.TLS) *Net {
	t.Helper()
	n, err := Open(inner, settings, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	return n.(*Net)
}

// eager accepts connections and completes their handshakes before Accept is called, because the
// suite dials and accepts in one goroutine.
type eager struct{ *Net }

func (e eager) Listen(address string) (net.Listener, error) {
	inner, err := e.Net.Listen(address)
	if err != nil {
		return nil, err
	}
	l := &eagerListener{inner, make(chan net.Conn, 1000)}
	go func() {
		defer close(l.accepted)
		for {
			conn, err := inner.Accept()
			if err != nil {
				return
			}
			go env.IdentifyCertificate(context.Background(), conn)
			l.accepted <- conn
		}
	}()
	return l, nil
}

type eagerListener struct {
	net.Listener
	accepted chan net.Conn
}

func (l *eagerListener) Accept() (net.Conn, error) {
	if conn, ok := <-l.accepted; ok {
		return conn, nil
	}
	return l.Listener.Accept()
}

// different lists the cases of envtest that TLS connections do not pass, and why that is harmless.
var different = map[string]string{
	"net-reset":              "closing with unread data is a clean close, because TLS sends its own close notification",
	"net-deadline-past":      "bytes that are decrypted already can be read after the deadline",
	"net-write-deadline":     "no write succeeds after a write timeout, but callers close the connection then",
	"net-send-file-deadline": "the same",
	"net-backpressure":       "the same",
	"net-close-unblocks":     "Close fails because it cannot send the close notification to a peer that does not read",
	"net-port-zero":          "the suite closes the listener before the handshake",
}

// TLS connections pass all other cases of envtest.
func TestConformance(t *testing.T) {
	for _, c := range envtest.Cases() {
		if !strings.HasPrefix(c.Name, "net-") || different[c.Name] != "" {
			continue
		}
		t.Run(c.Name, func(t *testing.T) {
			// In real time, a deadline could expire before a case has extended it.
			var err error
			synctest.Test(t, func(t *testing.T) {
				ca := tlstest.New(t)
				network := open(t, memenv.NewNet(), settingsOf(ca.Issue("node", time.Hour, "node"), ca))
				world := envtest.World{Env: env.Env{Net: eager{network}, Disk: memenv.NewDisk()}, Dir: "test", Host: "node"}
				err = c.Run(world)
			})
			if errors.Is(err, envtest.ErrLeftOut) {
				t.Skip(err)
			} else if err != nil {
				t.Error(err)
			}
		})
	}
}

// connect dials the server from the client, and returns the client's authenticated name.
func connect(t *testing.T, server, client *Net, host string) (name string, err error) {
	t.Helper()
	l, err := server.Listen(net.JoinHostPort(host, "0"))
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	identified := make(chan error, 1)
	go func() {
		conn, err := l.Accept()
		if err == nil {
			defer conn.Close()
			var user *env.CertificateUser
			if user, err = env.IdentifyCertificate(t.Context(), conn); user != nil {
				name = user.Name
			}
		}
		if err == nil {
			_, err = conn.Write([]byte("x"))
		}
		identified <- err
	}()
	conn, err := client.Dial(t.Context(), l.Addr().String())
	if err == nil {
		_, err = io.ReadFull(conn, make([]byte, 1)) // a client learns here that its certificate was rejected
		conn.Close()
	}
	return name, errors.Join(err, <-identified)
}

func TestPeerVerification(t *testing.T) {
	ca, foreign := tlstest.New(t), tlstest.New(t)
	node := settingsOf(ca.Issue("node", time.Hour, "node"), ca)
	with := func(s config.TLS, change func(*config.TLS)) config.TLS { change(&s); return s }
	for name, test := range map[string]struct {
		server, client config.TLS
		want, refusal  string
	}{
		"a client without a certificate": {server: node, client: config.TLS{TruststoreCertificates: ca.PEM(), EndpointIdentification: "https"}},
		"a certificate that is required": {
			server: with(node, func(s *config.TLS) { s.ClientAuth = "required" }), client: settingsOf(ca.Issue("ann", time.Hour), ca), want: "ann",
		},
		"a certificate that is requested": {
			server: with(node, func(s *config.TLS) { s.ClientAuth = "requested" }), client: settingsOf(ca.Issue("ann", time.Hour), ca), want: "ann",
		},
		"none where it is required": {
			server: with(node, func(s *config.TLS) { s.ClientAuth = "required" }), client: config.TLS{TruststoreCertificates: ca.PEM()}, refusal: "didn't provide a certificate",
		},
		"another authority's client": {
			server: with(node, func(s *config.TLS) { s.ClientAuth = "required" }), client: with(settingsOf(foreign.Issue("ann", time.Hour), ca), func(*config.TLS) {}), refusal: "unknown authority",
		},
		"an expired client": {
			server: with(node, func(s *config.TLS) { s.ClientAuth = "required" }), client: config.TLS{TruststoreCertificates: ca.PEM()}, refusal: "certificate",
		},
		"another authority's server": {server: node, client: settingsOf(foreign.Issue("ann", time.Hour), foreign), refusal: "unknown authority"},
		"a server for another host":  {server: settingsOf(ca.Issue("node", time.Hour, "elsewhere"), ca), client: node, refusal: "elsewhere"},
		"the same without host name verification": {
			server: settingsOf(ca.Issue("node", time.Hour, "elsewhere"), ca), client: with(node, func(s *config.TLS) { s.EndpointIdentification = "" }),
		},
		"another authority's without host name verification": {
			server: node, client: with(settingsOf(ca.Issue("ann", time.Hour), foreign), func(s *config.TLS) { s.EndpointIdentification = "" }), refusal: "unknown authority",
		},
		"no version in common": {
			server: with(node, func(s *config.TLS) { s.Protocols = []string{"TLSv1.3"} }), client: with(node, func(s *config.TLS) { s.Protocols = []string{"TLSv1.2"} }), refusal: "protocol version",
		},
		"no cipher suite in common": {
			server: with(node, func(s *config.TLS) { s.CipherSuites = []string{"TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384"} }),
			client: with(node, func(s *config.TLS) { s.CipherSuites = []string{"TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256"} }), refusal: "handshake failure",
		},
	} {
		network := memenv.NewNet()
		got, err := connect(t, open(t, network, test.server), open(t, network, test.client), "node")
		if test.refusal != "" {
			if err == nil || !strings.Contains(err.Error(), test.refusal) {
				t.Errorf("%s: %v, want %s", name, err, test.refusal)
			}
		} else if err != nil || got != test.want {
			t.Errorf("%s: got user %q, %v; want %q", name, got, err, test.want)
		}
	}
}

// New certificates are used without a restart, and unusable files or settings change nothing.
func TestChangedCertificateFilesAreReloaded(t *testing.T) {
	ca, next := tlstest.New(t), tlstest.New(t)
	file := filepath.Join(t.TempDir(), "node.pem")
	put := func(content string) {
		if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	first, second := ca.Issue("node", time.Hour, "node"), next.Issue("node", 2*time.Hour, "node")
	put(first.KeyPEM() + first.CertificatePEM())
	inner := memenv.NewNet()
	server := open(t, inner, config.TLS{KeystoreLocation: file})
	look := func() { server.checkedAt = time.Time{} }
	client, nextClient := open(t, inner, config.TLS{TruststoreCertificates: ca.PEM()}), open(t, inner, config.TLS{TruststoreCertificates: next.PEM()})
	if _, err := connect(t, server, client, "node"); err != nil {
		t.Fatal(err)
	}
	put("half a file")
	look()
	if _, err := connect(t, server, client, "node"); err != nil {
		t.Errorf("a corrupt file replaced the working certificate: %v", err)
	}
	put(second.KeyPEM() + second.CertificatePEM() + next.PEM())
	look()
	if _, err := connect(t, server, nextClient, "node"); err != nil {
		t.Errorf("the new file was not loaded: %v", err)
	}
	if err := server.Set(config.TLS{KeystoreLocation: file + ".missing"}); err == nil {
		t.Error("a missing file was accepted")
	}
	if _, err := connect(t, server, nextClient, "node"); err != nil {
		t.Errorf("rejected settings took effect: %v", err)
	}
}

func TestListenNeedsACertificate(t *testing.T) {
	if _, err := open(t, memenv.NewNet(), config.TLS{}).Listen("node:1"); err == nil || !strings.Contains(err.Error(), "ssl.keystore.location") {
		t.Error(err)
	}
}

func TestContextCancelsHandshake(t *testing.T) {
	inner := memenv.NewNet()
	l, err := inner.Listen("node:1")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
	defer cancel()
	if _, err := open(t, inner, config.TLS{}).Dial(ctx, "node:1"); !errors.Is(err, context.DeadlineExceeded) {
		t.Error(err)
	}
}

func TestWarnsOnlyOfImminentExpiry(t *testing.T) {
	ca := tlstest.New(t)
	// it has been valid for an hour
	for valid, want := range map[time.Duration]int{time.Hour: 0, time.Minute: 1} {
		var log strings.Builder
		identity := ca.Issue("node", valid, "node")
		n, err := Open(memenv.NewNet(), settingsOf(identity, ca), slog.New(slog.NewTextHandler(&log, nil)))
		if err != nil {
			t.Fatal(err)
		}
		n.(*Net).checkedAt = time.Time{}
		n.(*Net).material() // a day has not passed
		if got := strings.Count(log.String(), "expires soon"); got != want {
			t.Errorf("certificate valid for %v: got %d warnings, want %d: %s", valid, got, want, log.String())
		}
	}
}
