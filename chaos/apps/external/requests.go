package external

import (
	"bytes"
	"net/http"
	"slices"
	"time"

	"odradek/chaos"
	"odradek/chaos/apps/traffic"
)

// Requests are HTTP requests to a service, which are a source of pipelines.
type Requests struct {
	Name, Service, Method string
	// Templates generates the requests. Its Key is the template of the path, even if it lists
	// Records. The value of a record is the body.
	Templates chaos.Input
}

const (
	// requestsMax limits the requests of a source. All those of RequestTimeout may be in flight together.
	requestsMax = 10_000
	// RequestTimeout is how long the built-in client waits for a response.
	RequestTimeout = 10 * time.Second
)

// Position returns the share of the inputs that precedes request i.
func (r Requests) Position(i int) float64 { return float64(i) / float64(r.Templates.Len()) }

// LongestRequests returns the length of the longest series of requests.
func (c Config) LongestRequests() (length int) {
	for _, r := range c.Requests {
		length = max(length, r.Templates.Len())
	}
	return length
}

// New returns request i for an instance that listens at an address, and its call without times and
// outcome.
func (r Requests) New(i int, instance, address string) (*http.Request, traffic.Call, error) {
	path, _ := chaos.Input{Count: r.Templates.Len(), Key: r.Templates.Key}.Record(i)
	_, body := r.Templates.Record(i)
	request, err := http.NewRequest(r.Method, "http://"+address+string(path), bytes.NewReader(body))
	if err != nil {
		return nil, traffic.Call{}, err
	}
	request.Header.Set("Content-Type", "application/json")
	for name, value := range r.Templates.RecordHeaders(i) {
		request.Header.Set(name, value)
	}
	request.Host, request.Close = request.Header.Get("Host"), true
	return request, NewCall(instance, request, body), nil
}

// Record adds a call that has its outcome to the log, whose calls stay in the order of their requests.
func (r Requests) Record(o *traffic.Observer, call traffic.Call) {
	log := o.Log()
	i := slices.IndexFunc(log.Sources, func(s traffic.Source) bool { return s.Name == r.Name })
	if i < 0 {
		i, log.Sources = len(log.Sources), append(log.Sources, traffic.Source{Name: r.Name})
	}
	call.Effective = call.Status/100 == 2
	o.AddCall(&log.Sources[i].Calls, call)
	calls := log.Sources[i].Calls
	for j := len(calls) - 1; j > 0 && calls[j-1].Sent > calls[j].Sent; j-- {
		calls[j-1], calls[j] = calls[j], calls[j-1]
	}
}
