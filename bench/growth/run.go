//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"odradek/internal/base/pause"
)

// run is the execution of one experiment (row) on one broker (side). Like testing.T, it handles a
// failure by recording the cause and exiting the calling goroutine, so that an experiment reads as
// a plain sequence of steps.
type run struct {
	*options
	ctx    context.Context
	cancel context.CancelCauseFunc
	dir    string
	result result
	// cluster is the row's current cluster, or nil. Only the row's own goroutine changes it.
	*cluster
}

// runRow measures a row on one side, and saves its result whether it succeeds or fails.
func (o *options) runRow(ctx context.Context, row row, side, work string, origin origin) error {
	started := time.Now()
	ctx, stop := context.WithTimeoutCause(ctx, o.timeout, fmt.Errorf("timed out after %v", o.timeout))
	defer stop()
	r := &run{options: o, dir: work + "/cluster", result: result{Row: row.name, Side: side, Origin: origin, Error: "interrupted"}}
	r.ctx, r.cancel = context.WithCancelCause(ctx)
	defer r.cancel(nil)

	var finished bool
	var wg sync.WaitGroup
	wg.Go(func() {
		defer r.discardCluster()
		row.measure(r)
		finished = true
	})
	wg.Wait()

	var err error
	r.result.Error = ""
	if !finished {
		err = context.Cause(r.ctx)
		r.result.Error = err.Error()
	}
	fmt.Printf("%s %s took %.0f s\n", row.name, side, time.Since(started).Seconds())
	return errors.Join(err, r.result.save(o.results))
}

// must fails the row if err is not nil, or if the row has already failed or timed out.
func (r *run) must(err error) {
	if err != nil {
		r.cancel(err)
	}
	if r.ctx.Err() != nil {
		runtime.Goexit()
	}
}

// report saves one measurement.
func (r *run) report(figure string, size int, value float64) {
	r.must(nil)
	fmt.Printf("%s %s: %s at %d: %s\n", r.result.Row, r.result.Side, figure, size, number(value))
	r.result.Points = append(r.result.Points, point{figure, size, value})
	r.must(r.result.save(r.results))
}

func (r *run) isKafka() bool { return r.result.Side == kafka }

// scaled applies -shrink to a size.
func (r *run) scaled(size int) int { return max(size/r.shrink, 1) }

// twoSizes returns a small size and one that is ten times larger.
func (r *run) twoSizes(small int) []int { return []int{r.scaled(small), 10 * r.scaled(small)} }

func (r *run) sleep(d time.Duration) {
	pause.For(r.ctx, d)
	r.must(nil)
}

// retry calls attempt until it succeeds. If the row times out first, the last error is reported.
// Every error is retried, because rows use it to wait for nodes that are starting.
func (r *run) retry(attempt func() error) {
	var last error
	for {
		err := attempt()
		if err == nil {
			return
		}
		if r.ctx.Err() != nil {
			if last != nil {
				fmt.Fprintf(os.Stderr, "%s %s: last error: %v\n", r.result.Row, r.result.Side, last)
			}
			runtime.Goexit()
		}
		last = err
		time.Sleep(20 * time.Millisecond)
	}
}

// parallel calls do for each i below count, on the given number of goroutines.
func (r *run) parallel(workers, count int, do func(worker, i int)) {
	var next atomic.Int64
	var wg sync.WaitGroup
	for worker := range workers {
		wg.Go(func() {
			for i := int(next.Add(1)) - 1; i < count; i = int(next.Add(1)) - 1 {
				do(worker, i)
			}
		})
	}
	wg.Wait()
	r.must(nil)
}

// repeat calls operation for the given time, at least once, and returns the number of calls.
func (r *run) repeat(d time.Duration, operation func()) (count int) {
	for deadline := time.Now().Add(d / time.Duration(r.shrink)); count == 0 || time.Now().Before(deadline); count++ {
		operation()
	}
	return count
}

// warmUp repeats an operation without measuring it, so that Kafka's JIT compiler has run. A
// process that was already warmed up at a smaller size gets a fifth of the time.
func (r *run) warmUp(operation func()) {
	d := r.warmup
	if r.warm {
		d /= 5
	}
	r.repeat(d, operation)
	r.warm = true
}

// cpuMs returns the CPU time that the brokers use during work, in milliseconds.
func (r *run) cpuMs(work func()) float64 {
	before := r.cpu()
	work()
	return (r.cpu() - before).Seconds() * 1000
}

// cpuMsPerCall returns the brokers' CPU time per call of a repeated operation, over two seconds.
func (r *run) cpuMsPerCall(operation func()) float64 {
	var count int
	used := r.cpuMs(func() { count = r.repeat(2*time.Second, operation) })
	return used / float64(count)
}

// idleCPU returns what all brokers use while no client is active, in percent of one core.
func (r *run) idleCPU() float64 {
	window := 5 * time.Second / time.Duration(r.shrink)
	return r.cpuMs(func() { r.sleep(window) }) / 10 / window.Seconds()
}

// settle waits for at most 15 s until the brokers have finished their background work. They count
// as finished when they use less than 15 % of a core each, on average.
func (r *run) settle() {
	const intervalMs = 250
	for range 60 {
		if r.cpuMs(func() { r.sleep(intervalMs * time.Millisecond) }) < 0.15*intervalMs*float64(len(r.pids)) {
			return
		}
	}
}
