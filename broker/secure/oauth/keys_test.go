package oauth

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"log"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"odradek/broker/config"
	"odradek/broker/secure/tlstest"
)

var unusableKeys = []string{
	`{"kty":"OKP","crv":"Ed448","kid":"a","x":"AAAA"}`,
	`{"kty":"EC","crv":"secp256k1","kid":"b","x":"AAAA","y":"AAAA"}`,
	`{"kty":"AKP","alg":"ML-DSA-44","pub":"AAAA"}`,
	`{"kty":"RSA","kid":"no modulus","e":"AQAB"}`,
	`{"kty":"RSA","kid":7}`,
	`{"kty":"oct","k":"AAAA"}`,
	`null`,
	`"text"`,
}

func TestUnusableKeysAreSkipped(t *testing.T) {
	first, second := newSigner(t, "1"), newSigner(t, "2")
	unusable := strings.Join(unusableKeys, ",")
	var response atomic.Value
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, response.Load()) }))
	defer provider.Close()
	c := open(t, provider.URL, slog.New(slog.DiscardHandler))
	c.pause = 0
	for _, step := range []struct {
		response string
		replaces bool
		accepted signer
	}{
		{strings.Replace(set(first), "[", "["+unusable+",", 1), true, first},
		{`{"message":"maintenance"}`, false, first},
		{`{"keys":[]}`, false, first},
		{`{"keys":[` + unusable + `]}`, false, first},
		{`<html>`, false, first},
		{strings.Replace(set(second), `"sig"`, `"enc"`, 1), false, first},
		{set(second) + strings.Repeat(" ", keysBytesMax), false, first},
		{"\ufeff" + strings.Replace(set(second), `"use"`, `"x5c":["broken"],"use"`, 1), true, second},
	} {
		response.Store(step.response)
		if _, err := c.refresh(); (err == nil) != step.replaces {
			t.Errorf("response %.200s: got error %v, want keys replaced: %t", step.response, err, step.replaces)
		}
		for _, s := range []signer{first, second} {
			if _, err := c.Check(s.token(nil)); (err == nil) != (s == step.accepted) {
				t.Errorf("after %.200s: key %s got error %v, want only key %s accepted", step.response, s.id, err, step.accepted.id)
			}
		}
	}
}

func TestProviderWithPrivateCAAndClientCertificate(t *testing.T) {
	ca, idp := tlstest.New(t), newSigner(t, "1")
	server, client := ca.Issue("provider", time.Hour, "127.0.0.1"), ca.Issue("node", time.Hour)
	provider := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, set(idp)) }))
	provider.Config.ErrorLog = log.New(io.Discard, "", 0)
	provider.TLS = &tls.Config{
		Certificates: []tls.Certificate{{Certificate: [][]byte{server.Certificate.Raw}, PrivateKey: server.Key}},
		ClientAuth:   tls.RequireAndVerifyClientCert, ClientCAs: x509.NewCertPool(),
	}
	provider.TLS.ClientCAs.AddCert(ca.Certificate)
	provider.StartTLS()
	defer provider.Close()
	trusting := func(ca *tlstest.Authority) *config.TLS {
		return &config.TLS{TruststoreCertificates: ca.PEM(), KeystoreKey: client.KeyPEM(), KeystoreChain: client.CertificatePEM(), EndpointIdentification: "https"}
	}
	for name, test := range map[string]struct {
		tls      *config.TLS
		accepted bool
	}{
		"both stores":    {trusting(ca), true},
		"another CA":     {trusting(tlstest.New(t)), false},
		"no certificate": {&config.TLS{TruststoreCertificates: ca.PEM()}, false},
		"no options":     {nil, false},
	} {
		s := settings(provider.URL)
		s.TLS = test.tls
		c, err := Open(s, slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		if _, err := c.Check(idp.token(nil)); (err == nil) != test.accepted {
			t.Errorf("%s: got error %v, want token accepted: %t", name, err, test.accepted)
		}
	}
}

func FuzzKeys(f *testing.F) {
	for _, key := range unusableKeys {
		f.Add([]byte(`{"keys":[` + key + `]}`))
	}
	f.Fuzz(func(t *testing.T, content []byte) {
		if keys, _, err := parseKeys(content); (keys == nil) == (err == nil) {
			t.Errorf("got keys %v and error %v, want exactly one of them", keys, err)
		}
	})
}

func TestErrorsDoNotQuoteCredentialsInTheURL(t *testing.T) {
	provider := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }))
	defer provider.Close()
	url := strings.Replace(provider.URL, "//", "//hunter1:hunter2@", 1) + "/keys?key=hunter3"
	_, err := open(t, url, slog.New(slog.DiscardHandler)).refresh()
	if text := fmt.Sprint(err); !strings.Contains(text, "/keys") || strings.Contains(text, "hunter") {
		t.Errorf("got %s, want an error with the URL and without its credentials", text)
	}
}

func TestKeyIDMayBeRepeated(t *testing.T) {
	first, second := newSigner(t, "same"), newSigner(t, "same")
	otherAlgorithm := func(keys string, n int) string { return strings.Replace(keys, `"use"`, `"alg":"ES384","use"`, n) }
	for name, test := range map[string]struct {
		keys     string
		accepted bool
	}{
		"two keys":                   {set(second, first), true},
		"one key for two algorithms": {otherAlgorithm(set(first, first), 1), true},
		"only for other algorithms":  {otherAlgorithm(set(first, first), 2), false},
	} {
		c := open(t, "http://localhost/keys", slog.New(slog.DiscardHandler))
		c.client.Transport = &memoryProvider{keys: test.keys}
		if _, err := c.Check(first.token(nil)); (err == nil) != test.accepted {
			t.Errorf("%s: got error %v, want token accepted: %t", name, err, test.accepted)
		}
	}
}
