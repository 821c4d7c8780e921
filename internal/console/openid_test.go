package console

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"github.com/coreos/go-oidc/v3/oidc/oidctest"
	"golang.org/x/oauth2"

	"odradek/broker"
	"odradek/broker/base/testutil"
	"odradek/broker/config"
	"odradek/broker/env/osenv"
	"odradek/broker/sasl"
	"odradek/broker/secure"
	"odradek/broker/secure/oauth"
	"odradek/internal/node/web"
)

// claims holds the claims of a token.
type claims map[string]any

// issuer is an identity provider that logs everyone in as ann. It has one client, whose secret is
// sesame.
type issuer struct {
	*httptest.Server
	t   *testing.T
	key *ecdsa.PrivateKey

	mu          sync.Mutex
	lastRequest url.Values              // the last authorization request
	spoil       func(access, id claims) // corrupts the tokens, if not nil
	status      int                     // error status of the token endpoint, or 0
	lifetime    time.Duration           // of tokens
	renewed     int                     // number of tokens issued for a refresh token
}

func newIssuer(t *testing.T) *issuer {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	described := &oidctest.Server{PublicKeys: []oidctest.PublicKey{{PublicKey: key.Public(), KeyID: "1", Algorithm: oidc.ES256}}, Algorithms: []string{oidc.ES256}}
	i := &issuer{t: t, key: key, lifetime: time.Hour}
	mux := http.NewServeMux()
	mux.Handle("/", described)
	mux.HandleFunc("POST /token", i.issue)
	mux.HandleFunc("GET /.well-known/openid-configuration", func(w http.ResponseWriter, r *http.Request) {
		recorder := httptest.NewRecorder()
		described.ServeHTTP(recorder, r)
		fmt.Fprintf(w, `{"end_session_endpoint":%q,%s`, i.URL+"/logout?realm=a", recorder.Body.String()[1:])
	})
	i.Server = httptest.NewServer(mux)
	t.Cleanup(i.Close)
	described.SetIssuer(i.URL)
	return i
}

func (i *issuer) sign(c claims) string {
	text, err := json.Marshal(c)
	if err != nil {
		i.t.Error(err)
	}
	return oidctest.SignIDToken(i.key, "1", oidc.ES256, string(text))
}

// issue is the token endpoint.
func (i *issuer) issue(w http.ResponseWriter, r *http.Request) {
	i.mu.Lock()
	defer i.mu.Unlock()
	client, secret, _ := r.BasicAuth()
	isRenewal := r.FormValue("grant_type") == "refresh_token" && r.FormValue("refresh_token") == "again"
	isLogin := r.FormValue("grant_type") == "authorization_code" && r.FormValue("code") == "granted" && r.FormValue("redirect_uri") == i.lastRequest.Get("redirect_uri") &&
		oauth2.S256ChallengeFromVerifier(r.FormValue("code_verifier")) == i.lastRequest.Get("code_challenge")
	w.Header().Set("Content-Type", "application/json")
	switch {
	case i.status != 0:
		w.WriteHeader(i.status)
		return
	case client != "console" || secret != "sesame" || !isRenewal && !isLogin:
		w.WriteHeader(http.StatusBadRequest)
		_, _ = w.Write([]byte(`{"error":"invalid_grant"}`))
		return
	case isRenewal:
		i.renewed++
	}
	now := time.Now()
	access := claims{"iss": i.URL, "sub": "ann", "aud": "kafka", "iat": now.Unix(), "exp": now.Add(i.lifetime).Unix(), "n": i.renewed}
	id := claims{"iss": i.URL, "sub": "ann", "aud": "console", "iat": now.Unix(), "exp": now.Add(i.lifetime).Unix(), "nonce": i.lastRequest.Get("nonce")}
	if i.spoil != nil {
		i.spoil(access, id)
	}
	_ = json.NewEncoder(w).Encode(map[string]any{
		"access_token": i.sign(access), "token_type": "Bearer", "expires_in": int(i.lifetime.Seconds()), "refresh_token": "again", "id_token": i.sign(id),
	})
}

