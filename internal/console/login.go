package console

import (
	"errors"
	"net/http"
	"net/url"
	"strings"
	"time"

	"golang.org/x/oauth2"

	"odradek/broker"
	"odradek/internal/node/web"
)

// sessionInfo describes the current session and the available login methods. The page requests it
// first when it loads.
type sessionInfo struct {
	User   string        `json:"user,omitempty"` // empty without a session
	Logins broker.Logins `json:"logins"`
	// Provider is the host of the identity provider, if users can log in there.
	Provider string `json:"provider,omitempty"`
	Schemas  bool   `json:"schemas"`
	Version  string `json:"version"`
}

func describeSession(c *call) (any, error) {
	d := sessionInfo{Logins: c.console.Cluster.Logins(web.PeerOf(c.Context()).Credentials), Schemas: c.console.Schemas != nil, Version: c.console.Version}
	if issuer, err := url.Parse(c.console.OpenID.Issuer); err == nil && c.console.OpenID.ClientID != "" && d.Logins.Token {
		d.Provider = issuer.Host
	}
	if _, user, err := c.console.resume(c.Request); err == nil {
		d.User = user.Principal.Name
	}
	return d, nil
}

func logIn(c *call) (any, error) {
	var form struct {
		User, Password string
		Token          string `console:"long"`
	}
	if err := c.decode(&form); err != nil {
		return nil, err
	}
	credentials := web.PeerOf(c.Context()).Credentials
	credentials.User, credentials.Password, credentials.Token = form.User, form.Password, strings.TrimSpace(form.Token)
	return c.startSession(credentials, grant{issuer: &oauth2.Config{}})
}

// startSession starts a session if a client listener accepts the credentials.
func (c *call) startSession(credentials broker.Credentials, granted grant) (any, error) {
	started := time.Now()
	entrance, err := c.console.Cluster.Entrance(credentials)
	switch {
	case errors.Is(err, broker.ErrUnauthenticated):
		web.PeerOf(c.Context()).Failed(c.Context(), started, err)
		if credentials.Token != "" && !errors.As(err, new(*broker.ConditionError)) {
			err = explainToken(err)
		}
		return nil, err
	case err != nil:
		return nil, httpError(http.StatusServiceUnavailable, "The node can't check the login now: "+err.Error())
	case entrance.Mechanism == "":
		if err := web.PeerOf(c.Context()).CheckName(); err != nil {
			return nil, err
		}
	}
	s, err := c.console.open(c.Context(), entrance, credentials, granted)
	if err != nil {
		return nil, err
	}
	c.console.sessions.end(c.Request)
	http.SetCookie(c.out, newCookie(c.Request, cookie(c.Request), c.console.sessions.add(s), 0))
	go s.watch()
	return sessionInfo{User: s.User, Schemas: s.schemas != nil, Version: c.console.Version}, nil
}

func logOut(c *call) (any, error) {
	// End the session last, because that cancels this request.
	defer c.console.sessions.end(c.Request)
	if c.idToken == "" || !c.console.OpenID.Logout {
		return destination{}, nil
	}
	to, err := c.providerLogout()
	if err != nil {
		return nil, httpError(http.StatusBadGateway, "You are logged out of the console, but not at the identity provider. The node's log has the reason.")
	}
	return to, nil
}
