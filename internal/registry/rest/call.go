package rest

import (
	"cmp"
	"encoding/json"
	"fmt"
	"iter"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"odradek/internal/node/web"
	"odradek/internal/registry/store"
)

// call holds the state of one request.
type call struct {
	*http.Request
	api        *API
	visitor    *web.Visitor
	context    string   // from a path /contexts/CONTEXT/…, in the form :.CONTEXT:
	hasContext bool     // whether the path names a context, even the default one
	pathValues []string // the path segments that match the route's wildcards
	query      url.Values
	body       []byte
	decoded    *store.Registration // the body, once it has been decoded as a schema
	work       store.Work

	// These fields hold the subject and versions that the request is authorized to act on. The
	// checks in the route's permission set them.
	subject  string
	version  *store.Version
	versions iter.Seq[*store.Version]
}

// path splits the request's path into segments and strips a leading /contexts/CONTEXT.
func (c *call) path() ([]string, error) {
	var path []string
	for part := range strings.SplitSeq(strings.Trim(c.URL.EscapedPath(), "/"), "/") {
		plain, err := url.PathUnescape(part)
		if err != nil {
			return nil, httpError(http.StatusBadRequest)
		}
		path = append(path, plain)
	}
	if path[0] != "contexts" || len(path) < 3 {
		return path, nil
	}
	name, err := parseContext(path[1])
	if err != nil {
		return nil, err
	}
	c.context, c.hasContext = store.Subject{Context: name}.String(), true
	return path[2:], nil
}

// parseContext validates and normalizes a context name.
func parseContext(text string) (string, error) {
	name, ok := store.NormalContext(text)
	if !ok {
		return "", &store.Error{Code: http.StatusBadRequest, Text: "Context name '" + text + "' cannot contain a colon"}
	}
	return name, nil
}

// qualify adds the path's context to a subject that does not name one.
func (c *call) qualify(subject string) string {
	if !strings.HasPrefix(subject, ":.") && !strings.HasPrefix(subject, ":*:") {
		subject = c.context + subject
	}
	if strings.HasPrefix(subject, ":*:") {
		return subject
	}
	return store.ParseSubject(subject).String()
}

// namedSubject returns the subject in the path or, if there is none, the path's context.
func (c *call) namedSubject() string {
	if len(c.pathValues) == 0 {
		return c.qualify("")
	}
	return c.qualify(c.pathValues[0])
}

func (c *call) flag(name string) bool { return strings.EqualFold(c.query.Get(name), "true") }

func (c *call) filter() store.Filter {
	switch {
	case c.flag("deletedOnly"):
		return store.OnlyDeleted
	case c.flag("deleted"):
		return store.WithDeleted
	}
	return store.Active
}

// versionNumber returns the version in the path, or -1 for the latest.
func (c *call) versionNumber() (int, error) {
	text := strings.TrimSpace(c.pathValues[1])
	if strings.EqualFold(text, "latest") {
		return -1, nil
	}
	number, err := strconv.ParseInt(text, 10, 32)
	if err != nil || number < 1 && number != -1 {
		return 0, &store.Error{Code: store.CodeInvalidVersion, Text: "The specified version '" + text + "' is not a valid version id. Allowed values are between [1, 2^31-1] and the string \"latest\""}
	}
	return int(number), nil
}

func (c *call) decode(into any) error { return store.DecodeRequest(c.body, into) }

// registration returns the schema in the body.
func (c *call) registration() (*store.Registration, error) {
	if c.decoded == nil {
		r := &store.Registration{Work: &c.work}
		if err := c.decode(r); err != nil {
			return nil, err
		}
		c.decoded = r
	}
	return c.decoded, nil
}

// requestedMode returns the mode in the body, or "" if the request is to remove the mode.
func (c *call) requestedMode() (string, error) {
	var members map[string]json.RawMessage
	var m mode
	if err := cmp.Or(c.decode(&members), c.decode(&m)); err != nil {
		return "", err
	}
	// Confluent's client removes a mode by sending {}. Reject other bodies without a mode, so that
	// a misspelled field name does not remove the mode.
	if m.Mode == "" && len(members) > 0 && string(members["mode"]) != "null" {
		return "", &store.Error{Code: store.CodeInvalidMode, Text: `Invalid mode. The request needs a value for "mode", or null to remove the mode`}
	}
	return m.Mode, nil
}

// number returns a numeric parameter, or 0 if it is absent.
func (c *call) number(name string) (int, error) {
	text := c.query.Get(name)
	number, err := strconv.Atoi(text)
	if err != nil && text != "" {
		return 0, &store.Error{Code: http.StatusBadRequest, Text: fmt.Sprintf("%s must be an integer, got %.100q", name, text)}
	}
	return number, nil
}

// page returns the part of a list that the offset and limit query parameters select. limitMax caps
// the number of items, unless it is 0. The result is never nil.
func page[T any](c *call, all []T, limitMax int) ([]T, error) {
	offset, err := c.number("offset")
	if err != nil {
		return nil, err
	}
	limit, err := c.number("limit")
	if err != nil {
		return nil, err
	}
	all = all[min(max(offset, 0), len(all)):]
	if limit <= 0 || limitMax > 0 && limit > limitMax {
		limit = limitMax
	}
	if limit > 0 && len(all) > limit {
		all = all[:limit]
	}
	if all == nil {
		return []T{}, nil
	}
	return all, nil
}
