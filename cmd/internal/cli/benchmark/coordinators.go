package benchmark

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"odradek/bench"
	"odradek/bench/coordinators"
	"odradek/cmd/internal/cli/remote"
)

func benchCoordinatorsCommand() *cobra.Command {
	command := &cobra.Command{
		Use:   "coordinators",
		Short: "Measure coordinator latencies; prints one line per figure: NAME MILLISECONDS",
		Example: "  odradek bench coordinators rebalance --bootstrap-server 127.0.0.1:9092 --protocol consumer --heartbeat 5s\n" +
			"  odradek bench coordinators transactions --bootstrap-server 127.0.0.1:9092\n" +
			"  odradek bench coordinators failover --bootstrap-server 127.0.0.1:19092 --control 'odradek cluster node --dir /tmp/c'",
	}
	command.AddCommand(benchRebalanceCommand(), benchFailoverCommand(), benchTransactionsCommand())
	return command
}

func benchRebalanceCommand() *cobra.Command {
	var r coordinators.Rebalance
	command := &cobra.Command{
		Use:   "rebalance",
		Short: "Measure how long a group takes to form, and to settle after a member joins or leaves",
		Args:  cobra.NoArgs,
	}
	flags := command.Flags()
	flags.StringVar(&r.Protocol, "protocol", "classic", "group protocol: classic, or consumer (KIP-848)")
	flags.IntVar(&r.Members, "members", 100, "number of group members")
	flags.Int32Var(&r.Partitions, "partitions", 200, "partitions of the topic that the group reads")
	flags.DurationVar(&r.Heartbeat, "heartbeat", 3*time.Second, "heartbeat interval; with --protocol consumer the broker sets the interval, and this must be the same value")
	flags.IntVar(&r.Times, "times", 3, "number of joins and leaves to measure")
	command.RunE = coordinatorsRun(command, func(command *cobra.Command, o coordinators.Options) error {
		if r.Protocol != "classic" && r.Protocol != "consumer" {
			return fmt.Errorf("--protocol must be classic or consumer, got %s", r.Protocol)
		}
		return r.Run(command.Context(), o)
	})
	return command
}

func benchFailoverCommand() *cobra.Command {
	var f coordinators.Failover
	var control string
	command := &cobra.Command{
		Use:   "failover",
		Short: "Measure the time from a coordinator's exit until another node serves its committed offsets",
		Args:  cobra.NoArgs,
	}
	flags := command.Flags()
	flags.IntVar(&f.Offsets, "offsets", 100_000, "committed offsets that the coordinator holds")
	flags.Int32Var(&f.PerGroup, "per-group", 100, "committed offsets per group")
	flags.BoolVar(&f.Stop, "stop", false, "stop the process gracefully instead of killing it")
	flags.IntVar(&f.Times, "times", 3, "number of failovers to measure")
	flags.StringVar(&control, "control", "", "command that controls the nodes, as for odradek bench --faults")
	if err := command.MarkFlagRequired("control"); err != nil {
		panic(err)
	}
	command.RunE = coordinatorsRun(command, func(command *cobra.Command, o coordinators.Options) error {
		o.Control = bench.Control(control)
		return f.Run(command.Context(), o)
	})
	return command
}

func benchTransactionsCommand() *cobra.Command {
	var t coordinators.Transactions
	command := &cobra.Command{
		Use:   "transactions",
		Short: "Measure transactions of one record each: EndTxn alone, and the whole transaction",
		Args:  cobra.NoArgs,
	}
	flags := command.Flags()
	flags.IntVar(&t.Count, "count", 500, "number of transactions to measure")
	flags.IntVar(&t.WarmUp, "warm-up", 200, "number of transactions before the measurement")
	flags.Int32Var(&t.Partitions, "partitions", 3, "partitions of the topic")
	command.RunE = coordinatorsRun(command, func(command *cobra.Command, o coordinators.Options) error {
		return t.Run(command.Context(), o)
	})
	return command
}

// coordinatorsRun adds the connection flags to command and returns its RunE function. That function
// calls run and prints one line per measurement.
func coordinatorsRun(command *cobra.Command, run func(*cobra.Command, coordinators.Options) error) func(*cobra.Command, []string) error {
	seeds := remote.BootstrapFlags(command)
	return func(command *cobra.Command, _ []string) error {
		cluster, err := remote.FromFlags(command, *seeds)
		if err != nil {
			return err
		}
		return run(command, coordinators.Options{BootstrapServers: cluster.Servers, ClientOptions: cluster.Options(), Tell: func(name string, elapsed time.Duration) {
			fmt.Fprintf(command.OutOrStdout(), "%s %.2f\n", name, float64(elapsed.Microseconds())/1000)
		}})
	}
}
