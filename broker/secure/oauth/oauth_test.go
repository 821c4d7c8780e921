package oauth

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"odradek/broker/base/testutil"
	"odradek/broker/config"
)

// signer is an identity provider's key.
type signer struct {
	t   *testing.T
	id  string
	key *ecdsa.PrivateKey
}

func newSigner(t *testing.T, id string) signer {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	return signer{t, id, key}
}

// set is the JSON Web Key Set of signers.
func set(signers ...signer) string {
	var keys []string
	for _, s := range signers {
		point, err := s.key.PublicKey.Bytes() // 4, x, y
		if err != nil {
			s.t.Fatal(err)
		}
		encode := base64.RawURLEncoding.EncodeToString
		keys = append(keys, fmt.Sprintf(`{"kty":"EC","crv":"P-256","use":"sig","kid":%q,"x":%q,"y":%q}`, s.id, encode(point[1:33]), encode(point[33:])))
	}
	return `{"keys":[` + strings.Join(keys, ",") + `]}`
}

// token signs the claims of a valid token, with changes applied.
func (s signer) token(changes jwt.MapClaims) string { return s.tokenWithHeader(nil, changes) }

func (s signer) tokenWithHeader(header map[string]any, changes jwt.MapClaims) string {
	s.t.Helper()
	claims := jwt.MapClaims{"sub": "ann", "iss": "idp", "aud": "kafka", "iat": time.Now().Unix(), "exp": time.Now().Add(time.Hour).Unix()}
	for name, value := range changes {
		claims[name] = value
		if value == nil {
			delete(claims, name)
		}
	}
	token := jwt.NewWithClaims(jwt.SigningMethodES256, claims)
	token.Header["kid"] = s.id
	maps.Copy(token.Header, header)
	text, err := token.SignedString(s.key)
	if err != nil {
		s.t.Fatal(err)
	}
	return text
}

func settings(from string) config.OAuth {
	return config.OAuth{KeysURL: from, KeysRefresh: time.Hour, ClockSkew: 30 * time.Second, Audience: []string{"other", "kafka"}, Issuer: "idp", UserClaim: "sub"}
}

func TestCheckValidatesTokens(t *testing.T) {
	idp, stranger := newSigner(t, "1"), newSigner(t, "1")
	file := filepath.Join(t.TempDir(), "keys.json")
	if err := os.WriteFile(file, []byte(set(idp)), 0o600); err != nil {
		t.Fatal(err)
	}
	c, err := Open(settings("file://"+file), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	ago := func(d time.Duration) int64 { return time.Now().Add(-d).Unix() }
	unsigned, err := jwt.NewWithClaims(jwt.SigningMethodNone, jwt.MapClaims{"sub": "ann", "exp": ago(-time.Hour)}).SignedString(jwt.UnsafeAllowNoneSignatureType)
	if err != nil {
		t.Fatal(err)
	}
	for name, test := range map[string]struct {
		token string
		want  string // of the error
	}{
		"good":                          {token: idp.token(nil)},
		"within the clocks' difference": {token: idp.token(jwt.MapClaims{"exp": ago(20 * time.Second)})},
		"several audiences":             {token: idp.token(jwt.MapClaims{"aud": []string{"x", "other"}})},
		"expired":                       {idp.token(jwt.MapClaims{"exp": ago(time.Minute)}), "expired"},
		"for ever":                      {idp.token(jwt.MapClaims{"exp": nil}), "exp"},
		"issued by a faster clock":      {token: idp.token(jwt.MapClaims{"iat": ago(-time.Minute)})},
		"not valid yet":                 {idp.token(jwt.MapClaims{"nbf": ago(-time.Minute)}), "not valid yet"},
		"critical header":               {idp.tokenWithHeader(map[string]any{"crit": []string{"x"}, "x": 1}, nil), "critical"},
		"valid after an overflow":       {idp.token(jwt.MapClaims{"nbf": 1e30}), "not valid yet"},
		"another audience":              {idp.token(jwt.MapClaims{"aud": "x"}), "audience"},
		"another issuer":                {idp.token(jwt.MapClaims{"iss": "x"}), "issuer"},
		"nobody":                        {idp.token(jwt.MapClaims{"sub": nil}), "no sub claim"},
		"another key":                   {stranger.token(nil), "signature"},
		"not signed":                    {unsigned, "signing method"},
		"no token":                      {"x", "malformed"},
	} {
		identity, err := c.Check(test.token)
		if test.want != "" {
			if err == nil || !strings.Contains(err.Error(), test.want) {
				t.Errorf("%s: %v, want %s", name, err, test.want)
			}
		} else if err != nil || identity.User != "ann" || identity.Expires.IsZero() {
			t.Errorf("%s: got %v, %v; want ann with an expiry", name, identity, err)
		}
	}
}

// If the provider was unreachable at startup, or has rotated its key, a token triggers a refresh.
func TestUnknownKeyTriggersRefresh(t *testing.T) {
	first, second := newSigner(t, "1"), newSigner(t, "2")
	answer := ""
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if answer == "" {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		fmt.Fprint(w, answer)
	}))
	defer provider.Close()
	c := open(t, provider.URL, slog.New(slog.DiscardHandler))
	forget := func() { c.refreshedAt = time.Time{} }
	for _, step := range []struct {
		keys   string
		signer signer
		ok     bool
	}{{"", first, false}, {set(first), first, true}, {set(first), second, false}, {set(first, second), second, true}, {"", first, true}} {
		answer = step.keys
		forget()
		if _, err := c.Check(step.signer.token(nil)); (err == nil) != step.ok {
			t.Errorf("signing key %s with key set %s: got error %v, want accepted = %v", step.signer.id, step.keys, err, step.ok)
		}
	}
	answer = set(first)
	if _, err := c.Check(newSigner(t, "3").token(nil)); err == nil {
		t.Error("a token with an unknown key was accepted")
	}
}

