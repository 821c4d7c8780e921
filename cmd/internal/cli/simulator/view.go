package simulator

import (
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"odradek/chaos/result"
	"odradek/cmd/internal/cli/cmdutil"
	"odradek/linearizability/verdict"
	"odradek/sim"
	"odradek/sim/campaign"
	"odradek/sim/summary"
)

// viewFlag is the value of --view, or "" if it was not given.
type viewFlag string

const summaryView, linesView viewFlag = "summary", "lines"

var errAppSummary = errors.New("--view summary explains only the built-in clients: omit it for your own program")

// register adds the flag. The command must already have the flags with which it conflicts.
func (v *viewFlag) register(command *cobra.Command) {
	command.Flags().Var(v, "view", "form of the result: summary explains it on one screen, and lines lists every fault and check "+
		"(default: summary on a terminal, otherwise lines)")
	command.MarkFlagsMutuallyExclusive("view", "at")
	command.MarkFlagsMutuallyExclusive("view", "explore")
}

// Set implements pflag.Value.
func (v *viewFlag) Set(text string) error {
	if viewFlag(text) != summaryView && viewFlag(text) != linesView {
		return errors.New("must be summary or lines")
	}
	*v = viewFlag(text)
	return nil
}

func (v *viewFlag) String() string { return string(*v) }

// Type implements pflag.Value.
func (v *viewFlag) Type() string { return "string" }

// summarizes reports whether a result that is written to out gets the summary. The lines of a user's
// program already explain its findings.
func (o *simOptions) summarizes(out io.Writer) bool {
	if o.view != "" {
		return o.view == summaryView
	}
	file, ok := out.(*os.File)
	return ok && cmdutil.IsTerminal(file) && o.app.source == "" && !o.mergesApp
}

func (o *simOptions) printSummary(out io.Writer, result *result.Result, seen *sim.Recording) {
	out = cmdutil.Escaped(out)
	summary.Run(out, result, seen, o.planKind())
	o.follow.print(out, result.Traffic)
	command := o.runCommand(result)
	fmt.Fprintln(out)
	summary.Row(out, "Replay", command)
	summary.Row(out, "Report", command+" --report run.html")
	summary.Row(out, "Details", command+" --view lines")
	if result.Verdict == verdict.Fail && !o.why.enabled && result.Plan.Branch == nil {
		summary.Row(out, "Cause", command+" --why")
	}
}

func (o *simOptions) printCampaignSummary(out io.Writer, tally *campaign.Tally, generated bool) {
	summary.Campaign(out, tally, o.seedCommand)
	if generated {
		summary.RareStates(out, tally)
	}
}
