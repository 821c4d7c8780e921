package web

import (
	"fmt"
	"net/http"
	"strings"

	"odradek/broker"
)

// Access is what a client needs to use a route. The zero value is invalid, so that every route has
// to declare it.
type Access int

// The kinds of access.
const (
	// Login routes are open to everyone, under any host name. They serve the console's static files
	// and the requests that start a session, and reveal nothing about the cluster's data.
	Login Access = iota + 1
	// Public routes are open to everyone: metrics and health checks.
	Public
	// Client routes require credentials with each request, of a kind that the node's Kafka client
	// listeners accept. The handler authorizes each operation with [Visitor.May].
	Client
	// Session routes need a session whose credentials are still valid. The handler acts through a
	// Kafka client with those credentials, so the brokers authorize each operation.
	Session
)

// Route maps requests with a given method and path to a handler, and declares the access that they
// need.
type Route struct {
	// Method is empty for all methods. GET includes HEAD.
	Method string
	// Path is matched exactly, or as a prefix if it ends with "*".
	Path string
	// Accept, if set, restricts the route to requests whose Accept header names this media type.
	Accept  string
	Access  Access
	Handler http.Handler
	// Resume, which Session routes need, validates the request's session. It returns the session's
	// user and the request to pass to the handler.
	Resume func(*http.Request) (*http.Request, broker.Identity, error)
	// Reject writes an error in the format that the route's clients expect. nil means plain text.
	Reject func(w http.ResponseWriter, r *http.Request, status int, reason string)
}

// String returns the route's method and path.
func (route *Route) String() string { return strings.TrimSpace(route.Method + " " + route.Path) }

func (route *Route) validate() error {
	switch {
	case route.Access < Login || route.Access > Session:
		return fmt.Errorf("route %s does not declare its access", route)
	case route.Access == Session && route.Resume == nil:
		return fmt.Errorf("route %s needs a session but has no Resume function", route)
	}
	return nil
}

func (route *Route) reject(w http.ResponseWriter, r *http.Request, status int, reason string) {
	if route.Reject == nil {
		http.Error(w, reason, status)
		return
	}
	route.Reject(w, r, status, reason)
}

// find returns the first route that matches a request. If none does, it returns nil and the HTTP
// status to respond with, 404 or 405.
func find(routes []Route, r *http.Request) (route *Route, status int) {
	status = http.StatusNotFound
	for i := range routes {
		route := &routes[i]
		prefix, isPrefix := strings.CutSuffix(route.Path, "*")
		matches := r.URL.Path == route.Path || isPrefix && strings.HasPrefix(r.URL.Path, prefix)
		if !matches || !strings.Contains(r.Header.Get("Accept"), route.Accept) {
			continue
		}
		if route.Method == "" || route.Method == r.Method || route.Method == http.MethodGet && r.Method == http.MethodHead {
			return route, 0
		}
		status = http.StatusMethodNotAllowed
	}
	return nil, status
}
