// Package mutation implements `odradek mutants`. It is separate from package simulator so that
// odradek-sim need not compile Go's type checker.
package mutation

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"odradek/chaos"
	"odradek/cmd/internal/cli/cmdutil"
	"odradek/sim"
	"odradek/sim/mutants"
)

// mutantsOptions are the flags of `odradek mutants`.
type mutantsOptions struct {
	only       []string
	seeds      string
	length     time.Duration
	jobs       int
	root, keep string
	list       bool
	output     cmdutil.Format
	explore    bool
	gain       int
	soundGuest string
	publish    string
	results    string
	random     randomOptions
}

// Command returns `odradek mutants`.
func Command() *cobra.Command {
	var o mutantsOptions
	command := &cobra.Command{
		Use:   "mutants",
		Short: "Inject known bugs into the broker and count the simulations needed to find each",
		Long: "Injects each known bug into the broker's source, builds the simulated broker from it, and runs simulations until one reports a violation.\n" +
			"A bug that no simulation finds shows a gap in the simulator. Exit code: 0 if all were found, 1 if not.\n\n" +
			"With --random, the bugs are generated mechanically, and the result is the share that unit tests and simulations detect.\n" +
			"Some random mutants are not bugs, so the exit code is then 0 whenever the measurement is complete.",
		Example: "  odradek mutants --jobs 2\n" +
			"  odradek mutants --only vote-not-synced,directory-not-synced --seeds 1..200 --keep /tmp/guests\n" +
			"  odradek mutants --random 60 --seed 7 --results /tmp/7.jsonl --publish /tmp/7.md",
		Args: cobra.NoArgs,
		RunE: func(command *cobra.Command, _ []string) error { return o.run(command) },
	}
	flags := command.Flags()
	flags.StringSliceVar(&o.only, "only", nil, "mutants to run, NAME,… (default: all)")
	flags.StringVar(&o.seeds, "seeds", "1..50", "seeds to try, A..B, both included; with --random the default is "+randomSeedsDefault)
	flags.DurationVar(&o.length, "for", chaos.RunDefault, "simulated time of a run, 30s at least")
	flags.IntVar(&o.jobs, "jobs", runtime.NumCPU(), "number of mutants to run in parallel")
	flags.Lookup("jobs").DefValue = cmdutil.AllCores
	flags.StringVar(&o.root, "root", "", "root directory of the source (default: that of the working directory's module)")
	flags.StringVar(&o.keep, "keep", "", "build a guest for each mutant and keep it in this directory, for odradek sim --guest")
	flags.BoolVar(&o.explore, "explore", false, "run the same number of simulations, but guided by the results of earlier ones (as odradek sim --explore)")
	flags.IntVar(&o.gain, "gain", 0, "compare random with explored plans: search for each mutant both ways, from this many starting seeds, and count the simulations")
	command.MarkFlagsMutuallyExclusive("gain", "explore")
	flags.StringVar(&o.soundGuest, "baseline-guest", "", "guest without a mutant (default: the one that belongs to this program); a simulation that also fails with it does not count")
	flags.StringVar(&o.publish, "publish", "", "write the results as a page to this file, FILE.md, updated after each mutant")
	flags.StringVar(&o.results, "results", "", "keep results in this file and skip mutants that have one, so that an interrupted run continues; valid for one commit")
	command.MarkFlagsMutuallyExclusive("gain", "results")
	flags.BoolVar(&o.list, "list", false, "print the mutants and run nothing")
	cmdutil.OutputFlag(flags, &o.output)
	flags.Lookup("output").Usage = "output format of --list: text or json"
	o.random.addFlags(command)
	return command
}

func (o *mutantsOptions) run(command *cobra.Command) error {
	flags := command.Flags()
	switch {
	case o.random.serve != "":
		return mutants.ServeSimulations(command.Context(), o.random.serve, command.InOrStdin(), command.OutOrStdout())
	case o.output == "json" && !o.list:
		return errors.New("--output json needs --list")
	case flags.Changed("random"):
		return o.runRandom(command)
	case flags.Changed("seed") || flags.Changed("classes"):
		return errors.New("--seed and --classes need --random; the seeds of simulations are set with --seeds")
	}
	return o.runKnown(command)
}

func listMutants(out io.Writer, chosen []mutants.Mutant, format cmdutil.Format) error {
	if format == "json" {
		var rows []map[string]string
		for _, m := range chosen {
			rows = append(rows, map[string]string{"name": m.Name, "title": m.Title, "source": m.Source, "effect": m.Lost})
		}
		return json.NewEncoder(out).Encode(rows)
	}
	for _, m := range chosen {
		fmt.Fprintf(out, "%s: %s\n  source: %s\n  effect: %s\n", m.Name, m.Title, m.Source, m.Lost)
	}
	return nil
}