func open(t *testing.T, url string, logger *slog.Logger) *checker {
	t.Helper()
	opened, err := Open(settings(url), logger)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(opened.(*checker).Stop)
	return opened.(*checker)
}

// lines sends each log line to a channel.
type lines chan string

func (l lines) Write(line []byte) (int, error) {
	l <- string(line)
	return len(line), nil
}

// A new checker replaces the old one immediately, uses the old keys until the new issuer responds,
// and logs a failed refresh.
func TestKeysAreLoadedInBackground(t *testing.T) {
	first, second := newSigner(t, "1"), newSigner(t, "2")
	answers := make(chan string)
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		answer := <-answers
		if answer == "" {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		fmt.Fprint(w, answer)
	}))
	defer provider.Close()
	accepts := func(c *checker, s signer) bool {
		_, err := c.Check(s.token(nil))
		return err == nil
	}

	// Start and Check share a request only if they overlap, so the first checker has a provider of
	// its own that responds to any number of requests.
	firstKeys, started := set(first), make(chan struct{})
	firstProvider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		<-started
		fmt.Fprint(w, firstKeys)
	}))
	defer firstProvider.Close()
	before := open(t, firstProvider.URL, slog.New(slog.DiscardHandler))
	before.Start(nil)
	close(started)
	if !accepts(before, first) { // waits for the keys
		t.Fatal("the first token was rejected")
	}

	logged := make(lines, 1)
	c := open(t, provider.URL, slog.New(slog.NewTextHandler(logged, nil)))
	c.Start(before)
	if !accepts(c, first) {
		t.Error("the earlier keys are not used while the issuer does not respond")
	}
	answers <- ""
	if line := <-logged; !strings.Contains(line, "the earlier ones stay in use") {
		t.Errorf("logged %q, want a note that the earlier keys stay in use", line)
	}
	if !accepts(c, first) {
		t.Error("the earlier keys are not used after the issuer failed")
	}
	done := make(chan struct{})
	defer close(done)
	go func() {
		for {
			select {
			case answers <- set(second):
			case <-done:
				return
			}
		}
	}()
	testutil.Eventually(t, "the new keys are used", func() bool { return accepts(c, second) })
	if accepts(c, first) {
		t.Error("the new keys did not replace the earlier ones")
	}
}

func TestOpenRejectsInvalidKeysURL(t *testing.T) {
	for _, from := range []string{"", "keys.json", "ftp://x", "file:///no/such/file"} {
		if _, err := Open(settings(from), slog.New(slog.DiscardHandler)); err == nil || !strings.Contains(err.Error(), "sasl.oauthbearer.jwks.endpoint.url") {
			t.Errorf("%s: %v, want an error that names the configuration key", from, err)
		}
	}
}
