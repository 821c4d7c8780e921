package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/textfile"
	"odradek/cmd/internal/cli/cmdutil"
	"odradek/cmd/internal/cli/remote"
)

// electOptions holds the flags of `odradek elect-leaders`, which mirror those of
// kafka-leader-election.
type electOptions struct {
	kind, topic, file string
	partition         int32
	all               bool
	output            cmdutil.Format
	dryRun            cmdutil.DryRun
}

func electLeadersCommand() *cobra.Command {
	var o electOptions
	command := &cobra.Command{
		Use:   "elect-leaders",
		Short: "Run a preferred or unclean leader election",
		Long: "Elects partition leaders. A preferred election makes the first replica the leader, if it is in sync.\n" +
			"An unclean election gives a leaderless partition a leader that may be out of sync; records that only other replicas have are lost.\n" +
			"--path-to-json-file names a file that lists partitions:\n\n" +
			`  {"partitions": [{"topic": "T", "partition": 0}]}`,
		Example: "  odradek elect-leaders --election-type preferred --all-topic-partitions\n" +
			"  odradek elect-leaders --election-type unclean --topic T --partition 0",
		Args: cmdutil.NoArgs,
	}
	seeds := remote.BootstrapFlags(command)
	flags := command.Flags()
	flags.StringVar(&o.kind, "election-type", "", "type of election: preferred or unclean")
	flags.StringVar(&o.topic, "topic", "", "topic of the partition")
	flags.Int32Var(&o.partition, "partition", -1, "with --topic: the partition")
	flags.BoolVar(&o.all, "all-topic-partitions", false, "elect leaders for all partitions that need an election")
	flags.StringVar(&o.file, "path-to-json-file", "", "JSON file that lists partitions")
	o.dryRun.AddFlag(flags)
	cmdutil.OutputFlag(flags, &o.output)
	cmdutil.Alias(flags, map[string]string{"admin.config": "command-config"})
	command.MarkFlagsMutuallyExclusive("topic", "all-topic-partitions", "path-to-json-file")
	command.MarkFlagsOneRequired("topic", "all-topic-partitions", "path-to-json-file")
	command.MarkFlagsRequiredTogether("topic", "partition")
	command.RunE = func(command *cobra.Command, _ []string) error {
		kinds := []string{"preferred", "unclean"}
		kind := slices.Index(kinds, strings.ToLower(o.kind))
		if kind < 0 {
			return fmt.Errorf("--election-type must be preferred or unclean, got %q", o.kind)
		}
		var partitions []remote.Partition
		switch {
		case o.topic != "":
			partitions = []remote.Partition{{Topic: o.topic, Index: o.partition}}
		case o.file != "":
			var err error
			if partitions, err = readPartitions(o.file); err != nil {
				return err
			}
		}
		client, err := remote.Connect(command, *seeds)
		if err != nil {
			return err
		}
		defer client.Close()
		return remote.RetrierOf(command).Run(command, client, nil, func(out io.Writer) error {
			if o.dryRun.Enabled {
				return o.preview(command.Context(), client, kinds[kind], partitions, out)
			}
			err := o.elect(command.Context(), client, int8(kind), partitions, out)
			// A replica that was just started or assigned has yet to report its log. With several
			// partitions, a retry would hide the elections that have succeeded.
			if len(partitions) == 1 && errors.Is(err, kerr.EligibleLeadersNotAvailable) {
				return fmt.Errorf("%w: %w", remote.ErrNoLeader, err)
			}
			return err
		})
	}
	return command
}

