package remote

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"odradek/broker/base/testutil"
	"odradek/broker/config"
)

// inMemory serves HTTP requests without a network.
type inMemory http.HandlerFunc

func (h inMemory) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	h(w, r)
	return w.Result(), nil
}

func tokensFrom(source config.TokenSource, provider inMemory) *tokens {
	source.URL = "http://localhost/token"
	t := newTokens(&source)
	t.transport = provider
	return t
}

func TestTokenIsKeptUntilItNearsItsExpiry(t *testing.T) {
	for name, response := range map[string]func(id int) string{
		"expires_in": func(id int) string { return fmt.Sprintf(`{"access_token":"%d","expires_in":3600}`, id) },
		"exp claim": func(id int) string {
			token, _ := jwt.NewWithClaims(jwt.SigningMethodHS256, jwt.MapClaims{"exp": time.Now().Add(time.Hour).Unix()}).SignedString([]byte("key"))
			return fmt.Sprintf(`{"access_token":%q,"expires_in":"3600"}`, token)
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				requests, up := 0, true
				source := tokensFrom(config.TokenSource{}, func(w http.ResponseWriter, _ *http.Request) {
					requests++
					if !up {
						w.WriteHeader(http.StatusBadGateway)
					}
					fmt.Fprint(w, response(requests))
				})
				for i, step := range []struct {
					after     time.Duration
					up, valid bool
					requests  int
				}{
					{0, true, true, 1},
					{47 * time.Minute, true, true, 1},
					{2 * time.Minute, true, true, 2},
					{59 * time.Minute, false, true, 3},
					{time.Second, false, true, 3},
					{time.Minute, false, false, 4},
					{0, true, true, 5},
				} {
					time.Sleep(step.after)
					up = step.up
					if _, err := source.get(t.Context()); (err == nil) != step.valid || requests != step.requests {
						t.Fatalf("step %d: got error %v after %d requests, want a token: %t, and %d requests", i, err, requests, step.valid, step.requests)
					}
				}
			})
		})
	}
}

func TestLoginHasExtensionsAndReplacesARejectedToken(t *testing.T) {
	requests := 0
	mechanism := bearerMechanism{extensions: map[string]string{"pool": "p-1"}, tokens: tokensFrom(config.TokenSource{}, func(w http.ResponseWriter, _ *http.Request) {
		requests++
		fmt.Fprintf(w, `{"access_token":"token-%d","expires_in":3600}`, requests)
	})}
	for _, login := range []struct{ token, response string }{{"token-1", ""}, {"token-1", `{"status":"invalid_token"}`}, {"token-2", ""}} {
		session, message, err := mechanism.Authenticate(t.Context(), "")
		testutil.Must(t, err)
		if want := "n,,\x01auth=Bearer " + login.token + "\x01pool=p-1\x01\x01"; string(message) != want {
			t.Errorf("the login is %q, want %q", message, want)
		}
		if done, _, err := session.Challenge([]byte(login.response)); err != nil || done != (login.response == "") {
			t.Errorf("after the response %q, the login is complete: %t (error %v)", login.response, done, err)
		}
	}
}

func TestClientSecretIsEncodedAsConfigured(t *testing.T) {
	const plain, encoded = "a+b=", "a%2Bb%3D"
	for name, c := range map[string]struct {
		encode         *bool
		accepted, sent string
	}{
		"false":                  {new(false), encoded, plain},
		"true":                   {new(true), plain, encoded},
		"unset, as RFC 6749":     {nil, encoded, encoded},
		"unset, as Kafka's tool": {nil, plain, encoded + " " + plain},
	} {
		var sent []string
		_, err := tokensFrom(config.TokenSource{ClientID: "app", ClientSecret: plain, URLEncode: c.encode}, func(w http.ResponseWriter, r *http.Request) {
			_, secret, _ := r.BasicAuth()
			if sent = append(sent, secret); secret != c.accepted {
				w.WriteHeader(http.StatusUnauthorized)
			}
			fmt.Fprint(w, `{"access_token":"token"}`)
		}).get(t.Context())
		if got := strings.Join(sent, " "); got != c.sent || (err == nil) != (c.encode == nil) {
			t.Errorf("%s: sent the secrets %q and got error %v, want the secrets %q", name, got, err, c.sent)
		}
	}
}

func TestTokenErrorsDoNotQuoteCredentialsInTheURL(t *testing.T) {
	t.Parallel()
	provider := httptest.NewServer(http.NotFoundHandler())
	source := &config.TokenSource{URL: strings.Replace(provider.URL, "//", "//hunter1:hunter2@", 1) + "/token?key=hunter3"}
	_, rejected := newTokens(source).get(t.Context())
	provider.Close()
	_, failed := newTokens(source).get(t.Context())
	if text := fmt.Sprint(rejected, failed); strings.Count(text, "/token") != 2 || strings.Contains(text, "hunter") {
		t.Errorf("got %s, want two errors with the URL and without its credentials", text)
	}
}
