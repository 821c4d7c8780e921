package web

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/netip"
	"strings"
	"time"

	"odradek/broker"
	"odradek/broker/acl"
	"odradek/broker/base/pause"
	"odradek/broker/loggers"
	"odradek/broker/server"
)

// Cluster authenticates and authorizes clients; a *broker.Broker is one.
type Cluster interface {
	// Identify authenticates a client. The error matches broker.ErrUnauthenticated if the
	// credentials are rejected. Any other error means that the node can't decide yet.
	Identify(broker.Credentials) (broker.Identity, error)
	// Authorize reports whether an action is allowed.
	Authorize(acl.Action, acl.Request) bool
}

// Gate decides which requests to the node's HTTP port reach their handlers. It checks every request
// in this order:
//  1. The request must not be cross-origin.
//  2. The client must have the [Access] that the route requires.
//  3. A browser without credentials must use one of the node's own host names.
type Gate struct {
	Cluster Cluster
	Logger  *slog.Logger
	// Names lists the node's host names other than localhost. A leading "*" is a wildcard that
	// matches any prefix.
	Names []string
	// TrustedProxies are the addresses whose X-Forwarded-For header is trusted.
	TrustedProxies []netip.Prefix

	logLimiter loggers.Limiter
}

var anonymous = acl.Principal(server.Anonymous)

// Error is a rejection with its HTTP status. Reason is shown to the client.
type Error struct {
	Status int
	Reason string
}

// Error implements error.
func (e *Error) Error() string { return e.Reason }

// failureDelay is the minimum duration of a failed authentication. It slows down guessing, and
// hides whether the user exists.
const failureDelay = 200 * time.Millisecond

// Handler returns a handler that serves each request with the first matching route. It fails if a
// route does not set its Access.
func (g *Gate) Handler(routes []Route) (http.Handler, error) {
	for i := range routes {
		if err := routes[i].validate(); err != nil {
			return nil, err
		}
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		route, status := find(routes, r)
		if route == nil {
			http.Error(w, http.StatusText(status), status)
			return
		}
		admitted, err := g.admit(route, r)
		if err != nil {
			reject(w, r, route, err)
			return
		}
		if c := connOf(r); c != nil {
			user := anonymous
			if route.Access != Login {
				user = VisitorOf(admitted.Context()).Principal
			}
			c.user.Store(user.Name)
			c.setBusy(route.Access == Client || route.Access == Session)
			defer c.setBusy(false)
		}
		route.Handler.ServeHTTP(w, admitted)
	}), nil
}

func reject(w http.ResponseWriter, r *http.Request, route *Route, err error) {
	rejection, ok := errors.AsType[*Error](err)
	if !ok {
		w.Header().Set("Retry-After", "1")
		rejection = &Error{http.StatusServiceUnavailable, err.Error()}
	}
	if rejection.Status == http.StatusUnauthorized && route.Access == Client {
		w.Header().Set("WWW-Authenticate", `Basic realm="odradek", charset="UTF-8"`)
	}
	route.reject(w, r, rejection.Status, rejection.Reason)
}

// admit checks that a request may use a route. It returns the request to pass to the route's
// handler, with the client's identity in its context.
func (g *Gate) admit(route *Route, r *http.Request) (*http.Request, error) {
	if isCrossOrigin(r) {
		return nil, &Error{http.StatusForbidden, "Requests from pages of other sites are rejected."}
	}
	peer, err := g.peerOf(r)
	if err != nil {
		return nil, &Error{http.StatusUnauthorized, "The client certificate is not accepted: " + err.Error()}
	}
	r = r.WithContext(context.WithValue(r.Context(), peerKey{}, peer))
	identity := broker.Identity{Principal: anonymous}
	switch route.Access {
	case Login:
		return r, nil
	case Client:
		identity, err = g.authenticate(r, peer)
	case Session:
		r, identity, err = route.Resume(r)
	}
	if err == nil && identity.Principal == anonymous && isFromBrowser(r) {
		err = peer.CheckName()
	}
	if err != nil {
		return nil, err
	}
	return WithVisitor(r, &Visitor{Identity: identity, Host: peer.Credentials.Host, cluster: g.Cluster}), nil
}

var crossOrigin = http.NewCrossOriginProtection()

// isCrossOrigin reports whether a request is state-changing and was sent by a page of another site.
// Browsers attach cookies, passwords and certificates to such requests.
func isCrossOrigin(r *http.Request) bool {
	// Behind a proxy, also accept an origin that matches X-Forwarded-Host. A page of another site
	// can't forge that header, because setting it needs a CORS preflight, which fails.
	if host := firstValue(r, "X-Forwarded-Host"); host != "" {
		original := *r
		original.Host = host
		return crossOrigin.Check(r) != nil && crossOrigin.Check(&original) != nil
	}
	return crossOrigin.Check(r) != nil
}

// authenticate identifies a client by HTTP Basic, a Bearer token or its certificate.
func (g *Gate) authenticate(r *http.Request, peer *Peer) (identity broker.Identity, err error) {
	started, credentials := time.Now(), peer.Credentials
	authorization := r.Header.Get("Authorization")
	// Some registry clients send an empty name and password if their URL has none.
	if user, password, ok := r.BasicAuth(); ok && user == "" && password == "" {
		authorization = ""
	}
	scheme, token, _ := strings.Cut(authorization, " ")
	if strings.EqualFold(scheme, "Bearer") {
		credentials.Token = strings.TrimSpace(token)
	} else {
		credentials.User, credentials.Password, _ = r.BasicAuth()
	}
	if credentials.User == "" && credentials.Token == "" {
		credentials.Token = authorization // No listener accepts it, and a node without security ignores it.
	}
	identity, err = g.Cluster.Identify(credentials)
	if !errors.Is(err, broker.ErrUnauthenticated) {
		return identity, err
	}
	peer.Failed(r.Context(), started, err)
	if condition, ok := errors.AsType[*broker.ConditionError](err); ok {
		return identity, &Error{http.StatusUnauthorized, "Unauthorized: " + condition.Error()}
	}
	return identity, &Error{http.StatusUnauthorized, "Unauthorized"}
}

// Log logs an event caused by an unauthenticated client. These messages share one rate limit across
// all clients.
func (p *Peer) Log(level slog.Level, message string, args ...any) {
	p.gate.logLimiter.Log(p.gate.Logger, level, message, append([]any{"client", p.address}, args...)...)
}

// Failed logs a failed authentication that started at the given time, and delays the response.
func (p *Peer) Failed(ctx context.Context, started time.Time, err error) {
	p.Log(slog.LevelInfo, "client refused", "error", err)
	pause.For(ctx, failureDelay-time.Since(started))
}
