package metrics

import (
	"errors"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// keysMax exceeds the number of API keys, and codesMax the number of error codes, which start
	// at -1.
	keysMax, codesMax = 128, 192
	firstCode         = -1
	// FollowerFetch is a pseudo API key under which fetches from other nodes are counted
	// separately. They spend most of their time waiting for records.
	FollowerFetch int16 = keysMax - 1
)

// Requests measures requests by their API key. It is safe for concurrent use, takes no lock, and
// allocates only for the first request of a key. A nil Requests measures nothing.
type Requests struct {
	keys [keysMax]atomic.Pointer[request]
}

type request struct {
	took      Histogram
	throttled atomic.Uint64
	waited    atomic.Int64 // in nanoseconds
	errors    [codesMax]atomic.Uint64
	phases    *phaseHistograms // nil unless hasPhases
}

func (r *Requests) of(key int16) *request {
	if found := r.keys[key].Load(); found != nil {
		return found
	}
	created := new(request)
	if hasPhases(key) {
		created.phases = new(phaseHistograms)
	}
	r.keys[key].CompareAndSwap(nil, created)
	return r.keys[key].Load()
}

// Answered counts a completed request and its latency.
func (r *Requests) Answered(key int16, took time.Duration) {
	if r != nil && key >= 0 && key < keysMax {
		r.of(key).took.Observe(took)
	}
}

// Throttled counts a request whose client was throttled.
func (r *Requests) Throttled(key int16, wait time.Duration) {
	if r != nil && key >= 0 && key < keysMax {
		of := r.of(key)
		of.throttled.Add(1)
		of.waited.Add(int64(wait))
	}
}

// Failed counts an error code in a response. It ignores 0.
func (r *Requests) Failed(key, code int16) {
	if r != nil && code != 0 && key >= 0 && key < keysMax && code >= firstCode && code < codesMax+firstCode {
		r.of(key).errors[code-firstCode].Add(1)
	}
}

// Measure adds the current values of the counters to the measurements that are being collected.
func (r *Requests) Measure(to *Measures) {
	for key := range r.keys {
		measured := r.keys[key].Load()
		if measured == nil {
			continue
		}
		api := kmsg.NameForKey(int16(key))
		if int16(key) == FollowerFetch {
			api = "FetchFollower"
		}
		to.AddDurations(RequestDuration, &measured.took, api)
		if measured.phases != nil {
			measured.phases.measure(to, api)
		}
		to.Add(RequestsThrottled, float64(measured.throttled.Load()), api)
		to.Add(RequestThrottle, time.Duration(measured.waited.Load()).Seconds(), api)
		for i := range measured.errors {
			if n := measured.errors[i].Load(); n > 0 {
				to.Add(RequestErrors, float64(n), api, errorName(int16(i+firstCode)))
			}
		}
	}
}

// errorName returns Kafka's name for an error code, or the number if it is unknown.
func errorName(code int16) string {
	if known, ok := errors.AsType[*kerr.Error](kerr.ErrorForCode(code)); ok && known.Code == code {
		return known.Message
	}
	return strconv.Itoa(int(code))
}
