package bench

import (
	"sync"
	"time"
)

// watchInterval is how often progress is reported.
const watchInterval = 500 * time.Millisecond

// secondMin is the shortest interval that is added to Result.Series. It excludes the tiny partial
// interval at the end of a run.
const secondMin = 200 * time.Millisecond

// watch starts a goroutine that appends each second's statistics to result.Series and reports
// progress, until stop is called.
func (r *run) watch(result *Result) (stop func()) {
	done := make(chan struct{})
	var running sync.WaitGroup
	running.Go(func() {
		ticks, seconds := time.NewTicker(watchInterval), time.NewTicker(time.Second)
		defer ticks.Stop()
		defer seconds.Stop()
		s := series{run: r, result: result, began: r.started}
		s.last = s.began
		for {
			select {
			case <-done:
				s.finishSecond(time.Now())
				return
			case now := <-seconds.C:
				s.finishSecond(now)
			case now := <-ticks.C:
				written, _ := r.produced.counts()
				read, _ := r.consumed.counts()
				r.catchUp.sample(written*int64(r.readers()), read, now)
				if r.Progress != nil {
					r.Progress(r.progress(now, s.newest))
				}
			}
		}
	})
	return sync.OnceFunc(func() { close(done); running.Wait() })
}

// series divides a run into one-second intervals.
type series struct {
	run                *run
	result             *Result
	began, last        time.Time
	newest             Second
	produced, consumed int64
}

// finishSecond ends the current interval. It records the actual length, because timers fire late on
// a busy machine.
func (s *series) finishSecond(now time.Time) {
	if now.Sub(s.last) < secondMin {
		return
	}
	s.newest = Second{At: now.Sub(s.began).Seconds(), Long: now.Sub(s.last).Seconds()}
	s.newest.Produced, s.newest.Produce = s.run.produced.finishSecond(&s.produced)
	s.newest.Consumed, s.newest.EndToEnd = s.run.consumed.finishSecond(&s.consumed)
	s.result.Series = append(s.result.Series, s.newest)
	s.last = now
}

// progress returns the run's progress. newest is the latest complete second, if there is one.
func (r *run) progress(now time.Time, newest Second) Progress {
	p := Progress{Doing: "produce", Of: r.Records, Second: newest}
	began, inSecond := r.started, newest.Produced
	p.Done, _ = r.produced.counts()
	if consumed, _ := r.consumed.counts(); consumed > 0 && r.Read == readAfter {
		began, inSecond = r.produced.end(), newest.Consumed
		p.Doing, p.Of, p.Done = "consume", p.Done, consumed
		p.Second.Produce = Percentiles{} // these belong to the finished produce stage
	}
	p.Took = now.Sub(began)
	p.Records = ratio(float64(inSecond), newest.Long)
	// this stage has no complete second yet
	if newest.Long == 0 || r.started.Add(duration(newest.At-newest.Long)).Before(began) {
		p.Records = ratio(float64(p.Done), p.Took.Seconds())
	}
	switch {
	case r.Trouble != nil:
		p.Left = r.phases.remaining(now, r.Trouble.planned(), r.Trouble.After.D())
	case p.Of > 0 && p.Done > 0 && p.Records > 0:
		p.Left = duration(float64(p.Of-p.Done) / p.Records)
	case p.Doing == "produce" && r.Seconds > 0:
		p.Left = max(duration(r.LeadInSeconds+r.Seconds)-p.Took, 0)
	}
	return p
}
