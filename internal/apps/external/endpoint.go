package external

import (
	"maps"
	"net/http"
	"path"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kbin"

	"odradek/chaos"
	"odradek/internal/apps/findings"
	"odradek/internal/apps/traffic"
)

// An Endpoint is a built-in HTTP server that stands in for a provider.
type Endpoint struct {
	// IdempotencyKey, unless it is empty, is the field by which the endpoint recognizes a repeated
	// request.
	IdempotencyKey chaos.Field
	Response       string // the body of a successful response
}

// NewCall returns the call of a request, without its times and outcome.
func NewCall(instance string, request *http.Request, body []byte) traffic.Call {
	var headers []byte
	for _, name := range slices.Sorted(maps.Keys(request.Header)) {
		for _, value := range request.Header[name] {
			headers = kbin.AppendVarintString(kbin.AppendVarintString(headers, strings.ToLower(name)), value)
		}
	}
	return traffic.Call{
		Instance: instance, Method: request.Method, Path: request.URL.Path,
		Record: traffic.Record{Key: []byte(path.Base(request.URL.Path)), Value: body, Headers: headers},
	}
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
	key      chaos.Field
	phases   chaos.Phases
	exposed  int                // the calls in the fault phase so far
	executed map[[2]string]bool // by path and idempotency key
}

// NewProvider returns the state of an endpoint that has had no calls.
func NewProvider(e Endpoint, phases chaos.Phases) *Provider {
	return &Provider{key: foldHeader(e.IdempotencyKey), phases: phases, executed: map[[2]string]bool{}}
}

// Sink returns the endpoint's empty entry for a log.
func (p *Provider) Sink(name string) traffic.Sink {
	return traffic.Sink{Name: name, Endpoint: true, IdempotencyKey: p.key}
}

// Handle sets the Status and Effective of a call that has arrived at c.Sent.
func (p *Provider) Handle(c *traffic.Call) {
	c.Status = http.StatusOK
	if c.Sent >= p.phases.Calm.D() && c.Sent < p.phases.FaultsEnd().D() {
		turn := p.exposed % faultCycle
		p.exposed++
		switch turn {
		case lostResponse:
			c.Status = 0
		case unavailable:
			c.Status = http.StatusServiceUnavailable
			return
		}
	}
	c.Effective = true
	if p.key == "" {
		return
	}
	if key := [2]string{c.Path, findings.FieldText(p.key, c.Record)}; key[1] != "" {
		c.Effective, p.executed[key] = !p.executed[key], true
	}
}
