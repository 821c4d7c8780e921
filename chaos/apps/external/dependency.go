package external

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"odradek/chaos/apps/supervision"
)

const (
	// DependencyWaitMax is how long a dependency may take to become ready, and its setup to finish.
	DependencyWaitMax = time.Minute
	// ReadyPoll is the pause between two checks of a dependency that is not ready.
	ReadyPoll = 200 * time.Millisecond
)

// ExitError describes the exit of the dependency's command. how is a predicate, such as "exited with
// code 1".
func (d Dependency) ExitError(how string, output supervision.Output) error {
	return errors.New(output.Quote(fmt.Sprintf("dependency %s %s, but must run in the foreground until the end", d.Name, how)))
}

// A Machine is where a dependency has been started. A simulation calls the callbacks from later
// events. Real processes block, and call them before they return. Neither has to call them once the run
// has ended.
type Machine interface {
	Now() time.Duration
	After(delay time.Duration, then func())
	// Run runs a further command for at most limit. An error is a predicate, such as "exited with
	// code 1", followed by the command's last lines.
	Run(command []string, limit time.Duration, done func(error))
	// Listening reports whether {port} accepts connections.
	Listening() bool
	// Output returns the last lines of the dependency's own command.
	Output() supervision.Output
}

// Prepare repeats the readiness check until it succeeds, runs the setup, and then calls done.
func (c Config) Prepare(d Dependency, m Machine, done func(error)) {
	deadline := m.Now() + DependencyWaitMax
	var checked func(error)
	checked = func(err error) {
		switch {
		case err == nil:
			runStep(m, d.Setup, "the setup of dependency "+d.Name, done)
		case m.Now() < deadline:
			m.After(ReadyPoll, func() { c.checkReady(d, m, checked) })
		default:
			if output := m.Output(); slices.Contains(c.Listeners(), d.Name) && len(output.Lines) > 0 {
				err = fmt.Errorf("%w\n%s", err, output.Quote("the dependency's last output:"))
			}
			done(fmt.Errorf("dependency %s was not ready after %v: %w", d.Name, DependencyWaitMax, err))
		}
	}
	c.checkReady(d, m, checked)
}

func (c Config) checkReady(d Dependency, m Machine, done func(error)) {
	// While a database's image initializes, a temporary server without the port passes the usual checks.
	if (len(d.Ready) == 0 || c.FixedPort(d.Name) != 0) && c.ListensOnPort(d) && !m.Listening() {
		done(errors.New("it does not listen on {port}"))
		return
	}
	runStep(m, d.Ready, "its check", done)
}

// runStep runs a command, unless it is empty. subject names it in an error.
func runStep(m Machine, command []string, subject string, done func(error)) {
	if len(command) == 0 {
		done(nil)
		return
	}
	m.Run(command, DependencyWaitMax, func(err error) {
		if err != nil {
			err = fmt.Errorf("%s %w", subject, err)
		}
		done(err)
	})
}
