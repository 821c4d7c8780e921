package certchain

import (
	"crypto/x509"
	"testing"
	"time"
)

func TestFirstToExpire(t *testing.T) {
	certificate := func(subject string, expiry int64) *x509.Certificate {
		return &x509.Certificate{RawSubject: []byte(subject), NotAfter: time.Unix(expiry, 0)}
	}
	chain := []*x509.Certificate{certificate("leaf", 5), certificate("ca", 1), certificate("ca", 9)}
	for i, want := range []string{"leaf", "ca", "leaf"} {
		if got := FirstToExpire(chain[:i+1]).RawSubject; string(got) != want {
			t.Errorf("of the first %d certificates, %s expires first, want %s", i+1, got, want)
		}
	}
}