// set runs change while it holds the issuer's lock.
func (i *issuer) set(change func()) {
	i.mu.Lock()
	defer i.mu.Unlock()
	change()
}

// recordingChecker reports each token that clients present to the cluster.
type recordingChecker struct {
	secure.TokenChecker
	seen func(token string)
}

func (c recordingChecker) Check(token string) (*sasl.Identity, error) {
	c.seen(token)
	return c.TokenChecker.Check(token)
}

// startMax is how long a node may take to start on a busy machine.
const startMax = 5 * time.Minute

// startNode starts a node that accepts the issuer's tokens, and whose console logs users in at the
// issuer. seen is called with each token that is presented to the node.
func (i *issuer) startNode(seen func(token string)) (visit func() *browser) {
	i.t.Helper()
	var settings []config.Property
	for key, value := range map[string]string{
		"node.id": "1", "log.dirs": i.t.TempDir(), "listeners": "NODES://127.0.0.1:0,USERS://127.0.0.1:0,SCRAM://127.0.0.1:0", "inter.broker.listener.name": "NODES",
		"listener.security.protocol.map": "NODES:PLAINTEXT,USERS:SASL_PLAINTEXT,SCRAM:SASL_PLAINTEXT", "sasl.enabled.mechanisms": "OAUTHBEARER",
		"listener.name.scram.sasl.enabled.mechanisms": "SCRAM-SHA-512",
		"sasl.oauthbearer.jwks.endpoint.url":          i.URL + "/keys", "sasl.oauthbearer.expected.issuer": i.URL, "sasl.oauthbearer.expected.audience": "kafka",
		"listener.name.users.oauthbearer.connections.max.reauth.ms": "3000",
		"console.enable": "true", "console.oidc.client.id": "console", "console.oidc.client.secret": "sesame", "console.oidc.scopes": "offline_access",
		"console.oidc.audience": "kafka",
	} {
		settings = append(settings, config.Property{Key: key, Value: value})
	}
	static, _, err := config.Load(settings)
	if err != nil {
		i.t.Fatal(err)
	}
	b, err := broker.Start(broker.Options{
		Env: osenv.New(), Static: static, Logger: slog.New(slog.DiscardHandler), PanicIsFatal: true,
		OAuth: func(settings config.OAuth, logger *slog.Logger) (secure.TokenChecker, error) {
			checker, err := oauth.Open(settings, logger)
			return recordingChecker{checker, seen}, err
		},
	})
	if err != nil {
		i.t.Fatal(err)
	}
	i.t.Cleanup(func() { b.Close() })
	select {
	case <-b.Ready():
	case <-time.After(startMax):
		i.t.Fatal("the node is not ready")
	}
	registry := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if web.VisitorOf(r.Context()).Principal.Name != "ann" {
			w.WriteHeader(http.StatusUnauthorized)
		}
		_, _ = w.Write([]byte(`["orders-value"]`))
	})
	return serve(i.t, Options{Cluster: b, Schemas: registry, OpenID: static.Node().Metrics.OpenID})
}

// origin returns the Origin header that a browser sends for the console's page.
func (b *browser) origin() string { return "Origin: " + strings.TrimSuffix(b.at, Path+"/") }

// authorize starts a login, and returns the parameters of the authorization request.
func (b *browser) authorize(i *issuer) url.Values {
	b.t.Helper()
	status, response := b.do("POST", "api/authorize", "{}", b.origin())
	var to struct{ Address string }
	if err := json.Unmarshal([]byte(response), &to); err != nil || status != http.StatusOK || !strings.HasPrefix(to.Address, i.URL+"/auth?") {
		b.t.Fatalf("POST authorize = %d %s, want 200 and the provider's URL", status, response)
	}
	address, err := url.Parse(to.Address)
	if err != nil {
		b.t.Fatal(err)
	}
	i.set(func() { i.lastRequest = address.Query() })
	return address.Query()
}

// callback submits the identity provider's response.
func (b *browser) callback(response map[string]string) (int, string) {
	b.t.Helper()
	content, err := json.Marshal(response)
	if err != nil {
		b.t.Fatal(err)
	}
	return b.do("POST", "api/callback", string(content), b.origin())
}

