package backups

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/dustin/go-humanize/english"
	"github.com/spf13/cobra"

	"odradek/broker/tier/backup"
	"odradek/cmd/internal/cli/cmdutil"
	"odradek/cmd/internal/cli/remote"
)

func removeCommand() *cobra.Command {
	var o storeOptions
	var execute bool
	command := &cobra.Command{
		Use:   "remove [URL]",
		Short: "Delete the backups and tiered records of a cluster that no longer exists",
		Long: "Deletes one cluster's objects from an object store, and keeps those of other clusters, even if they have the same cluster ID. Without --execute, it only shows the plan.\n" +
			"Before it deletes anything, it announces the removal in the store, and waits for two of the cluster's backup intervals and 150 seconds. If a broker objects or the cluster writes to the store meanwhile, it deletes nothing and exits with 1.\n" +
			backup.RemovalWarning,
		Example: "  odradek backup remove --cluster YYkOkvrOTpWf2H8yPuTSKw/2be939a518e1bd94 file:///var/lib/odradek-store",
	}
	o.addFlags(command)
	command.Flags().Lookup("cluster").Usage = "the cluster to remove, as CLUSTER-ID or CLUSTER-ID/SERIES"
	command.Flags().BoolVar(&execute, "execute", false, "confirm that the cluster will never run again, and delete its objects; without this flag, only the plan is shown")
	cmdutil.Require(command, "cluster")
	command.RunE = func(command *cobra.Command, arguments []string) error {
		if !execute {
			remote.MarkDryRun(command)
		}
		s, err := o.store.Open(strings.Join(arguments, ""))
		if err != nil {
			return err
		}
		plan, err := backup.PlanRemoval(command.Context(), s, o.cluster)
		if err != nil {
			return err
		}
		out, result := cmdutil.Escaped(command.OutOrStdout()), map[string]any{"plan": plan}
		if o.output != "json" {
			if err := printRemoval(out, plan); err != nil {
				return err
			}
		}
		last := "Nothing was changed. Repeat the command with --execute to do this."
		if execute {
			deleted, err := plan.Execute(command.Context())
			if errors.Is(err, backup.ErrRunning) {
				fmt.Fprintf(cmdutil.Escaped(command.ErrOrStderr()), "odradek: nothing was deleted, because %v\n", err)
				return cmdutil.ExitError{Code: 1}
			} else if err != nil {
				return fmt.Errorf("%w\nThe removal is incomplete. Repeat the command to continue it", err)
			}
			last, result["deleted_objects"] = fmt.Sprintf("deleted_objects=%d", deleted), deleted
		}
		if o.output == "json" {
			return json.NewEncoder(command.OutOrStdout()).Encode(result)
		}
		_, err = fmt.Fprintln(out, last)
		return err
	}
	return command
}

func printRemoval(out io.Writer, plan *backup.Removal) error {
	state := "which has no intact backup"
	if plan.Backup != "" {
		state = "last backup of " + backup.FormatTime(plan.Backup.TimeMs())
	}
	fmt.Fprintf(out, "Cluster %s, %s\n", plan.Series, state)
	if len(plan.Topics) > 0 {
		table := cmdutil.NewTable(out, "TOPIC", "ID", "OBJECTS", "SIZE")
		for _, t := range plan.Topics {
			table.Row(t.Name, t.ID.String(), t.Objects, size(t.Bytes))
		}
		if err := table.Flush(); err != nil {
			return err
		}
	}
	printLabeled(out, "Keeps", plan.Kept)
	printLabeled(out, "Warning", append([]string{plan.Warning}, plan.Unreadable...))
	_, err := fmt.Fprintf(out, "Deletes: %s and %s, unless the cluster writes to the store within %v.\n", english.Plural(len(plan.Topics), "topic", ""), english.Plural(plan.Backups, "backup", ""), plan.Wait)
	return err
}
