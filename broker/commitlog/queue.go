package commitlog

import (
	"slices"
	"sync"
	"time"
)

const (
	// restMax limits the pause after a job, which otherwise lasts as long as the job took.
	restMax = 20 * time.Millisecond
	// patience is the age of the oldest unfinished job for which the queue runs one more job at a time.
	patience = time.Second
	// widthMax limits the jobs that run at the same time.
	widthMax = 32
)

// queue runs jobs one at a time, and lets the disk rest after each. If that is too slow, as with many
// logs and slow fsyncs, or if a job hangs, it gradually runs more of them together. The zero value is an
// empty queue.
type queue struct {
	mu      sync.Mutex
	jobs    []job       // not started, oldest first
	calls   []job       // likewise; these have a caller that waits, and start before jobs
	running []time.Time // when each job was added that is running or resting
	waking  bool        // a call of wake is scheduled
}

type job struct {
	added time.Time
	run   func()
}

// add runs f in the background.
func (q *queue) add(f func()) { q.push(&q.jobs, f) }

// do runs f and waits for it. It is for callers that have one job at a time, and so need not wait
// behind a backlog. The caller must hold no lock that a job needs.
func (q *queue) do(f func()) {
	done := make(chan struct{})
	q.push(&q.calls, func() {
		defer close(done)
		f()
	})
	<-done
}

func (q *queue) push(line *[]job, f func()) {
	q.mu.Lock()
	defer q.mu.Unlock()
	*line = append(*line, job{time.Now(), f})
	q.dispatch()
}

// width returns how many jobs may run now. q.mu is held.
func (q *queue) width() int {
	now := time.Now()
	var age time.Duration
	for _, added := range q.running {
		age = max(age, now.Sub(added))
	}
	if len(q.jobs) > 0 {
		age = max(age, now.Sub(q.jobs[0].added))
	}
	return min(1+int(age/patience), widthMax)
}

// dispatch starts as many jobs as the width allows. q.mu is held.
func (q *queue) dispatch() {
	width := q.width()
	for _, line := range [...]*[]job{&q.calls, &q.jobs} {
		for len(*line) > 0 && len(q.running) < width {
			next := (*line)[0]
			(*line)[0], *line = job{}, (*line)[1:]
			q.running = append(q.running, next.added)
			go q.run(next)
		}
	}
	if len(q.calls)+len(q.jobs) > 0 && !q.waking {
		q.waking = true
		time.AfterFunc(patience, q.wake)
	}
}

// wake widens the queue even if no job ends.
func (q *queue) wake() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.waking = false
	q.dispatch()
}

func (q *queue) run(j job) {
	started := time.Now()
	j.run()
	time.AfterFunc(min(time.Since(started), restMax), func() {
		q.mu.Lock()
		defer q.mu.Unlock()
		i := slices.Index(q.running, j.added)
		q.running = slices.Delete(q.running, i, i+1)
		q.dispatch()
	})
}
