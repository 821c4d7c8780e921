package simulator

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"
	"github.com/spf13/cobra"

	"odradek/broker/base/junit"
	"odradek/chaos/result"
	"odradek/cmd/internal/cli/cmdutil"
	"odradek/linearizability/verdict"
	"odradek/sim/campaign"
	"odradek/sim/incidents"
)

var (
	errInterrupted = errors.New("interrupted")
	// errUnfinished is in the output files while a command runs, so it remains if that is killed.
	errUnfinished = errors.New("the command did not finish")
)

// junitReport is the file of --junit. It has a case for each seed, and one for each problem of the
// command as a whole. Without the flag, it writes nothing.
type junitReport struct {
	file, suite string
	seeds       map[uint64]junit.Case // by seed, or by position in the checklist
	problems    []junit.Case
}

// register adds the flag to a command, and wraps its RunE. However the command
// exits, the report is never that of an earlier invocation, and passes only with exit code 0.
func (j *junitReport) register(command *cobra.Command) {
	command.Flags().StringVar(&j.file, "junit", "", "write a JUnit XML report to this file, with a test case for each seed or incident; an unknown or interrupted run is an error")
	run := command.RunE
	command.RunE = func(command *cobra.Command, args []string) error {
		if j.file == "" {
			return run(command, args)
		}
		if results := command.Flag("results"); results != nil && filepath.Clean(j.file) == filepath.Clean(results.Value.String()) {
			return fmt.Errorf("--junit and --results must be different files, got %s for both", j.file)
		}
		j.suite, j.seeds = suiteName(command, args), map[uint64]junit.Case{}
		if err := j.write(errUnfinished); err != nil {
			return err
		}
		err := run(command, args)
		cause := err
		if _, hasVerdict := errors.AsType[cmdutil.ExitError](err); hasVerdict {
			cause = nil // The cases explain it.
			if command.Context().Err() != nil {
				cause = errInterrupted
			}
		}
		return cmp.Or(j.write(cause), err)
	}
}

// suiteName names what a command tests, because CI systems merge cases that have the same names.
func suiteName(command *cobra.Command, args []string) string {
	words := []string{"odradek", command.Name()}
	for _, name := range []string{"config", "producer-config", "services", "app", "scenario", "plan", "incident"} {
		if value, err := command.Flags().GetString(name); err == nil && value != "" {
			words = append(words, value)
		}
	}
	return strings.Join(append(words, args...), " ")
}

// addRun adds the result of a run, or the error that left it without one. Unless the run passed, its
// case has the story, the command that repeats it, and its output.
func (j *junitReport) addRun(seed uint64, r *result.Result, err error, replay, output string) {
	if j.file == "" {
		return
	}
	var story strings.Builder
	var wall time.Duration
	if err != nil {
		fmt.Fprintln(&story, err)
	} else {
		r.Explain(&story)
		wall = r.Wall
	}
	fmt.Fprintf(&story, "replay with: %s\n", replay)
	record := campaign.RecordOf(seed, r, err)
	c := seedCase(record, story.String())
	c.Seconds = float64(wall.Milliseconds()) / 1000
	if record.Verdict != verdict.Pass {
		c.Output = output
	} else if record.Lost > 0 {
		var losses strings.Builder
		r.ExplainLosses(&losses, true)
		c.Output = fmt.Sprintf("%sreplay with: %s\n", &losses, replay)
	}
	j.seeds[seed] = c
}

// addIncident adds the outcome of an incident at its position in the checklist.
func (j *junitReport) addIncident(position uint64, o incidents.Outcome, wall time.Duration) {
	if j.file == "" {
		return
	}
	c := newCase(o.Name, o.Status.Verdict(), o.Reason, o.Explanation())
	switch o.Status {
	case incidents.NotApplicable, incidents.Skipped:
		c = junit.Case{Name: o.Name, Skipped: &junit.Skip{Message: o.Reason}}
	case incidents.Accepted:
		c = junit.Case{Name: o.Name, Skipped: &junit.Skip{Message: "accepted failure: " + o.Reason}, Output: o.Details}
	}
	for _, warning := range o.Warnings {
		c.Output += "warning: " + warning + "\n"
	}
	c.Seconds = float64(wall.Milliseconds()) / 1000
	j.seeds[position] = c
}

// addToJUnit adds a simulation to the report.
func (o *simOptions) addToJUnit(seed uint64, r *result.Result, err error) {
	o.junit.addRun(seed, r, err, o.runCommand(&result.Result{Seed: seed}), "")
}

// addStored adds the record of a seed that ran earlier or elsewhere, unless the seed has a case.
func (j *junitReport) addStored(record campaign.Record) {
	if _, known := j.seeds[record.Seed]; j.file != "" && !known {
		j.seeds[record.Seed] = seedCase(record, "this is a stored result; run the seed alone for its story")
	}
}

// addProblem adds a reason, other than the verdict of a seed, why a campaign does not pass.
func (j *junitReport) addProblem(name string, v verdict.Verdict, text string) {
	j.problems = append(j.problems, newCase(name, v, text, text))
}

// addDifferent adds a seed whose runs had different hashes.
func (j *junitReport) addDifferent(seed uint64, text string) {
	j.addProblem(fmt.Sprint("determinism of seed ", seed), verdict.Unknown, text)
}

// write replaces the file. cause, if not nil, is why the command has not completed.
func (j *junitReport) write(cause error) error {
	if j.file == "" {
		return nil
	}
	var cases []junit.Case
	for _, seed := range slices.Sorted(maps.Keys(j.seeds)) {
		cases = append(cases, j.seeds[seed])
	}
	cases = append(cases, j.problems...)
	if cause != nil {
		cases = append(cases, newCase("command", "", cause.Error(), cause.Error()))
	}
	if err := junit.WriteFile(j.file, j.suite, cases); err != nil {
		return fmt.Errorf("--junit: %w", err)
	}
	return nil
}

// seedCase converts the record of a seed to a case. Like an accepted failure, a pass with a permitted loss
// is skipped: it must not be shown as a success, and must not fail a build whose exit code is 0.
func seedCase(r campaign.Record, text string) junit.Case {
	if r.Verdict == verdict.Pass && r.Lost > 0 {
		message := "permitted loss of " + english.Plural(r.Lost, "acknowledged record", "")
		return junit.Case{Name: fmt.Sprint("seed ", r.Seed), Skipped: &junit.Skip{Message: message}, Output: text}
	}
	return newCase(fmt.Sprint("seed ", r.Seed), r.Verdict, strings.Join(slices.Concat(r.Kinds, r.Open), ", "), text)
}

// newCase converts a verdict to a case. An unknown or missing verdict is an error, because CI systems
// treat a skipped case as a success.
func newCase(name string, v verdict.Verdict, message, text string) junit.Case {
	problem := &junit.Problem{Message: message, Type: cmp.Or(string(v), "incomplete"), Text: text}
	switch v {
	case verdict.Pass:
		return junit.Case{Name: name}
	case verdict.Fail:
		return junit.Case{Name: name, Failure: problem}
	}
	return junit.Case{Name: name, Error: problem}
}
