package console

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/url"

	"github.com/coreos/go-oidc/v3/oidc"
	"github.com/golang-jwt/jwt/v5"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"golang.org/x/oauth2"

	"odradek/broker"
)

// tokens supplies the access tokens of a session, and renews them when they expire.
type tokens struct {
	source oauth2.TokenSource
	user   string
	logger *slog.Logger
}

// tokensOf returns the token source for a new session. It starts with the access token from the
// login. If there is a refresh token, it renews the access token at issuer.
func (c *Console) tokensOf(e broker.Entrance, access, refresh string, issuer *oauth2.Config) *tokens {
	ctx := oidc.ClientContext(context.Background(), c.provider)
	first := &oauth2.Token{AccessToken: access, RefreshToken: refresh, Expiry: e.Expires}
	return &tokens{issuer.TokenSource(ctx, first), e.User, c.Logger}
}

// current returns a valid token, and renews it if necessary.
func (t *tokens) current() (*oauth2.Token, error) {
	token, err := t.source.Token()
	if err == nil {
		return token, nil
	}
	t.logger.Info("console: renewing a user's token failed", "user", t.user, "error", err)
	if isProviderDown(err) {
		return nil, explainToken(err)
	}
	return nil, httpError(http.StatusUnauthorized, "Your login has expired.")
}

// mechanism returns a SASL mechanism that authenticates with the current token.
func (t *tokens) mechanism() sasl.Mechanism {
	return oauth.Oauth(func(context.Context) (oauth.Auth, error) {
		token, err := t.current()
		if err != nil {
			return oauth.Auth{}, err
		}
		return oauth.Auth{Token: token.AccessToken}, nil
	})
}

func isProviderDown(err error) bool {
	rejection, responded := errors.AsType[*oauth2.RetrieveError](err)
	if !responded {
		return errors.As(err, new(*url.Error))
	}
	status := rejection.Response.StatusCode
	return status >= http.StatusInternalServerError || status == http.StatusTooManyRequests || status == http.StatusRequestTimeout
}

// explainToken returns a message for the user that explains why the identity provider issued no
// token, or why the cluster rejected it.
func explainToken(err error) error {
	switch {
	case isProviderDown(err):
		return httpError(http.StatusBadGateway, "The identity provider can't be reached.")
	case errors.Is(err, jwt.ErrTokenExpired), errors.Is(err, jwt.ErrTokenNotValidYet), errors.As(err, new(*oidc.TokenExpiredError)):
		return httpError(http.StatusUnauthorized, "The token has expired, or the clocks of the node and the identity provider differ.")
	case errors.Is(err, jwt.ErrTokenInvalidAudience):
		return httpError(http.StatusUnauthorized, "The token was issued for another audience than this cluster.")
	}
	return httpError(http.StatusUnauthorized, "There is no valid token for this login. The node's log has the reason.")
}
