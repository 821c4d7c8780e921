// Package rest serves a registry over Confluent's REST API, including the error codes and messages
// that clients expect.
//
// Permissions are the cluster's ACLs on the topic that a subject belongs to. Every entry of the
// route table declares what it requires, and [call.execute] enforces that before the route's action
// runs, on the same snapshot of the registry.
package rest

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"mime"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"odradek/broker/protocol/changes"
	"odradek/internal/node/web"
	"odradek/internal/registry"
	"odradek/internal/registry/store"
)

const (
	// bodyMax is the maximum size of a request body, in bytes. Records in the registry's topic are
	// limited to 1 MiB unless the cluster allows more.
	bodyMax = 4 << 20
	// requestTimeout is how long a request may wait for capacity, replicas and other registries.
	requestTimeout = 30 * time.Second
	// bodyReadTimeout is how long a client may take to send a request body, counted from when
	// memory was reserved for it.
	bodyReadTimeout = 10 * time.Second
	// defaultMediaType is the preferred content type of requests and responses. The others in
	// mediaTypes are supported too.
	defaultMediaType = "application/vnd.schemaregistry.v1+json"
)

var mediaTypes = []string{defaultMediaType, "application/vnd.schemaregistry+json", "application/json", "application/octet-stream"}

// Paths lists the prefixes of all API paths other than "/".
var Paths = []string{"/subjects", "/schemas", "/config", "/mode", "/contexts", "/compatibility", "/v1/metadata", "/dek-registry", "/associations", "/exporters"}

// API is the HTTP handler of a registry. Its requests must have passed through a [web.Gate].
type API struct {
	Registry *registry.Registry
	Logger   *slog.Logger
	Version  string
	// ClusterID returns the Kafka cluster's ID.
	ClusterID func() string
	// Record, if set, adds a change to the cluster's history.
	Record func(changes.Change)

	once   sync.Once
	limits *limits
}

// rawResponse is a response body that is sent without JSON encoding.
type rawResponse string

// WriteError sends an error response in the API's format.
func WriteError(w http.ResponseWriter, r *http.Request, status int, reason string) {
	reply(w, r, status, errorResponse{status, reason})
}

type errorResponse struct {
	Code int    `json:"error_code"`
	Text string `json:"message"`
}

func reply(w http.ResponseWriter, r *http.Request, status int, response any) {
	kind, accept := defaultMediaType, r.Header.Get("Accept")
	if !strings.Contains(accept, defaultMediaType) && accept != "" {
		for _, other := range []string{"application/json", mediaTypes[1], "text/html"} {
			if strings.Contains(accept, other) {
				// Send JSON to browsers, which ask for text/html, because they can display it.
				kind = strings.Replace(other, "text/html", "application/json", 1)
				break
			}
		}
	}
	w.Header().Set("Content-Type", kind)
	w.WriteHeader(status)
	if text, ok := response.(rawResponse); ok {
		io.WriteString(w, string(text))
		return
	}
	encoder := json.NewEncoder(w)
	encoder.SetEscapeHTML(false)
	// Errors only mean that the client has disconnected.
	list, ok := response.([]*schemaResponse)
	if !ok {
		_ = encoder.Encode(response)
		return
	}
	// A list of schemas can be very large, and the encoder would buffer all of it.
	io.WriteString(w, "[")
	for i, each := range list {
		if i > 0 {
			io.WriteString(w, ",")
		}
		if encoder.Encode(each) != nil {
			return
		}
	}
	io.WriteString(w, "]\n")
}

// ServeHTTP implements http.Handler.
func (a *API) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	a.once.Do(func() { a.limits = newLimits() })
	ctx, cancel := context.WithTimeout(r.Context(), requestTimeout)
	defer cancel()
	c := &call{Request: r.WithContext(ctx), api: a, visitor: web.VisitorOf(ctx), query: r.URL.Query()}
	c.work.Interrupted = c.interrupted
	response, err := c.serve(w)
	if rejection, ok := errors.AsType[*web.Error](err); ok {
		err = &store.Error{Code: rejection.Status, Text: rejection.Reason}
	}
	storeErr, known := errors.AsType[*store.Error](err)
	switch {
	case err == nil && response == nil:
		w.WriteHeader(http.StatusNoContent)
	case err == nil:
		reply(w, r, http.StatusOK, response)
	case errors.Is(err, registry.ErrStarting):
		w.Header().Set("Retry-After", "1")
		WriteError(w, r, http.StatusServiceUnavailable, err.Error())
	case known:
		status := storeErr.Code
		if status >= 1000 {
			status /= 100
		}
		if status == http.StatusServiceUnavailable {
			w.Header().Set("Retry-After", "1")
		}
		reply(w, r, status, errorResponse{storeErr.Code, storeErr.Text})
	default:
		a.Logger.Error("a request to the schema registry failed", "request", r.Method+" "+r.URL.Path, "error", err)
		WriteError(w, r, http.StatusInternalServerError, err.Error())
	}
}

