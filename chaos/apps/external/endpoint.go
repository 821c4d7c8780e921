package external

import (
	"bytes"
	"compress/gzip"
	"io"
	"maps"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"

	"odradek/chaos"
	"odradek/chaos/apps/findings"
	"odradek/chaos/apps/traffic"
)

// An Endpoint is a built-in HTTP server that stands in for a provider.
type Endpoint struct {
	// IdempotencyKey, unless it is empty, is the field by which the endpoint recognizes a repeated
	// request.
	IdempotencyKey chaos.Field
	Response       string // the body of a successful response
	// Status, unless it is 0, is sent instead of 200 when a write succeeds. The log has 200 for every success.
	Status int `json:",omitempty"`
	// Port, unless it is 0, is a port of 127.0.0.1 that also reaches the endpoint.
	Port int `json:",omitempty"`
}

// NewCall returns the call of a request, without its times and outcome.
func NewCall(instance string, request *http.Request, body []byte) traffic.Call {
	header := request.Header
	if strings.EqualFold(header.Get("Content-Encoding"), "gzip") {
		if plain, ok := gunzip(body); ok {
			body, header = plain, header.Clone()
			header.Del("Content-Encoding")
		}
	}
	key, _ := url.PathUnescape(path.Base(request.URL.EscapedPath())) // an escaped path is valid
	var headers []byte
	for _, name := range slices.Sorted(maps.Keys(header)) {
		for _, value := range header[name] {
			headers = kbin.AppendVarintString(kbin.AppendVarintString(headers, strings.ToLower(name)), value)
		}
	}
	return traffic.Call{
		Instance: instance, Method: request.Method, Path: request.URL.Path,
		Record: traffic.Record{Key: []byte(key), Value: body, Headers: headers, URL: request.URL.RequestURI()},
	}
}

// gunzip decompresses a body, unless it is invalid or exceeds CallBytesMax.
func gunzip(body []byte) (plain []byte, ok bool) {
	reader, err := gzip.NewReader(bytes.NewReader(body))
	if err != nil {
		return nil, false
	}
	plain, err = io.ReadAll(io.LimitReader(reader, CallBytesMax+1))
	return plain, err == nil && len(plain) <= CallBytesMax
}

// In the fault phase, two calls of every faultCycle fail. A fixed cycle instead of chance ensures that
// even a short run has these faults, and that an immediate retry usually succeeds.
const (
	faultCycle   = 10
	lostResponse = 0
	unavailable  = 5
)

// A Provider decides the outcome of the calls to one endpoint.
type Provider struct {
	key    chaos.Field
	phases chaos.Phases
	// The calls in the fault phase so far. Each kind has its own cycle, so that a program that alternates
	// between them gets both faults for both.
	writes, lookups int
	executed        map[[2]string]bool // by path and idempotency key
}

// NewProvider returns the state of an endpoint that has had no calls.
func NewProvider(e Endpoint, phases chaos.Phases) *Provider {
	return &Provider{key: foldHeader(e.IdempotencyKey), phases: phases, executed: map[[2]string]bool{}}
}

// CallBytesMax limits the body of a request to an endpoint.
const CallBytesMax = 16 << 20

// Serve handles a request that has arrived at a time, and adds it to the calls of a sink in the log.
// It returns the status of the response, or 0 if the response is lost.
func (p *Provider) Serve(o *traffic.Observer, sink int, now time.Duration, call traffic.Call) (status int) {
	if isReadOnly(call.Method) {
		status = p.nextStatus(&p.lookups, now)
		o.Log().Sinks[sink].CountLookup(status)
		return status
	}
	call.Sent, call.Answered = now, now
	p.Handle(&call)
	o.AddCall(&o.Log().Sinks[sink].Calls, call)
	return call.Status
}

// isReadOnly reports whether a method only reads. Such requests are no outputs.
func isReadOnly(method string) bool {
	return method == http.MethodGet || method == http.MethodHead || method == http.MethodOptions
}

// Respond writes the response for a result of Serve. It returns false if the connection must be closed
// without one.
func (e *Endpoint) Respond(w http.ResponseWriter, method string, status int) bool {
	switch status {
	case 0:
		return false
	case http.StatusOK:
		w.Header().Set("Content-Type", "application/json")
		if e.Status != 0 && !isReadOnly(method) {
			status = e.Status
		}
		if w.WriteHeader(status); status != http.StatusNoContent {
			_, _ = w.Write([]byte(e.Response)) // the call has taken effect either way
		}
	default:
		w.WriteHeader(status)
	}
	return true
}

// Handle sets the Status and Effective of a call that has arrived at c.Sent.
func (p *Provider) Handle(c *traffic.Call) {
	if c.Status = p.nextStatus(&p.writes, c.Sent); c.Status == http.StatusServiceUnavailable {
		return
	}
	c.Effective = true
	if p.key == "" {
		return
	}
	if key := [2]string{c.Path, findings.FieldText(p.key, c.Record)}; key[1] != "" {
		c.Effective, p.executed[key] = !p.executed[key], true
	}
}

// nextStatus advances a cycle of faults, and returns the status for a call, or 0 to lose its response.
func (p *Provider) nextStatus(calls *int, now time.Duration) int {
	if now < p.phases.Calm.D() || now >= p.phases.FaultsEnd().D() {
		return http.StatusOK
	}
	turn := *calls % faultCycle
	*calls++
	switch turn {
	case lostResponse:
		return 0
	case unavailable:
		return http.StatusServiceUnavailable
	}
	return http.StatusOK
}
