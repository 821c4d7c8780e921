package sim

import (
	"bytes"
	"log/slog"

	"odradek/sim/clock"
	"odradek/sim/coverage"
	"odradek/sim/guest"
	"odradek/sim/host"
	"odradek/sim/internal/parts"
)

// guestEnv holds the environment variables of every simulated process except apps.
var guestEnv = []string{"GOGC=200"}

// Add implements parts.Run.
func (r *run) Add(ip string, task guest.Task, handlers parts.Handlers) (*host.Node, error) {
	n, err := r.simulation.AddNode(host.NodeConfig{Name: task.Name, IP: ip, Args: task.Args(), Env: guestEnv})
	if err == nil {
		r.Handle(n, handlers)
	}
	return n, err
}

// Handle implements parts.Run.
func (r *run) Handle(n *host.Node, handlers parts.Handlers) { r.handlers[n] = handlers }

// StartWithBrokers implements parts.Run.
func (r *run) StartWithBrokers(n *host.Node) { r.servers = append(r.servers, n) }

// handlersOf returns the handlers of a machine. Faults add duplicates and copies of the brokers.
func (r *run) handlersOf(n *host.Node) parts.Handlers {
	handlers, known := r.handlers[n]
	switch {
	case known:
	case r.duplicates.Has(n):
		handlers.Exited = func(exit host.Exit) { r.target.DuplicateEnded(n, exit) }
		handlers.Stdout = func(at clock.Time, line []byte) {
			if guest.IsServing(line) {
				r.duplicates.Served(n, at)
			}
		}
	case r.copies.Has(n.Name()):
		handlers.Exited = func(exit host.Exit) { r.target.CopyEnded(n, exit) }
		handlers.Stdout = func(at clock.Time, line []byte) {
			if guest.IsChange(line) {
				r.view.Take(n.Name(), at, line)
			}
		}
	}
	return handlers
}

// started is called whenever a process starts.
func (r *run) started(n *host.Node) {
	r.options.Recording.started(n, r.simulation.Now())
	if started := r.handlersOf(n).Started; started != nil {
		started()
	}
	r.target.Started(n)
	r.answers.Started(n.Name())
	if r.versions != nil {
		r.versions.Started(n.Name())
	}
}

// exited is called whenever a process exits.
func (r *run) exited(n *host.Node, exit host.Exit) {
	r.Log("exit", r.simulation.Now(), n.Name()+" "+exit.String())
	r.options.Recording.ended(n, r.simulation.Now(), exit)
	for _, part := range r.parts {
		if part.Exited != nil {
			part.Exited(n, exit)
		}
	}
	if handlers := r.handlersOf(n); handlers.Exited != nil {
		handlers.Exited(exit)
	} else {
		r.clientEnded(n, exit, handlers)
	}
}

// stdout handles a line of a guest's standard output, which is usually an event of the history.
func (r *run) stdout(n *host.Node, at clock.Time, line []byte) {
	if stdout := r.handlersOf(n).Stdout; stdout != nil {
		stdout(at, line)
	} else {
		writeLine(&r.history, line)
	}
}

func writeLine(to *bytes.Buffer, line []byte) {
	to.Write(line)
	to.WriteByte('\n')
}

func (r *run) stderr(n *host.Node, at clock.Time, line []byte) {
	if r.covered != nil && bytes.HasPrefix(line, []byte(coverage.Warning)) {
		return
	}
	if stderr := r.handlersOf(n).Stderr; stderr != nil {
		stderr(at, line)
	} else {
		r.logAtLevel(n, at, line)
	}
}

// logAtLevel adds a guest's line to the log, unless it has a level below that of the options.
func (r *run) logAtLevel(n *host.Node, at clock.Time, line []byte) slog.Level {
	level, known := logLevelOf(line)
	if !known || level >= r.options.LogLevel {
		r.Log(n.Name(), at, string(line))
	}
	return level
}

// collectCoverage reads the coverage counters of a broker process before its memory is freed.
func (r *run) collectCoverage(n *host.Node, memory []byte) {
	if r.handlersOf(n).Covered {
		r.covered.Take(memory)
	}
}

// logLevelOf returns the level of a broker's log message, or INFO and false for any other line.
func logLevelOf(line []byte) (level slog.Level, known bool) {
	field, _, _ := bytes.Cut(line, []byte(" "))
	name, ok := bytes.CutPrefix(field, []byte("level="))
	known = ok && level.UnmarshalText(name) == nil
	return level, known
}
