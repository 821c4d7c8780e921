// Package local implements the commands that set up a cluster: `odradek cluster up`, `down` and
// `node`, which run its processes on this machine, and `odradek secure`.
package local

import "github.com/spf13/cobra"

// Subcommands returns the subcommands of `odradek cluster` that manage local processes.
func Subcommands() []*cobra.Command {
	return []*cobra.Command{upCommand(), downCommand(), nodeCommand()}
}
