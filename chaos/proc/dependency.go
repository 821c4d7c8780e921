package proc

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"slices"
	"syscall"
	"time"

	"odradek/chaos"
	"odradek/internal/apps/external"
	"odradek/internal/base/pause"
)

// dependencyStopMax is how long a dependency may take to exit. A database that is killed right away
// leaves its shared memory behind.
const dependencyStopMax = 5 * time.Second

// A dependency runs the commands of an [external.Dependency]. It is not an instance, so it has no
// kills, and the checks expect no Kafka traffic from it.
type dependency struct {
	external.Dependency
	run     *appRun
	address string // where it listens, if it uses {port}
	values  external.Placeholders
	logName string
	process *tree // nil without a command
}

func (d *dependency) command(words []string) *exec.Cmd {
	return Program{Command: words, Dir: d.Dir}.command(chaos.Service{Env: d.Env}, d.values)
}

// start starts the dependency, waits until it is ready, and sets it up. It calls abort, which must end
// ctx, if the dependency exits before ctx is done. The caller must call stop, even after an error.
func (d *dependency) start(ctx context.Context, abort context.CancelCauseFunc) error {
	if len(d.Command) > 0 {
		var err error
		if d.process, _, err = d.run.startLogged(d.command(d.Command), d.logName); err != nil {
			return fmt.Errorf("start dependency %s: %w", d.Name, err)
		}
		go func() {
			<-d.process.exited
			abort(d.ExitError(describeExit(d.process.command.ProcessState), lastOutput(d.logName, 0)))
		}()
	}
	if err := d.awaitReady(ctx); err != nil {
		return d.NotReadyError(err, lastOutput(d.logName, 0))
	}
	if len(d.Setup) > 0 {
		if err := d.run.runToEnd(ctx, d.command(d.Setup), d.values.Dir+".setup.log", external.DependencyWaitMax); err != nil {
			return d.SetupError(err)
		}
	}
	return nil
}

// awaitReady repeats the readiness check until it succeeds. Without one, a dependency that uses {port}
// is ready when it accepts connections.
func (d *dependency) awaitReady(ctx context.Context) error {
	return awaitSuccess(ctx, func() error {
		switch {
		case len(d.Ready) > 0:
			if err := d.run.runToEnd(ctx, d.command(d.Ready), d.values.Dir+".ready.log", external.DependencyWaitMax); err != nil {
				return fmt.Errorf("its check %w", err)
			}
		case d.ListensOnPort():
			return probe(d.address)
		}
		return nil
	})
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

// probe returns an error unless an address accepts connections.
func probe(address string) error {
	conn, err := net.DialTimeout("tcp", address, time.Second)
	if err != nil {
		return err
	}
	return conn.Close()
}

func (d *dependency) stop() {
	if d.process != nil {
		limit, cancel := context.WithTimeout(context.Background(), dependencyStopMax)
		defer cancel()
		d.process.signal(syscall.SIGTERM)
		d.process.waitUntil(limit.Done())
		d.process.kill()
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
