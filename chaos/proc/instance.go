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

	"odradek/broker/base/pause"
	"odradek/chaos"
	"odradek/chaos/apps/supervision"
	"odradek/chaos/apps/traffic"
)

// An instance supervises one copy of a service: it starts the command, plays the plan's kills on it,
// and restarts it after an error.
type instance struct {
	chaos.Instance
	machine
	run     *appRun
	command func() *exec.Cmd

	aimedKills chan chaos.Kill // has capacity for all of the plan's

	failures atomic.Int32 // exits with an error

	// Only supervise changes these fields.
	logStart   int64 // where the output of the latest process starts
	supervisor supervision.Supervisor
}

// supervise runs the instance until finish is done, and then stops it gracefully. finish must be
// derived from ctx, whose end kills the instance immediately. No process is left when it returns.
func (in *instance) supervise(ctx, finish context.Context) error {
	defer in.reap("killed")
	kills := slices.DeleteFunc(slices.Clone(in.run.plan.App.Kills), func(k chaos.Kill) bool { return k.Target() != in.Name })
	slices.SortStableFunc(kills, func(a, b chaos.Kill) int { return cmp.Compare(a.At, b.At) })
	for _, k := range kills {
		due, cancel := in.run.tap.at(finish, k.At)
		err := in.keepRunning(due)
		cancel()
		if err != nil || in.supervisor.Finished() {
			return err
		}
		if finish.Err() != nil {
			break
		}
		in.run.notify("fault " + k.String())
		in.play(finish, k)
	}
	if err := in.playAimedKills(finish); err != nil {
		return err
	}
	supervision.Stop(func(limit time.Duration) []*supervision.Supervisor {
		limited, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		if in.terminate(limited) || ctx.Err() != nil {
			return nil
		}
		return []*supervision.Supervisor{&in.supervisor}
	}, in.run.violate)
	return nil
}

// keepRunning starts the command, and restarts it after each error, until ctx is done or the
// instance has finished.
func (in *instance) keepRunning(ctx context.Context) error {
	for ctx.Err() == nil && !in.supervisor.Finished() {
		if err := in.start(); err != nil {
			return fmt.Errorf("start %s: %w", in.Name, err)
		}
		select {
		case <-ctx.Done():
		case <-in.process.Load().exited:
			if in.onExit(false) == supervision.Restart {
				pause.For(ctx, chaos.AppRestartDelay)
			}
		}
	}
	return nil
}

// play stops the instance as the kill prescribes, and returns when its restart is due.
func (in *instance) play(ctx context.Context, k chaos.Kill) {
	restart, cancel := in.run.tap.at(ctx, k.End())
	defer cancel()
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
	process.container = in.container
	in.process.Store(process)
	in.run.tap.with(func(o *traffic.Observer, now time.Duration) {
		o.Started(now, in.Service.Name, in.Name)
		in.run.tap.activity.Starts++
	})
	return nil
}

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
	in.onExit(true)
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

// crashSignals end a process because of its own error.
var crashSignals = []syscall.Signal{syscall.SIGSEGV, syscall.SIGABRT, syscall.SIGBUS, syscall.SIGILL, syscall.SIGFPE}

// onExit handles the exit of the instance's process, which SIGTERM may have requested.
func (in *instance) onExit(requested bool) supervision.Action {
	state := in.process.Load().command.ProcessState
	signal := state.Sys().(syscall.WaitStatus).Signal()
	if in.container != nil { // The engine reports a signal as a shell does.
		signal = syscall.Signal(state.ExitCode() - 128)
	}
	exit := supervision.Exit{
		Description: describeExit(state), Code: state.ExitCode(), Crashed: slices.Contains(crashSignals, signal),
		Signaled: !state.Exited(), Requested: requested, Healed: in.run.tap.now() >= in.run.tap.phases().HealEnd().D(),
	}
	in.run.tap.with(func(_ *traffic.Observer, now time.Duration) { exit.Provoked = in.run.tap.director.ProvokesExit(now) })
	in.reap(exit.Description)
	output := lastOutput(in.logName, in.logStart)
	action, text := in.supervisor.Decide(exit, output)
	switch action {
	case supervision.Finish:
		in.run.tap.with(func(o *traffic.Observer, _ time.Duration) { o.Finished(in.Name, output.LastError()) })
		in.run.notifyAt(text)
	case supervision.Restart:
		in.run.notifyAt(text)
		if exit.Code != 0 {
			in.run.tap.with(func(*traffic.Observer, time.Duration) { in.run.tap.activity.ErrorExits++ })
			in.failures.Add(1)
		}
	case supervision.Fail:
		in.run.violate(supervision.Died, text)
	}
	return action
}

func describeExit(state *os.ProcessState) string {
	if state.Exited() {
		return fmt.Sprintf("exited with code %d", state.ExitCode())
	}
	return fmt.Sprintf("ended by a signal (%s)", strings.TrimPrefix(state.String(), "signal: "))
}

// outputBytesMax limits the output that is searched when a process exits.
const outputBytesMax = 64 << 10

// lastOutput returns the output in a log, from an offset on.
func lastOutput(name string, from int64) (output supervision.Output) {
	file, err := os.Open(name)
	if err != nil {
		output.Add(err.Error())
		return output
	}
	defer file.Close()
	size, _ := file.Seek(0, io.SeekEnd) // after an error, there is nothing to quote
	text, _ := io.ReadAll(io.NewSectionReader(file, max(from, size-outputBytesMax), outputBytesMax))
	for line := range strings.Lines(string(text)) {
		output.Add(strings.TrimRight(line, "\r\n"))
	}
	return output
}
