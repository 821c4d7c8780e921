package remote

import (
	"context"

	"github.com/spf13/cobra"
)

// dryRunKey is the context key that marks a command as a dry run. All clients of a dry run are
// read-only (package readonly), so that a bug in the command causes an error instead of a change.
//
// A command with --dry-run set needs no mark. A command that is a dry run by default, until
// --execute is given, must call MarkDryRun before it connects.
type dryRunKey struct{}

// MarkDryRun makes every client that the command creates afterwards read-only.
func MarkDryRun(command *cobra.Command) {
	command.SetContext(context.WithValue(command.Context(), dryRunKey{}, true))
}

// IsDryRun reports whether the command has --dry-run or was passed to MarkDryRun.
func IsDryRun(command *cobra.Command) bool {
	if flag := command.Flags().Lookup("dry-run"); flag != nil && flag.Value.String() == "true" {
		return true
	}
	return command.Context() != nil && command.Context().Value(dryRunKey{}) != nil
}
