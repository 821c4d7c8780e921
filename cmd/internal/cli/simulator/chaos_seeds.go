package simulator

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/cobra"

	"odradek/chaos"
	"odradek/chaos/result"
	"odradek/cmd/internal/cli/cmdutil"
	"odradek/linearizability/verdict"
	"odradek/sim/campaign"
)

// checkJobs rejects --jobs if the runs are known to collide. A program may also have fixed ports or
// files that its description does not show, which is why parallel runs are not the default.
func (o *chaosOptions) checkJobs() error {
	switch {
	case o.jobs < 1:
		return fmt.Errorf("--jobs must be at least 1, got %d", o.jobs)
	case o.jobs == 1:
		return nil
	case o.app.seeds == "" && !o.app.checklist:
		return errors.New("--jobs needs --seeds or --checklist")
	case o.app.file == nil:
		return nil
	}
	return o.checkParallel()
}

// checkParallel returns an error if the programs have a fixed port.
func (o *chaosOptions) checkParallel() error {
	if o.app.port != 0 {
		return fmt.Errorf("parallel seeds cannot share --port %d: give the program {bootstrap}, or omit --jobs", o.app.port)
	}
	// The port of a container is in its own network. A working_dir is shared like the default one.
	c := o.app.file.External
	if addresses := c.HostAddresses(&o.app.file.App); len(addresses) > 0 {
		return fmt.Errorf("parallel seeds cannot share the cluster's fixed address %s: give the programs {bootstrap}, or omit --jobs", addresses[0])
	}
	for _, s := range c.Sinks {
		if port := c.FixedPort(s.Name); port != 0 {
			return fmt.Errorf("parallel seeds cannot share the port %d of sink %s: give the programs {address:%[2]s}, or omit --jobs", port, s.Name)
		}
	}
	return nil
}

// selectSeeds sets o.seed to the first seed to run, and returns the last.
func (o *chaosOptions) selectSeeds() (last uint64, err error) {
	if o.app.seeds == "" {
		return o.seed, nil
	}
	o.seed, last, err = cmdutil.ParseSeedRange(o.app.seeds)
	return last, err
}

// A chaosRun runs the plan that some options select, and prints its result.
type chaosRun func(one *chaosOptions, out io.Writer) (*result.Result, error)

// runSeeds runs the first plan or, with --seeds, the whole range, whose summary it prints. After a seed
// that could not be completed, it only waits for those in progress.
func (o *chaosOptions) runSeeds(command *cobra.Command, first *chaos.Plan, last uint64, run chaosRun) (err error) {
	if o.app.seeds == "" {
		return o.runSingle(command.OutOrStdout(), first, func(out io.Writer) (*result.Result, error) { return run(o, out) })
	}
	if err := o.results.expect(first, last, o.app.name()); err != nil {
		return err
	}
	ctx, out := command.Context(), command.OutOrStdout()
	if o.jobs > 1 {
		fmt.Fprintf(out, "up to %d seeds run in parallel, and each is printed when it finishes; outside containers, they share all ports and files except {port}, {dir} and $TMPDIR\n\n", o.jobs)
	}
	runs := campaign.Campaign{First: o.seed, Last: last, Jobs: o.jobs}
	var printing sync.Mutex
	runs.Simulate = func(seed uint64, _ io.Writer) (*result.Result, error) {
		if o.jobs == 1 {
			return o.runSeed(out, seed, run)
		}
		var output strings.Builder
		r, err := o.runSeed(&output, seed, run)
		printing.Lock()
		defer printing.Unlock()
		fmt.Fprint(out, &output)
		return r, err
	}
	seeds := map[verdict.Verdict][]uint64{}
	runs.Done = func(seed uint64, r *result.Result, seedErr error) bool {
		if seedErr != nil {
			err = errors.Join(err, fmt.Errorf("seed %d: %w", seed, seedErr))
			return false
		}
		seeds[r.Verdict] = append(seeds[r.Verdict], seed)
		return true
	}
	tally := runs.Run(ctx)
	if err != nil || !o.results.complete() {
		return cmp.Or(err, errInterrupted)
	}
	overall := verdict.Pass
	for _, v := range []verdict.Verdict{verdict.Unknown, verdict.Fail} {
		if len(seeds[v]) > 0 {
			overall = v
			slices.Sort(seeds[v])
			fmt.Fprintf(out, "%s: seeds %v; play the first again: %s\n", v, seeds[v], o.repeatCommand(seeds[v][0]))
		}
	}
	fmt.Fprintf(out, "seeds=%d passed=%d failed=%d unknown=%d", tally.Seeds(), tally.Passed, tally.Failed, tally.Unknown)
	if o.app.file != nil {
		fmt.Fprintf(out, " hits=%d", tally.Hits)
	}
	fmt.Fprintln(out, verdict.LostField(tally.Lost))
	return verdictError(overall)
}

// runSeed runs one seed of a range in a directory of its own.
func (o *chaosOptions) runSeed(out io.Writer, seed uint64, run chaosRun) (*result.Result, error) {
	one := *o
	one.seed = seed
	if o.dir != "" {
		one.dir = filepath.Join(o.dir, fmt.Sprint("seed-", seed))
	}
	defer fmt.Fprintln(out)
	return o.results.record(out, seed, o.repeatCommand(seed), func(out io.Writer) (*result.Result, error) { return run(&one, out) })
}
