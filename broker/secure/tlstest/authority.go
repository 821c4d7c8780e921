// Package tlstest makes certificates for tests.
package tlstest

import (
	"crypto/x509/pkix"
	"testing"
	"time"

	"odradek/broker/base/authority"
)

// Authority issues certificates.
type Authority struct {
	tb testing.TB
	*authority.Authority
}

// Identity is a key with its certificate.
type Identity = authority.Identity

// validMax is the validity period of an authority.
const validMax = 100 * time.Hour

// New creates a root CA.
func New(tb testing.TB) *Authority {
	tb.Helper()
	made, err := authority.New("authority", time.Now().Add(validMax))
	if err != nil {
		tb.Fatal(err)
	}
	return &Authority{tb, made}
}

// Under creates an intermediate CA signed by a.
func (a *Authority) Under() *Authority {
	a.tb.Helper()
	made, err := a.Authority.Under("under "+a.Certificate.Subject.CommonName, time.Now().Add(validMax))
	if err != nil {
		a.tb.Fatal(err)
	}
	return &Authority{a.tb, made}
}

// Issue creates a key and a certificate for a common name and hosts. The certificate is valid for
// the given time from now; a negative time gives an expired one.
func (a *Authority) Issue(name string, valid time.Duration, hosts ...string) Identity {
	a.tb.Helper()
	made, err := a.Authority.Issue(pkix.Name{CommonName: name, Organization: []string{"odradek"}}, time.Now().Add(valid), hosts...)
	if err != nil {
		a.tb.Fatal(err)
	}
	return made
}

// PEM returns the authority's certificate in PEM format.
func (a *Authority) PEM() string { return a.CertificatePEM() }
