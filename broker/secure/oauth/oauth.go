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

	"github.com/golang-jwt/jwt/v5"

	"odradek/broker/config"
	"odradek/broker/sasl"
	"odradek/broker/secure"
	"odradek/broker/secure/tlsnet"
)

// algorithms lists the accepted signature algorithms. Those with a shared secret are excluded.
var algorithms = []string{"RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "ES512", "EdDSA"}

// checker implements secure.TokenChecker and secure.KeyLoader.
type checker struct {
	loader
	parser    *jwt.Parser
	validator *jwt.Validator
}

var _ secure.KeyLoader = (*checker)(nil)

// Open returns a token checker for a listener's settings. Errors name the invalid setting. Keys in
// a file are loaded immediately; keys at any other URL are loaded by Start.
func Open(settings config.OAuth, logger *slog.Logger) (secure.TokenChecker, error) {
	options := []jwt.ParserOption{jwt.WithValidMethods(algorithms), jwt.WithExpirationRequired(), jwt.WithLeeway(settings.ClockSkew)}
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
	c := &checker{loader: loader{settings: settings, client: client, logger: logger}, parser: jwt.NewParser(options...), validator: jwt.NewValidator(options...)}
	source, err := url.Parse(settings.KeysURL)
	if err != nil || source.Scheme != "file" && source.Scheme != "https" && source.Scheme != "http" {
		return nil, errors.New("sasl.oauthbearer.jwks.endpoint.url must start with https:// or file://")
	}
	if source.Scheme == "file" {
		if _, err := c.refresh(); err != nil {
			return nil, err
		}
	} else {
		c.pause = unknownKeyPause
	}
	return c, nil
}

// Start implements secure.TokenChecker.
func (c *checker) Start(before secure.TokenChecker) {
	var inherited keySet
	if old, ok := before.(*checker); ok {
		inherited, _ = old.state()
	}
	c.start(inherited)
}

// secondsMax is far in the future. The parser takes much later times for the past, because they
// overflow.
const secondsMax = 1 << 53

// Check implements secure.TokenChecker.
func (c *checker) Check(token string) (*sasl.Identity, error) {
	parsed, err := c.verify(token)
	if err != nil {
		return nil, err
	}
	claims := parsed.Claims.(jwt.MapClaims)
	if seconds, _ := claims["nbf"].(float64); seconds > secondsMax {
		return nil, jwt.ErrTokenNotValidYet
	}
	if _, critical := parsed.Header["crit"]; critical { // RFC 7515, section 4.1.11
		return nil, errors.New("the token has critical headers, of which none is supported")
	}
	user, _ := claims[c.settings.UserClaim].(string)
	if user == "" && c.settings.FallbackUserClaim != "" {
		user, _ = claims[c.settings.FallbackUserClaim].(string)
	}
	expires, err := parsed.Claims.GetExpirationTime()
	if err != nil || user == "" {
		return nil, fmt.Errorf("the token has no %s claim to identify the user", c.settings.UserClaim)
	}
	groups, err := groupsOf(claims, c.settings.GroupsClaim)
	if err != nil {
		return nil, err
	}
	return &sasl.Identity{User: user, Expires: expires.Time, Groups: groups}, nil
}

// verify parses a token, and reloads the key set if none of its keys has signed it. A provider may give
// a new key the ID of an old one, so a failed signature counts as an unknown key. While the key set
// can't be loaded, an unknown key may be a new one, so its token does not count as invalid.
func (c *checker) verify(token string) (parsed *jwt.Token, err error) {
	failure := c.await(func(keys keySet) bool {
		needsKey := false
		parsed, err = c.parser.Parse(token, func(t *jwt.Token) (any, error) {
			// A token that no key can make valid, such as one for another listener's provider, waits for none.
			needsKey = c.validator.Validate(t.Claims) == nil
			if found := keys.candidates(t); len(found) > 0 {
				return jwt.VerificationKeySet{Keys: found}, nil
			}
			return nil, errors.New("the identity provider has no key with the token's key ID and algorithm")
		})
		return err == nil || !needsKey
	})
	if failure != nil {
		return nil, fmt.Errorf("%w: %w", sasl.ErrUnverifiable, failure)
	}
	return parsed, err
}
