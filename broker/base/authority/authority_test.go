package authority

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"strings"
	"testing"
	"time"
)

// TestOpenAcceptsOnlyAMatchingCAAndKey checks that a CA still signs after a round trip through PEM,
// and that invalid or mismatched inputs are rejected.
func TestOpenAcceptsOnlyAMatchingCAAndKey(t *testing.T) {
	until := time.Now().Add(time.Hour)
	made, err := New("one", until)
	if err != nil {
		t.Fatal(err)
	}
	a, err := Open([]byte(made.CertificatePEM()), []byte(made.KeyPEM()))
	if err != nil {
		t.Fatal(err)
	}
	node, err := a.Issue(pkix.Name{CommonName: "node"}, until, "kafka-1", "10.0.0.1")
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AddCert(made.Certificate)
	for host, good := range map[string]bool{"kafka-1": true, "10.0.0.1": true, "kafka-2": false} {
		if _, err := node.Certificate.Verify(x509.VerifyOptions{Roots: roots, DNSName: host}); (err == nil) != good {
			t.Errorf("verifying for %s returned %v, want success to be %t", host, err, good)
		}
	}
	other, err := New("two", until)
	if err != nil {
		t.Fatal(err)
	}
	for want, files := range map[string][2]string{
		"does not match":       {made.CertificatePEM(), other.KeyPEM()},
		"not a CA certificate": {node.CertificatePEM(), node.KeyPEM()},
		"no PEM certificate":   {"", made.KeyPEM()},
		"no PEM private key":   {made.CertificatePEM(), "x"},
		"malformed":            {strings.ReplaceAll(made.KeyPEM(), "PRIVATE KEY", "CERTIFICATE"), made.KeyPEM()},
	} {
		if _, err := Open([]byte(files[0]), []byte(files[1])); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got error %v, want one with %q", err, want)
		}
	}
}
