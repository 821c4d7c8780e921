package admin

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"odradek/cmd/internal/cli/cmdutil"
	"odradek/cmd/internal/cli/remote"
)

// logDirsOptions holds the flags of `odradek log-dirs`, which mirror those of kafka-log-dirs.
type logDirsOptions struct {
	describe bool
	topics   []string
	brokers  []int32
	output   cmdutil.Format
}

func logDirsCommand() *cobra.Command {
	var o logDirsOptions
	command := &cobra.Command{
		Use:     "log-dirs",
		Short:   "Describe the brokers' data directories and the replicas in them",
		Example: "  odradek log-dirs describe\n  odradek log-dirs describe --broker-list 1,2 --topic-list T --output json",
		Args:    cmdutil.NoArgs,
	}
	seeds := remote.BootstrapFlags(command)
	flags := command.Flags()
	flags.BoolVar(&o.describe, "describe", false, "describe the directories")
	flags.StringSliceVar(&o.topics, "topic-list", nil, "show only these topics")
	flags.Int32SliceVar(&o.brokers, "broker-list", nil, "show only these brokers")
	cmdutil.OutputFlag(flags, &o.output)
	command.Annotations = map[string]string{cmdutil.DefaultVerb: "describe"}
	command.MarkFlagsOneRequired("describe")
	command.RunE = func(command *cobra.Command, _ []string) error {
		client, err := remote.Connect(command, *seeds)
		if err != nil {
			return err
		}
		defer client.Close()
		return remote.RetrierOf(command).Run(command, client, o.topics, func(out io.Writer) error { return o.show(command, kadm.NewClient(client), out) })
	}
	return command
}

func (o logDirsOptions) show(command *cobra.Command, admin *kadm.Client, out io.Writer) error {
	var topics kadm.TopicsSet
	for _, name := range o.topics {
		topics.Add(name)
	}
	if len(o.topics) > 0 {
		all, err := admin.ListTopics(command.Context(), o.topics...)
		if err != nil {
			return err
		}
		for _, topic := range all.Sorted() {
			if topic.Err != nil {
				return fmt.Errorf("topic %s: %w", topic.Topic, topic.Err)
			}
		}
		topics = all.TopicsSet()
	}
	var dirs []kadm.DescribedLogDir
	if len(o.brokers) == 0 {
		all, err := admin.DescribeAllLogDirs(command.Context(), topics)
		if err != nil {
			return err
		}
		dirs = all.Sorted()
	}
	for _, broker := range o.brokers {
		of, err := admin.DescribeBrokerLogDirs(command.Context(), broker, topics)
		if err != nil {
			return fmt.Errorf("broker %d: %w", broker, err)
		}
		dirs = append(dirs, of.Sorted()...)
	}
	if o.output == "json" {
		return json.NewEncoder(out).Encode(dirs)
	}
	table := cmdutil.NewTable(out, "BROKER", "DIRECTORY", "TOPIC", "PARTITION", "BYTES", "OFFSET-LAG", "FUTURE")
	var failed error
	for _, dir := range dirs {
		if dir.Err != nil {
			failed = errors.Join(failed, fmt.Errorf("broker %d, %s: %w", dir.Broker, dir.Dir, dir.Err))
		}
		for _, p := range dir.Topics.Sorted() {
			table.Row(p.Broker, p.Dir, p.Topic, p.Partition, p.Size, p.OffsetLag, p.IsFuture)
		}
	}
	return errors.Join(table.Flush(), failed)
}
