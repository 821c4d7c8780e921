package sim

import (
	"cmp"
	"context"
	"io"
	"time"

	"odradek/chaos"
	"odradek/chaos/result"
	"odradek/sim/campaign"
	"odradek/sim/coverage"
	"odradek/sim/host"
)

// Campaign runs the simulations of many seeds, each with the plan generated from its seed. Package
// campaign does the work, and documents Shard, Known, Rerun and Done.
type Campaign struct {
	First, Last uint64 // inclusive range of seeds
	For         time.Duration
	// Draw returns a seed's plan. It defaults to chaos.DrawForApp if App is set, and otherwise to
	// chaos.DrawFor.
	Draw    func(seed uint64, total time.Duration) chaos.Plan
	Jobs    int // simulations that run in parallel
	Program *host.Program
	Older   *host.Program // the earlier build for the plans of chaos.WithVersions; may be nil
	// App, if not nil, is a user's program that runs in place of the plans' clients. Instances and
	// AppArgs apply unless Draw returns plans that already have an app.
	App       *host.Program
	Instances int
	AppArgs   []string
	// Services holds the programs of the app's services, as in Options. Draw must then return plans
	// that have the app.
	Services map[string]*host.Program
	External External // as in Options
	// Coverage, if not nil, collects the code that the brokers reach. It must have been created for
	// Program.
	Coverage *coverage.Campaign
	// Shard, Known, Rerun and Done are documented in campaign.Campaign.
	Shard campaign.Shard
	Known []campaign.Record
	Rerun float64
	Done  func(seed uint64, r *result.Result, err error) (goOn bool)
}

// Run runs all seeds, or as many as it can until ctx is done, and counts the results.
func (c *Campaign) Run(ctx context.Context) *campaign.Tally {
	all := campaign.Campaign{First: c.First, Last: c.Last, Jobs: c.Jobs, Simulate: c.simulate, Shard: c.Shard, Known: c.Known, Rerun: c.Rerun, Done: c.Done}
	return all.Run(ctx)
}

func (c *Campaign) simulate(seed uint64, trace io.Writer) (*result.Result, error) {
	draw := c.Draw
	switch {
	case draw == nil && c.App != nil:
		draw = chaos.DrawForApp
	case draw == nil:
		draw = chaos.DrawFor
	}
	options := Options{Plan: draw(seed, cmp.Or(c.For, chaos.RunDefault)), Program: c.Program, Older: c.Older, Services: c.Services, Trace: trace, Coverage: c.Coverage}
	options.External = c.External
	if options.App = c.App; c.App != nil && options.Plan.App == nil {
		options.Plan = chaos.WithApp(options.Plan, c.Instances, c.AppArgs)
	}
	return Run(options)
}
