package main

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/cmd/internal/cli/remote"
)

// TestOAuthBearer connects with a token from a file, and with one issued for client credentials.
func TestOAuthBearer(t *testing.T) {
	t.Parallel()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	point, err := key.PublicKey.Bytes() // 4, x, y
	if err != nil {
		t.Fatal(err)
	}
	dir, encode := t.TempDir(), base64.RawURLEncoding.EncodeToString
	file := func(name, content string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	keys := file("keys.json", fmt.Sprintf(`{"keys":[{"kty":"EC","crv":"P-256","use":"sig","kid":"k","x":%q,"y":%q}]}`, encode(point[1:33]), encode(point[33:])))
	unsigned := jwt.NewWithClaims(jwt.SigningMethodES256, jwt.MapClaims{"sub": "ann", "aud": "kafka", "iss": "idp", "iat": time.Now().Unix(), "exp": time.Now().Add(time.Hour).Unix()})
	unsigned.Header["kid"] = "k"
	token, err := unsigned.SignedString(key)
	if err != nil {
		t.Fatal(err)
	}
	issuer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		id, secret, _ := r.BasicAuth()
		if id != "me" || secret != "s%2Fx" || r.FormValue("grant_type") != "client_credentials" || r.FormValue("scope") != "kafka" {
			w.WriteHeader(http.StatusUnauthorized)
			fmt.Fprint(w, `{"error":"invalid_client"}`)
			return
		}
		fmt.Fprintf(w, `{"access_token":%q,"token_type":"Bearer"}`, token)
	}))
	defer issuer.Close()
	s := startServer(t, "--data", t.TempDir(), "--set", "listeners=OUT://127.0.0.1:0,IN://127.0.0.1:0", "--set", "inter.broker.listener.name=IN",
		"--set", "listener.security.protocol.map=OUT:SASL_PLAINTEXT,IN:PLAINTEXT", "--set", "sasl.enabled.mechanisms=OAUTHBEARER", "--set", "sasl.oauthbearer.jwks.endpoint.url=file://"+keys,
		"--set", "sasl.oauthbearer.expected.audience=kafka", "--set", "sasl.oauthbearer.expected.issuer=idp")
	defer s.stop(t)
	for name, test := range map[string]struct{ settings, wantErr string }{
		"a file":         {"url=file://" + file("token", token+"\n"), ""},
		"another's":      {"url=file://" + file("other", token[:len(token)-8]+"AAAAAAAA"), "rejected the token from file://"},
		"no file":        {"url=file://" + dir + "/none", "no such file"},
		"issued":         {"url=" + issuer.URL + "\nid=me\nsecret=s/x", ""},
		"a wrong secret": {"url=" + issuer.URL + "\nid=me\nsecret=x", "failed: 401 Unauthorized invalid_client"},
	} {
		config := "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=OAUTHBEARER\nsasl.oauthbearer.scope=kafka\n" + strings.NewReplacer("url=", "sasl.oauthbearer.token.endpoint.url=",
			"id=", "sasl.oauthbearer.client.credentials.client.id=", "secret=", "sasl.oauthbearer.client.credentials.client.secret=").Replace(test.settings)
		r := odradek(t, "", "topic", "--list", "--bootstrap-server", s.address, "--command-config", file("client", config))
		if (r.code == 0) != (test.wantErr == "") || !strings.Contains(r.stderr, test.wantErr) {
			t.Errorf("%s: got %+v, want the error %q (none if empty)", name, r, test.wantErr)
		}
	}
}

// TestDelegationToken authenticates with a delegation token, configured as for Kafka's clients.
func TestDelegationToken(t *testing.T) {
	t.Parallel()
	address, clients := startSecureCluster(t, "--set", "delegation.token.secret.key=secret")
	admin := filepath.Join(clients, "admin.properties")
	cluster, err := remote.Open(admin, []string{address}, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	client, err := kgo.NewClient(cluster.Options()...)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	req := kmsg.NewPtrCreateDelegationTokenRequest()
	req.MaxLifetimeMillis = -1
	token, err := req.RequestWith(t.Context(), client)
	if err != nil || token.ErrorCode != 0 {
		t.Fatalf("creating a delegation token: got %+v and error %v", token, err)
	}
	text, err := os.ReadFile(admin)
	if err != nil {
		t.Fatal(err)
	}
	config := filepath.Join(t.TempDir(), "token.properties")
	login := fmt.Sprintf("\nsasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username=%q password=%q tokenauth=\"true\";\n", token.TokenID, base64.StdEncoding.EncodeToString(token.HMAC))
	if err := os.WriteFile(config, append(text, login...), 0o600); err != nil {
		t.Fatal(err)
	}
	mustRun(t, "", "topic", "--create", "--topic", "t", "--command-config", config)
}
