package history

import (
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"odradek/broker/base/aging"
	"odradek/broker/base/pause"
	"odradek/broker/metadata"
	"odradek/broker/protocol/changes"
	"odradek/broker/protocol/problem"
)

const (
	// queuedBytesMax limits the changes that wait for the controller. Further ones are only logged.
	queuedBytesMax = 4 << 20
	// reportTimeout is how long a report may take until the delay counts as a problem.
	reportTimeout = 10 * time.Second
	// reportInterval limits the rate of the metadata batches that a node causes.
	reportInterval = 50 * time.Millisecond
)

// Recorder logs the changes that a node makes outside the metadata, and adds them to the history in
// the background. It never makes a request wait.
type Recorder struct {
	Node       int32
	Controller Controller
	Image      func() *metadata.Image
	Logger     *slog.Logger
	// Spawn runs a function in the background, with a context that ends when the node stops.
	Spawn func(func(context.Context))

	mu        sync.Mutex
	queue     []changes.Change
	bytes     int // of queue
	sending   bool
	failure   error // of the last attempt
	dropped   int
	droppedAt time.Time
}

// Record logs a change that has just taken effect, and queues it for the history.
func (r *Recorder) Record(c changes.Change) {
	c = c.Bounded()
	c.Log(r.Logger)
	if r.Image().Level() >= metadata.Level45 {
		r.Queue(c)
	}
}

// Queue is like Record for a bounded change that the caller has logged.
func (r *Recorder) Queue(c changes.Change) {
	c.TimeMs = time.Now().UnixMilli()
	size := len(changes.Encode(c))
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.bytes+size > queuedBytesMax {
		r.dropped, r.droppedAt = r.dropped+1, time.Now()
		return
	}
	r.queue, r.bytes = append(r.queue, c), r.bytes+size
	if !r.sending {
		r.sending = true
		r.Spawn(r.send)
	}
}

// send reports the queued changes until there are none.
func (r *Recorder) send(ctx context.Context) {
	for report := r.nextReport(); report != nil; {
		attempt, cancel := context.WithTimeout(ctx, reportTimeout)
		err := (&Request{Report: report}).Send(attempt, r.Controller)
		r.setFailure(err)
		if err != nil {
			<-attempt.Done() // an immediate rejection must not cause a tight loop
		}
		if cancel(); !pause.For(ctx, reportInterval) {
			return
		}
		if err == nil {
			report = r.nextReport()
		}
	}
}

func (r *Recorder) nextReport() *Report {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.sending = len(r.queue) > 0; !r.sending {
		return nil
	}
	report := &Report{Node: r.Node, ID: rand.Text(), Changes: r.queue}
	r.queue, r.bytes = nil, 0
	return report
}

func (r *Recorder) setFailure(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err != nil && r.failure == nil {
		r.Logger.Warn("adding changes to the history failed: only this log has them so far", "error", err)
	}
	r.failure = err
}

// Problems reports changes that are missing from the history.
func (r *Recorder) Problems() (found []problem.Problem) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.failure != nil {
		found = append(found, problem.Problem{Kind: problem.HistoryFailed, Detail: "changes wait for the active controller: " + r.failure.Error()})
	}
	if r.dropped > 0 && !aging.HistoryLossReported.ReachedBy(time.Since(r.droppedAt)) {
		found = append(found, problem.Problem{Kind: problem.HistoryFailed, Detail: fmt.Sprintf("%d changes were dropped, the last at %s", r.dropped, r.droppedAt.UTC().Format(time.RFC3339))})
	}
	return found
}
