package proc

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"odradek/chaos"
	"odradek/internal/apps/traffic"
)

// An instance supervises one copy of a service: it starts the command, plays the plan's kills on it,
// and restarts it after an error. The rules are those of a simulation.
type instance struct {
	chaos.Instance
	run     *appRun
	address string // where it listens, if it uses {port}
	logName string
	command func() *exec.Cmd

	process  atomic.Pointer[tree] // nil while it is down
	failures atomic.Int32         // exits with an error
	finished atomic.Bool          // it is not restarted any more

	// Only supervise uses these fields.
	logStart     int64 // where the output of the latest process starts
	lateFailures int   // exits with an error after the heal phase
}

// supervise runs the instance until finish is done, and then stops it gracefully. finish must be
// derived from ctx, whose end kills the instance immediately. No process is left when it returns.
func (in *instance) supervise(ctx, finish context.Context) error {
	defer in.finished.Store(true)
	defer in.reap("killed")
	kills := slices.DeleteFunc(slices.Clone(in.run.plan.App.Kills), func(k chaos.Kill) bool { return k.Target() != in.Name })
	slices.SortStableFunc(kills, func(a, b chaos.Kill) int { return cmp.Compare(a.At, b.At) })
	for _, k := range kills {
		due, cancel := in.run.tap.at(finish, k.At)
		err := in.keepRunning(due)
		cancel()
		if err != nil || in.finished.Load() {
			return err
		}
		if finish.Err() != nil {
			break
		}
		in.play(finish, k)
	}
	if err := in.keepRunning(finish); err != nil {
		return err
	}
	limit, cancel := context.WithTimeout(ctx, chaos.AppStopTime)
	defer cancel()
	if !in.terminate(limit) && ctx.Err() == nil {
		in.run.violate("app-stop-hangs", fmt.Sprintf("%s was still running %v after SIGTERM, although the cluster was healthy", in.Name, chaos.AppStopTime))
	}
	return nil
}

// keepRunning starts the command, and restarts it after each error, until ctx is done or the
// instance has finished.
func (in *instance) keepRunning(ctx context.Context) error {
	for ctx.Err() == nil && !in.finished.Load() {
		if err := in.start(); err != nil {
			return fmt.Errorf("start %s: %w", in.Name, err)
		}
		select {
		case <-ctx.Done():
		case <-in.process.Load().exited:
			if in.onExit() {
				sleep(ctx, chaos.AppRestartDelay)
			} else {
				in.finished.Store(true)
			}
		}
	}
	return nil
}

// play stops the instance as the kill prescribes, and returns when its restart is due.
func (in *instance) play(ctx context.Context, k chaos.Kill) {
	restart, cancel := in.run.tap.at(ctx, k.End())
	defer cancel()
	in.run.notify("fault " + k.String())
	if k.Graceful {
		in.terminate(restart)
	}
	in.reap("killed")
	<-restart.Done()
}

