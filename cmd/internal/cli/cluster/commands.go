// Package cluster implements the commands that operate a cluster as a whole: most subcommands of
// `odradek cluster`, `odradek quorum`, `odradek doctor` and `odradek clients`.
package cluster

import "github.com/spf13/cobra"

// Subcommands returns the subcommands of `odradek cluster` that operate a running cluster.
func Subcommands() []*cobra.Command {
	return []*cobra.Command{
		statusCommand(), balanceCommand(), maintenanceCommand(), drainCommand(), decommissionCommand(), replaceCommand(),
		clusterPinCommand(), clusterUnpinCommand(), upgradeCommand(),
	}
}
