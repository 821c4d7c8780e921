package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/textfile"
	"odradek/broker/config"
	"odradek/cmd/internal/cli/cmdutil"
	"odradek/cmd/internal/cli/remote"
	"odradek/internal/admin/groups"
)

func deleteRecordsCommand() *cobra.Command {
	var name string
	var output cmdutil.Format
	var dryRun cmdutil.DryRun
	command := &cobra.Command{
		Use:   "delete-records",
		Short: "Delete the records of partitions before an offset",
		Long: "Deletes the records before an offset from partitions that a file lists; -1 is the end of the log:\n\n" +
			`  {"version": 1, "partitions": [{"topic": "T", "partition": 0, "offset": 100}]}`,
		Example: "  odradek delete-records --offset-json-file offsets.json",
		Args:    cmdutil.NoArgs,
	}
	seeds := remote.BootstrapFlags(command)
	command.Flags().StringVar(&name, "offset-json-file", "", "JSON file that lists partitions and offsets")
	dryRun.AddFlag(command.Flags())
	cmdutil.OutputFlag(command.Flags(), &output)
	if err := command.MarkFlagRequired("offset-json-file"); err != nil {
		panic(err)
	}
	command.RunE = func(command *cobra.Command, _ []string) error {
		offsets, err := readOffsets(name)
		if err != nil {
			return err
		}
		client, err := remote.Connect(command, *seeds)
		if err != nil {
			return err
		}
		defer client.Close()
		return remote.RetrierOf(command).Run(command, client, offsets.TopicsSet().Topics(), func(out io.Writer) error {
			if dryRun.Enabled {
				return previewTrim(command.Context(), client, offsets, dryRun, out)
			}
			responses, err := kadm.NewClient(client).DeleteRecords(command.Context(), offsets)
			if err != nil {
				return err
			}
			type result struct {
				Topic        string `json:"topic"`
				Partition    int32  `json:"partition"`
				LowWatermark int64  `json:"low_watermark"`
			}
			results, failed := []result{}, []error{}
			for _, resp := range responses.Sorted() {
				id := remote.Partition{Topic: resp.Topic, Index: resp.Partition}
				if errors.Is(resp.Err, kerr.PolicyViolation) { // the response has no message
					resp.Err = fmt.Errorf("the topic is protected by %s, or its cleanup.policy lacks delete: %w", config.DeletionProtection, resp.Err)
				}
				if resp.Err != nil {
					failed = append(failed, fmt.Errorf("%s: %w", id, resp.Err))
					continue
				}
				if results = append(results, result{resp.Topic, resp.Partition, resp.LowWatermark}); output != "json" {
					fmt.Fprintf(out, "partition: %s\tlow_watermark: %d\n", id, resp.LowWatermark)
				}
			}
			if output == "json" {
				failed = append(failed, json.NewEncoder(out).Encode(results))
			}
			return errors.Join(failed...)
		})
	}
	return command
}

func previewTrim(ctx context.Context, client *kgo.Client, offsets kadm.Offsets, dryRun cmdutil.DryRun, out io.Writer) error {
	var changes []string
	_, err := groups.Next(ctx, client, nil, offsets.TopicsSet(), time.Time{}, func(p groups.Place) (int64, error) {
		before := offsets[p.Topic][p.Partition].At
		switch {
		case before == -1:
			before = p.End
		case before < 0 || before > p.End:
			return 0, kerr.OffsetOutOfRange
		}
		changes = append(changes, fmt.Sprintf("delete the records of %s-%d before offset %d: %d of %d offsets", p.Topic, p.Partition, before, max(before-p.Start, 0), p.End-p.Start))
		return before, nil
	})
	if err != nil {
		return err
	}
	slices.Sort(changes)
	return dryRun.Print(out, changes...)
}

func readOffsets(name string) (kadm.Offsets, error) {
	content, err := os.ReadFile(name)
	if err != nil {
		return nil, err
	}
	var file struct {
		Version    *int `json:"version"`
		Partitions []struct {
			Topic     string `json:"topic"`
			Partition *int32 `json:"partition"`
			Offset    *int64 `json:"offset"`
		} `json:"partitions"`
	}
	if _, err := textfile.ParseJSON(content, &file, textfile.AnyField); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	if file.Version != nil && *file.Version != 1 || len(file.Partitions) == 0 {
		return nil, fmt.Errorf("%s: the file must have version 1 and at least one partition", name)
	}
	offsets := kadm.Offsets{}
	for i, each := range file.Partitions {
		if each.Topic == "" || each.Partition == nil || each.Offset == nil {
			return nil, fmt.Errorf("%s: partitions[%d]: topic, partition and offset are required", name, i)
		}
		if _, twice := offsets.Lookup(each.Topic, *each.Partition); twice {
			return nil, fmt.Errorf("%s: partitions[%d]: %s-%d is listed twice", name, i, each.Topic, *each.Partition)
		}
		offsets.AddOffset(each.Topic, *each.Partition, *each.Offset, -1)
	}
	return offsets, nil
}
