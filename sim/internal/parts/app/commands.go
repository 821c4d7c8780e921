package app

import (
	"errors"
	"fmt"
	"io"
	"path"
	"time"

	"odradek/chaos/apps/external"
	"odradek/chaos/apps/supervision"
	"odradek/sim/clock"
	"odradek/sim/host"
	"odradek/sim/internal/parts"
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
func (a *apps) addCommandMachine(name, owner string, env map[string]string) (*commandMachine, error) {
	m := &commandMachine{values: a.placeholders(owner)}
	var err error
	if m.Node, err = a.addAppMachine(name, firstCommandMachine+a.commands, appEnv(m.values, env), owner); err == nil {
		a.commands++
		a.Handle(m.Node, parts.Handlers{
			Stdout: func(at clock.Time, line []byte) { a.commandStdout(m, at, line) },
			Stderr: func(at clock.Time, line []byte) { a.commandOutput(m, at, line) },
			Exited: func(exit host.Exit) { a.commandEnded(m, exit) },
		})
	}
	return m, err
}

func (a *apps) startCommand(m *commandMachine, words []string, onExit func(host.Exit)) {
	dir, args, _ := external.GoPackage(words)
	m.SetProgram(a.options.Services[dir])
	m.SetArgs(append([]string{path.Base(dir)}, expandAll(m.values, args)...))
	m.output, m.onExit = supervision.Output{}, onExit
	a.Start(m.Node, nil)
}

// runCommand runs a command for at most limit, and then calls done. An error is a predicate, such as
// "exited with code 1", followed by the command's last lines.
func (a *apps) runCommand(m *commandMachine, words []string, limit time.Duration, done func(error)) {
	timeout := a.Simulation.After(limit, m.Crash)
	a.startCommand(m, words, func(exit host.Exit) {
		a.Simulation.Cancel(timeout)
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

func (a *apps) commandEnded(m *commandMachine, exit host.Exit) {
	if !errors.Is(exit.Err, host.ErrSpin) { // reported when the simulation returns the error
		m.onExit(exit)
	}
}

func (a *apps) commandStdout(m *commandMachine, at clock.Time, line []byte) {
	if m.stdout != nil {
		fmt.Fprintf(m.stdout, "%s\n", line)
		return
	}
	a.commandOutput(m, at, line)
}

func (a *apps) commandOutput(m *commandMachine, at clock.Time, line []byte) {
	a.Log(m.Name(), at, string(line))
	m.output.Add(string(line))
}

// A dependency has a machine for its command, and another for its readiness check and its setup. It
// implements external.Machine.
type dependency struct {
	external.Dependency
	apps           *apps
	server, client *commandMachine
}

func (a *apps) addDependency(spec external.Dependency) (err error) {
	d := &dependency{Dependency: spec, apps: a}
	if d.server, err = a.addCommandMachine(spec.Name, spec.Name, spec.Env); err != nil {
		return err
	}
	if d.client = d.server; len(d.Command) > 0 && len(d.Ready)+len(d.Setup) > 0 {
		d.client, err = a.addCommandMachine(spec.Name+".setup", spec.Name, spec.Env)
	}
	a.dependencies = append(a.dependencies, d)
	return err
}

// startDependencies starts each dependency once the previous one is set up, and then launches the app.
// If one fails, the run has no result, because the program cannot be blamed for what follows.
func (a *apps) startDependencies(remaining []*dependency) {
	if len(remaining) == 0 {
		a.readSinks(a.launchApp)
		return
	}
	d := remaining[0]
	if len(d.Command) > 0 {
		a.startCommand(d.server, d.Command, func(exit host.Exit) { a.Fail(d.ExitError(exit.String(), d.server.output)) })
	}
	a.options.External.Prepare(d.Dependency, d, func(err error) {
		if err != nil {
			a.Fail(err)
			return
		}
		a.startDependencies(remaining[1:])
	})
}

func (d *dependency) Now() time.Duration                     { return d.apps.tap.now() }
func (d *dependency) After(delay time.Duration, then func()) { d.apps.Simulation.After(delay, then) }
func (d *dependency) Listening() bool                        { return d.server.Host().Listening(appPort) }
func (d *dependency) Output() supervision.Output             { return d.server.output }

func (d *dependency) Run(command []string, limit time.Duration, done func(error)) {
	d.apps.runCommand(d.client, command, limit, done)
}