func TestOpenIDLoginAcceptsOnlyValidResponses(t *testing.T) {
	t.Parallel()
	i := newIssuer(t)
	visit := i.startNode(func(string) {})
	ann := visit()
	if _, response := ann.do("GET", "api/session", ""); !strings.Contains(response, `"provider":"`+strings.TrimPrefix(i.URL, "http://")+`"`) {
		t.Errorf("session = %s, want it to name the provider", response)
	}
	asked := ann.authorize(i)
	if asked.Get("redirect_uri") != ann.at || asked.Get("scope") != "openid offline_access" || asked.Get("client_id") != "console" || asked.Get("response_type") != "code" {
		t.Errorf("authorization request = %v, want the console's redirect URI, scopes and client ID, and response type code", asked)
	}
	granted := map[string]string{"state": asked.Get("state"), "code": "granted"}
	if status, response := visit().callback(granted); status != http.StatusForbidden || !strings.Contains(response, "not started in this browser") {
		t.Errorf("callback from another browser = %d %s, want 403", status, response)
	}
	if status, response := ann.callback(granted); status != http.StatusOK || !strings.Contains(response, `"user":"ann"`) {
		t.Fatalf("callback = %d %s, want 200 and user ann", status, response)
	}
	ann.call("GET", "topics", nil, nil)
	ann.call("GET", "subjects", nil, nil)
	if status, response := ann.callback(granted); status != http.StatusForbidden {
		t.Errorf("replayed callback = %d %s, want 403", status, response)
	}

	for name, test := range map[string]struct {
		response map[string]string
		status   int // of the provider
		spoil    func(access, id claims)
		want     int
		text     string
	}{
		"the user denies access":      {response: map[string]string{"error": "access_denied"}, want: 403, text: "rejected the login: access_denied"},
		"wrong state":                 {response: map[string]string{"state": "x"}, want: 403, text: "not started in this browser"},
		"wrong code":                  {response: map[string]string{"code": "x"}, want: 401, text: "no valid token"},
		"provider unavailable":        {status: 503, want: 502, text: "can't be reached"},
		"provider limits requests":    {status: 429, want: 502, text: "can't be reached"},
		"no JWT":                      {spoil: func(access, _ claims) { clear(access) }, want: 401, text: "no valid token"},
		"for another cluster":         {spoil: func(access, _ claims) { access["aud"] = "x" }, want: 401, text: "another audience"},
		"provider's clock is ahead":   {spoil: func(access, _ claims) { access["nbf"] = time.Now().Add(time.Hour).Unix() }, want: 401, text: "clocks"},
		"provider's clock is behind":  {spoil: func(_, id claims) { id["exp"] = time.Now().Add(-time.Hour).Unix() }, want: 401, text: "clocks"},
		"ID token for another client": {spoil: func(_, id claims) { id["aud"] = "x" }, want: 401, text: "no valid token"},
		"ID token with a wrong nonce": {spoil: func(_, id claims) { id["nonce"] = "x" }, want: 401, text: "no valid token"},
	} {
		i.set(func() { i.status, i.spoil = test.status, test.spoil })
		b := visit()
		response := map[string]string{"state": b.authorize(i).Get("state"), "code": "granted"}
		for key, value := range test.response {
			response[key] = value
		}
		if status, text := b.callback(response); status != test.want || !strings.Contains(text, test.text) {
			t.Errorf("%s: callback = %d %s, want %d with %q", name, status, text, test.want, test.text)
		}
		if status, _ := b.do("GET", "api/topics", ""); status != http.StatusUnauthorized {
			t.Errorf("%s: the user is logged in, want status 401", name)
		}
	}
	i.Close()
	testutil.Eventually(t, "logins to fail without the provider", func() bool { // The discovery document is cached.
		status, response := visit().do("POST", "api/authorize", "{}", ann.origin())
		return status == http.StatusBadGateway && strings.Contains(response, "can't be reached")
	})
}

