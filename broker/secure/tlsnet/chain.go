package tlsnet

import (
	"bytes"
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"time"

	"odradek/broker/base/certchain"
)

// identity builds the TLS certificate for one of the store's private keys. It uses the first
// certificate that matches the key and is valid at now, together with that certificate's chain.
func (s *store) identity(key crypto.PrivateKey, now time.Time) (tls.Certificate, error) {
	signer, ok := key.(crypto.Signer)
	if !ok {
		return tls.Certificate{}, errors.New("its private key can't sign")
	}
	public, ok := signer.Public().(interface{ Equal(crypto.PublicKey) bool })
	if !ok {
		return tls.Certificate{}, errors.New("its private key has an unknown type")
	}
	err := fmt.Errorf("its private key fits none of its %d certificates", len(s.certificates))
	for _, leaf := range s.certificates {
		switch {
		case !public.Equal(leaf.PublicKey):
		case now.After(leaf.NotAfter):
			err = fmt.Errorf("its certificate for %s expired at %s", leaf.Subject, leaf.NotAfter.Format(time.RFC3339))
		case now.Before(leaf.NotBefore):
			err = fmt.Errorf("its certificate for %s is valid only from %s", leaf.Subject, leaf.NotBefore.Format(time.RFC3339))
		default:
			return tls.Certificate{Certificate: s.chain(leaf, now), PrivateKey: key, Leaf: leaf}, nil
		}
	}
	return tls.Certificate{}, err
}

// chain returns leaf followed by its intermediate CAs, which may be in any order in the store. A
// cross-signed CA appears once per issuer, because it is unknown which root the peer trusts (RFC
// 8446, section 4.4.2). Self-signed roots are omitted, because a peer that trusts a root already
// has it.
func (s *store) chain(leaf *x509.Certificate, now time.Time) (chain [][]byte) {
	found := []*x509.Certificate{leaf}
	for i := 0; i < len(found); i++ {
		chain = append(chain, found[i].Raw)
		for _, ca := range s.certificates {
			if issued(ca, found[i]) && !issued(ca, ca) && !now.After(ca.NotAfter) && !slices.ContainsFunc(found, ca.Equal) {
				found = append(found, ca)
			}
		}
	}
	return chain
}

// issued reports whether ca issued the certificate c. It does not check whether ca was allowed to
// issue certificates or whether the signature algorithm is acceptable; the peer decides that.
func issued(ca, c *x509.Certificate) bool {
	if !bytes.Equal(ca.RawSubject, c.RawIssuer) {
		return false
	}
	err := ca.CheckSignature(c.SignatureAlgorithm, c.RawTBSCertificate, c.Signature)
	return err == nil || errors.Is(err, x509.ErrUnsupportedAlgorithm) || errors.As(err, new(x509.InsecureAlgorithmError))
}

// firstToExpire returns the leaf or the intermediate CA whose expiry invalidates an identity.
func firstToExpire(identity tls.Certificate) *x509.Certificate {
	chain, err := x509.ParseCertificates(slices.Concat(identity.Certificate...))
	if err != nil {
		return identity.Leaf // unreachable: all were parsed when the store was loaded
	}
	return certchain.FirstToExpire(chain)
}
