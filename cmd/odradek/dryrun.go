package main

import (
	"context"

	"github.com/spf13/cobra"
)

// In a dry run, a command has only read-only clients (package readonly), so that a mistake in its
// code ends in an error instead of a change. The flag --dry-run is enough for that. A command that
// is a dry run unless it has --execute calls markDryRun before it connects.

type dryRunKey struct{}

func markDryRun(command *cobra.Command) {
	command.SetContext(context.WithValue(command.Context(), dryRunKey{}, true))
}

func isDryRun(command *cobra.Command) bool {
	if flag := command.Flags().Lookup("dry-run"); flag != nil && flag.Value.String() == "true" {
		return true
	}
	return command.Context() != nil && command.Context().Value(dryRunKey{}) != nil
}
