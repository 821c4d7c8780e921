package proc

import (
	"bufio"
	"crypto/tls"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"time"

	"odradek/broker/base/authority"
	"odradek/chaos/apps/traffic"
)

// caFile is the name of {ca} in the run's directory.
const caFile = "ca.pem"

// security terminates TLS in the relays, because the checks must read the plaintext. The same ports
// accept connections with and without TLS.
type security struct {
	config *tls.Config
	tap    *tap
}

// newSecurity creates the certificates of a run, and writes {ca}.
func newSecurity(a *appRun) (*security, error) {
	until := time.Now().AddDate(0, 1, 0)
	ca, err := authority.New("odradek chaos", until)
	if err != nil {
		return nil, err
	}
	hosts := append([]string{"127.0.0.1", "localhost"}, hostNames(a.external.Addresses)...)
	server, err := ca.Issue(pkix.Name{CommonName: "localhost"}, until, hosts...)
	if err != nil {
		return nil, err
	}
	config := &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{server.Certificate.Raw}, PrivateKey: server.Key}}}
	return &security{config, a.tap}, os.WriteFile(filepath.Join(a.options.Dir, caFile), []byte(ca.CertificatePEM()), 0o644)
}

// accept waits for the client's first byte, and returns the connection that carries the plaintext.
func (s *security) accept(conn net.Conn, client string) (net.Conn, error) {
	// This is the type of a TLS handshake record. No HTTP method starts with it, and a Kafka request that
	// does would have more than 350 MiB.
	const handshake = 0x16
	peeked := &peekedConn{Conn: conn, reader: bufio.NewReader(conn)}
	if first, err := peeked.reader.Peek(1); err != nil || first[0] != handshake {
		return peeked, nil // the next read returns the end of the stream
	}
	encrypted := tls.Server(peeked, s.config)
	err := encrypted.Handshake()
	// Faults interrupt handshakes too, but only a client that rejects the server sends an alert.
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "remote error" {
		s.tap.with(func(o *traffic.Observer, _ time.Duration) {
			o.MarkIncomplete(fmt.Sprintf("%s rejected the TLS handshake (%v); make it trust the certificate in the file {ca}", client, op.Err))
		})
	}
	return encrypted, err
}

// A peekedConn is a TCP connection whose first bytes have been buffered.
type peekedConn struct {
	net.Conn
	reader *bufio.Reader
}

func (c *peekedConn) Read(p []byte) (int, error) { return c.reader.Read(p) }
func (c *peekedConn) CloseWrite() error          { return c.Conn.(*net.TCPConn).CloseWrite() }
func (c *peekedConn) NetConn() net.Conn          { return c.Conn }
