package simulator

import (
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/spf13/cobra"

	"odradek/chaos"
	"odradek/chaos/result"
	"odradek/cmd/internal/cli/cmdutil"
	"odradek/linearizability/verdict"
	"odradek/reports"
	"odradek/sim"
	"odradek/sim/why"
	"odradek/sim/why/explain"
)

// whyOptions are the flags that search for the cause of a failure, and that replay a branch.
type whyOptions struct {
	enabled     bool
	runs        int
	branchName  string
	branch      *chaos.Branch        // parsed from branchName
	explanation *explain.Explanation // set by explainFailure
}

func (w *whyOptions) register(command *cobra.Command) {
	flags := command.Flags()
	flags.BoolVar(&w.enabled, "why", false, "find the moment at which a failure became likely, by running branches of the simulation, and name the events there")
	flags.IntVar(&w.runs, "why-runs", why.RunsDefault, fmt.Sprintf("maximum number of branches for --why, %d at least", why.RunsMin))
	flags.StringVar(&w.branchName, "branch", "", "run one branch of --why, such as 12.5s/3: the same run up to that time, then other randomness and no new faults")
	command.MarkFlagsMutuallyExclusive("why", "branch")
	command.MarkFlagsMutuallyExclusive("why", "coverage")
	for _, other := range []string{"seeds", "explore", "merge"} {
		command.MarkFlagsMutuallyExclusive("why", other)
		command.MarkFlagsMutuallyExclusive("branch", other)
	}
}

// parse validates the flags.
func (w *whyOptions) parse(command *cobra.Command) error {
	if command.Flags().Changed("why-runs") && !w.enabled {
		return errors.New("--why-runs needs --why")
	}
	if err := why.CheckRuns(w.runs); err != nil {
		return fmt.Errorf("--why-runs %w", err)
	}
	if !command.Flags().Changed("branch") {
		return nil
	}
	branch, err := chaos.ParseBranch(w.branchName)
	if err != nil {
		return fmt.Errorf("--branch: %w", err)
	}
	w.branch = &branch
	return nil
}

// apply adds the branch of --branch to a plan.
func (w *whyOptions) apply(plan *chaos.Plan) error {
	if plan.Branch != nil && (w.enabled || w.branch != nil) {
		return fmt.Errorf(`the plan is already the branch %s, and a branch cannot branch again: remove "branch" from the file`, plan.Branch)
	}
	if w.branch != nil {
		plan.Branch = w.branch
	}
	return nil
}

// branchFlag returns the --branch flag for a replay command, or "".
func (w *whyOptions) branchFlag() string {
	if w.branch == nil {
		return ""
	}
	return " --branch " + w.branch.String()
}

// explainFailure runs the search of --why, if the simulation has failed. options are those of that
// simulation, and must include a recording.
func (o *simOptions) explainFailure(command *cobra.Command, options sim.Options, failing *result.Result) (err error) {
	if !o.why.enabled || failing.Verdict != verdict.Fail {
		return nil
	}
	options.Trace, options.Requests, options.History, options.Log = nil, nil, nil, nil
	progress := cmdutil.NewProgress(command.ErrOrStderr(), o.why.runs)
	defer progress.Clear()
	var mu sync.Mutex // guards progress
	o.why.explanation, err = explain.Explain(explain.Options{
		Failing: failing, Recording: options.Recording, Runs: o.why.runs, Jobs: o.jobs,
		Run: func(branch sim.Options) (*result.Result, error) {
			own := options
			own.Plan, own.StopOn, own.Recording = branch.Plan, branch.StopOn, branch.Recording
			result, err := runInterruptibly(command.Context(), own)
			mu.Lock()
			defer mu.Unlock()
			progress.Step()
			return result, err
		},
	})
	return err
}

// printWhy prints the result of --why, or why there is none. For a branch, it prints what it is.
func (o *simOptions) printWhy(out io.Writer, result *result.Result) {
	switch branch := result.Plan.Branch; {
	case o.why.explanation != nil:
		o.why.explanation.Print(cmdutil.Escaped(out), o.runCommand(result))
	case o.why.enabled:
		fmt.Fprintf(out, "nothing to explain: the verdict is %s, and --why needs a run that fails\n", result.Verdict)
	case branch != nil && branch.At.D() > result.Virtual:
		fmt.Fprintf(out, "branch %s: the run ended before that time, so it is the original run\n", branch)
	case branch != nil:
		fmt.Fprintf(out, "branch %s: from %s on, the run had other randomness and no new faults\n", branch, branch.At)
	}
}

// whyPage returns the result of --why for the report, or nil.
func (o *simOptions) whyPage(result *result.Result) *reports.Why {
	if o.why.explanation == nil {
		return nil
	}
	return o.why.explanation.Page(o.runCommand(result))
}
