package benchmark

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"time"

	"github.com/spf13/cobra"

	"odradek/bench"
	"odradek/cmd/internal/cli/cmdutil"
	"odradek/cmd/internal/cli/remote"
)

func benchAwaitCommand() *cobra.Command {
	var within time.Duration
	var stop bool
	command := &cobra.Command{
		Use:     "await -- COMMAND [ARGUMENT…]",
		Short:   "Start a node and print the milliseconds until it responds to ApiVersions and Metadata",
		Example: "  odradek bench await --stop --bootstrap-server 127.0.0.1:9092 -- odradek serve --data d",
		Args:    cobra.MinimumNArgs(1),
	}
	seeds := remote.BootstrapFlags(command)
	command.Flags().DurationVar(&within, "within", time.Minute, "maximum time to wait")
	command.Flags().BoolVar(&stop, "stop", false, "stop the command after the measurement instead of waiting for it to exit")
	command.RunE = func(command *cobra.Command, arguments []string) error {
		cluster, err := remote.FromFlags(command, *seeds)
		if err != nil {
			return err
		}
		node := exec.Command(arguments[0], arguments[1:]...)
		start := time.Now()
		if err := node.Start(); err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(command.Context(), within)
		defer cancel()
		err = bench.Options{BootstrapServers: cluster.Servers, DialAuthenticated: cluster.DialAuthenticated}.Await(ctx)
		elapsed := time.Since(start)
		if stop || err != nil {
			err = errors.Join(err, cmdutil.Terminate(node.Process.Pid))
		}
		if err = errors.Join(err, node.Wait()); err != nil {
			return err
		}
		fmt.Fprintf(command.OutOrStdout(), "%.1f\n", float64(elapsed.Microseconds())/1000)
		return nil
	}
	return command
}
