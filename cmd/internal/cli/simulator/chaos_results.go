package simulator

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/cobra"

	"odradek/broker/base/textfile"
	"odradek/chaos"
	"odradek/chaos/proc"
	"odradek/chaos/result"
	"odradek/sim/campaign"
)

// noGuest is the guest in the header of results from real processes.
const noGuest = "none"

// chaosResults keeps the files of --results and --junit up to date during `odradek chaos`.
//
// Unlike a campaign of simulations, it never resumes: no checksum covers everything that a real
// program loads, so a stored pass could be that of other code.
type chaosResults struct {
	file        string
	header      campaign.ResultsHeader
	first, last uint64 // the seeds that should run

	mu      sync.Mutex // guards the following, and the files
	records map[uint64]campaign.Record
	junit   junitReport
}

// register adds the flags. The command must have its RunE.
func (c *chaosResults) register(command *cobra.Command) {
	command.Flags().StringVar(&c.file, "results", "", "write each seed's result to this file, as the JSON lines of odradek sim; earlier results are replaced, and no seed is skipped")
	c.junit.register(command)
}

// reset discards the results of an earlier invocation, so that they do not outlast an error of this
// one. It rejects the file of a simulated campaign, which may have taken hours.
func (c *chaosResults) reset(seed uint64) error {
	c.header = campaign.ResultsHeader{Version: campaign.ResultsVersion, Guest: noGuest}
	c.first, c.last, c.records = seed, seed, map[uint64]campaign.Record{}
	if info, err := os.Stat(c.file); err == nil && info.Mode().IsRegular() {
		file, err := textfile.Open(c.file)
		if err != nil {
			return fmt.Errorf("--results: %w", err)
		}
		defer file.Close()
		if before, _, _, err := campaign.ReadResults(file); err != nil || before.Version != 0 && before.Guest != noGuest {
			return fmt.Errorf("--results: %s was not written by odradek chaos: remove it, or name another file", c.file)
		}
	}
	return c.write()
}

// expect describes the runs: the first has the given plan, and the last has the given seed.
func (c *chaosResults) expect(plan *chaos.Plan, last uint64, app string) error {
	c.first, c.last = plan.Seed, last
	c.header.For, c.header.App = plan.Phases.End().D().String(), app
	return c.write()
}

// record calls run, which prints to out, and stores its result. It may be called concurrently.
func (c *chaosResults) record(out io.Writer, seed uint64, replay string, run func(io.Writer) (*result.Result, error)) (*result.Result, error) {
	var output strings.Builder
	r, err := run(io.MultiWriter(&output, out))
	record := campaign.RecordOf(seed, r, err)
	record.Hash, record.VirtualNs = "", 0 // only simulations have these
	c.mu.Lock()
	defer c.mu.Unlock()
	c.records[seed] = record
	c.junit.addRun(seed, r, err, replay, output.String())
	return r, errors.Join(err, c.write(), c.junit.write(errUnfinished))
}

// write replaces the results file. The first seed that has not finished gets a line without a
// verdict, so that the file of a killed command does not consist of passes.
func (c *chaosResults) write() error {
	if c.file == "" {
		return nil
	}
	text, missing := campaign.AppendResult(nil, c.header), c.first
	for _, seed := range slices.Sorted(maps.Keys(c.records)) {
		text = campaign.AppendResult(text, c.records[seed])
		if seed == missing {
			missing++
		}
	}
	if !c.complete() {
		text = campaign.AppendResult(text, campaign.RecordOf(missing, nil, errUnfinished))
	}
	if err := os.WriteFile(c.file, text, 0o644); err != nil {
		return fmt.Errorf("--results: %w", err)
	}
	return nil
}

// complete reports whether every seed has a record.
func (c *chaosResults) complete() bool { return uint64(len(c.records)) > c.last-c.first }

// runSingle records the only run of a command, and returns the command's exit status.
func (o *chaosOptions) runSingle(out io.Writer, plan *chaos.Plan, run func(io.Writer) (*result.Result, error)) error {
	if err := o.results.expect(plan, plan.Seed, o.app.name()); err != nil {
		return err
	}
	r, err := o.results.record(out, plan.Seed, o.repeatCommand(plan.Seed), run)
	return o.app.exitStatus(out, &o.results.junit, plan.Seed, r, err)
}

// name returns the services file or the command, or "" for the built-in clients.
func (a *chaosAppOptions) name() string { return cmp.Or(a.servicesFile, strings.Join(a.command, " ")) }

// resultOfClients converts the result of the built-in clients to the type that all other runs have.
func resultOfClients(r *proc.Result) *result.Result {
	converted := &result.Result{Seed: r.Seed, Verdict: r.Verdict, Wall: r.Wall, Faults: r.Faults, Report: r.Report.Report, Checks: r.Checks}
	for _, text := range r.Violations {
		kind, words, _ := strings.Cut(text, ": ")
		converted.Violations = append(converted.Violations, result.Violation{Kind: kind, Words: words})
	}
	return converted
}
