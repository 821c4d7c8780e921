package broker

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/oauth"

	"odradek/broker/base/testutil"
	"odradek/broker/config"
	"odradek/broker/protocol/problem"
)

func issuerKey() ed25519.PrivateKey {
	return ed25519.NewKeyFromSeed(bytes.Repeat([]byte{1}, ed25519.SeedSize))
}

// issuerKeys returns the key set of issuerKey.
func issuerKeys() string {
	public := base64.RawURLEncoding.EncodeToString(issuerKey().Public().(ed25519.PublicKey))
	return fmt.Sprintf(`{"keys":[{"kty":"OKP","crv":"Ed25519","x":%q}]}`, public)
}

func TestNodeWithoutTokenKeysIsNotReadyAndRejectsNoToken(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), testMax)
	defer cancel()
	var up atomic.Bool
	issuer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if !up.Load() {
			w.WriteHeader(http.StatusBadGateway)
		}
		fmt.Fprint(w, issuerKeys())
	}))
	defer issuer.Close()
	c := startWithUsers(t, "user_ann=old",
		config.Property{Key: "sasl.enabled.mechanisms", Value: "PLAIN,OAUTHBEARER"}, config.Property{Key: "sasl.oauthbearer.jwks.endpoint.url", Value: issuer.URL},
		config.Property{Key: "sasl.oauthbearer.expected.audience", Value: "kafka"}, config.Property{Key: "sasl.oauthbearer.expected.issuer", Value: "idp"},
		config.Property{Key: "connection.failed.authentication.delay.ms", Value: "0"})
	claims := jwt.MapClaims{"sub": "ann", "iss": "idp", "aud": "kafka", "exp": time.Now().Add(time.Hour).Unix()}
	token, err := jwt.NewWithClaims(jwt.SigningMethodEdDSA, claims).SignedString(issuerKey())
	testutil.Must(t, err)
	b, client := c.brokers[1], c.client(kgo.SeedBrokers("node1:9094"), kgo.SASL(oauth.Auth{Token: token}.AsMechanism()))
	reportsProblem := func() bool {
		return slices.ContainsFunc(b.nodeProblems(), func(p problem.Problem) bool { return p.Kind == problem.TokenKeysMissing })
	}

	if err := client.Ping(ctx); !errors.Is(err, io.EOF) {
		t.Errorf("a Kafka login got error %v, want a closed connection", err)
	}
	if _, err := b.Identify(Credentials{Token: token}); err == nil || errors.Is(err, ErrUnauthenticated) {
		t.Errorf("an HTTP login got error %v, want one that is no rejection", err)
	}
	if b.Unready() == nil || !reportsProblem() {
		t.Errorf("the node is unready for reason %v and has problems %v, want both to report the keys", b.Unready(), b.nodeProblems())
	}

	up.Store(true)
	eventually(t, "the node is ready", func() bool { return b.Unready() == nil })
	if err := client.Ping(ctx); err != nil || reportsProblem() {
		t.Errorf("with the keys, a login got error %v, and the node has problems %v; want neither", err, b.nodeProblems())
	}
}