// start starts the command, unless it is running.
func (in *instance) start() error {
	if in.process.Load() != nil {
		return nil
	}
	log, err := os.OpenFile(in.logName, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
	if err != nil {
		return err
	}
	defer log.Close()
	fmt.Fprintf(log, "--- %s starts at %v\n", in.Name, in.run.tap.now().Round(time.Millisecond))
	if in.logStart, err = log.Seek(0, io.SeekEnd); err != nil {
		return err
	}
	command := in.command()
	command.Stdout, command.Stderr = log, log
	// The process may connect before startTree returns, and must be known by then.
	in.run.registry.Lock()
	defer in.run.registry.Unlock()
	process, err := startTree(command, in.run.watchdog)
	if err != nil {
		return err
	}
	in.process.Store(process)
	in.run.tap.with(func(o *traffic.Observer, now time.Duration) {
		o.Started(now, in.Service.Name, in.Name)
		in.run.tap.activity.Starts++
	})
	return nil
}

// panicCode is the exit code of Go's runtime.
const panicCode = 2

// terminate sends SIGTERM, and reports whether all processes have exited before ctx is done. A panic
// during the shutdown is a violation.
func (in *instance) terminate(ctx context.Context) bool {
	process := in.process.Load()
	if process == nil {
		return true
	}
	process.signal(syscall.SIGTERM)
	if !process.waitUntil(ctx.Done()) {
		return false
	}
	state := process.command.ProcessState
	how := describeExit(state)
	in.reap(how)
	if lines, panicked := lastOutput(in.logName, in.logStart); panicked && state.ExitCode() == panicCode {
		in.run.violate("app-died", quote(in.Name+" "+how, lines))
	}
	return true
}

// reap kills whatever is left of the instance's processes, and records how it has ended.
func (in *instance) reap(how string) {
	if process := in.process.Load(); process != nil {
		process.freeze()
		in.run.tap.with(func(o *traffic.Observer, now time.Duration) { o.Ended(now, in.Name, how) })
		process.kill()
		in.process.Store(nil)
	}
}

// onExit handles an exit that nothing has requested, and reports whether to restart the instance.
// Many services exit with an error when the cluster is unavailable, and rely on a supervisor. That
// is a violation only if it continues after the cluster has healed. A crash always is one.
func (in *instance) onExit() (restart bool) {
	state := in.process.Load().command.ProcessState
	how := describeExit(state)
	in.reap(how)
	if state.Success() {
		in.run.notifyAt(in.Name + " " + how + ", and is not restarted")
		return false
	}
	lines, panicked := lastOutput(in.logName, in.logStart)
	if in.run.tap.now() >= in.run.plan.Phases.HealEnd().D() {
		in.lateFailures++
	}
	switch {
	case !state.Exited() || panicked && state.ExitCode() == panicCode:
	case in.lateFailures >= chaos.AppLateErrorsMax:
		how += fmt.Sprintf(", %d times after the cluster had healed", in.lateFailures)
	default:
		in.run.tap.with(func(*traffic.Observer, time.Duration) { in.run.tap.activity.ErrorExits++ })
		in.run.notifyAt(quote(in.Name+" "+how+", and is restarted", lines))
		in.failures.Add(1)
		return true
	}
	in.run.violate("app-died", quote(in.Name+" "+how, lines))
	return false
}

func describeExit(state *os.ProcessState) string {
	if state.Exited() {
		return fmt.Sprintf("exited with code %d", state.ExitCode())
	}
	return fmt.Sprintf("ended by a signal (%s)", strings.TrimPrefix(state.String(), "signal: "))
}

func quote(text string, lines []string) string {
	return strings.Join(append([]string{text}, lines...), "\n    ")
}

// Limits of the output that is searched and quoted when an instance exits.
const (
	outputBytesMax = 64 << 10
	outputLinesMax = 10
	lineRunesMax   = 300
)

// lastOutput returns the lines of a log, from an offset on, that best explain an exit: the start of
// a Go panic, or else the last lines. Of a Java stack trace, it keeps only the innermost frames.
func lastOutput(name string, from int64) (lines []string, panicked bool) {
	file, err := os.Open(name)
	if err != nil {
		return []string{err.Error()}, false
	}
	defer file.Close()
	size, _ := file.Seek(0, io.SeekEnd) // after an error, there is nothing to quote
	text, _ := io.ReadAll(io.NewSectionReader(file, max(from, size-outputBytesMax), outputBytesMax))
	inTrace := false
	for line := range strings.Lines(string(text)) {
		line = strings.TrimRight(line, "\r\n")
		isFrame := strings.HasPrefix(line, "\tat ")
		if strings.HasPrefix(line, "panic: ") || strings.HasPrefix(line, "fatal error: ") {
			lines, panicked = nil, true
		}
		if line != "" && (!isFrame || !inTrace) {
			lines = append(lines, fmt.Sprintf("%.*s", lineRunesMax, line))
		}
		inTrace = isFrame
	}
	if panicked {
		return lines[:min(len(lines), outputLinesMax)], true
	}
	return lines[max(0, len(lines)-outputLinesMax):], false
}
