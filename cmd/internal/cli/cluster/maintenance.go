package cluster

import (
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"odradek/broker/protocol/permission"
	"odradek/cmd/internal/cli/remote"
	"odradek/internal/admin/operate"
)

func maintenanceCommand() *cobra.Command {
	command := &cobra.Command{
		Use:   "maintenance NODE",
		Short: "Move all leaderships away from a node, and check that it is safe to stop",
		Long: "Moves a node's leaderships to other in-sync replicas, and keeps them away until --undo, also after restarts. No data is copied.\n" +
			"The command fails unless every partition and the metadata quorum can continue without the node, and without the other nodes in maintenance.",
		Example: "  odradek cluster maintenance 2\n  odradek cluster maintenance 2 --undo",
		Args:    cobra.ExactArgs(1),
	}
	seeds := remote.BootstrapFlags(command)
	undo := command.Flags().Bool("undo", false, "let the node lead again, and return its partitions to it")
	command.RunE = func(command *cobra.Command, arguments []string) error {
		nodes, err := nodeIDs(arguments)
		if err != nil {
			return err
		}
		client, err := remote.Connect(command, *seeds)
		if err != nil {
			return err
		}
		defer client.Close()
		// A cluster omits the topics that a user may not describe, so the node would seem safe to stop.
		needs := slices.Concat(
			permission.OnCluster(permission.Describe, permission.DescribeConfigs, permission.Alter, permission.AlterConfigs),
			permission.OnTopic(permission.AllTopics, permission.Describe, permission.DescribeConfigs))
		ctx := command.Context()
		if err := remote.RetrierOf(command).Do(ctx, client, nil, func() error { return permission.Require(ctx, client, needs...) }); err != nil {
			return fmt.Errorf("nothing was changed: %w", err)
		}
		progress := newMoveProgress(command.ErrOrStderr())
		operation := &operate.Operation{Client: client, Report: progress.update}
		do, state := operation.StartMaintenance, "is in maintenance, and safe to stop"
		if *undo {
			do, state = operation.EndMaintenance, "is not in maintenance"
		}
		err = do(ctx, nodes[0])
		progress.clear()
		if err == nil {
			fmt.Fprintf(command.OutOrStdout(), "node %d %s\n", nodes[0], state)
		}
		return err
	}
	return command
}
