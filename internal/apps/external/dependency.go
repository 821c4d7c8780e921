package external

import (
	"errors"
	"fmt"
	"time"

	"odradek/internal/apps/supervision"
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

// NotReadyError describes the last failure of the readiness check, with the output of the dependency's
// command.
func (d Dependency) NotReadyError(err error, output supervision.Output) error {
	if len(d.Command) > 0 && len(output.Lines) > 0 {
		err = fmt.Errorf("%w\n%s", err, output.Quote("the dependency's last output:"))
	}
	return fmt.Errorf("dependency %s was not ready after %v: %w", d.Name, DependencyWaitMax, err)
}

// SetupError describes the failure of the setup, which is a predicate.
func (d Dependency) SetupError(err error) error {
	return fmt.Errorf("the setup of dependency %s %w", d.Name, err)
}
