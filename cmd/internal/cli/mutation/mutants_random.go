package mutation

import (
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"odradek/chaos"
	"odradek/cmd/internal/cli/cmdutil"
	"odradek/sim/mutants"
)

// randomOptions are the flags of `odradek mutants --random`.
type randomOptions struct {
	size    int
	seed    uint64
	classes string
	serve   string // the guest, in a child process
}

const (
	randomSeedsDefault = "1..30"
	// randomSeedsMax limits the seeds, each of which first runs without a mutant.
	randomSeedsMax = 10_000
	serveFlag      = "serve-simulations"
)

func (o *randomOptions) addFlags(command *cobra.Command) {
	flags := command.Flags()
	flags.IntVar(&o.size, "random", 0, "generate this many random mutants instead of the known ones, and report the share that unit tests and simulations detect")
	flags.Uint64Var(&o.seed, "seed", 1, "choose the random mutants with this seed")
	flags.StringVar(&o.classes, "classes", "", "read the classes of random mutants from this file, with lines ID equivalent|harmless|real REASON, and also report the shares of real bugs")
	flags.StringVar(&o.serve, serveFlag, "", "run the simulations of a parent process with this guest")
	flags.Lookup(serveFlag).Hidden = true
	for _, other := range []string{"only", "list", "keep", "explore", "gain", "baseline-guest"} {
		command.MarkFlagsMutuallyExclusive("random", other)
	}
}

// sample validates the flags, and returns the sample that they specify.
func (o *mutantsOptions) sample(command *cobra.Command) (*mutants.Sample, error) {
	if o.random.size < 1 || o.random.size > mutants.SampleSizeMax {
		return nil, fmt.Errorf("--random must be between 1 and %d, got %d", mutants.SampleSizeMax, o.random.size)
	}
	if o.length < chaos.RunMin {
		return nil, fmt.Errorf("--for must be at least %v, got %v", chaos.RunMin, o.length)
	}
	if !command.Flags().Changed("seeds") {
		o.seeds = randomSeedsDefault
	}
	worker, err := workerCommand(command)
	if err != nil {
		return nil, err
	}
	s := &mutants.Sample{
		Size: o.random.size, Seed: o.random.seed, For: o.length, Jobs: o.jobs,
		Worker: worker, Log: command.ErrOrStderr(),
	}
	if s.First, s.Last, err = cmdutil.ParseSeedRange(o.seeds); err != nil {
		return nil, err
	}
	if s.Last-s.First >= randomSeedsMax {
		return nil, fmt.Errorf("--seeds may have at most %d seeds with --random, got %s", randomSeedsMax, o.seeds)
	}
	if o.random.classes != "" {
		content, err := os.ReadFile(o.random.classes)
		if err == nil {
			s.Classes, err = mutants.ParseClasses(content)
		}
		if err != nil {
			return nil, fmt.Errorf("--classes %s: %w", o.random.classes, err)
		}
	}
	s.Root, err = o.sourceRoot(command.Context())
	return s, err
}

// runRandom measures a sample of random mutants. After an error or an interrupt, it still prints the
// shares of those that were measured.
func (o *mutantsOptions) runRandom(command *cobra.Command) error {
	sample, err := o.sample(command)
	if err != nil {
		return err
	}
	page, ledger, err := o.openOutputs(command.Context(), sample.Root)
	if err != nil {
		return err
	}
	if ledger != nil {
		defer ledger.Close()
	}
	out, progress := command.OutOrStdout(), cmdutil.NewProgress(command.ErrOrStderr(), sample.Size)
	sample.Ledger = ledger
	sample.Done = func(outcome mutants.Outcome, report *mutants.Report) error {
		progress.Clear()
		fmt.Fprintln(out, outcome)
		if outcome.Detail != "" {
			fmt.Fprintln(out, "      "+outcome.Detail)
		}
		progress.Step()
		return o.write(page.SampleMarkdown(report))
	}
	report, err := sample.Measure(command.Context())
	progress.Clear()
	if len(report.Outcomes) > 0 {
		fmt.Fprintf(out, "\n%s\n%s\n", report.Table(), report.Line())
	}
	return err
}
