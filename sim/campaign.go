package sim

import (
	"cmp"
	"context"
	"io"
	"time"

	"odradek/chaos"
	"odradek/sim/campaign"
	"odradek/sim/coverage"
	"odradek/sim/host"
)

// Campaign runs the simulations of many seeds, each with the plan that is drawn from the seed. Package campaign does the
// rest, and explains Shard, Known, Rerun and Done.
type Campaign struct {
	First, Last uint64 // seeds, both included
	For         time.Duration
	Draw        func(seed uint64, total time.Duration) chaos.Plan // when nil, chaos.DrawFor; with Older DrawForOlder, with App DrawUnfocused
	Jobs        int                                               // simulations that run in parallel
	Program     *host.Program
	Older       *host.Program // an earlier build that nodes run for a while; may be nil
	// App is a user's program that runs in place of the plans' clients; nil for those clients.
	App       *host.Program
	Instances int
	AppArgs   []string
	// Coverage collects the code that the brokers reach, if it isn't nil. It has to be made for Program.
	Coverage *coverage.Campaign
	// See campaign.Campaign.
	Shard Shard
	Known []Record
	Rerun float64
	Done  func(seed uint64, r *Result, err error) (goOn bool)
}

// Run runs all seeds, or as many as it can until ctx ends, and counts the results.
func (c *Campaign) Run(ctx context.Context) *Tally {
	all := campaign.Campaign{First: c.First, Last: c.Last, Jobs: c.Jobs, Simulate: c.simulate, Shard: c.Shard, Known: c.Known, Rerun: c.Rerun, Done: c.Done}
	return all.Run(ctx)
}

func (c *Campaign) simulate(seed uint64, trace io.Writer) (*Result, error) {
	draw := c.Draw
	switch {
	case draw == nil && c.Older != nil:
		draw = chaos.DrawForOlder
	case draw == nil && c.App != nil:
		draw = chaos.DrawUnfocused
	case draw == nil:
		draw = chaos.DrawFor
	}
	options := Options{Plan: draw(seed, cmp.Or(c.For, chaos.RunDefault)), Program: c.Program, Older: c.Older, Trace: trace, Coverage: c.Coverage}
	if c.Older != nil {
		options.Plan = chaos.WithVersions(options.Plan)
	}
	if c.App != nil {
		options.App, options.Plan = c.App, chaos.WithApp(options.Plan, c.Instances, c.AppArgs)
	}
	return Run(options)
}
