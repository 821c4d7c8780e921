package backups

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"strings"

	"github.com/dustin/go-humanize/english"
	"github.com/spf13/cobra"

	"odradek/broker/base/quote"
	"odradek/broker/tier/backup"
	"odradek/broker/tier/store"
	"odradek/cmd/internal/cli/cmdutil"
	"odradek/cmd/internal/cli/storeflags"
)

const clusterUsage = "only this cluster, as CLUSTER-ID or CLUSTER-ID/SERIES"

const withoutRecordsUsage = "accept that these topics were not being uploaded; names, with * for any characters"

// storeOptions are the flags of the commands that read a store without a cluster.
type storeOptions struct {
	store   *storeflags.Flags
	cluster string
	output  cmdutil.Format
}

func (o *storeOptions) addFlags(command *cobra.Command) {
	command.Args = cobra.MaximumNArgs(1)
	o.store = storeflags.Add(command, "store", "the object store")
	command.Flags().StringVar(&o.cluster, "cluster", "", clusterUsage)
	cmdutil.OutputFlag(command.Flags(), &o.output)
}

func (o *storeOptions) open(command *cobra.Command, arguments []string) (store.Store, []backup.Series, error) {
	s, err := o.store.Open(strings.Join(arguments, ""))
	if err != nil {
		return nil, nil, err
	}
	s = store.WithRetries(s)
	series, err := backup.SelectSeries(command.Context(), s, o.cluster)
	return s, series, err
}

// listedSeries is the output of `odradek backup list` for a cluster.
type listedSeries struct {
	backup.Series
	Backups []listedBackup `json:"backups"`
	// Deleted holds the deleted topics of the newest intact backup.
	Deleted []listedTopic `json:"deleted_topics"`
}

type listedBackup struct {
	Name    backup.Name    `json:"name"`
	TimeMs  int64          `json:"time_ms"`
	Manual  bool           `json:"manual"`
	Summary backup.Summary `json:"summary"`
	Gaps    []backup.Gap   `json:"gaps"`
	// Lacking names the topics whose records were not being uploaded, and that were not excluded.
	Lacking []string `json:"lacking,omitempty"`
	Error   string   `json:"error,omitempty"`
}

type listedTopic struct {
	Name        string         `json:"name"`
	ID          backup.TopicID `json:"id"`
	DeletedAtMs int64          `json:"deleted_at_ms"`
}

func listCommand() *cobra.Command {
	var o storeOptions
	command := &cobra.Command{
		Use:     "list [URL]",
		Short:   "List the backups in an object store, and the deleted topics that can be restored",
		Example: "  odradek backup list file:///var/lib/odradek-store\n  odradek backup list --store-config server.properties",
	}
	o.addFlags(command)
	command.RunE = func(command *cobra.Command, arguments []string) error {
		s, all, err := o.open(command, arguments)
		if err != nil {
			return err
		}
		var listed []listedSeries
		for _, series := range all {
			l, err := listSeries(command.Context(), s, series)
			if err != nil {
				return err
			}
			listed = append(listed, l)
		}
		if o.output == "json" {
			return json.NewEncoder(command.OutOrStdout()).Encode(listed)
		}
		return printSeries(cmdutil.Escaped(command.OutOrStdout()), listed)
	}
	return command
}

func listSeries(ctx context.Context, s store.Store, series backup.Series) (listedSeries, error) {
	l := listedSeries{Series: series, Backups: []listedBackup{}}
	names, err := series.List(ctx, s)
	if err != nil {
		return l, err
	}
	for _, name := range names {
		b, corrupt, err := series.FirstIntact(ctx, s, []backup.Name{name})
		entry := listedBackup{Name: name, TimeMs: name.TimeMs(), Manual: name.Manual()}
		switch {
		case err != nil:
			return l, err
		case len(corrupt) > 0:
			entry.Error = corrupt[0].Error()
		case b == nil:
			continue // it has just expired
		default:
			entry.Summary, entry.Gaps, entry.Lacking = b.Summary(), b.Gaps, b.Lacking()
			if l.Deleted == nil {
				if l.Deleted, err = deletedTopics(ctx, s, series, b); err != nil {
					return l, err
				}
			}
		}
		l.Backups = append(l.Backups, entry)
	}
	return l, nil
}

// deletedTopics returns the deleted topics of b that still have records in the store. Backups list a
// topic for some time after its purge.
func deletedTopics(ctx context.Context, s store.Store, series backup.Series, b *backup.Backup) ([]listedTopic, error) {
	deleted := []listedTopic{}
	for _, t := range b.Topics {
		if !t.Deleted() {
			continue
		}
		m, err := backup.AnyManifest(ctx, s, series.ClusterID, t.ID)
		if err != nil {
			return nil, err
		}
		if m != nil {
			deleted = append(deleted, listedTopic{t.Name, t.ID, t.DeletedAtMs})
		}
	}
	return deleted, nil
}

