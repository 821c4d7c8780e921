//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"odradek/internal/admin/setup"
)

// security holds the files and certificates needed to connect to a secured cluster.
type security struct {
	*setup.Cluster
	dir     string
	trusted *x509.CertPool
}

func openSecurity(dir string) (*security, error) {
	files, err := setup.Open(dir)
	if err != nil {
		return nil, err
	}
	authority, err := os.ReadFile(files.AuthorityFile())
	if err != nil {
		return nil, err
	}
	s := &security{files, dir, x509.NewCertPool()}
	if !s.trusted.AppendCertsFromPEM(authority) {
		return nil, fmt.Errorf("%s has no certificate", files.AuthorityFile())
	}
	return s, nil
}

// options returns the client options for the admin user.
func (s *security) options() []kgo.Opt {
	admin := s.Users[0]
	return []kgo.Opt{kgo.DialTLSConfig(&tls.Config{RootCAs: s.trusted}), kgo.SASL(scram.Auth{User: admin.Name, Pass: admin.Password}.AsSha512Mechanism())}
}

// keepRenewing renews the nodes' certificates repeatedly until the test finishes, so that clients
// and nodes open connections with both old and new certificates.
func (s *security) keepRenewing(t *testing.T) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	renewed := 0
	go func() {
		defer close(done)
		for {
			if err := s.renew(ctx); ctx.Err() != nil {
				return
			} else if err != nil {
				t.Errorf("renewal failed after %d successful renewals: %v", renewed, err)
				return
			}
			renewed++
		}
	}()
	t.Cleanup(func() {
		cancel()
		<-done
		t.Logf("certificates renewed %d times", renewed)
		if renewed == 0 {
			t.Error("no certificate was renewed")
		}
	})
}

// renew replaces the certificates of all nodes as an administrator would, and waits until every
// listener uses the new ones. A node that is down delays it.
func (s *security) renew(ctx context.Context) error {
	if out, err := exec.CommandContext(ctx, program, "secure", "--dir", s.dir).CombinedOutput(); err != nil {
		return fmt.Errorf("secure: %w: %s", err, out)
	}
	ctx, cancel := context.WithTimeout(ctx, eventTimeout)
	defer cancel()
	for _, node := range s.Nodes {
		for _, port := range []int{node.Ports.Clients, node.Ports.Nodes, node.Ports.Controllers} {
			for err := s.checkCertificate(ctx, node, port); err != nil; err = s.checkCertificate(ctx, node, port) {
				select {
				case <-ctx.Done():
					return fmt.Errorf("node %d, port %d: %w", node.ID, port, err)
				case <-time.After(100 * time.Millisecond):
				}
			}
		}
	}
	return nil
}

// checkCertificate returns an error unless the node presents the certificate from its file on
// the given port.
func (s *security) checkCertificate(ctx context.Context, node *setup.Node, port int) error {
	file := filepath.Join(filepath.Dir(s.NodeFile(node)), "node.pem")
	identity, err := tls.LoadX509KeyPair(file, file)
	if err != nil {
		return err
	}
	dialer := tls.Dialer{Config: &tls.Config{RootCAs: s.trusted, Certificates: []tls.Certificate{identity}}}
	conn, err := dialer.DialContext(ctx, "tcp", net.JoinHostPort(node.Names[0], strconv.Itoa(port)))
	if err != nil {
		return err
	}
	defer conn.Close()
	if !bytes.Equal(conn.(*tls.Conn).ConnectionState().PeerCertificates[0].Raw, identity.Certificate[0]) {
		return errors.New("the presented certificate still differs from the one in the file")
	}
	return nil
}
