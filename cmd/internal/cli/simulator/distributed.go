package simulator

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/chaos/result"
	"odradek/cmd/internal/cli/cmdutil"
	"odradek/cmd/internal/cli/remote"
	"odradek/sim/campaign"
	"odradek/sim/distributed"
	"odradek/sim/host"
)

// runDistributed takes part in the distributed campaign of a topic, and reports the results of all
// machines at the end.
func (o *simOptions) runDistributed(command *cobra.Command, program *host.Program) error {
	first, last, err := cmdutil.ParseSeedRange(o.seeds)
	if err != nil {
		return err
	}
	cluster, err := remote.FromFlags(command, *o.topicServers)
	if err != nil {
		return err
	}
	member := distributed.Member{Options: append(cluster.Options(), kgo.ClientID("odradek-sim")), Topic: o.topic, Seeds: last - first + 1}
	if member.Header, err = o.resultsHeader(); err != nil {
		return err
	}
	client, err := cluster.Connect(command) // fail early if no broker is reachable
	if err != nil {
		return err
	}
	client.Close()
	out := command.OutOrStdout()
	progress := cmdutil.NewProgress(command.ErrOrStderr(), int(member.Seeds))
	differing := 0 // simulations that ran twice here with different hashes
	examples := findingExamples{}
	member.Run = func(ctx context.Context, part campaign.Shard, known []campaign.Record, publish func(campaign.Record) error) error {
		c := o.newCampaign(first, last, program)
		c.Shard, c.Known = part, known
		var publishErr error
		c.Done = func(seed uint64, r *result.Result, err error) bool {
			o.printSimulation(out, seed, r, err)
			o.addToJUnit(seed, r, err)
			examples.add(r)
			publishErr = publish(campaign.RecordOf(seed, r, err))
			progress.Step()
			return publishErr == nil
		}
		tally := c.Run(ctx)
		for _, differs := range tally.Differ {
			fmt.Fprintln(out, differs)
			o.junit.addDifferent(differs.Seed, differs.String())
		}
		differing += len(tally.Differ)
		return publishErr
	}
	all, err := member.Work(command.Context())
	progress.Clear()
	if err != nil {
		return err
	}
	examples.print(out)
	return o.summarizeMerged(out, all, differing > 0)
}
