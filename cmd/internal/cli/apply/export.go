package apply

import (
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"odradek/cmd/internal/cli/cmdutil"
	"odradek/cmd/internal/cli/remote"
	"odradek/internal/admin/desired"
)

// ExportCommand returns `odradek export`.
func ExportCommand() *cobra.Command {
	var c connection
	var only []string
	command := &cobra.Command{
		Use:   "export",
		Short: "Print a cluster's topics, group settings, ACLs, quotas and schemas as a file for odradek apply",
		Long: "Prints the topics, group settings, ACLs, quotas and schemas that the user may see, as a file for odradek apply.\n" +
			"The file is not a backup: it has no records, users, internal topics, schema IDs or earlier schema versions.",
		Example: "  odradek export > cluster.yaml\n  odradek export --only topics,schemas --schema-registry-url http://127.0.0.1:8081",
		Args:    cmdutil.NoArgs,
		RunE:    func(command *cobra.Command, _ []string) error { return export(command, c, only) },
	}
	c.addFlags(command, "export")
	command.Flags().StringSliceVar(&only, "only", nil, "export only these sections, SECTION,…: topics, groups, acls, quotas or schemas (default all)")
	return command
}

func export(command *cobra.Command, c connection, only []string) error {
	if err := checkKinds("only", only, desired.Sections); err != nil {
		return err
	}
	sections := only
	if len(only) == 0 {
		sections = slices.Clone(desired.Sections)
	}
	remote.MarkDryRun(command)
	cluster, client, err := c.open(command, slices.Contains(sections, desired.Schemas))
	if err != nil {
		return err
	}
	defer client.Close()
	var omissions []string
	if i := slices.Index(sections, desired.Schemas); i >= 0 && cluster.Registry == nil {
		if len(only) > 0 {
			return remote.ErrNoRegistry
		}
		sections, omissions = slices.Delete(sections, i, i+1), []string{"schemas are not exported, because " + remote.ErrNoRegistry.Error()}
	}
	var state *desired.State
	if err := remote.RetrierOf(command).While(command.Context(), isRetriable, func() (err error) {
		state, err = cluster.Read(command.Context(), sections, len(only) == 0)
		return err
	}); err != nil {
		return err
	}
	if slices.Contains(only, desired.ACLs) && !state.Has(desired.ACLs) {
		return errors.New("--only acls: the cluster has no authorizer, and therefore no ACLs")
	}
	for _, what := range state.Denied {
		omissions = append(omissions, "the export omits "+what+", which this user may not describe in full")
	}
	for _, omission := range append(omissions, state.Omissions()...) {
		fmt.Fprintln(cmdutil.Escaped(command.ErrOrStderr()), "odradek: warning:", omission)
	}
	return state.Write(command.OutOrStdout())
}