func readPartitions(name string) ([]remote.Partition, error) {
	content, err := os.ReadFile(name)
	if err != nil {
		return nil, err
	}
	var file struct {
		Partitions []struct {
			Topic     string `json:"topic"`
			Partition *int32 `json:"partition"`
		} `json:"partitions"`
	}
	if _, err := textfile.ParseJSON(content, &file, textfile.AnyField); err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	var partitions []remote.Partition
	for i, each := range file.Partitions {
		if each.Topic == "" || each.Partition == nil {
			return nil, fmt.Errorf("%s: partitions[%d]: topic and partition are required", name, i)
		}
		id := remote.Partition{Topic: each.Topic, Index: *each.Partition}
		if slices.Contains(partitions, id) {
			return nil, fmt.Errorf("%s: partitions[%d]: %s is listed twice", name, i, id)
		}
		partitions = append(partitions, id)
	}
	if len(partitions) == 0 {
		return nil, fmt.Errorf("%s: no partitions are listed", name)
	}
	return partitions, nil
}

// preview prints the partitions that need an election, among the given ones or among all.
func (o electOptions) preview(ctx context.Context, client *kgo.Client, kind string, partitions []remote.Partition, out io.Writer) error {
	topics, err := kadm.NewClient(client).ListTopicsWithInternal(ctx)
	if err != nil {
		return err
	}
	for _, id := range partitions {
		if _, exists := topics[id.Topic].Partitions[id.Index]; !exists {
			return fmt.Errorf("%s: %w", id, kerr.UnknownTopicOrPartition)
		}
	}
	var changes []string
	topics.EachPartition(func(p kadm.PartitionDetail) {
		switch id := (remote.Partition{Topic: p.Topic, Index: p.Partition}); {
		case len(partitions) > 0 && !slices.Contains(partitions, id):
		case kind == "unclean" && p.Leader < 0:
			changes = append(changes, fmt.Sprintf("request an unclean election for %s, which may lose records", id))
		case kind == "preferred" && len(p.Replicas) > 0 && p.Leader != p.Replicas[0]:
			changes = append(changes, fmt.Sprintf("request that broker %d leads %s", p.Replicas[0], id))
		}
	})
	slices.Sort(changes)
	return o.dryRun.Print(out, changes...)
}

// elect requests elections for the given partitions, or for all that need one if none is given.
func (o electOptions) elect(ctx context.Context, client *kgo.Client, kind int8, partitions []remote.Partition, out io.Writer) error {
	req := kmsg.NewPtrElectLeadersRequest()
	req.ElectionType = kind
	for _, id := range partitions {
		topic := kmsg.NewElectLeadersRequestTopic()
		topic.Topic, topic.Partitions = id.Topic, []int32{id.Index}
		req.Topics = append(req.Topics, topic)
	}
	resp, err := req.RequestWith(ctx, client)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return err
	}
	type result struct {
		Topic     string  `json:"topic"`
		Partition int32   `json:"partition"`
		Elected   bool    `json:"elected"` // false if no election was needed or it failed
		Error     *string `json:"error"`
	}
	results, failed := []result{}, []error{}
	var elected, unchanged []string
	for _, topic := range resp.Topics {
		for _, p := range topic.Partitions {
			id, one := remote.Partition{Topic: topic.Topic, Index: p.Partition}, result{Topic: topic.Topic, Partition: p.Partition}
			switch err := remote.WithMessage(kerr.ErrorForCode(p.ErrorCode), cmdutil.Deref(p.ErrorMessage)); {
			case errors.Is(err, kerr.ElectionNotNeeded):
				unchanged = append(unchanged, id.String())
			case err != nil:
				one.Error = kmsg.StringPtr(err.Error())
				failed = append(failed, fmt.Errorf("%s: %w", id, err))
			default:
				one.Elected = true
				elected = append(elected, id.String())
			}
			results = append(results, one)
		}
	}
	if o.output == "json" {
		return errors.Join(append(failed, json.NewEncoder(out).Encode(results))...)
	}
	if len(elected) > 0 {
		fmt.Fprintf(out, "Successfully completed leader election (%s) for partitions %s\n", strings.ToUpper(o.kind), strings.Join(elected, ", "))
	}
	if len(unchanged) > 0 {
		fmt.Fprintf(out, "Valid replica already elected for partitions %s\n", strings.Join(unchanged, ", "))
	}
	if len(results) == 0 {
		fmt.Fprintln(out, "No partition needs an election.")
	}
	return errors.Join(failed...)
}