// TestProviderBehindProxy checks the addresses that the provider gets for a page that a proxy serves
// under a prefix, at login and at logout.
func TestProviderBehindProxy(t *testing.T) {
	i := newIssuer(t)
	ann := i.startNode(func(string) {})()
	const page = "http://proxy.example/kafka/console/"
	proxied := []string{"Origin: http://proxy.example", "X-Forwarded-Host: proxy.example", "X-Forwarded-Prefix: /kafka"}
	destinationOf := func(path, body string, headers ...string) *url.URL {
		t.Helper()
		status, response := ann.do("POST", path, body, headers...)
		var to destination
		if err := json.Unmarshal([]byte(response), &to); err != nil || status != http.StatusOK {
			t.Fatalf("POST %s = %d %s, want 200 and an address", path, status, response)
		}
		address, err := url.Parse(to.Address)
		if err != nil {
			t.Fatal(err)
		}
		return address
	}
	for name, query := range map[string]url.Values{
		"X-Forwarded-Prefix": destinationOf("api/authorize", "{}", proxied...).Query(),
		"the page's path":    destinationOf("api/authorize", `{"path":"/kafka/console/"}`, proxied[:2]...).Query(),
	} {
		if query.Get("redirect_uri") != page || query.Get("audience") != "kafka" {
			t.Errorf("with %s: authorization request %v, want redirect_uri %s and audience kafka", name, query, page)
		}
	}

	if status, response := ann.callback(map[string]string{"state": ann.authorize(i).Get("state"), "code": "granted"}); status != http.StatusOK {
		t.Fatalf("callback = %d %s, want 200", status, response)
	}
	logout := destinationOf("api/logout", `{"path":"/kafka/console/"}`, "Origin: http://proxy.example", "Sec-Fetch-Site: same-origin")
	query := logout.Query()
	if logout.Path != "/logout" || query.Get("realm") != "a" || query.Get("post_logout_redirect_uri") != page || query.Get("logout_uri") != page || strings.Count(query.Get("id_token_hint"), ".") != 2 {
		t.Errorf("logout goes to %s, want the end_session_endpoint with an ID token and the page's address", logout)
	}
	if status, _ := ann.do("GET", "api/topics", ""); status != http.StatusUnauthorized {
		t.Errorf("after logout: status %d, want 401", status)
	}
}

func TestSessionRenewsTokensAndEndsWhenRenewalIsRejected(t *testing.T) {
	t.Parallel()
	i := newIssuer(t)
	i.lifetime = 11 * time.Second // The client treats a token with 10 seconds left as expired.
	var mu sync.Mutex
	seen := map[string]bool{}
	b := i.startNode(func(token string) {
		mu.Lock()
		defer mu.Unlock()
		seen[token] = true
	})()
	if status, response := b.callback(map[string]string{"state": b.authorize(i).Get("state"), "code": "granted"}); status != http.StatusOK {
		t.Fatalf("callback = %d %s, want 200", status, response)
	}
	testutil.Eventually(t, "three different tokens", func() bool {
		b.call("GET", "topics", nil, nil)
		mu.Lock()
		defer mu.Unlock()
		return len(seen) >= 3
	})
	i.set(func() { i.status = http.StatusServiceUnavailable })
	b.awaitFailure(http.StatusBadGateway, "can't be reached")
	i.set(func() { i.status = 0 })
	b.call("GET", "topics", nil, nil)
	i.set(func() { i.status = http.StatusBadRequest })
	b.awaitFailure(http.StatusUnauthorized, "Your login has expired.")
	b.awaitFailure(http.StatusUnauthorized, "your session has ended")
}

// awaitFailure lists topics until that fails, and checks the status and text of the failure.
func (b *browser) awaitFailure(want int, text string) {
	b.t.Helper()
	status, response := http.StatusOK, ""
	testutil.Eventually(b.t, "the request to fail", func() bool {
		status, response = b.do("GET", "api/topics", "")
		return status != http.StatusOK
	})
	if status != want || !strings.Contains(response, text) {
		b.t.Errorf("GET topics = %d %s, want %d with %q", status, response, want, text)
	}
}
