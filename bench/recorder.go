package bench

import (
	"sync"
	"time"
)

// recorder counts records and bytes, and collects latencies for the whole run and for the current
// second.
type recorder struct {
	mu             sync.Mutex
	total, current Histogram
	records, bytes int64
	last           time.Time

	leadInRecords, leadInBytes int64
}

func newRecorder() *recorder { return &recorder{total: newHistogram(), current: newHistogram()} }

// add counts records, with a total of n bytes, that completed at now.
func (r *recorder) add(records, n int64, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.records += records
	r.bytes += n
	r.last = now
}

// timed counts one record of n bytes, and its latency.
func (r *recorder) timed(n int64, took time.Duration, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.records++
	r.bytes += n
	r.last = now
	r.observe(took)
}

// observed adds a latency without counting a record.
func (r *recorder) observed(took time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.observe(took)
}

func (r *recorder) observe(took time.Duration) {
	r.total.observe(took)
	r.current.observe(took)
}

// counts returns the totals so far.
func (r *recorder) counts() (records, bytes int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.records, r.bytes
}

// restart excludes everything so far from the total latencies and from measured.
func (r *recorder) restart() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.leadInRecords, r.leadInBytes = r.records, r.bytes
	r.total.us.Reset()
}

// measured returns the totals since the lead-in.
func (r *recorder) measured() (records, bytes int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.records - r.leadInRecords, r.bytes - r.leadInBytes
}

// end returns when the latest record completed, or the zero time if none has.
func (r *recorder) end() time.Time {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.last
}

// Second holds the statistics of one second of a run.
type Second struct {
	At       float64     `json:"at"`   // the end of the interval, in seconds since the start
	Long     float64     `json:"long"` // its actual length in seconds, as timers can fire late
	Produced int64       `json:"produced"`
	Consumed int64       `json:"consumed"`
	Produce  Percentiles `json:"produce_ms"`
	EndToEnd Percentiles `json:"end_to_end_ms"`
}

// finishSecond ends the current one-second interval, and returns its record count and latencies.
// *records holds the total record count at the start of the interval, and is updated for the next
// one.
func (r *recorder) finishSecond(records *int64) (done int64, latencies Percentiles) {
	r.mu.Lock()
	defer r.mu.Unlock()
	done, *records = r.records-*records, r.records
	latencies = r.current.Percentiles()
	r.current.us.Reset()
	return done, latencies
}
