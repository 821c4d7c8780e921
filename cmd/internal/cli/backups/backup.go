// Package backups implements `odradek backup` and `odradek restore`.
package backups

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"
	"github.com/spf13/cobra"

	"odradek/broker/tier/backup"
	"odradek/cmd/internal/cli/cmdutil"
	"odradek/cmd/internal/cli/remote"
)

// Command returns `odradek backup`.
func Command() *cobra.Command {
	command := &cobra.Command{Use: "backup", Short: "Back up a cluster to its object store, and list, verify or remove the backups there"}
	command.AddCommand(nowCommand(), listCommand(), verifyCommand(), removeCommand())
	return command
}

func nowCommand() *cobra.Command {
	var o backup.Options
	var output cmdutil.Format
	command := &cobra.Command{
		Use:   "now",
		Short: "Upload all committed records of tiered topics, and save the cluster's metadata",
		Long: "Saves the group offsets, makes the leaders of tiered topics upload everything up to the last stable offset, and then saves topics, settings, ACLs, users, quotas and schemas.\n" +
			"Reports what the backup covers. Exits with 1 if it lacks records: those of a topic that is neither tiered nor in remote.backup.exclude.topics, those after a transaction that stays open, " +
			"or those that could not be uploaded or are lost. It also does if offsets or schemas could not be read, or if an item did not fit. Needs ALTER on the cluster.",
		Example: "  odradek backup now --bootstrap-server localhost:9092",
		Args:    cmdutil.NoArgs,
	}
	seeds := remote.BootstrapFlags(command)
	command.Flags().DurationVar(&o.UploadTimeout, "upload-timeout", backup.DefaultUploadTimeout, "how long to wait for the uploads")
	command.Flags().DurationVar(&o.TransactionWait, "transaction-wait", 10*time.Second, "how long to wait for open transactions to end")
	command.Flags().BoolVar(&o.ReadBack, "records", false, "also make the leaders download all tiered records, and upload damaged ones again")
	cmdutil.OutputFlag(command.Flags(), &output)
	command.RunE = func(command *cobra.Command, _ []string) error {
		if o.UploadTimeout <= 0 || o.TransactionWait < 0 {
			return fmt.Errorf("--upload-timeout must be positive and --transaction-wait not negative, got %v and %v", o.UploadTimeout, o.TransactionWait)
		}
		client, err := remote.Connect(command, *seeds)
		if err != nil {
			return err
		}
		defer client.Close()
		progress := newProgress(command)
		report, err := backup.Now(command.Context(), client, o, func(pending int64) {
			progress.printf("waiting for the upload of %s", english.Plural(int(pending), "partition", ""))
		})
		if err != nil {
			return err
		}
		if output == "json" {
			err = json.NewEncoder(command.OutOrStdout()).Encode(report)
		} else {
			err = printReport(cmdutil.Escaped(command.OutOrStdout()), report)
		}
		if err == nil && len(failures(report)) > 0 {
			return cmdutil.ExitError{Code: 1}
		}
		return err
	}
	return command
}

func printReport(out io.Writer, r *backup.Report) error {
	if len(r.Partitions) > 0 {
		table := cmdutil.NewTable(out, "TOPIC", "PARTITION", "START", "END", "SIZE")
		for _, p := range r.Partitions {
			table.Row(p.Topic, p.Partition, p.Start, p.End, size(p.Bytes))
		}
		if err := table.Flush(); err != nil {
			return err
		}
	}
	fmt.Fprintf(out, "Saved: %s.\n", describe(r.Summary))
	for _, each := range []struct {
		what  string
		names []string
	}{
		{"the records of topics that are not tiered", r.NotTiered},
		{"new records of topics with remote.log.copy.disable", r.NotUploaded},
		{"secret settings", r.Omitted},
	} {
		if len(each.names) > 0 {
			fmt.Fprintf(out, "Not covered: %s: %s.\n", each.what, strings.Join(each.names, ", "))
		}
	}
	open := 0
	for _, p := range r.Partitions {
		if p.Error == "" && p.Unstable > 0 {
			open++
		}
	}
	failed := failures(r)
	printLabeled(out, "Failed", failed)
	_, err := fmt.Fprintf(out, "backup=%s partitions=%d not_tiered=%d open_transactions=%d failed=%d\n", r.Name, len(r.Partitions), len(r.NotTiered), open, len(failed))
	return err
}

// failures describes everything that a backup lacks, unless the operator has excluded it.
func failures(r *backup.Report) (lines []string) {
	for _, p := range r.Partitions {
		if p.Error != "" {
			lines = append(lines, fmt.Sprintf("%s-%d: %s", p.Topic, p.Partition, p.Error))
		} else if p.Unstable > 0 {
			lines = append(lines, fmt.Sprintf("%s-%d: the records from offset %d on wait for an open transaction; raise --transaction-wait", p.Topic, p.Partition, p.End))
		}
	}
	for _, gap := range r.Gaps {
		lines = append(lines, gap.String())
	}
	return append(lines, r.Shortcomings()...)
}

func describe(s backup.Summary) string {
	return strings.Join([]string{
		fmt.Sprintf("%s (%d tiered)", english.Plural(s.Topics, "topic", ""), s.TieredTopics), "offsets of " + english.Plural(s.Groups, "group", ""), english.Plural(s.Settings, "setting", ""),
		english.Plural(s.Users, "user", ""), english.Plural(s.ACLs, "ACL", ""), english.Plural(s.Quotas, "quota", ""), english.Plural(s.SchemaRecords, "schema record", ""),
	}, ", ")
}

func size(bytes int64) string { return humanize.IBytes(uint64(bytes)) }

// progress prints a line about long work every few seconds, if standard error is a terminal.
type progress struct {
	out  io.Writer
	last time.Time
}

const progressInterval = 2 * time.Second

func newProgress(command *cobra.Command) *progress {
	if file, ok := command.ErrOrStderr().(*os.File); ok && cmdutil.IsTerminal(file) {
		return &progress{file, time.Now()}
	}
	return &progress{out: io.Discard}
}

func (p *progress) printf(format string, args ...any) {
	if time.Since(p.last) >= progressInterval {
		p.last = time.Now()
		fmt.Fprintf(p.out, "odradek: "+format+"\n", args...)
	}
}
