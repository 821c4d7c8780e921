//go:build linux

package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"odradek/bench"
	"odradek/bench/internal/rawconn"
	"odradek/broker/base/authority"
)

// tlsRemark completes the method of a row whose clients use the TLS listener.
const tlsRemark = " Clients use TLS 1.3 and SCRAM-SHA-512, with the same kind of certificate and the same cipher on both sides."

// tlsUser is the user of the TLS listener.
var tlsUser = scram.Auth{User: "benchmark", Pass: "benchmark"}

// configureTLS writes a key store, and adds the settings of the TLS listener.
func (c *cluster) configureTLS() error {
	until := time.Now().AddDate(1, 0, 0)
	ca, err := authority.New("benchmark", until)
	if err != nil {
		return err
	}
	node, err := ca.Issue(pkix.Name{CommonName: "node"}, until, "127.0.0.1")
	if err != nil {
		return err
	}
	name := filepath.Join(c.dir, "node.pem")
	c.roots = x509.NewCertPool()
	c.roots.AddCert(ca.Certificate)
	c.spec.settings = append(c.spec.settings, "ssl.keystore.location="+name, "ssl.keystore.type=PEM",
		"ssl.enabled.protocols=TLSv1.3", "ssl.cipher.suites=TLS_AES_128_GCM_SHA256", "sasl.enabled.mechanisms=SCRAM-SHA-512",
		"listener.name.tls.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;")
	return os.WriteFile(name, []byte(node.KeyPEM()+node.CertificatePEM()), 0o600)
}

// createUser creates tlsUser, and waits until every node accepts it.
func (r *run) createUser() {
	user := kadm.UpsertSCRAM{User: tlsUser.User, Password: tlsUser.Pass, Mechanism: kadm.ScramSha512, Iterations: 4096}
	altered, err := kadm.NewClient(r.client).AlterUserSCRAMs(r.ctx, nil, []kadm.UpsertSCRAM{user})
	r.must(cmp.Or(err, altered.Error()))
	for _, address := range r.addresses(extraListener) {
		r.retry(func() error {
			conn, err := r.dialAuthenticated(r.ctx, "tcp", address)
			if err != nil {
				return err
			}
			return conn.Close()
		})
	}
}

// useTLS makes the clients of a workload use the TLS listener.
func (c *cluster) useTLS(target *bench.Options) {
	target.BootstrapServers = c.addresses(extraListener)
	target.Dial, target.DialAuthenticated = c.tlsDialer().DialContext, c.dialAuthenticated
	target.ClientOptions = []kgo.Opt{kgo.SASL(tlsUser.AsSha512Mechanism())}
}

func (c *cluster) tlsDialer() *tls.Dialer { return &tls.Dialer{Config: &tls.Config{RootCAs: c.roots}} }

func (c *cluster) dialAuthenticated(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := c.tlsDialer().DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	if err := logIn(ctx, conn); err != nil {
		return nil, errors.Join(fmt.Errorf("log in at %s: %w", address, err), conn.Close())
	}
	return conn, nil
}

// logIn authenticates a connection that no client library manages, as tlsUser.
func logIn(ctx context.Context, conn net.Conn) error {
	const responseBytesMax = 4 << 10
	mechanism, responses := tlsUser.AsSha512Mechanism(), rawconn.Reader{In: conn}
	var handshake kmsg.SASLHandshakeResponse
	err := responses.RoundTrip(conn, &kmsg.SASLHandshakeRequest{Version: 1, Mechanism: mechanism.Name()}, &handshake, responseBytesMax)
	if err := cmp.Or(err, codeError("handshake", handshake.ErrorCode)); err != nil {
		return err
	}
	session, message, err := mechanism.Authenticate(ctx, "")
	for done := false; err == nil && !done; {
		var resp kmsg.SASLAuthenticateResponse
		err = responses.RoundTrip(conn, &kmsg.SASLAuthenticateRequest{SASLAuthBytes: message}, &resp, responseBytesMax)
		if err := cmp.Or(err, codeError("authenticate", resp.ErrorCode)); err != nil {
			return err
		}
		done, message, err = session.Challenge(resp.SASLAuthBytes)
	}
	return err
}
