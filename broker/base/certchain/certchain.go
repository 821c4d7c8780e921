// Package certchain finds out when a chain of certificates expires.
package certchain

import (
	"bytes"
	"crypto/x509"
	"slices"
)

// FirstToExpire returns the certificate whose expiry invalidates a chain, which starts with its leaf.
// A CA that appears several times, because it was renewed or cross-signed, counts with its latest
// expiry.
func FirstToExpire(chain []*x509.Certificate) *x509.Certificate {
	first := chain[0]
	for _, ca := range chain[1:] {
		outlasts := func(other *x509.Certificate) bool {
			return bytes.Equal(other.RawSubject, ca.RawSubject) && other.NotAfter.After(ca.NotAfter)
		}
		if ca.NotAfter.Before(first.NotAfter) && !slices.ContainsFunc(chain[1:], outlasts) {
			first = ca
		}
	}
	return first
}
