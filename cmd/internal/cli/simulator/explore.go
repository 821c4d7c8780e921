package simulator

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"
	"github.com/spf13/cobra"

	"odradek/chaos"
	"odradek/chaos/result"
	"odradek/cmd/internal/cli/cmdutil"
	"odradek/linearizability/verdict"
	"odradek/sim"
	"odradek/sim/campaign"
	"odradek/sim/explore"
	"odradek/sim/host"
)

// exploredDir holds the results of an exploration. failing-N.json and corpus-N.json are the plans
// of simulation N. Each line of states.txt has the form "N feature", for a feature that simulation
// N reached first.
type exploredDir struct {
	name   string
	file   *os.File
	states *bufio.Writer
}

// openExplored creates the directory. It rejects a non-empty one, because the files of two
// explorations would be mixed up.
func openExplored(name string) (*exploredDir, error) {
	if err := os.MkdirAll(name, 0o755); err != nil {
		return nil, err
	}
	entries, err := os.ReadDir(name)
	if err != nil {
		return nil, err
	}
	if len(entries) > 0 {
		return nil, fmt.Errorf("%s is not empty: choose another directory with --explore-dir, or clear it", name)
	}
	file, err := os.Create(filepath.Join(name, "states.txt"))
	if err != nil {
		return nil, err
	}
	return &exploredDir{name: name, file: file, states: bufio.NewWriter(file)}, nil
}

func (d *exploredDir) plan(kind string, number int) string {
	return filepath.Join(d.name, fmt.Sprintf("%s-%d.json", kind, number))
}

// save writes the plan of a simulation that failed or reached something new.
func (d *exploredDir) save(o *explore.Outcome) error {
	for _, name := range o.News {
		fmt.Fprintf(d.states, "%d %s\n", o.Universe.Number, name)
	}
	switch {
	case o.Err != nil || o.Result.Verdict == verdict.Fail:
		return d.write(d.plan("failing", o.Universe.Number), o.Universe.Plan)
	case o.News != nil:
		return d.write(d.plan("corpus", o.Universe.Number), o.Universe.Plan)
	}
	return nil
}

func (d *exploredDir) write(name string, plan chaos.Plan) error {
	file, err := os.Create(name)
	if err != nil {
		return err
	}
	return errors.Join(chaos.WritePlan(file, plan), file.Close())
}

func (d *exploredDir) close() error { return errors.Join(d.states.Flush(), d.file.Close()) }

// runExploration runs an exploration and prints its summary.
func (o *simOptions) runExploration(command *cobra.Command, program *host.Program) error {
	dir, err := openExplored(o.exploreDir)
	if err != nil {
		return err
	}
	out := command.OutOrStdout()
	progress := cmdutil.NewProgress(command.ErrOrStderr(), o.explore)
	start := time.Now()
	var records []campaign.Record
	var saveErr error
	mutated := 0
	exploration := explore.Exploration{
		First: o.seed, Universes: o.explore, Jobs: o.jobs, Program: program,
		Draw: func(seed uint64) chaos.Plan { return o.generatePlan(seed, o.length) },
		Run:  func(options sim.Options) (*result.Result, error) { return runInterruptibly(command.Context(), options) },
		Done: func(outcome explore.Outcome) bool {
			if command.Context().Err() != nil { // An interrupted simulation has no result.
				return false
			}
			u := &outcome.Universe
			records = append(records, campaign.RecordOf(uint64(u.Number), outcome.Result, outcome.Err))
			if u.Parent > 0 {
				mutated++
			}
			o.printExplored(out, dir, &outcome)
			saveErr = dir.save(&outcome)
			progress.Step()
			return saveErr == nil
		},
	}
	explorer := exploration.Explore(command.Context())
	progress.Clear()
	if err := errors.Join(saveErr, dir.close()); err != nil {
		return fmt.Errorf("--explore-dir: %w", err)
	}
	tally, _ := campaign.Merge(records)
	for _, kind := range tally.Kinds() {
		fmt.Fprintf(out, "%s: %s\n", kind, english.Plural(len(tally.ByKind[kind]), "simulation", ""))
	}
	tally.PrintProbes(out)
	fmt.Fprintf(out, "explored=%d passed=%d failed=%d unknown=%d mutated=%d states=%d corpus=%d universes_per_hour=%.0f\n",
		tally.Seeds(), tally.Passed, tally.Failed, tally.Unknown+tally.Broken, mutated, explorer.States(), explorer.Corpus(),
		float64(tally.Seeds())/time.Since(start).Hours())
	switch {
	case tally.Failed > 0:
		return cmdutil.ExitError{Code: 1}
	case tally.Unknown+tally.Broken > 0 || tally.Seeds() < o.explore:
		return cmdutil.ExitError{Code: 3}
	}
	return nil
}

// printExplored reports a simulation that did not pass, with its origin and the command that
// replays it.
func (o *simOptions) printExplored(out io.Writer, dir *exploredDir, outcome *explore.Outcome) {
	u := &outcome.Universe
	replay := fmt.Sprintf("%s sim --plan %s%s", programPath(), dir.plan("failing", u.Number), o.guestFlag())
	switch {
	case outcome.Err != nil:
		fmt.Fprintf(out, "universe=%d has no outcome (%s): %v; replay with: %s\n", u.Number, u.Origin(), outcome.Err, replay)
	case outcome.Result.Verdict == verdict.Fail:
		fmt.Fprintf(out, "universe=%d verdict=fail %s (%s); replay with: %s\n", u.Number, strings.Join(outcome.Result.Kinds(), ", "), u.Origin(), replay)
	case outcome.Result.Verdict == verdict.Unknown:
		fmt.Fprintf(out, "universe=%d verdict=unknown %s (%s)\n", u.Number, strings.Join(outcome.Result.Report.Unknown, ", "), u.Origin())
	}
}
