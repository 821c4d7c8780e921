package sim

import (
	"errors"
	"fmt"
	"io"
	"path"
	"time"

	"odradek/internal/harness/apps/external"
	"odradek/internal/harness/apps/supervision"
	"odradek/sim/clock"
	"odradek/sim/host"
)

// A commandMachine runs the commands of a dependency or a sink, one at a time. It has no faults.
type commandMachine struct {
	*host.Node
	values external.Placeholders
	output supervision.Output
	stdout io.Writer // if not nil, receives the standard output instead of output and the log
	onExit func(host.Exit)
}

// firstCommandMachine is the last byte of the first one's IP address, after those of the instances.
const firstCommandMachine = 64

// addCommandMachine adds a machine for the commands of owner.
func (r *run) addCommandMachine(name, owner string, env map[string]string) (*commandMachine, error) {
	m := &commandMachine{values: r.placeholders(owner)}
	var err error
	if m.Node, err = r.addAppMachine(name, firstCommandMachine+len(r.apps.commands), appEnv(m.values, env), owner); err == nil {
		r.apps.commands[m.Node] = m
	}
	return m, err
}

func (r *run) startCommand(m *commandMachine, words []string, onExit func(host.Exit)) {
	dir, args, _ := external.GoPackage(words)
	m.SetProgram(r.options.Services[dir])
	m.SetArgs(append([]string{path.Base(dir)}, expandAll(m.values, args)...))
	m.output, m.onExit = supervision.Output{}, onExit
	r.start(m.Node, nil)
}

// runCommand runs a command for at most limit, and then calls done. An error is a predicate, such as
// "exited with code 1", followed by the command's last lines.
func (r *run) runCommand(m *commandMachine, words []string, limit time.Duration, done func(error)) {
	timeout := r.simulation.After(limit, m.Crash)
	r.startCommand(m, words, func(exit host.Exit) {
		r.simulation.Cancel(timeout)
		switch {
		case exit.Reason == host.Crashed:
			done(errors.New(m.output.Quote(fmt.Sprintf("did not finish within %v", limit))))
		case exit.Own():
			done(errors.New(m.output.Quote(exit.String())))
		default:
			done(nil)
		}
	})
}

func (r *run) commandEnded(m *commandMachine, exit host.Exit) {
	if !errors.Is(exit.Err, host.ErrSpin) { // reported when the simulation returns the error
		m.onExit(exit)
	}
}

func (r *run) commandStdout(m *commandMachine, at clock.Time, line []byte) {
	if m.stdout != nil {
		fmt.Fprintf(m.stdout, "%s\n", line)
		return
	}
	r.log(m.Name(), at, string(line))
	m.output.Add(string(line))
}

// A dependency has a machine for its command, and another for its readiness check and its setup. It
// implements external.Machine.
type dependency struct {
	external.Dependency
	run            *run
	server, client *commandMachine
}

func (r *run) addDependency(spec external.Dependency) (err error) {
	d := &dependency{Dependency: spec, run: r}
	if d.server, err = r.addCommandMachine(spec.Name, spec.Name, spec.Env); err != nil {
		return err
	}
	if d.client = d.server; len(d.Command) > 0 && len(d.Ready)+len(d.Setup) > 0 {
		d.client, err = r.addCommandMachine(spec.Name+".setup", spec.Name, spec.Env)
	}
	r.apps.dependencies = append(r.apps.dependencies, d)
	return err
}

// startDependencies starts each dependency once the previous one is set up, and then launches the app.
// If one fails, the run has no result, because the program cannot be blamed for what follows.
func (r *run) startDependencies(remaining []*dependency) {
	if len(remaining) == 0 {
		r.readSinks(r.launchApp)
		return
	}
	d := remaining[0]
	if len(d.Command) > 0 {
		r.startCommand(d.server, d.Command, func(exit host.Exit) { r.fail(d.ExitError(exit.String(), d.server.output)) })
	}
	r.options.External.Prepare(d.Dependency, d, func(err error) {
		if err != nil {
			r.fail(err)
			return
		}
		r.startDependencies(remaining[1:])
	})
}

func (d *dependency) Now() time.Duration                     { return d.run.traffic.now() }
func (d *dependency) After(delay time.Duration, then func()) { d.run.simulation.After(delay, then) }
func (d *dependency) Listening() bool                        { return d.server.Host().Listening(appPort) }
func (d *dependency) Output() supervision.Output             { return d.server.output }

func (d *dependency) Run(command []string, limit time.Duration, done func(error)) {
	d.run.runCommand(d.client, command, limit, done)
}
