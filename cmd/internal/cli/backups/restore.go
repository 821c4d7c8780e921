package backups

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"odradek/broker/config"
	"odradek/broker/tier/backup"
	"odradek/broker/tier/restore"
	"odradek/broker/tier/store"
	"odradek/cmd/internal/cli/cmdutil"
	"odradek/cmd/internal/cli/remote"
	"odradek/cmd/internal/cli/storeflags"
)

// restoreOptions are the flags of `odradek restore`.
type restoreOptions struct {
	restore.Options
	seeds              *[]string
	from, to           string
	fromStore, toStore *storeflags.Flags
	settings           []string
	execute            bool
	output             cmdutil.Format
}

// RestoreCommand returns `odradek restore`.
func RestoreCommand() *cobra.Command {
	var o restoreOptions
	command := &cobra.Command{
		Use:   "restore",
		Short: "Restore a cluster, or single topics, from an object store",
		Long: "Fills a new, empty cluster with the topics, records, group offsets, schemas, settings, users, quotas and ACLs in an object store. Records keep their offsets.\n" +
			"With --topic, it restores only those topics, into any cluster. A deleted topic can be restored until its objects are purged.\n" +
			"Without --execute, it only shows the plan. If the command was interrupted, repeat it. Needs Alter on the cluster, the permissions to create what it restores, and write access to the target cluster's store.\n" +
			"That store is reached with the --store-* flags, unless a --to-store-* flag is given.",
		Example: "  odradek restore --from file:///var/lib/odradek-store\n  odradek restore --from s3://backups/prod --store-config server.properties --execute\n" +
			"  odradek restore --from s3://backups/prod --topic orders --as orders-restored --execute",
		Args: cmdutil.NoArgs,
		RunE: func(command *cobra.Command, _ []string) error { return o.run(command) },
	}
	o.seeds = remote.BootstrapFlags(command)
	o.fromStore = storeflags.Add(command, "store", "the source store")
	o.toStore = storeflags.Add(command, "to-store", "the target cluster's store")
	flags := command.Flags()
	flags.StringVar(&o.from, "from", "", "URL of the object store to restore from: the source cluster's remote.log.storage.url")
	flags.StringVar(&o.to, "to", "", "URL of the target cluster's store, as seen from this machine (default: as its brokers have it)")
	flags.StringVar(&o.Cluster, "cluster", "", "source cluster, as CLUSTER-ID or CLUSTER-ID/SERIES, if the store has several")
	flags.StringVar((*string)(&o.Backup), "backup", "", "name of the backup to take the metadata and group offsets from (default: the newest)")
	flags.StringSliceVar(&o.Topics, "topic", nil, "restore only these topics and their group offsets, by name or ID; may be repeated")
	flags.StringVar(&o.Rename, "as", "", "new name for the topic of --topic; group offsets are then not restored")
	flags.Int16Var(&o.ReplicationFactor, "replication-factor", 0, "replication factor of all topics (default: the source's, at most the number of brokers)")
	flags.StringArrayVar(&o.settings, "config", nil, "set a key for all restored topics, KEY=VALUE; may be repeated")
	flags.StringSliceVar(&o.Skip, "skip", nil, "parts to leave out: "+strings.Join(restore.Parts, ", "))
	flags.BoolVar(&o.AllowMissing, "allow-missing", false, "rebuild partitions whose objects are missing or corrupt from the segments that are left")
	flags.StringSliceVar((*[]string)(&o.WithoutRecords), "without-records", nil, withoutRecordsUsage)
	flags.BoolVar(&o.KeepOffsets, "keep-offsets", false, "do not move groups back to the last time for which their output is restored; they may then skip input")
	flags.BoolVar(&o.execute, "execute", false, "perform the restore; without this flag, only the plan is shown")
	cmdutil.OutputFlag(flags, &o.output)
	cmdutil.Require(command, "from")
	return command
}

func (o *restoreOptions) run(command *cobra.Command) error {
	settings, err := cmdutil.ParseSettings("--config", o.settings)
	if err != nil {
		return err
	}
	o.Settings = map[string]string{}
	for _, s := range settings {
		o.Settings[s.Key] = s.Value
	}
	from, err := o.fromStore.Open(o.from)
	if err != nil {
		return err
	}
	if !o.execute {
		remote.MarkDryRun(command)
	}
	client, err := remote.Connect(command, *o.seeds)
	if err != nil {
		return err
	}
	defer client.Close()
	o.TargetStore = o.targetStore
	plan, err := restore.NewPlan(command.Context(), from, client, o.Options)
	if err != nil {
		return err
	}
	out := cmdutil.Escaped(command.OutOrStdout())
	if !o.execute && slices.ContainsFunc(plan.Topics, func(t *restore.Topic) bool { return t.Restored }) {
		o.addShortfalls(command.Context(), plan)
	}
	if !o.execute || len(plan.Problems) > 0 {
		return o.showPlan(out, plan)
	}
	to, err := o.targetStore(plan.Target.StoreURL)
	if err != nil {
		return err
	}
	if o.output != "json" {
		if err := printPlan(out, plan); err != nil {
			return err
		}
	}
	progress := newProgress(command)
	result, err := plan.Execute(command.Context(), restore.Target{Client: client, Store: to, Progress: func(copied, total int64) {
		progress.printf("copied %s of %s", size(copied), size(total))
	}})
	if err != nil {
		return fmt.Errorf("%w\nThe restore is incomplete. Repeat the command to continue it", err)
	}
	return o.showResult(out, plan, result)
}

