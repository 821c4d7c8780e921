package console

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/passing"
	"odradek/broker/protocol/permission"
	"odradek/internal/node/web"
)

// bodyMax is the maximum size of a request body, in bytes. It is large enough for a Base64-encoded
// record of the default max.message.bytes.
const bodyMax = 4 << 20

// loginBodyMax is the maximum size of a request body before login, in bytes. It is large enough for
// a large access token.
const loginBodyMax = 64 << 10

// uploadsMax limits the concurrent requests whose body exceeds loginBodyMax.
const uploadsMax = 16

const (
	// requestTimeout is how long the cluster may take to respond. It does not apply to searches.
	requestTimeout = 20 * time.Second
	// retryTimeout is how long a request is retried while the cluster elects leaders or
	// coordinators.
	retryTimeout = 10 * time.Second
	// detailTimeout is how long a page waits for values that it can show as unknown, such as sizes.
	detailTimeout = 3 * time.Second
)

// call is a request to the console's API, with the session of its user.
type call struct {
	*http.Request
	*session
	console *Console
	out     http.ResponseWriter
	body    []byte
	// client and admin use the session's read-only Kafka client. applyChange switches them to the
	// client that can write.
	client *kgo.Client
	admin  *kadm.Client
}

func (c *call) use(client *kgo.Client) { c.client, c.admin = client, kadm.NewClient(client) }

// handler serves a call. It returns a value to encode as JSON, or nil if it has written the
// response itself.
type handler struct {
	handle func(*call) (any, error)
	access web.Access // web.Session, or web.Login for a handler that has no session
	isLong bool       // requestTimeout does not apply
	needs  needs
}

// routes holds the API's handlers, by method and path below /console/api/.
var routes = map[string]handler{
	"GET session":    {handle: describeSession, access: web.Login},
	"POST login":     {handle: logIn, access: web.Login},
	"POST authorize": {handle: startLogin, access: web.Login},
	"POST callback":  {handle: logInWithCode, access: web.Login},
	"POST logout":    {handle: logOut, access: web.Session},
	"GET topics":     {handle: listTopics, access: web.Session},
	"GET topic":      {handle: describeTopic, access: web.Session, needs: onTopic(permission.Describe)},
	"GET partitions": {handle: listPartitions, access: web.Session, needs: onTopic(permission.Describe)},
	"POST records":   {handle: searchRecords, access: web.Session, isLong: true, needs: onTopic(permission.Read)},
	"GET record":     {handle: limited(getRecord), access: web.Session, needs: onTopic(permission.Read)},
	"GET data":       {handle: limited(downloadData), access: web.Session, needs: onTopic(permission.Read)},
	"GET export":     {handle: exportRecords, access: web.Session, isLong: true},
	"GET letters":    {handle: listLetters, access: web.Session, needs: onTopic(permission.Read)},
	"GET node":       {handle: describeNode, access: web.Session, needs: onCluster(permission.DescribeConfigs)},
	"GET groups":     {handle: listGroups, access: web.Session},
	"GET group":      {handle: describeGroup, access: web.Session, needs: onGroup(permission.Describe)},
	"GET clients":    {handle: listClients, access: web.Session, needs: onCluster(permission.DescribeConfigs)},
	"GET history":    {handle: listHistory, access: web.Session},
	"GET cluster":    {handle: describeCluster, access: web.Session, needs: onCluster(permission.Describe)},
	"GET quorum":     {handle: describeQuorum, access: web.Session, needs: onCluster(permission.Describe)},
	"GET findings":   {handle: listFindings, access: web.Session, isLong: true, needs: onCluster(permission.Describe)},
	"GET moves":      {handle: listMoves, access: web.Session, needs: onCluster(permission.Describe)},
	"GET users":      {handle: listUsers, access: web.Session, needs: onCluster(permission.Describe)},
	"GET rules":      {handle: listRules, access: web.Session, needs: onCluster(permission.Describe)},
	"GET quotas":     {handle: listQuotas, access: web.Session, needs: onCluster(permission.DescribeConfigs)},
	"GET subjects":   {handle: listSubjects, access: web.Session},
	"GET subject":    {handle: limited(describeSubject), access: web.Session},
	"POST preview":   {handle: previewChange, access: web.Session},
	"POST apply":     {handle: applyChange, access: web.Session},
}

func reply(w http.ResponseWriter, status int, response any) {
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(response) // An error means that the client has disconnected.
}

// reject writes the error response for a request that the HTTP server's web.Gate has rejected.
func reject(w http.ResponseWriter, _ *http.Request, status int, reason string) {
	reply(w, status, problem{Text: reason})
}

