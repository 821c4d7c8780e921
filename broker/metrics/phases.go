package metrics

import (
	"math"
	"math/bits"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Phases is the time that one request spent in each phase. No duration is negative.
type Phases struct {
	// Queue is the wait for earlier requests of the same connection or user.
	Queue time.Duration
	// Local is the handler's own work, including disk I/O and locks.
	Local time.Duration
	// Remote is the wait for replicas, for a coordinator, or for records to fetch.
	Remote time.Duration
	// ResponseQueue is the wait for the connection's earlier responses, and ResponseSend the time to
	// write the response to the socket.
	ResponseQueue, ResponseSend time.Duration
	// Throttle is how long a quota delays the connection's next request. It is not part of the total.
	Throttle time.Duration
}

// phaseNames are the values of RequestPhase's phase label, in the order of phaseHistograms.observe.
var phaseNames = [...]string{"queue", "local", "remote", "response_queue", "response_send", "throttle", "total"}

// phaseBounds are the inclusive upper bounds of a phase's buckets. Most phases are far shorter than
// the first bound of a Histogram. The bucket for 0 keeps Prometheus from interpolating a duration
// for a phase that requests skip.
var phaseBounds = [...]time.Duration{
	0, 25 * time.Microsecond, 100 * time.Microsecond, 250 * time.Microsecond, 500 * time.Microsecond,
	time.Millisecond, 2500 * time.Microsecond, 5 * time.Millisecond, 10 * time.Millisecond, 25 * time.Millisecond,
	50 * time.Millisecond, 100 * time.Millisecond, 250 * time.Millisecond, 500 * time.Millisecond,
	time.Second, 2500 * time.Millisecond, 10 * time.Second, 30 * time.Second,
}

// phaseHistograms holds a histogram for each phase of one API.
type phaseHistograms struct {
	sums [len(phaseNames)]atomic.Int64 // in nanoseconds
	// skipped counts requests by the set of phases that took no time, as a bit mask. It stands in for
	// the first bucket of all histograms, so that those phases share one atomic operation.
	skipped [1 << len(phaseNames)]atomic.Uint64
	// buckets[phase][i] counts the durations above phaseBounds[i] and up to the next bound, if any.
	buckets [len(phaseNames)][len(phaseBounds)]atomic.Uint64
}

// hasPhases reports whether the phases of an API key are measured. Each such API costs about 150
// series, so these are only the APIs that producers and consumers wait for.
func hasPhases(key int16) bool {
	switch kmsg.Key(key) {
	case kmsg.Produce, kmsg.Fetch, kmsg.Key(FollowerFetch), kmsg.ShareFetch, kmsg.Metadata, kmsg.OffsetCommit:
		return true
	}
	return false
}

// Sent counts the phases of a request whose response has been written. It ignores the APIs
// that RequestPhase does not cover.
func (r *Requests) Sent(key int16, phases *Phases) {
	if r != nil && hasPhases(key) {
		r.of(key).phases.observe(phases)
	}
}

// observe is on the path of every produce and fetch request, so it is unrolled.
func (h *phaseHistograms) observe(p *Phases) {
	total := p.Queue + p.Local + p.Remote + p.ResponseQueue + p.ResponseSend
	skipped := h.add(0, p.Queue) | h.add(1, p.Local) | h.add(2, p.Remote) | h.add(3, p.ResponseQueue) |
		h.add(4, p.ResponseSend) | h.add(5, p.Throttle) | h.add(6, total)
	h.skipped[skipped].Add(1)
}

// add counts a positive duration. Otherwise it returns the phase's bit for h.skipped.
func (h *phaseHistograms) add(phase int, d time.Duration) (skipped uint8) {
	if d <= 0 {
		return 1 << phase
	}
	first := &firstBuckets[bits.Len64(uint64(d))]
	i := first.index
	if d > first.upTo {
		i++
	}
	h.buckets[phase][i].Add(1)
	h.sums[phase].Add(int64(d))
	return 0
}

// firstBuckets holds, by the bit length of a duration, the first bucket that it can fall into. Each
// bound is at least twice the previous one, so the only other candidate is the next bucket.
var firstBuckets = func() (table [65]struct {
	index int
	upTo  time.Duration
}) {
	for length := 1; length < 64; length++ {
		bound, _ := slices.BinarySearch(phaseBounds[:], 1<<(length-1))
		table[length].index, table[length].upTo = bound-1, math.MaxInt64
		if bound < len(phaseBounds) {
			table[length].upTo = phaseBounds[bound]
		}
	}
	return table
}()

func (h *phaseHistograms) measure(to *Measures, api string) {
	for phase, name := range phaseNames {
		d := &Durations{Sum: time.Duration(h.sums[phase].Load()).Seconds(), UpTo: make(map[float64]uint64, len(phaseBounds))}
		for mask := range h.skipped {
			if mask&(1<<phase) != 0 {
				d.Count += h.skipped[mask].Load()
			}
		}
		for i, bound := range phaseBounds {
			d.UpTo[bound.Seconds()] = d.Count
			d.Count += h.buckets[phase][i].Load()
		}
		to.series = append(to.series, Series{Metric: RequestPhase, Names: RequestPhase.Labels, Values: []string{api, name}, Durations: d})
	}
}
