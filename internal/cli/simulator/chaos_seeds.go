package simulator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/cobra"

	"odradek/chaos/proc"
	"odradek/linearizability/verdict"
	"odradek/sim"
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
	case o.app.seeds == "":
		return errors.New("--jobs needs --seeds")
	case o.app.port != 0:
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

// runAppSeeds runs a range of seeds, and prints their summary. After a seed that could not be
// completed, it only waits for those in progress.
func (o *chaosOptions) runAppSeeds(command *cobra.Command, options proc.AppOptions, first, last uint64) (err error) {
	if err := o.results.expect(&options.Plan, last, o.app.name()); err != nil {
		return err
	}
	ctx, out := command.Context(), command.OutOrStdout()
	if o.jobs > 1 {
		fmt.Fprintf(out, "up to %d seeds run in parallel, and each is printed when it finishes; outside containers, they share all ports and files except {port}, {dir} and $TMPDIR\n\n", o.jobs)
	}
	runs := campaign.Campaign{First: first, Last: last, Jobs: o.jobs}
	var printing sync.Mutex
	runs.Simulate = func(seed uint64, _ io.Writer) (*sim.Result, error) {
		if o.jobs == 1 {
			return o.runAppSeed(ctx, out, options, seed)
		}
		var output strings.Builder
		r, err := o.runAppSeed(ctx, &output, options, seed)
		printing.Lock()
		defer printing.Unlock()
		fmt.Fprint(out, &output)
		return r, err
	}
	seeds := map[verdict.Verdict][]uint64{}
	runs.Done = func(seed uint64, r *sim.Result, seedErr error) bool {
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
	fmt.Fprintf(out, "seeds=%d passed=%d failed=%d unknown=%d hits=%d\n", tally.Seeds(), tally.Passed, tally.Failed, tally.Unknown, tally.Hits)
	return verdictError(overall)
}

// runAppSeed runs one seed of a range in a directory of its own.
func (o *chaosOptions) runAppSeed(ctx context.Context, out io.Writer, options proc.AppOptions, seed uint64) (*sim.Result, error) {
	one := *o
	one.seed = seed
	if o.dir != "" {
		one.dir = filepath.Join(o.dir, fmt.Sprint("seed-", seed))
	}
	defer fmt.Fprintln(out)
	return o.results.record(out, seed, o.repeatCommand(seed), func(out io.Writer) (_ *sim.Result, err error) {
		if options.Plan, err = one.appPlan(); err != nil {
			return nil, err
		}
		return one.runAppOnce(ctx, out, options)
	})
}
