package proc

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"syscall"
	"time"

	"odradek/broker/base/pause"
	"odradek/chaos"
	"odradek/chaos/apps/external"
	"odradek/chaos/apps/supervision"
)

// dependencyStopMax is how long a dependency may take to exit. A database that is killed right away
// leaves its shared memory behind.
const dependencyStopMax = 5 * time.Second

// A dependency runs the commands of an [external.Dependency]. It is not an instance, so the checks
// expect no Kafka traffic from it.
type dependency struct {
	external.Dependency
	machine
	run   *appRun
	abort context.CancelCauseFunc
}

func (d *dependency) command(words []string) *exec.Cmd {
	if d.container != nil {
		return d.container.Exec(expandAll(d.values, words))
	}
	return Program{Command: words, Dir: d.Dir}.command(chaos.Service{Env: d.Env}, d.values)
}

// start starts the dependency, waits until it is ready, and sets it up. It calls abort, which must end
// ctx, if the dependency exits before ctx is done. The caller must call stop, even after an error.
func (d *dependency) start(ctx context.Context, abort context.CancelCauseFunc) (err error) {
	switch d.abort = abort; {
	case ctx.Err() != nil:
		return ctx.Err()
	case d.container != nil:
		err = d.launch(d.container.Command())
	case len(d.Command) > 0:
		err = d.launch(d.command(d.Command))
	}
	if err != nil {
		return fmt.Errorf("start dependency %s: %w", d.Name, err)
	}
	if d.container != nil { // Nothing can run in it before that.
		if err := awaitSuccess(ctx, d.container.CheckRunning); err != nil {
			return err
		}
	}
	err = context.Canceled // Prepare does not finish if ctx is done.
	d.run.external.Prepare(d.Dependency, preparation{d, ctx, time.Now()}, func(result error) { err = result })
	return err
}

// restart starts a dependency that was killed, without repeating its setup.
func (d *dependency) restart(ctx context.Context) error {
	d.Setup = nil
	return d.start(ctx, d.abort)
}

func (d *dependency) launch(command *exec.Cmd) error {
	process, logStart, err := d.run.startLogged(command, d.logName)
	if err != nil {
		return err
	}
	process.container = d.container
	d.process.Store(process)
	go func(spec external.Dependency, abort context.CancelCauseFunc) {
		if <-process.exited; d.process.Load() == process { // no fault has killed it
			abort(spec.ExitError(describeExit(command.ProcessState), lastOutput(d.logName, logStart)))
		}
	}(d.Dependency, d.abort)
	return nil
}

// A preparation implements [external.Machine] for a dependency that has been started.
type preparation struct {
	*dependency
	ctx   context.Context
	began time.Time
}

func (p preparation) Now() time.Duration         { return time.Since(p.began) }
func (p preparation) Output() supervision.Output { return lastOutput(p.logName, 0) }

func (p preparation) After(delay time.Duration, then func()) {
	if pause.For(p.ctx, delay); p.ctx.Err() == nil {
		then()
	}
}

func (p preparation) Run(command []string, limit time.Duration, done func(error)) {
	done(p.run.runToEnd(p.ctx, p.command(command), p.values.Dir+".setup.log", limit))
}

// awaitSuccess repeats a check until it succeeds. It returns the last error after
// external.DependencyWaitMax, or when ctx is done.
func awaitSuccess(ctx context.Context, check func() error) error {
	for limit := time.Now().Add(external.DependencyWaitMax); ; pause.For(ctx, external.ReadyPoll) {
		if err := check(); err == nil || ctx.Err() != nil || time.Now().After(limit) {
			return err
		}
	}
}

func (d *dependency) stop() {
	if process := d.process.Load(); process != nil {
		limit, cancel := context.WithTimeout(context.Background(), dependencyStopMax)
		defer cancel()
		process.signal(syscall.SIGTERM)
		process.waitUntil(limit.Done())
		process.kill()
	}
}

// stopDependencies stops the dependencies in the reverse order of their start.
func (a *appRun) stopDependencies() {
	for _, d := range slices.Backward(a.dependencies) {
		d.stop()
	}
}

// startLogged starts a command whose output is appended to a log, except for a standard output that is
// already set. It returns the offset at which that output starts.
func (a *appRun) startLogged(command *exec.Cmd, logName string) (_ *tree, logStart int64, err error) {
	log, err := os.OpenFile(logName, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
	if err != nil {
		return nil, 0, err
	}
	defer log.Close()
	if logStart, err = log.Seek(0, io.SeekEnd); err != nil {
		return nil, 0, err
	}
	if command.Stderr = log; command.Stdout == nil {
		command.Stdout = log
	}
	process, err := startTree(command, a.watchdog)
	return process, logStart, err
}

// runToEnd runs a command, and kills whatever is left of it after limit. An error is a predicate, such
// as "exited with code 1", followed by the command's last lines.
func (a *appRun) runToEnd(ctx context.Context, command *exec.Cmd, logName string, limit time.Duration) error {
	process, logStart, err := a.startLogged(command, logName)
	if err != nil {
		return fmt.Errorf("could not be started: %w", err)
	}
	defer process.kill()
	var how string
	select {
	case <-process.exited:
		if command.ProcessState.Success() {
			return nil
		}
		how = describeExit(command.ProcessState)
	case <-time.After(limit):
		how = fmt.Sprintf("did not finish within %v", limit)
	case <-ctx.Done():
		how = "was interrupted"
	}
	return errors.New(lastOutput(logName, logStart).Quote(how))
}