// targetStore opens the target cluster's store. It returns nil if that is the store of --from.
func (o *restoreOptions) targetStore(brokersURL string) (store.Store, error) {
	url := cmp.Or(o.to, brokersURL)
	if o.toStore.IsSet() {
		return o.toStore.Open(url)
	}
	from, _ := config.ParseStoreURL(o.from) // it has been opened
	if to, err := config.ParseStoreURL(url); err == nil && to == from {
		return nil, nil
	}
	return o.fromStore.Open(url)
}

// addShortfalls adds what the topics of an earlier run lack to a plan that is not executed. Such a
// plan is still shown without access to the target's store.
func (o *restoreOptions) addShortfalls(ctx context.Context, plan *restore.Plan) {
	var shortfalls []string
	to, err := o.targetStore(plan.Target.StoreURL)
	if err == nil {
		shortfalls, err = plan.Shortfalls(ctx, to)
	}
	if plan.Missing = append(plan.Missing, shortfalls...); err != nil {
		plan.Warnings = append(plan.Warnings, fmt.Sprintf("The topics that are already restored were not compared with their source: %v.", err))
	}
}

// showPlan prints a plan that is not executed.
func (o *restoreOptions) showPlan(out io.Writer, plan *restore.Plan) (err error) {
	last := "Nothing was changed. Repeat the command with --execute to do this."
	if len(plan.Problems) > 0 {
		last = "Nothing was changed. Resolve the problems, then repeat the command with --execute."
	}
	if o.output == "json" {
		err = json.NewEncoder(out).Encode(map[string]any{"plan": plan})
	} else if err = printPlan(out, plan); err == nil {
		_, err = fmt.Fprintln(out, last)
	}
	if err == nil && len(plan.Problems) > 0 {
		return cmdutil.ExitError{Code: 1}
	}
	return err
}

func printPlan(out io.Writer, plan *restore.Plan) error {
	state := "which has no backup"
	if plan.Backup != "" {
		state = "backup of " + backup.FormatTime(plan.Backup.TimeMs())
	}
	fmt.Fprintf(out, "From: cluster %s, %s\nTo:   cluster %s, store %s\n", plan.Source, state, plan.Target.Series.ClusterID, cmp.Or(plan.Target.StoreURL, "-"))
	table := cmdutil.NewTable(out, "TOPIC", "PARTITION", "REPLICAS", "START", "END", "SIZE", "UPLOADED")
	var done []string
	for _, t := range plan.Topics {
		if t.Restored {
			done = append(done, t.Name)
			continue
		}
		for i, p := range t.Partitions {
			uploaded := ""
			if p.UploadedMs > 0 {
				uploaded = backup.FormatTime(p.UploadedMs)
			}
			table.Row(t.Name, i, t.ReplicationFactor, p.Start, p.End, size(p.Bytes), uploaded)
		}
	}
	if len(done) < len(plan.Topics) {
		if err := table.Flush(); err != nil {
			return err
		}
	}
	if len(done) > 0 {
		fmt.Fprintf(out, "Already restored: %s.\n", strings.Join(done, ", "))
	}
	fmt.Fprintf(out, "Restores: %s.\n", describe(plan.Summary))
	printLabeled(out, "Missing", plan.Missing)
	printLabeled(out, "Change", plan.Changes)
	printLabeled(out, "Warning", plan.Warnings)
	printLabeled(out, "Problem", plan.Problems)
	return nil
}

func (o *restoreOptions) showResult(out io.Writer, plan *restore.Plan, result *restore.Result) (err error) {
	if o.output == "json" {
		err = json.NewEncoder(out).Encode(map[string]any{"plan": plan, "result": result})
	} else {
		printLabeled(out, "Note", result.Notes)
		printLabeled(out, "Failed", result.Failures)
		_, err = fmt.Fprintf(out, "restored_topics=%d copied_bytes=%d failed=%d\n", result.Topics, result.Bytes, len(result.Failures))
	}
	if err == nil && len(result.Failures) > 0 {
		return cmdutil.ExitError{Code: 1}
	}
	return err
}
