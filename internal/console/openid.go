package console

import (
	"crypto/rand"
	"crypto/subtle"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"odradek/internal/node/web"
)

// Users log in with an identity provider through OpenID Connect's authorization code flow with
// PKCE:
//
//	POST authorize       returns the provider's URL, and sets a cookie with the login's secrets
//	GET /console/?code=  the provider redirects the browser back to the page
//	POST callback        the page submits the code, which the node exchanges for a token
//
// The provider's redirect is a cross-site request: the browser omits the console's cookies, and the
// CSRF checks would reject it. The redirect therefore only loads the page, which then submits the
// code in a same-site request. The resulting access token is used like a token that the user
// entered in the login form.

const (
	// authorizeMax is how long a user may take to log in at the provider.
	authorizeMax = 10 * time.Minute
	// providerTimeout is the timeout of a request to the provider.
	providerTimeout = 10 * time.Second
)

// provider returns the identity provider, and the console's OAuth client configuration for it.
func (c *call) provider() (*oidc.Provider, *oauth2.Config, error) {
	settings := c.console.OpenID
	if settings.ClientID == "" {
		return nil, nil, httpError(http.StatusNotFound, "This node has no identity provider.")
	}
	provider, err := c.console.discover(c.Context())
	if err != nil {
		return nil, nil, c.providerError(err)
	}
	return provider, &oauth2.Config{
		ClientID: settings.ClientID, ClientSecret: settings.ClientSecret, Endpoint: provider.Endpoint(),
		Scopes:      append([]string{oidc.ScopeOpenID}, settings.Scopes...),
		RedirectURL: c.pageURL(),
	}, nil
}

// pageURL returns the page's URL as the browser sees it, for use as the OAuth redirect URL. A
// reverse proxy may hide the real path from the node, so the page sends its path in the request
// body. The value needs no validation here, because the provider accepts only redirect URLs that
// are registered with it.
func (c *call) pageURL() string {
	var page struct{ Path string }
	if c.decode(&page) != nil || !strings.HasPrefix(page.Path, "/") {
		page.Path = web.PeerOf(c.Context()).Prefix + Path + "/"
	}
	return c.Header.Get("Origin") + page.Path
}

// providerError logs why a login with the provider failed, and returns the error for the user.
func (c *call) providerError(err error) error {
	web.PeerOf(c.Context()).Log(slog.LevelWarn, "console: login with the identity provider failed", "error", err)
	return explainToken(err)
}

// secrets holds the random values (OAuth state, OIDC nonce and PKCE verifier) that bind the
// provider's response to the browser that started the login.
type secrets struct{ state, nonce, verifier string }

// setSecretsCookie stores secrets in the browser. A negative lifetime deletes them.
func (c *call) setSecretsCookie(s secrets, seconds int) {
	http.SetCookie(c.out, newCookie(c.Request, cookie(c.Request)+"-login", s.state+"."+s.nonce+"."+s.verifier, seconds))
}

// takeSecrets returns the secrets from the login cookie, if their state matches the state in the
// provider's response. It deletes the cookie even if they do not match.
func (c *call) takeSecrets(state string) (s secrets, err error) {
	kept, err := c.Cookie(cookie(c.Request) + "-login")
	if err == nil {
		c.setSecretsCookie(s, -1)
		parts := strings.Split(kept.Value, ".")
		if len(parts) == 3 && subtle.ConstantTimeCompare([]byte(parts[0]), []byte(state)) == 1 {
			return secrets{parts[0], parts[1], parts[2]}, nil
		}
	}
	return s, httpError(http.StatusForbidden, "This login was not started in this browser, or has expired.")
}

// startLogin returns the provider URL at which the user logs in.
func startLogin(c *call) (any, error) {
	_, client, err := c.provider()
	if err != nil {
		return nil, err
	}
	s := secrets{rand.Text(), rand.Text(), oauth2.GenerateVerifier()}
	c.setSecretsCookie(s, int(authorizeMax.Seconds()))
	options := []oauth2.AuthCodeOption{oidc.Nonce(s.nonce), oauth2.S256ChallengeOption(s.verifier)}
	if audience := c.console.OpenID.Audience; audience != "" {
		options = append(options, oauth2.SetAuthURLParam("audience", audience))
	}
	return destination{client.AuthCodeURL(s.state, options...)}, nil
}

