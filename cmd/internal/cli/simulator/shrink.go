package simulator

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"odradek/broker/base/quote"
	"odradek/chaos"
	"odradek/chaos/result"
	"odradek/cmd/internal/cli/cmdutil"
	"odradek/linearizability/verdict"
	"odradek/sim"
	"odradek/sim/shrink"
)

// shrinkPlan minimizes a plan and writes the result to a file. It returns nil without --shrink, or if
// the simulation neither failed nor lost records.
func (o *simOptions) shrinkPlan(command *cobra.Command, options sim.Options, failing *result.Result) (*shrink.Outcome, error) {
	goal, ok := shrink.GoalOf(failing)
	if !o.shrink || !ok {
		return nil, nil
	}
	progress, done := shrinkProgress(command.ErrOrStderr(), goal, cmp.Or(o.shrinkRuns, shrink.RunsMax))
	search := &shrink.Search{
		Failing: failing, Jobs: o.jobs, RunsMax: o.shrinkRuns,
		Run: func(plan chaos.Plan) (*result.Result, error) {
			return runInterruptibly(command.Context(), sim.Options{
				Plan: plan, Program: options.Program, Older: options.Older, Services: options.Services, External: options.External, Coverage: options.Coverage,
			})
		},
		Done: done,
	}
	shrunk, err := search.Shrink()
	progress.Clear()
	if err != nil {
		return nil, err
	}
	o.shrunkPlanFile = cmp.Or(o.writePlan, fmt.Sprintf("seed-%d.min.json", failing.Seed))
	file, err := os.Create(o.shrunkPlanFile)
	if err != nil {
		return nil, err
	}
	return shrunk, errors.Join(chaos.WritePlan(file, shrunk.Plan), file.Close())
}

// shrinkProgress announces a search, and returns its progress with the callback that advances it.
// A search prints nothing else for minutes, so a file or pipe gets a line every few simulations.
func shrinkProgress(out io.Writer, goal shrink.Goal, runsMax int) (*cmdutil.Progress, func(runs int, left chaos.Plan)) {
	const runsPerLine = 5
	fmt.Fprintf(out, "the run %s; shrinking its plan with up to %d simulations\n", goal.Symptom(), runsMax)
	p, done := cmdutil.NewProgress(out, runsMax), 0
	return p, func(runs int, left chaos.Plan) {
		p.Step()
		if done++; !p.Visible() && done%runsPerLine == 0 {
			fmt.Fprintf(out, "shrinking: %d simulations done, faults left: %d\n", runs, len(left.Schedule)+result.AppFaults(&left))
		}
	}
}

// notShrunkReason explains why --shrink did nothing.
func (o *simOptions) notShrunkReason(v verdict.Verdict) string {
	words := fmt.Sprintf("nothing to shrink: the verdict is %s, and only a plan that fails or loses records can be made smaller", v)
	if o.writePlan != "" {
		words += fmt.Sprintf("; %s was not written", o.writePlan)
	}
	return words
}

// planCommand returns the command line that replays a saved plan.
func (o *simOptions) planCommand(file string) string {
	return fmt.Sprintf("%s sim --plan %s%s%s", programPath(), quote.Shell(file), o.guestFlag(), o.app.sourceFlag())
}
