package admin

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"odradek/cmd/internal/cli/cmdutil"
	"odradek/cmd/internal/cli/remote"
	"odradek/internal/admin/operate"
)

// UnthrottleCommand returns `odradek cluster unthrottle`.
func UnthrottleCommand() *cobra.Command {
	command := &cobra.Command{
		Use:   "unthrottle",
		Short: "Remove the replication throttles that a killed or unverified command has left behind",
		Long: "Removes the throttles that odradek cluster and odradek reassign have set for moves that are complete, and restores the values that they replaced.\n" +
			"It keeps the throttles of moves in progress, and those that were set in any other way.",
		Example: "  odradek cluster unthrottle",
		Args:    cmdutil.NoArgs,
	}
	seeds := remote.BootstrapFlags(command)
	command.RunE = func(command *cobra.Command, _ []string) error {
		client, err := remote.Connect(command, *seeds)
		if err != nil {
			return err
		}
		defer client.Close()
		return remote.RetrierOf(command).Run(command, client, nil, func(out io.Writer) error {
			released, left, err := (&operate.Throttler{Client: client}).Release(command.Context())
			printReleasedThrottles(out, released, left)
			if err == nil && len(released)+len(left) == 0 {
				fmt.Fprintln(out, "No topic and no running broker has a throttle.")
			}
			return err
		})
	}
	return command
}