// csrfHeader is required in POST requests. Pages of other sites can't send it without a CORS
// preflight.
const csrfHeader = "X-Odradek-Console"

// api adapts a handler to http.Handler.
func (c *Console) api(h handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		response, err := c.dispatch(w, r, h)
		// Restart the write deadline, so that the handler's run time does not count against it.
		_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(writeMax))
		switch {
		case err != nil:
			p := explain(err)
			if p.status == http.StatusUnauthorized && h.access == web.Session {
				c.sessions.end(r)
			}
			reply(w, p.status, p)
		case response != nil:
			reply(w, http.StatusOK, response)
		}
	})
}

func (c *Console) dispatch(w http.ResponseWriter, r *http.Request, h handler) (any, error) {
	call, limit := &call{Request: r, console: c, out: w}, int64(loginBodyMax)
	if h.access == web.Session {
		call.session, limit = sessionOf(r.Context()), bodyMax
		call.use(call.reader)
		ctx, finish := call.startRequest(r.Context(), h.isLong)
		defer finish()
		r = r.WithContext(ctx)
		call.Request = r
	}
	if r.Method == http.MethodPost && r.Header.Get(csrfHeader) == "" {
		return nil, httpError(http.StatusForbidden, "The header "+csrfHeader+" is missing.")
	}
	if h.access == web.Session && (r.ContentLength < 0 || r.ContentLength > loginBodyMax) {
		release, ok := c.uploads.Acquire(r.Context(), call.slotUser(), 1)
		if !ok {
			return nil, r.Context().Err()
		}
		defer release()
	}
	// Read the body for every method, and before the read deadline is cleared below, so that the
	// deadline still limits slow uploads.
	var err error
	if call.body, err = io.ReadAll(http.MaxBytesReader(w, r.Body, limit)); err != nil {
		return nil, httpError(http.StatusRequestEntityTooLarge, "The request can't be read: "+err.Error())
	}
	// The server's read deadline would otherwise cancel requests that take longer to handle.
	_ = http.NewResponseController(w).SetReadDeadline(time.Time{})
	if !h.isLong {
		ctx, cancel := context.WithTimeout(r.Context(), requestTimeout)
		defer cancel()
		call.Request = r.WithContext(ctx)
	}
	if h.access == web.Session && r.Method == http.MethodGet && !h.isLong {
		release, ok := c.reads.Acquire(call.Context(), call.User, 1)
		if !ok {
			return nil, errBusy
		}
		defer release()
	}
	var response any
	err = passing.Retry(call.Context(), retryTimeout, func() (err error) {
		response, err = h.handle(call)
		return err
	})
	if err != nil && explain(err).status == http.StatusForbidden {
		err = cmp.Or(call.lacking(h.needs), err)
	}
	interrupted := errors.Is(err, context.Canceled) || errors.Is(err, kgo.ErrClientClosed)
	// If the request was canceled because its session ended, and not because the browser
	// disconnected, report that the user is logged out.
	if interrupted && call.session != nil && call.session.ctx.Err() != nil {
		err = errNoSession
	}
	return response, err
}

// text returns a query parameter.
func (c *call) text(name string) string { return c.URL.Query().Get(name) }

// number returns a query parameter that the page sets for paging, or 0 if it is missing or invalid.
func (c *call) number(name string) int64 {
	n, _ := strconv.ParseInt(c.text(name), 10, 64)
	return n
}

// list is one page of a longer list.
type list[T any] struct {
	Total int `json:"total"`
	Rows  []T `json:"rows"`
	// Missing explains which rows or values could not be read. It is empty if the list is complete.
	Missing string `json:"missing,omitempty"`
}

// missing returns a value for list.Missing, which is empty if err is nil.
func missing(what string, err error) string {
	if err == nil {
		return ""
	}
	return what + " " + explain(err).Text
}

// pageRowsMax is the maximum number of rows in a response.
const pageRowsMax = 500

// paginate sorts rows according to the query parameters sort and down, and returns the page that
// from and count select. An unknown sort key leaves the order unchanged.
func paginate[T any](c *call, rows []T, orders map[string]func(a, b T) int) list[T] {
	if order := orders[c.text("sort")]; order != nil {
		slices.SortStableFunc(rows, order)
	}
	if c.text("down") != "" {
		slices.Reverse(rows)
	}
	from := int(min(max(c.number("from"), 0), int64(len(rows))))
	count := int(c.number("count"))
	if count <= 0 || count > pageRowsMax {
		count = pageRowsMax
	}
	return list[T]{Total: len(rows), Rows: append([]T{}, rows[from:min(from+count, len(rows))]...)}
}
