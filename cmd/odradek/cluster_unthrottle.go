package main

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"odradek/internal/operate"
)

func clusterUnthrottleCommand() *cobra.Command {
	command := &cobra.Command{
		Use:   "unthrottle",
		Short: "Remove the replication throttles that a killed or unverified command has left behind",
		Long: "Removes the throttles that odradek cluster and odradek reassign have set for moves that are complete, and restores the values that they replaced.\n" +
			"It keeps the throttles of moves in progress, and those that were set in any other way.",
		Example: "  odradek cluster unthrottle",
		Args:    noArguments,
	}
	seeds := bootstrapFlag(command)
	command.RunE = func(command *cobra.Command, _ []string) error {
		client, err := connect(command, *seeds)
		if err != nil {
			return err
		}
		defer client.Close()
		return patienceOf(command).run(command, client, nil, func(out io.Writer) error {
			released, left, err := (&operate.Throttler{Client: client}).Release(command.Context())
			showReleased(out, released, left)
			if err == nil && len(released)+len(left) == 0 {
				fmt.Fprintln(out, "No topic and no running broker has a throttle.")
			}
			return err
		})
	}
	return command
}
