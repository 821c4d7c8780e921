package simulator

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/cmd/internal/cli/cmdutil"
	"odradek/cmd/internal/cli/remote"
	"odradek/sim"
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
	member.Run = func(ctx context.Context, part sim.Shard, known []sim.Record, publish func(sim.Record) error) error {
		campaign := o.newCampaign(first, last, program)
		campaign.Shard, campaign.Known = part, known
		var publishErr error
		campaign.Done = func(seed uint64, r *sim.Result, err error) bool {
			printSimulation(out, seed, r, err)
			o.addToJUnit(seed, r, err)
			examples.add(r)
			publishErr = publish(sim.RecordOf(seed, r, err))
			progress.Step()
			return publishErr == nil
		}
		tally := campaign.Run(ctx)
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