func (o *mutantsOptions) runKnown(command *cobra.Command) error {
	all, err := mutants.Known()
	if err != nil {
		return err
	}
	chosen, err := mutants.Select(all, o.only)
	if err != nil {
		return err
	}
	out := command.OutOrStdout()
	if o.list {
		return listMutants(out, chosen, o.output)
	}
	hunt := mutants.Hunt{Mutants: chosen, For: o.length, Jobs: o.jobs, Dir: o.keep, Apart: o.keep != ""}
	if hunt.First, hunt.Last, err = cmdutil.ParseSeedRange(o.seeds); err != nil {
		return err
	}
	if hunt.Root, err = o.sourceRoot(command.Context()); err != nil {
		return err
	}
	if hunt.Worker, err = workerCommand(command); err != nil {
		return err
	}
	if hunt.Dir == "" {
		if hunt.Dir, err = os.MkdirTemp("", "odradek-mutants-"); err != nil {
			return err
		}
		defer os.RemoveAll(hunt.Dir)
	}
	hunt.Explore = o.explore
	if hunt.Sound, err = sim.Load(command.Context(), o.soundGuest, command.ErrOrStderr()); err != nil {
		return err
	}
	defer hunt.Sound.Close()
	var page mutants.Page
	if page, hunt.Ledger, err = o.openOutputs(command.Context(), hunt.Root); err != nil {
		return err
	}
	if hunt.Ledger != nil {
		defer hunt.Ledger.Close()
	}
	if o.gain > 0 {
		return o.measureGain(command, &hunt, page)
	}
	progress := cmdutil.NewProgress(command.ErrOrStderr(), len(chosen))
	var publishErr error // errors from writing the page
	hunt.Done = func(s mutants.Score) {
		progress.Clear()
		fmt.Fprintln(out, s)
		for _, reason := range append(s.Broken, s.Missed...) {
			fmt.Fprintln(out, "      "+reason)
		}
		progress.Step()
		page.Scores = append(page.Scores, s)
		publishErr = errors.Join(publishErr, o.write(page.Markdown()))
	}
	scores, err := hunt.Run(command.Context())
	progress.Clear()
	if err := errors.Join(err, publishErr); err != nil {
		return err
	}
	page.Scores = scores // in the order of the catalogue
	if err := o.write(page.Markdown()); err != nil {
		return err
	}
	fmt.Fprintln(out, mutants.Line(scores))
	if mutants.Alive(scores) > 0 {
		return cmdutil.ExitError{Code: 1}
	}
	return nil
}

// workerCommand returns the command line of a child process that runs simulations.
func workerCommand(command *cobra.Command) ([]string, error) {
	program, err := os.Executable()
	return []string{program, command.Name(), "--" + serveFlag}, err
}

// sourceRoot returns the absolute path of the source's root directory.
func (o *mutantsOptions) sourceRoot(ctx context.Context) (string, error) {
	if o.root == "" {
		return cmdutil.ModuleRoot(ctx)
	}
	return filepath.Abs(o.root)
}

// openOutputs returns the page for --publish, and the ledger for --results or nil.
func (o *mutantsOptions) openOutputs(ctx context.Context, root string) (page mutants.Page, ledger *mutants.Ledger, err error) {
	if o.publish == "" && o.results == "" {
		return page, nil, nil
	}
	page.Command = o.command()
	if page.Commit, page.Date, page.Machine, err = cmdutil.Provenance(ctx, root); err != nil {
		return page, nil, fmt.Errorf("%w (--publish and --results need the commit)", err)
	}
	if o.results == "" {
		return page, nil, nil
	}
	if strings.HasSuffix(page.Commit, "-dirty") {
		return page, nil, fmt.Errorf("--results: the source has uncommitted changes (%s), and results are valid for one commit only", page.Commit)
	}
	if ledger, err = mutants.OpenLedger(o.results, page.Commit); err != nil {
		return page, nil, fmt.Errorf("--results: %w", err)
	}
	return page, ledger, nil
}

// measureGain compares exploration with random plans, and prints each trial and the overall result.
func (o *mutantsOptions) measureGain(command *cobra.Command, hunt *mutants.Hunt, page mutants.Page) error {
	out := command.OutOrStdout()
	progress := cmdutil.NewProgress(command.ErrOrStderr(), len(hunt.Mutants)*o.gain)
	var publishErr error
	var done []mutants.Trial
	trials, err := hunt.Gain(command.Context(), o.gain, func(t mutants.Trial) {
		progress.Clear()
		fmt.Fprintln(out, t)
		progress.Step()
		done = append(done, t)
		publishErr = errors.Join(publishErr, o.write(page.GainMarkdown(done)))
	})
	progress.Clear()
	if err := errors.Join(err, publishErr); err != nil {
		return err
	}
	fmt.Fprintln(out, mutants.GainLine(trials))
	return nil
}

// write writes the page to the file of --publish, if that flag is set.
func (o *mutantsOptions) write(page string) error {
	if o.publish == "" {
		return nil
	}
	if err := os.WriteFile(o.publish, []byte(page), 0o644); err != nil {
		return fmt.Errorf("--publish: %w", err)
	}
	return nil
}

// command returns the command line that reproduces the scores.
func (o *mutantsOptions) command() string {
	words := []string{"bin/odradek mutants --seeds", o.seeds}
	if o.random.size > 0 {
		words = append(words, fmt.Sprintf("--random %d --seed %d", o.random.size, o.random.seed))
	}
	if o.random.classes != "" {
		words = append(words, "--classes", o.random.classes)
	}
	if len(o.only) > 0 {
		words = append(words, "--only", strings.Join(o.only, ","))
	}
	if o.length != chaos.RunDefault {
		words = append(words, "--for", o.length.String())
	}
	if o.explore {
		words = append(words, "--explore")
	}
	if o.gain > 0 {
		words = append(words, "--gain", strconv.Itoa(o.gain))
	}
	return strings.Join(words, " ")
}
