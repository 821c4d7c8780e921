// Package oauth validates the tokens of clients that authenticate with OAUTHBEARER: JSON Web Tokens
// signed by an identity provider, whose keys are in a file or at a URL.
//
// It is for real machines only. Code that runs in a simulation must not import it; it is injected
// through broker.Options.
package oauth

import (
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"sync"
	"time"

	"github.com/MicahParks/keyfunc/v3"
	"github.com/golang-jwt/jwt/v5"
	"golang.org/x/sync/singleflight"

	"odradek/broker/config"
	"odradek/broker/sasl"
	"odradek/broker/secure"
	"odradek/broker/secure/tlsnet"
)

const (
	// keysBytesMax limits the size of a provider's key set.
	keysBytesMax = 1 << 20
	// keysTimeout limits a request for the key set.
	keysTimeout = 10 * time.Second
	// unknownKeyPause is the minimum time between two requests for the key set when tokens signed
	// with unknown keys trigger them.
	unknownKeyPause = 10 * time.Second
)

// algorithms lists the accepted signature algorithms. Those with a shared secret are excluded.
var algorithms = []string{"RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "ES512", "EdDSA"}

// checker implements secure.TokenChecker.
type checker struct {
	settings config.OAuth
	parser   *jwt.Parser
	client   *http.Client
	logger   *slog.Logger

	refreshes singleflight.Group

	mu          sync.Mutex
	keys        keyfunc.Keyfunc // nil until the first keys are loaded
	loadedAt    time.Time       // zero for keys inherited from another checker
	requestedAt time.Time       // start of the last refresh
	refreshing  bool            // a refresh is in progress
	skipped     string          // the keys that were last logged as skipped
}

// Open returns a token checker for a listener's settings. Errors name the invalid setting. Keys in
// a file are loaded immediately; keys at any other URL are loaded by Start.
func Open(settings config.OAuth, logger *slog.Logger) (secure.TokenChecker, error) {
	options := []jwt.ParserOption{jwt.WithValidMethods(algorithms), jwt.WithExpirationRequired(), jwt.WithIssuedAt(), jwt.WithLeeway(settings.ClockSkew)}
	if settings.Issuer != "" {
		options = append(options, jwt.WithIssuer(settings.Issuer))
	}
	if len(settings.Audience) > 0 {
		options = append(options, jwt.WithAudience(settings.Audience...))
	}
	transport, err := tlsnet.HTTPTransport(settings.TLS, logger)
	if err != nil {
		return nil, fmt.Errorf("sasl.jaas.config of OAUTHBEARER: %w", err)
	}
	client := &http.Client{Transport: transport, Timeout: keysTimeout}
	c := &checker{settings: settings, parser: jwt.NewParser(options...), client: client, logger: logger}
	source, err := url.Parse(settings.KeysURL)
	if err != nil || source.Scheme != "file" && source.Scheme != "https" && source.Scheme != "http" {
		return nil, errors.New("sasl.oauthbearer.jwks.endpoint.url must start with https:// or file://")
	}
	if source.Scheme == "file" {
		if _, err := c.refresh(); err != nil {
			return nil, err
		}
	}
	return c, nil
}

// Start implements secure.TokenChecker.
func (c *checker) Start(before secure.TokenChecker) {
	if c.current() != nil {
		return // already loaded from a file
	}
	var keys keyfunc.Keyfunc
	if old, ok := before.(*checker); ok {
		keys = old.current()
	}
	c.mu.Lock()
	c.keys, c.refreshing = keys, true
	c.mu.Unlock()
	c.refreshAsync()
}

// refreshAsync reloads the keys in the background while the current ones stay in use. The caller
// has set refreshing.
func (c *checker) refreshAsync() {
	go func() {
		if _, err := c.refresh(); err != nil {
			text := "loading the token signing keys failed: tokens are rejected until it succeeds"
			if c.current() != nil {
				text = "loading the token signing keys failed: the earlier ones stay in use"
			}
			c.logger.Warn(text, "error", err)
		}
	}()
}

// secondsMax is far in the future. The parser takes much later times for the past, because they
// overflow.
const secondsMax = 1 << 53

// Check implements secure.TokenChecker.
func (c *checker) Check(token string) (*sasl.Identity, error) {
	claims := jwt.MapClaims{}
	parsed, err := c.parser.ParseWithClaims(token, claims, c.key)
	if err != nil {
		return nil, err
	}
	for _, name := range []string{"nbf", "iat"} {
		if seconds, _ := claims[name].(float64); seconds > secondsMax {
			return nil, jwt.ErrTokenNotValidYet
		}
	}
	user, _ := claims[c.settings.UserClaim].(string)
	expires, err := parsed.Claims.GetExpirationTime()
	if err != nil || user == "" {
		return nil, fmt.Errorf("the token has no %s claim to identify the user", c.settings.UserClaim)
	}
	return &sasl.Identity{User: user, Expires: expires.Time}, nil
}

// errNoKeys means that the provider's keys have never been loaded.
var errNoKeys = errors.New("the token signing keys are not loaded yet")

// key returns the key that signed a token, and refreshes the key set if necessary.
func (c *checker) key(token *jwt.Token) (any, error) {
	keys, stale, mayRefresh := c.keyState()
	if keys != nil {
		if stale {
			c.refreshAsync()
		}
		if key, err := keys.Keyfunc(token); err == nil || !mayRefresh {
			return key, err
		}
	}
	if !mayRefresh {
		return nil, errNoKeys
	}
	keys, err := c.refresh()
	if err != nil {
		return nil, err
	}
	return keys.Keyfunc(token)
}

// current returns the current keys, or nil if none are loaded yet.
func (c *checker) current() keyfunc.Keyfunc {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.keys
}

// keyState returns the current keys and how to refresh them. If stale is set, the keys are too old,
// and the caller must start a background refresh. mayRefresh reports whether the caller may wait
// for a refresh if a token's key is unknown.
func (c *checker) keyState() (keys keyfunc.Keyfunc, stale, mayRefresh bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	mayRefresh = c.refreshing || time.Since(c.requestedAt) > unknownKeyPause
	if stale = mayRefresh && !c.refreshing && time.Since(c.loadedAt) > c.settings.KeysRefresh; stale {
		c.refreshing = true // only one caller starts the refresh
	}
	return c.keys, stale, mayRefresh
}

// refresh reloads the keys. Concurrent callers share one request. After an error, the old keys
// remain.
func (c *checker) refresh() (keyfunc.Keyfunc, error) {
	read, err, _ := c.refreshes.Do("", func() (any, error) {
		c.mu.Lock()
		c.requestedAt, c.refreshing = time.Now(), true
		c.mu.Unlock()
		var keys keyfunc.Keyfunc
		var skipped error
		content, err := c.fetch()
		if err == nil {
			keys, skipped, err = parseKeys(content)
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		c.refreshing = false
		if err != nil {
			return nil, fmt.Errorf("sasl.oauthbearer.jwks.endpoint.url %s: %w", config.RedactURL(c.settings.KeysURL), config.WithoutURL(err))
		}
		c.keys, c.loadedAt = keys, time.Now()
		if skipped != nil && skipped.Error() != c.skipped {
			c.skipped = skipped.Error()
			c.logger.Info("skipped keys of the identity provider that cannot verify tokens", "reasons", c.skipped)
		}
		return keys, nil
	})
	if err != nil {
		return nil, err
	}
	return read.(keyfunc.Keyfunc), nil
}
