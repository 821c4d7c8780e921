package remote

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"

	"odradek/broker/base/clamp"
	"odradek/broker/config"
	"odradek/broker/secure/tlsnet"
)

const (
	// tokenBytesMax bounds the response of a token endpoint, in bytes.
	tokenBytesMax = 1 << 20
	// tokenRetryPause is the pause after a failed renewal while the old token is valid.
	tokenRetryPause = 10 * time.Second
	// unknownLifetime is assumed for a token whose expiry neither it nor its issuer states.
	unknownLifetime = time.Minute
)

// tokens supplies a client's tokens. Providers limit requests and have outages, so it keeps an issued
// token for 80% of its lifetime, as Kafka's clients do, and until it expires if it can't be renewed.
type tokens struct {
	from      *config.TokenSource
	transport http.RoundTripper // nil before the first request

	lock             chan struct{} // held during a request, and guards the other fields
	token            string
	renewAt, expires time.Time
}

func newTokens(from *config.TokenSource) *tokens {
	return &tokens{from: from, lock: make(chan struct{}, 1)}
}

// get returns a token. It reads the token from a file, or requests one with the client credentials
// grant (RFC 6749, section 4.4).
func (t *tokens) get(ctx context.Context) (string, error) {
	if address, err := url.Parse(t.from.URL); err == nil && address.Scheme == "file" {
		token, err := os.ReadFile(address.Path)
		return strings.TrimSpace(string(token)), err
	}
	select {
	case t.lock <- struct{}{}:
		defer func() { <-t.lock }()
	case <-ctx.Done():
		return "", ctx.Err()
	}
	now := time.Now().Round(0) // tokens also expire while the machine is suspended
	if now.Before(t.renewAt) && now.Before(t.expires) {
		return t.token, nil
	}
	issued, err := t.renew(ctx)
	switch {
	case err == nil:
		lifetime := issued.lifetime()
		t.token, t.renewAt, t.expires = issued.Token, now.Add(lifetime/5*4), now.Add(lifetime)
	case time.Now().Before(t.expires):
		t.renewAt = time.Now().Add(tokenRetryPause)
	default:
		return "", err
	}
	return t.token, nil
}

// discard makes get replace a token that a server has rejected, as after a change of the signing keys.
func (t *tokens) discard(token string) {
	t.lock <- struct{}{}
	defer func() { <-t.lock }()
	if t.token == token {
		t.expires = time.Time{}
	}
}

// tokenResponse is the response of a token endpoint.
type tokenResponse struct {
	status      int
	Token       string `json:"access_token"`
	ExpiresIn   any    `json:"expires_in"` // seconds; some providers send a string
	Error       string `json:"error"`
	Description string `json:"error_description"`
}

// lifetime returns for how long the token is valid, according to both the token and the response.
func (r tokenResponse) lifetime() time.Duration {
	var stated []time.Duration
	if seconds, ok := r.ExpiresIn.(float64); ok {
		stated = append(stated, clamp.Duration(int64(seconds), time.Second))
	}
	var claims jwt.RegisteredClaims
	if _, _, err := jwt.NewParser().ParseUnverified(r.Token, &claims); err == nil && claims.ExpiresAt != nil {
		stated = append(stated, time.Until(claims.ExpiresAt.Time))
	}
	if len(stated) == 0 {
		return unknownLifetime
	}
	return slices.Min(stated)
}

// renew requests a token. RFC 6749 has the client's ID and secret URL-encoded, but Kafka's default is
// not to, and many providers expect that. So both are tried unless the client's file chooses one.
func (t *tokens) renew(ctx context.Context) (tokenResponse, error) {
	id, secret := t.from.ClientID, t.from.ClientSecret
	if encode := t.from.URLEncode; encode != nil && !*encode {
		return t.request(ctx, id, secret)
	}
	issued, err := t.request(ctx, url.QueryEscape(id), url.QueryEscape(secret))
	rejected := issued.status == http.StatusBadRequest || issued.status == http.StatusUnauthorized
	if rejected && t.from.URLEncode == nil && url.QueryEscape(id+secret) != id+secret {
		return t.request(ctx, id, secret)
	}
	return issued, err
}

func (t *tokens) request(ctx context.Context, id, secret string) (issued tokenResponse, err error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	from, form := t.from, url.Values{"grant_type": {"client_credentials"}}
	if from.Scope != "" {
		form.Set("scope", from.Scope)
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, from.URL, strings.NewReader(form.Encode()))
	if err != nil {
		return issued, err
	}
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	req.Header.Set("Accept", "application/json")
	req.SetBasicAuth(id, secret)
	if t.transport == nil {
		transport, err := tlsnet.HTTPTransport(from.TLS, slog.New(slog.DiscardHandler))
		if err != nil {
			return issued, fmt.Errorf("sasl.jaas.config: %w", err)
		}
		t.transport = transport
	}
	resp, err := (&http.Client{Transport: t.transport}).Do(req)
	if err != nil {
		return issued, fmt.Errorf("token from %s: %w", config.RedactURL(from.URL), config.WithoutURL(err))
	}
	defer resp.Body.Close()
	issued.status = resp.StatusCode
	err = json.NewDecoder(io.LimitReader(resp.Body, tokenBytesMax)).Decode(&issued)
	if resp.StatusCode != http.StatusOK {
		return issued, fmt.Errorf("token request to %s failed: %s %s %s", config.RedactURL(from.URL), resp.Status, issued.Error, issued.Description)
	}
	if err == nil && issued.Token == "" {
		err = errors.New("the response has no access_token")
	}
	if err != nil {
		return issued, fmt.Errorf("%s: %w", config.RedactURL(from.URL), err)
	}
	return issued, nil
}

// bearerMechanism implements OAUTHBEARER with SASL extensions (KIP-342).
type bearerMechanism struct {
	tokens     *tokens
	extensions map[string]string
}

func (bearerMechanism) Name() string { return "OAUTHBEARER" }

func (m bearerMechanism) Authenticate(ctx context.Context, host string) (sasl.Session, []byte, error) {
	token, err := m.tokens.get(ctx)
	if err != nil {
		return nil, nil, err
	}
	session, first, err := oauth.Auth{Token: token, Extensions: m.extensions}.AsMechanism().Authenticate(ctx, host)
	return bearerSession{session, m.tokens, token}, first, err
}

// bearerSession discards its token if the broker rejects it.
type bearerSession struct {
	sasl.Session
	tokens *tokens
	token  string
}

func (s bearerSession) Challenge(challenge []byte) (done bool, response []byte, err error) {
	if len(challenge) > 0 { // the broker's error (RFC 7628, section 3.2.2)
		s.tokens.discard(s.token)
	}
	return s.Session.Challenge(challenge)
}