// destination is an API response with the identity provider's URL to which the page should
// navigate. If Address is empty, the page does not navigate.
type destination struct {
	Address string `json:"address,omitempty"`
}

// logInWithCode completes a login that startLogin started.
func logInWithCode(c *call) (any, error) {
	var response struct {
		State, Code, Error string
		Description        string `json:"error_description"`
	}
	if err := c.decode(&response); err != nil {
		return nil, err
	}
	s, err := c.takeSecrets(response.State)
	if err != nil {
		return nil, err
	}
	if response.Error != "" {
		web.PeerOf(c.Context()).Log(slog.LevelInfo, "console: login rejected by the identity provider", "error", response.Error, "description", response.Description)
		return nil, httpError(http.StatusForbidden, "The identity provider rejected the login: "+response.Error+".")
	}
	provider, client, err := c.provider()
	if err != nil {
		return nil, err
	}
	token, err := c.redeem(client, response.Code, s.verifier)
	if err != nil {
		return nil, c.providerError(err)
	}
	signed, _ := token.Extra("id_token").(string)
	identity, err := provider.Verifier(&oidc.Config{ClientID: client.ClientID}).Verify(c.Context(), signed)
	if err == nil && identity.Nonce != s.nonce {
		err = errors.New("nonce mismatch in the ID token")
	}
	if err != nil {
		return nil, c.providerError(err)
	}
	credentials := web.PeerOf(c.Context()).Credentials
	credentials.Token = token.AccessToken
	return c.startSession(credentials, grant{issuer: client, refreshToken: token.RefreshToken, idToken: signed})
}

// redeem exchanges an authorization code for tokens. After a failure, it keeps holding the
// exchanges semaphore for failedExchangePause, which limits the rate at which forged codes reach
// the provider.
func (c *call) redeem(client *oauth2.Config, code, verifier string) (*oauth2.Token, error) {
	if err := c.console.exchanges.Acquire(c.Context(), 1); err != nil {
		return nil, err
	}
	release := func() { c.console.exchanges.Release(1) }
	token, err := client.Exchange(oidc.ClientContext(c.Context(), c.console.provider), code, oauth2.VerifierOption(verifier))
	if err != nil {
		time.AfterFunc(failedExchangePause, release)
		return nil, err
	}
	release()
	return token, nil
}

// grant holds the results of a login with the identity provider, other than the access token.
type grant struct {
	issuer       *oauth2.Config // renews the access token
	refreshToken string         // may be empty
	idToken      string
}

// providerLogout returns the URL that the browser must visit to end the user's session at the
// identity provider (OpenID Connect RP-Initiated Logout 1.0). The result is empty if the provider
// has no logout endpoint.
func (c *call) providerLogout() (destination, error) {
	provider, client, err := c.provider()
	if err != nil {
		return destination{}, err
	}
	var discovery struct {
		Endpoint string `json:"end_session_endpoint"`
	}
	if err := provider.Claims(&discovery); err != nil || discovery.Endpoint == "" {
		return destination{}, err
	}
	address, err := url.Parse(discovery.Endpoint)
	if err != nil || address.Scheme != "https" && address.Scheme != "http" {
		return destination{}, c.providerError(fmt.Errorf("end_session_endpoint %q is not an HTTP URL", discovery.Endpoint))
	}
	query := address.Query()
	query.Set("id_token_hint", c.idToken)
	query.Set("client_id", client.ClientID)
	query.Set("post_logout_redirect_uri", client.RedirectURL)
	query.Set("logout_uri", client.RedirectURL) // Amazon Cognito requires it in place of the standard parameter
	address.RawQuery = query.Encode()
	return destination{address.String()}, nil
}