func printSeries(out io.Writer, all []listedSeries) error {
	for i, l := range all {
		if i > 0 {
			fmt.Fprintln(out)
		}
		if fmt.Fprintf(out, "Cluster %s\n", l.Series); len(l.Backups) == 0 {
			fmt.Fprintln(out, "It has no backup, so only its tiered records can be restored.")
			continue
		}
		table := cmdutil.NewTable(out, "TIME", "STATE", "TOPICS", "TIERED", "GROUPS", "BACKUP")
		for _, b := range l.Backups {
			state := "complete"
			if b.Error != "" {
				table.Row(backup.FormatTime(b.TimeMs), "corrupt", -1, -1, -1, b.Name)
				continue
			} else if len(b.Gaps)+len(b.Lacking) > 0 {
				state = "partial"
			}
			table.Row(backup.FormatTime(b.TimeMs), state, b.Summary.Topics, b.Summary.TieredTopics, b.Summary.Groups, b.Name)
		}
		if err := table.Flush(); err != nil {
			return err
		}
		for _, gap := range l.Backups[0].Gaps {
			fmt.Fprintf(out, "In the newest backup, %s\n", gap)
		}
		if lacking := l.Backups[0].Lacking; len(lacking) > 0 {
			fmt.Fprintf(out, "The newest backup lacks records of: %s\n", strings.Join(lacking, ", "))
		}
		for _, t := range l.Deleted {
			fmt.Fprintf(out, "Deleted topic: %s (%s) at %s\n", t.Name, t.ID, backup.FormatTime(t.DeletedAtMs))
		}
	}
	return nil
}

func verifyCommand() *cobra.Command {
	var o storeOptions
	var records bool
	var withoutRecords []string
	command := &cobra.Command{
		Use:   "verify [URL]",
		Short: "Check the backups and tiered records in an object store; exits with 1 if a restore would be incomplete",
		Long: "Checks the checksums of all backups, manifests and indexes, that each partition's segments exist with the right sizes and without gaps or overlaps, and that they reach the offsets in the newest backup.\n" +
			"It also fails if that backup lacks the records of a topic that was not excluded.\n" +
			"It needs no cluster, and changes nothing. The cluster may be running.",
		Example: "  odradek backup verify file:///var/lib/odradek-store\n  odradek backup verify --records --store-config server.properties",
	}
	o.addFlags(command)
	command.Flags().BoolVar(&records, "records", false, "also download all records, and check their CRCs, offsets and leader epochs")
	command.Flags().StringSliceVar(&withoutRecords, "without-records", nil, withoutRecordsUsage)
	command.RunE = func(command *cobra.Command, arguments []string) error {
		s, series, err := o.open(command, arguments)
		if err != nil {
			return err
		}
		progress := newProgress(command)
		v, err := backup.Verify(command.Context(), s, backup.VerifyOptions{Series: series, Selector: o.cluster, Records: records, WithoutRecords: withoutRecords, Progress: func(v *backup.Verification) {
			progress.printf("verified %s, %s", english.Plural(v.Partitions, "partition", ""), size(v.Bytes))
		}})
		if err != nil {
			return err
		}
		if o.output == "json" {
			err = json.NewEncoder(command.OutOrStdout()).Encode(v)
		} else {
			err = printVerification(cmdutil.Escaped(command.OutOrStdout()), v, records)
		}
		if err == nil && len(v.Problems) > 0 {
			return cmdutil.ExitError{Code: 1}
		}
		return err
	}
	return command
}

func printVerification(out io.Writer, v *backup.Verification, records bool) error {
	printLabeled(out, "Note", v.Notes)
	if v.Unreferenced > 0 {
		fmt.Fprintf(out, "Note: no current manifest refers to %s (%s), as during uploads and deletions\n", english.Plural(v.Unreferenced, "object", ""), size(v.UnreferencedBytes))
	}
	printLabeled(out, "Problem", v.Problems)
	if v.CorruptBackups > 0 {
		fmt.Fprintln(out, "A corrupt backup can't be repaired, and no other backup depends on it. Make sure that `odradek backup list` shows a newer one, which `odradek backup now` saves, and delete the corrupt object.")
	}
	if len(v.Problems) > v.CorruptBackups+v.Nameless+v.Deleted+v.Lacking {
		fmt.Fprintln(out, "If the cluster is running, `odradek backup now --records` uploads again what its leaders still have.")
	}
	read := "not_read"
	if records {
		read = fmt.Sprint(v.Records)
	}
	_, err := fmt.Fprintf(out, "backups=%d partitions=%d segments=%d bytes=%d records=%s problems=%d\n", v.Backups, v.Partitions, v.Segments, v.Bytes, read, len(v.Problems))
	return err
}

func printLabeled(out io.Writer, label string, lines []string) {
	for _, line := range lines {
		fmt.Fprintf(out, "%s: %s\n", label, quote.Line(line))
	}
}