func httpError(status int) error {
	return &store.Error{Code: status, Text: "HTTP " + strconv.Itoa(status) + " " + http.StatusText(status)}
}

// serve routes a request, reads its body and executes it.
func (c *call) serve(w http.ResponseWriter) (any, error) {
	path, err := c.path()
	if err != nil {
		return nil, err
	}
	r, err := c.route(path)
	if err != nil {
		return nil, err
	}
	if err := r.permission.admit(c); err != nil {
		return nil, err
	}
	if strings.EqualFold(c.query.Get("format"), "logical") {
		return nil, &store.Error{Code: store.CodeUnsupported, Text: "format=logical is not supported"}
	}
	if r.path != "" && (c.Method == http.MethodPost || c.Method == http.MethodPut) {
		release, err := c.readBody(w)
		if err != nil {
			return nil, err
		}
		defer release()
		if err := web.CheckElements(c.body); err != nil {
			return nil, err
		}
	}
	return c.execute(r)
}

// execute authorizes and runs a route. Nothing else calls the routes' actions.
func (c *call) execute(r *route) (response any, err error) {
	var records []store.Record
	run := func(s *store.State) (err error) {
		for _, check := range r.permission.resolve {
			if err := check(c, s); err != nil {
				return err
			}
		}
		response, records, err = r.action.run(c, s)
		return err
	}
	// Run every request as a query first, even a write. Most producers send a schema that is
	// already registered, which needs no write. For a new schema, this first run parses and
	// compares it without blocking other writers.
	err = c.api.Registry.Query(c.Context(), func(s *store.State) error {
		if c.isExpensive() {
			release, err := c.acquire(c.api.limits.workers, 1)
			if err != nil {
				return err
			}
			defer release()
		}
		return run(s)
	})
	if !r.action.writes || err == nil && len(records) == 0 || !mayPassOnCurrentState(err) {
		return response, err
	}
	release, err := c.acquire(c.api.limits.writers, 1)
	if err != nil {
		return nil, err
	}
	defer release()
	var described []changes.Change
	err = c.api.Registry.Change(c.Context(), func(s *store.State) ([]store.Record, error) {
		err := run(s)
		described = s.Describe(records)
		return records, err
	})
	if err == nil && c.api.Record != nil {
		c.record(described)
	}
	return response, err
}

// mayPassOnCurrentState reports whether a write request that returned err on a possibly stale
// snapshot could succeed on the latest state, and so must be evaluated again. It returns false for
// status 403 and 404, because Registry.Query has already retried those.
func mayPassOnCurrentState(err error) bool {
	e, ok := errors.AsType[*store.Error](err)
	return err == nil || ok && (e.Code == store.CodeIncompatible || e.Code/100 == http.StatusUnprocessableEntity)
}

// isExpensive reports whether a request decodes a body or parses schemas.
func (c *call) isExpensive() bool {
	return c.body != nil || c.query.Get("format") != "" || c.query.Has("findTags")
}

// user returns the key for the per-user limits: the principal, or the client's address if it is
// anonymous.
func (c *call) user() string {
	if c.visitor.Principal.Name == "ANONYMOUS" {
		return c.visitor.Host.String()
	}
	return c.visitor.Principal.String()
}

func (c *call) interrupted() error {
	if err := c.Context().Err(); err != nil {
		return &store.Error{Code: store.CodeTimeout, Text: "Operation timed out: " + err.Error()}
	}
	return nil
}

var errTooLarge = &store.Error{Code: http.StatusRequestEntityTooLarge, Text: "The request is larger than " + strconv.Itoa(bodyMax) + " bytes"}

// readBody waits until there is memory for the body and reads it. The caller must call release to
// free the memory.
func (c *call) readBody(w http.ResponseWriter) (release func(), err error) {
	if header := c.Header.Get("Content-Type"); header != "" {
		if kind, _, err := mime.ParseMediaType(header); err != nil || !slices.Contains(mediaTypes, kind) {
			return nil, httpError(http.StatusUnsupportedMediaType)
		}
	}
	size := c.ContentLength
	if size > bodyMax {
		// Discard the body first. A client that is still sending would otherwise see a connection
		// reset instead of the response.
		_, _ = io.CopyN(io.Discard, c.Body, 2*bodyMax)
		return nil, errTooLarge
	}
	if size < 0 {
		size = bodyMax
	}
	if release, err = c.acquire(c.api.limits.bodies, size); err != nil {
		return nil, err
	}
	// Restart the read deadline, because time spent waiting for memory must not count against the
	// client. The error is ignored because the console calls this handler in-process, without a
	// connection.
	_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(bodyReadTimeout))
	if c.body, err = io.ReadAll(http.MaxBytesReader(w, c.Body, bodyMax)); err == nil {
		return release, nil
	}
	release()
	if _, large := errors.AsType[*http.MaxBytesError](err); large {
		return nil, errTooLarge
	}
	return nil, &store.Error{Code: http.StatusBadRequest, Text: "Unreadable request: " + err.Error()}
}
