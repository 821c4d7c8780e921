package simulator

import (
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"odradek/cmd/internal/cli/cmdutil"
	"odradek/sim"
	"odradek/sim/simstate"
)

// atOptions are the flags that print the state of a simulation at one moment.
type atOptions struct {
	enabled bool // set by parse
	time    time.Duration
	stacks  []string // patterns of machine names
	format  cmdutil.Format
}

// noStacks is the value of --stacks that selects no machine.
const noStacks = "none"

// register adds the flags. The command must already have the flags with which they conflict.
func (a *atOptions) register(command *cobra.Command) {
	flags := command.Flags()
	flags.DurationVar(&a.time, "at", 0, "stop at this simulated time, such as 12.5s, and print the state: leaders, offsets, groups, open transactions, unsynced bytes, faults and goroutine stacks")
	flags.StringSliceVar(&a.stacks, "stacks", []string{"*"}, "machines whose goroutine stacks --at prints: names or patterns, such as node-2,'app-*', or "+noStacks)
	cmdutil.OutputFlag(flags, &a.format)
	flags.Lookup("output").Usage = "output format of a single simulation, --at and --list-scenarios: text or json"
	for _, other := range []string{"seeds", "explore", "merge", "shrink", "why", "report", "history", "coverage", "list-scenarios", "why", "follow"} {
		command.MarkFlagsMutuallyExclusive("at", other)
	}
}

func (a *atOptions) parse(flags *pflag.FlagSet) error {
	a.enabled = flags.Changed("at")
	switch {
	case !a.enabled && flags.Changed("stacks"):
		return errors.New("--stacks needs --at")
	case a.format == "json" && slices.ContainsFunc([]string{"seeds", "explore", "merge"}, flags.Changed):
		return errors.New("--output json needs a single simulation; a campaign writes JSON with --results")
	case a.time < 0:
		return fmt.Errorf("--at must not be negative, got %v", a.time)
	case slices.Equal(a.stacks, []string{noStacks}):
		a.stacks = nil
	}
	for _, pattern := range a.stacks {
		if _, err := path.Match(pattern, ""); err != nil {
			return fmt.Errorf("--stacks %q: %w", pattern, err)
		}
	}
	return nil
}

// matches reports whether a valid pattern of --stacks matches a machine's name.
func matches(pattern, machine string) bool {
	matched, _ := path.Match(pattern, machine)
	return matched
}

// printState runs the simulation up to the time of --at, and prints its state.
func (a *atOptions) printState(command *cobra.Command, options sim.Options) error {
	state, err := interruptibly(command.Context(), func() (*simstate.State, error) {
		return sim.StateAt(options, a.time, func(machine string) bool {
			return slices.ContainsFunc(a.stacks, func(pattern string) bool { return matches(pattern, machine) })
		})
	})
	if err != nil {
		return fmt.Errorf("--at: %w", err)
	}
	var names []string
	for _, m := range state.Machines {
		names = append(names, m.Name)
	}
	for _, pattern := range a.stacks {
		if !slices.ContainsFunc(names, func(name string) bool { return matches(pattern, name) }) {
			return fmt.Errorf("--stacks %q matches no machine; the run has %s", pattern, strings.Join(names, ", "))
		}
	}
	if a.format == "json" {
		encoder := json.NewEncoder(command.OutOrStdout())
		encoder.SetIndent("", "  ")
		return encoder.Encode(state)
	}
	return writeState(cmdutil.Escaped(command.OutOrStdout()), state)
}
