package simulator

import (
	"fmt"
	"io"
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
	"odradek/sim/host"
)

func (o *simOptions) runCampaign(command *cobra.Command, program *host.Program) error {
	first, last, err := cmdutil.ParseSeedRange(o.seeds)
	if err != nil {
		return err
	}
	var shard campaign.Shard
	if o.shard != "" {
		if shard, err = campaign.ParseShard(o.shard); err != nil {
			return fmt.Errorf("--shard: %w", err)
		}
	}
	results, err := o.openResults()
	if err != nil {
		return err
	}
	out := command.OutOrStdout()
	printDropped(out, o.dropped)
	progress := cmdutil.NewProgress(command.ErrOrStderr(), int(last-first+1)/int(max(shard.Of, 1)))
	c := o.newCampaign(first, last, program)
	c.Shard, c.Known = shard, results.known
	ran := map[uint64]bool{}
	for _, r := range results.known {
		if hasSeed(&c, r.Seed) {
			ran[r.Seed] = true
			o.junit.addStored(r)
		}
	}
	examples, judged := findingExamples{}, coverageTotals{}
	c.Done = func(seed uint64, r *result.Result, err error) bool {
		o.printSimulation(out, seed, r, err)
		o.addToJUnit(seed, r, err)
		examples.add(r)
		judged.add(r)
		ran[seed] = true
		results.write(campaign.RecordOf(seed, r, err))
		progress.Step()
		return results.err == nil
	}
	tally := c.Run(command.Context())
	progress.Clear()
	results.markInterrupt(&c, ran)
	if err := results.close(); err != nil {
		return fmt.Errorf("--results: %w", err)
	}
	examples.print(out)
	judged.print(out)
	for _, differs := range tally.Differ {
		fmt.Fprintln(out, differs)
		o.junit.addDifferent(differs.Seed, differs.String())
	}
	if err := o.writeCoverage(out); err != nil {
		return err
	}
	if !o.summarizes(out) {
		fmt.Fprintf(out, "run twice: %d, with different hashes: %d\n", tally.Reran, len(tally.Differ))
	}
	return o.summarize(out, tally, len(tally.Differ) > 0 || command.Context().Err() != nil)
}

// newCampaign returns a campaign over a range of seeds, configured by the flags.
func (o *simOptions) newCampaign(first, last uint64, program *host.Program) sim.Campaign {
	base := *o // o.junit changes during the runs
	draw := func(seed uint64, _ time.Duration) chaos.Plan {
		one := base
		one.seed = seed
		plan, _ := one.plan() // The simulation reports an invalid plan.
		return plan
	}
	return sim.Campaign{
		First: first, Last: last, For: o.length, Draw: draw, Jobs: o.jobs, Rerun: o.rerun, Program: program, Older: o.oldGuest,
		Services: o.app.programs, External: o.app.external, Coverage: o.coverage,
	}
}

// printSimulation reports a simulation of a campaign that did not pass. With a plan file, it also
// reports a permitted loss and a fault that hit no node, both of which are common in generated plans.
func (o *simOptions) printSimulation(out io.Writer, seed uint64, r *result.Result, err error) {
	switch {
	case err != nil:
		fmt.Fprintf(out, "seed=%d has no outcome: %v\n", seed, err)
	case r.Verdict != verdict.Pass:
		words := r.Kinds()
		if r.Verdict == verdict.Unknown {
			words = r.Report.Unknown
		}
		fmt.Fprintf(out, "seed=%d verdict=%s %s\n", seed, r.Verdict, strings.Join(words, ", "))
		if r.Plan.App != nil {
			printAppViolations(out, r)
		}
	case o.planFile != "" && len(r.Lost()) > 0:
		fmt.Fprintf(out, "seed=%d verdict=%s%s\n", seed, r.Verdict, verdict.LostField(len(r.Lost())))
	}
	if err != nil || o.planFile == "" {
		return
	}
	for _, outcome := range r.Faults {
		if len(outcome.Nodes) == 0 && outcome.Note != "" {
			fmt.Fprintf(out, "seed=%d skipped %s (%s)\n", seed, outcome.Fault, outcome.Note)
		}
	}
}

// summarize prints a campaign's summary and returns its exit status. If inconclusive is set, a
// campaign without failures exits with "unknown" instead of "pass".
func (o *simOptions) summarize(out io.Writer, tally *campaign.Tally, inconclusive bool) error {
	// Plan files, scenarios and migrations target specific states, and an app uses only a part of the
	// broker, so they need not reach every probe.
	generated := o.planFile == "" && o.scenario == "" && !o.migration && !o.tiered && o.app.source == "" && !o.mergesApp && !o.mergesChaos
	if o.summarizes(out) {
		o.printCampaignSummary(out, tally, generated)
	} else {
		o.printCampaignLines(out, tally, generated)
	}
	if generated {
		for _, name := range tally.Missed() {
			o.junit.addProblem("probe "+name, verdict.Fail, "required and never reached")
		}
	}
	for _, name := range tally.Never() {
		fmt.Fprintf(out, "sometimes: %q was never true\n", name)
		o.junit.addProblem("sometimes "+name, verdict.Fail, "never true")
	}
	fmt.Fprintln(out, tally.Line())
	switch {
	case tally.Failed > 0 || generated && len(tally.Missed()) > 0 || len(tally.Never()) > 0:
		return cmdutil.ExitError{Code: 1}
	case tally.Unknown+tally.Broken > 0 || inconclusive:
		return cmdutil.ExitError{Code: 3}
	}
	return nil
}

// printCampaignLines prints the outcome of each check, the failing seeds by what they violate and, for
// generated plans, the probes.
func (o *simOptions) printCampaignLines(out io.Writer, tally *campaign.Tally, generated bool) {
	if o.app.source == "" && !o.mergesApp {
		tally.Checks.Print(out)
	}
	for _, kind := range tally.Kinds() {
		seeds := tally.ByKind[kind]
		fmt.Fprintf(out, "%s: %s; replay the first: %s\n", kind, english.Plural(len(seeds), "seed", ""), o.seedCommand(seeds[0]))
	}
	if o.app.programs != nil && o.app.file.App.AllUnmodified() {
		fmt.Fprintln(out, result.AppChecks(o.pipelines()))
	}
	if generated {
		tally.PrintProbes(out)
	}
}

// seedCommand returns the command line that repeats one seed of a campaign.
func (o *simOptions) seedCommand(seed uint64) string {
	command := "sim"
	if o.mergesChaos {
		command = "chaos"
	}
	return fmt.Sprintf("%s %s %s", programPath(), command, o.selectionFlags(seed)+o.guestFlag()+o.app.flags())
}
