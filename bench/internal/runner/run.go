//go:build linux

package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"odradek/bench/internal/results"
	"odradek/broker/base/pause"
)

// run is one try of a turn. Like testing.T, it handles a failure by recording the cause and exiting
// the calling goroutine, so that an experiment reads as a plain sequence of steps.
type run struct {
	*options
	row    row
	side   side
	ctx    context.Context
	cancel context.CancelCauseFunc
	result *results.Result
	// cluster is the current cluster, or nil. Only the row's own goroutine changes it.
	*cluster
	warmUps int    // the calls of warmUp so far
	watch   *watch // nil until the measurement starts
}

// as returns a run in the same turn for another side. It has no cluster yet.
func (r *run) as(side string) *run {
	return &run{options: r.options, row: r.row, side: r.sideNamed(side), ctx: r.ctx, cancel: r.cancel, result: r.result}
}

// must fails the turn if err is not nil, or if the turn has already failed or timed out.
func (r *run) must(err error) {
	if err != nil {
		r.cancel(err)
	}
	if r.ctx.Err() != nil {
		runtime.Goexit()
	}
}

func (r *run) failf(format string, values ...any) { r.must(fmt.Errorf(format, values...)) }

func (r *run) report(name, unit string, value float64) { r.reportAt(name, unit, 0, value) }

// reportAt reports a figure that the row measures at several sizes.
func (r *run) reportAt(name, unit string, size int, value float64) {
	r.add(results.Figure{Name: name, Unit: unit, Size: float64(size), Value: value})
}

func (r *run) add(f results.Figure) {
	r.must(nil)
	if f.Value-f.Value != 0 { // NaN or infinite
		r.failf("%s: nothing was measured", f.Name)
	}
	fmt.Printf("  %s: %s %s\n", strings.TrimSuffix(f.Name+" at "+results.Number(f.Size), " at 0"), results.Number(f.Value), f.Unit)
	r.result.Figures = append(r.result.Figures, f)
}

// note records a way in which the round did not measure what its row intends.
func (r *run) note(format string, values ...any) {
	fmt.Printf("  "+format+"\n", values...)
	r.result.Notes = append(r.result.Notes, fmt.Sprintf(format, values...))
}

func (r *run) sleep(d time.Duration) {
	pause.For(r.ctx, d)
	r.must(nil)
}

// retry calls attempt until it succeeds. If the turn times out first, the last error is printed.
// Every error is retried, because rows use it to wait for nodes that are starting.
func (r *run) retry(attempt func() error) {
	var last error
	for err := attempt(); err != nil; err = attempt() {
		if r.ctx.Err() != nil {
			fmt.Fprintln(os.Stderr, "  last error:", last)
			runtime.Goexit()
		}
		last = err
		time.Sleep(20 * time.Millisecond)
	}
}

// await polls until done returns true.
func (r *run) await(what string, done func() bool) {
	r.retry(func() error {
		if done() {
			return nil
		}
		pause.For(r.ctx, 80*time.Millisecond)
		return fmt.Errorf("still waiting for %s", what)
	})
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

// concurrently runs each step on its own goroutine.
func (r *run) concurrently(steps ...func()) {
	r.parallel(len(steps), len(steps), func(_, i int) { steps[i]() })
}

// every calls f periodically in the background, until stop is called.
func (r *run) every(interval time.Duration, f func(turn int32)) (stop func()) {
	ctx, cancel := context.WithCancel(r.ctx)
	var running sync.WaitGroup
	running.Go(func() {
		for turn := int32(0); ctx.Err() == nil; turn++ {
			f(turn)
			pause.For(ctx, interval)
		}
	})
	return func() { cancel(); running.Wait() }
}

// repeat calls operation for the given time, multiplied by SCALE, and at least once. It returns the
// number of calls.
func (r *run) repeat(d time.Duration, operation func()) (count int) {
	for deadline := time.Now().Add(seconds(d.Seconds() * r.scale)); count == 0 || time.Now().Before(deadline); count++ {
		operation()
	}
	return count
}

// timed returns the seconds that work takes.
func timed(work func()) float64 {
	started := time.Now()
	work()
	return time.Since(started).Seconds()
}

// command runs a program, and returns its output.
func (r *run) command(program string, args ...string) string {
	out, err := output(exec.CommandContext(r.ctx, program, args...))
	r.must(err)
	return out
}

// output runs a command. Its error includes the last line of the command's messages.
func output(cmd *exec.Cmd) (string, error) {
	var messages strings.Builder
	cmd.Stderr, cmd.WaitDelay = &messages, 5*time.Second
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w: %s", strings.Join(cmd.Args[:min(len(cmd.Args), 2)], " "), err, lastLine(messages.String()))
	}
	return strings.TrimSpace(string(out)), nil
}

func lastLine(text string) string {
	text = strings.TrimSpace(text)
	return text[strings.LastIndexByte(text, '\n')+1:]
}
