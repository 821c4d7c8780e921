// Package authority implements a minimal certificate authority (CA) that issues TLS keys and
// certificates.
package authority

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"
)

// Identity is a private key with its certificate.
type Identity struct {
	Key         crypto.Signer
	Certificate *x509.Certificate
}

// Authority is a CA: an Identity that signs other certificates.
type Authority struct {
	Identity
	parents []*x509.Certificate // the other certificates that were passed to Open
}

// clockSkew is how far new certificates are backdated, to tolerate peers whose clocks are behind.
const clockSkew = time.Hour

// New creates a self-signed CA with the given common name.
func New(name string, until time.Time) (*Authority, error) {
	return (*Authority)(nil).Under(name, until)
}

// Under creates an intermediate CA that is signed by a.
func (a *Authority) Under(name string, until time.Time) (*Authority, error) {
	identity, err := a.sign(&x509.Certificate{
		Subject: pkix.Name{CommonName: name}, IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign, NotAfter: until,
	})
	return &Authority{Identity: identity}, err
}

// Open reads a CA from its certificates and its private key, both in PEM. The certificates can
// include its parent CAs, in any order.
func Open(certificates, key []byte) (*Authority, error) {
	var all []*x509.Certificate
	for block, rest := pem.Decode(certificates); block != nil; block, rest = pem.Decode(rest) {
		if block.Type != "CERTIFICATE" {
			continue
		}
		certificate, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, err
		}
		all = append(all, certificate)
	}
	if len(all) == 0 {
		return nil, errors.New("no PEM certificate found")
	}
	signer, err := parseKey(key)
	if err != nil {
		return nil, err
	}
	public, ok := signer.Public().(interface{ Equal(crypto.PublicKey) bool })
	at := slices.IndexFunc(all, func(c *x509.Certificate) bool { return ok && public.Equal(c.PublicKey) })
	if at < 0 {
		return nil, errors.New("the private key does not match the certificate")
	}
	own := all[at]
	if !own.IsCA {
		return nil, errors.New("the certificate is not a CA certificate and cannot sign others")
	}
	return &Authority{Identity: Identity{signer, own}, parents: slices.Delete(all, at, at+1)}, nil
}

// parseKey parses the first private key in PEM text.
func parseKey(text []byte) (crypto.Signer, error) {
	block, rest := pem.Decode(text)
	for block != nil && !strings.HasSuffix(block.Type, "PRIVATE KEY") {
		block, rest = pem.Decode(rest)
	}
	var key any
	var err error
	switch {
	case block == nil:
		return nil, errors.New("no PEM private key found")
	case block.Type == "ENCRYPTED PRIVATE KEY" || block.Headers["DEK-Info"] != "":
		return nil, errors.New("the private key is encrypted; decrypt it with: openssl pkey -in ENCRYPTED.key -out ca.key")
	case block.Type == "RSA PRIVATE KEY":
		key, err = x509.ParsePKCS1PrivateKey(block.Bytes)
	case block.Type == "EC PRIVATE KEY":
		key, err = x509.ParseECPrivateKey(block.Bytes)
	default:
		key, err = x509.ParsePKCS8PrivateKey(block.Bytes)
	}
	if err != nil {
		return nil, err
	}
	signer, ok := key.(crypto.Signer)
	if !ok {
		return nil, errors.New("the private key cannot sign certificates")
	}
	return signer, nil
}

// IntermediatesPEM returns the certificates of this CA and its parents, except self-signed ones.
// They must accompany an issued certificate, so that a peer only needs to trust the root.
func (a *Authority) IntermediatesPEM() string {
	var text strings.Builder
	for _, c := range append([]*x509.Certificate{a.Certificate}, a.parents...) {
		if !bytes.Equal(c.RawSubject, c.RawIssuer) {
			text.WriteString(encode("CERTIFICATE", c.Raw))
		}
	}
	return text.String()
}

// Issue creates a key and a certificate for a subject. The certificate is valid for client
// authentication, and for servers at the given host names or IP addresses.
func (a *Authority) Issue(subject pkix.Name, until time.Time, hosts ...string) (Identity, error) {
	template := &x509.Certificate{
		Subject: subject, KeyUsage: x509.KeyUsageDigitalSignature, NotAfter: until,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	for _, host := range hosts {
		if ip := net.ParseIP(host); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else {
			template.DNSNames = append(template.DNSNames, host)
		}
	}
	return a.sign(template)
}

// sign generates a key and signs its certificate. If a is nil, the certificate is self-signed.
func (a *Authority) sign(template *x509.Certificate) (Identity, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return Identity{}, err
	}
	parent, signer := template, crypto.Signer(key)
	if a != nil {
		parent, signer = a.Certificate, a.Key
	}
	template.NotBefore = time.Now().Add(-clockSkew)
	// Give an already expired certificate a validity period in the past.
	if template.NotAfter.Before(template.NotBefore) {
		template.NotBefore = template.NotAfter.Add(-clockSkew)
	}
	der, err := x509.CreateCertificate(rand.Reader, template, parent, key.Public(), signer)
	if err != nil {
		return Identity{}, fmt.Errorf("certificate for %s: %w", template.Subject, err)
	}
	certificate, err := x509.ParseCertificate(der)
	return Identity{key, certificate}, err
}

// CertificatePEM returns the certificate in PEM.
func (i Identity) CertificatePEM() string { return encode("CERTIFICATE", i.Certificate.Raw) }

// KeyPEM returns the unencrypted private key in PEM.
func (i Identity) KeyPEM() string {
	der, err := x509.MarshalPKCS8PrivateKey(i.Key)
	if err != nil {
		panic(err) // every key that this package creates or parses can be marshaled
	}
	return encode("PRIVATE KEY", der)
}

func encode(kind string, der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
}
