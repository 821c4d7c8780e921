package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/cmd/internal/cli/cmdutil"
	"odradek/cmd/internal/cli/remote"
	"odradek/internal/admin/topicinfo"
)

// topicOptions holds the flags of `odradek topic`, which mirror those of kafka-topics.
type topicOptions struct {
	create, list, describe, remove, alter  bool
	topic, id                              string
	partitions                             int32
	replicationFactor                      int16
	replicas                               string
	configs, reset                         []string
	ifExists, ifNotExists, excludeInternal bool
	reports                                topicReports
	pageSize                               int32
	output                                 cmdutil.Format
	dryRun                                 cmdutil.DryRun

	assignment [][]int32   // replicas by partition, read from --replica-assignment
	settings   [][2]string // read from --config
}

// topicActionFlags maps each flag to the actions that accept it.
var topicActionFlags = map[string]string{
	"partitions": "create alter", "replication-factor": "create", "config": "create alter", "dry-run": "create alter delete", "output": "list describe",
	"if-exists": "alter delete describe", "if-not-exists": "create", "exclude-internal": "list describe", "replica-assignment": "create alter",
	"topic-id": "describe", "delete-config": "alter", "partition-size-limit-per-response": "describe", "topics-with-overrides": "describe",
	"under-replicated-partitions": "describe", "unavailable-partitions": "describe", "under-min-isr-partitions": "describe", "at-min-isr-partitions": "describe",
}

func topicCommand() *cobra.Command {
	var o topicOptions
	command := &cobra.Command{
		Use:   "topic",
		Short: "Create, list, describe, alter and delete topics",
		Long: "Creates, lists, describes, alters and deletes topics.\n" +
			"--topic selects the topic with that name. If there is none, it is a regular expression that must match entire topic names (except with --create).",
		Example: "  odradek topic create T --bootstrap-server 127.0.0.1:9092 --partitions 3 --replication-factor 3\n" +
			"  odradek topic describe T --output json\n" +
			"  odradek topic describe --under-replicated-partitions\n" +
			"  odradek topic alter T --partitions 6 --config retention.ms=60000",
		Args: cmdutil.NoArgs,
	}
	seeds := remote.BootstrapFlags(command)
	flags := command.Flags()
	flags.BoolVar(&o.create, "create", false, "create a topic")
	flags.BoolVar(&o.list, "list", false, "list the topics")
	flags.BoolVar(&o.describe, "describe", false, "describe topics: all, or those of --topic")
	flags.BoolVar(&o.remove, "delete", false, "delete topics; an internal one, such as _schemas, only by its exact name")
	flags.BoolVar(&o.alter, "alter", false, "increase the number of partitions, or change the configuration")
	flags.StringVar(&o.topic, "topic", "", "the topic's name, or a regular expression")
	flags.StringVar(&o.id, "topic-id", "", "with --describe: select the topic by ID instead of by name")
	flags.Int32Var(&o.partitions, "partitions", -1, "number of partitions; -1: the cluster's default")
	flags.Int16Var(&o.replicationFactor, "replication-factor", -1, "number of replicas; -1: the cluster's default")
	flags.StringVar(&o.replicas, "replica-assignment", "", "brokers of each partition, the preferred leader first: 1:2,2:3 are two partitions with two replicas each")
	flags.StringArrayVar(&o.configs, "config", nil, "set a topic's configuration key, KEY=VALUE; may be repeated")
	flags.StringArrayVar(&o.reset, "delete-config", nil, "with --alter: reset a configuration key to its default; may be repeated")
	flags.BoolVar(&o.ifNotExists, "if-not-exists", false, "with --create: succeed if the topic exists already, and leave it as it is")
	flags.BoolVar(&o.ifExists, "if-exists", false, "with --alter, --delete and --describe: succeed if there is no such topic")
	flags.BoolVar(&o.excludeInternal, "exclude-internal", false, "with --list and --describe: leave out internal topics")
	flags.BoolVar(&o.reports.underReplicated, "under-replicated-partitions", false, "with --describe: only partitions with replicas that are not in sync")
	flags.BoolVar(&o.reports.unavailable, "unavailable-partitions", false, "with --describe: only partitions without a running leader")
	flags.BoolVar(&o.reports.underMinISR, "under-min-isr-partitions", false, "with --describe: only partitions with fewer replicas in sync than min.insync.replicas")
	flags.BoolVar(&o.reports.atMinISR, "at-min-isr-partitions", false, "with --describe: only partitions with exactly min.insync.replicas replicas in sync")
	flags.BoolVar(&o.reports.overridden, "topics-with-overrides", false, "with --describe: only topics with configuration overrides, without their partitions")
	flags.Int32Var(&o.pageSize, "partition-size-limit-per-response", 2000, "with --describe: maximum number of partitions per response")
	o.dryRun.AddFlag(flags)
	cmdutil.OutputFlag(flags, &o.output)
	command.MarkFlagsMutuallyExclusive("create", "list", "describe", "delete", "alter")
	command.MarkFlagsOneRequired("create", "list", "describe", "delete", "alter")
	command.RunE = func(command *cobra.Command, _ []string) error {
		if err := o.check(command); err != nil {
			return err
		}
		client, err := remote.Connect(command, *seeds)
		if err != nil {
			return err
		}
		defer client.Close()
		return remote.RetrierOf(command).Run(command, client, cmdutil.ListOf(o.topic), func(out io.Writer) error {
			return o.run(command.Context(), client, out)
		})
	}
	return command
}

// check rejects incompatible flags and parses their values.
func (o *topicOptions) check(command *cobra.Command) (err error) {
	flags := command.Flags()
	if o.alter && flags.Changed("replication-factor") {
		return errors.New("--alter cannot change --replication-factor; to add or remove replicas, use odradek reassign")
	}
	harmless := cmdutil.IfReading(command, "partitions", "replication-factor", "config")
	if err := cmdutil.CheckActionFlags(command, topicActionFlags, harmless...); err != nil {
		return err
	}
	partitions := flags.Changed("partitions")
	switch {
	case o.topic == "" && (o.create || o.remove || o.alter):
		return errors.New("--topic NAME is required")
	case o.alter && !partitions && len(o.configs)+len(o.reset) == 0:
		return errors.New("--alter needs --partitions NUMBER, --config KEY=VALUE or --delete-config KEY")
	case o.alter && o.partitions < -1:
		return fmt.Errorf("--partitions must be positive, got %d", o.partitions)
	case o.create && o.replicas != "" && (partitions || flags.Changed("replication-factor")):
		return errors.New("--replica-assignment cannot be combined with --partitions or --replication-factor")
	case o.alter && o.replicas != "" && !partitions:
		return errors.New("with --alter, --replica-assignment needs --partitions; to move existing partitions, use odradek reassign")
	case o.reports.overridden && o.reports != topicReports{overridden: true}:
		return errors.New("--topics-with-overrides cannot be combined with partition filters such as --under-replicated-partitions")
	}
	if o.settings, err = topicinfo.ParseSettings(o.configs); err != nil {
		return cmdutil.OfFlag("config", err)
	}
	o.assignment, err = readAssignment(o.replicas)
	return err
}

// readAssignment parses --replica-assignment. It returns nil for an empty string.
func readAssignment(text string) (assignment [][]int32, err error) {
	if text == "" {
		return nil, nil
	}
	for part := range strings.SplitSeq(text, ",") {
		var replicas []int32
		for word := range strings.SplitSeq(part, ":") {
			id, err := strconv.ParseInt(strings.TrimSpace(word), 10, 32)
			if err != nil {
				return nil, fmt.Errorf("--replica-assignment must list broker IDs, such as 1:2,2:3, got %q", text)
			}
			if slices.Contains(replicas, int32(id)) {
				return nil, fmt.Errorf("--replica-assignment %q: partition %d has broker %d twice", text, len(assignment), id)
			}
			replicas = append(replicas, int32(id))
		}
		if assignment = append(assignment, replicas); len(replicas) != len(assignment[0]) {
			return nil, fmt.Errorf("--replica-assignment %q: partition %d has a different number of replicas than partition 0", text, len(assignment)-1)
		}
	}
	return assignment, nil
}

func (o topicOptions) run(ctx context.Context, client *kgo.Client, out io.Writer) error {
	if o.create {
		return o.createTopic(ctx, client, out)
	}
	found, err := o.selectTopics(ctx, kadm.NewClient(client))
	if errors.Is(err, kerr.UnknownTopicOrPartition) && (o.ifExists || o.list) && !remote.AnyBrokerKnows(ctx, client, cmdutil.ListOf(o.topic)) {
		err = nil
	}
	switch {
	case err != nil:
		return err
	case o.remove && o.dryRun.Enabled:
		return o.dryRun.Print(out, cmdutil.Each("delete topic %s with its records", found.Topics.Names())...)
	case o.remove:
		if found.Topics.Has(o.topic) {
			out = io.Discard // like kafka-topics, unless it is a pattern
		}
		return deleteTopics(ctx, kadm.NewClient(client), found.Topics.Names(), o.ifExists || !plainName.MatchString(o.topic), out)
	case o.alter:
		return o.alterTopics(ctx, client, found.Topics, out)
	case o.describe:
		return o.show(ctx, client, found, out)
	case o.output == "json":
		return json.NewEncoder(out).Encode(found.Topics.Sorted())
	}
	for _, name := range found.Topics.Names() {
		fmt.Fprintln(out, name)
	}
	return nil
}

// plainName matches strings that contain only characters allowed in topic names.
var plainName = regexp.MustCompile(`^[a-zA-Z0-9._-]+$`)

// selectTopics returns the metadata of the selected topics and of the cluster's brokers.
// kafka-topics treats every name as a regular expression, so that a.b also selects a-b. Here, a
// topic with exactly that name takes precedence.
func (o topicOptions) selectTopics(ctx context.Context, admin *kadm.Client) (kadm.Metadata, error) {
	if o.id == "" && plainName.MatchString(o.topic) {
		found, err := admin.Metadata(ctx, o.topic)
		if err != nil {
			return found, err
		}
		err = found.Topics[o.topic].Err
		if !errors.Is(err, kerr.UnknownTopicOrPartition) {
			return found, remote.TopicError(o.topic, err)
		}
		if !strings.Contains(o.topic, ".") {
			clear(found.Topics)
			return found, remote.TopicError(o.topic, err)
		}
	}
	matches, err := o.filter()
	if err != nil {
		return kadm.Metadata{}, err
	}
	found, err := admin.Metadata(ctx)
	if err != nil {
		return found, err
	}
	for name, topic := range found.Topics {
		if !matches(topic) {
			delete(found.Topics, name)
		} else if topic.Err != nil {
			return found, remote.TopicError(name, topic.Err)
		}
	}
	if len(found.Topics) == 0 && o.topic+o.id != "" {
		return found, remote.TopicError(o.topic+o.id, kerr.UnknownTopicOrPartition)
	}
	return found, nil
}

// filter returns a predicate for the topics that the flags select.
func (o topicOptions) filter() (func(kadm.TopicDetail) bool, error) {
	withInternal := !o.excludeInternal && (o.list || o.describe)
	if o.id != "" {
		return func(topic kadm.TopicDetail) bool {
			// The text output has Kafka's form of the ID, and the JSON output has padded base64.
			hasID := cmdutil.FormatUUID(topic.ID) == o.id || topic.ID.String() == o.id
			return hasID && (withInternal || !topicinfo.IsInternal(topic.Topic, topic.IsInternal))
		}, nil
	}
	text := o.topic
	if text == "" {
		text = ".*"
	}
	pattern, err := cmdutil.TopicPattern("topic", text)
	return func(topic kadm.TopicDetail) bool {
		return pattern.MatchString(topic.Topic) && (withInternal || !topicinfo.IsInternal(topic.Topic, topic.IsInternal))
	}, err
}

func (o topicOptions) createTopic(ctx context.Context, client *kgo.Client, out io.Writer) error {
	req, topic := kmsg.NewPtrCreateTopicsRequest(), kmsg.NewCreateTopicsRequestTopic()
	topic.Topic, topic.NumPartitions, topic.ReplicationFactor = o.topic, o.partitions, o.replicationFactor
	for i, replicas := range o.assignment {
		partition := kmsg.NewCreateTopicsRequestTopicReplicaAssignment()
		partition.Partition, partition.Replicas = int32(i), replicas
		topic.ReplicaAssignment = append(topic.ReplicaAssignment, partition)
	}
	for _, pair := range o.settings {
		config := kmsg.NewCreateTopicsRequestTopicConfig()
		config.Name, config.Value = pair[0], &pair[1]
		topic.Configs = append(topic.Configs, config)
	}
	req.Topics, req.ValidateOnly = append(req.Topics, topic), o.dryRun.Enabled
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	switch err := kerr.ErrorForCode(resp.Topics[0].ErrorCode); {
	case o.ifNotExists && errors.Is(err, kerr.TopicAlreadyExists):
		return nil
	case err != nil:
		return remote.WithMessage(err, cmdutil.Deref(resp.Topics[0].ErrorMessage))
	case o.dryRun.Enabled:
		return o.dryRun.Print(out, "create topic "+o.topic)
	}
	fmt.Fprintf(out, "Created topic %s.\n", o.topic)
	return nil
}

// deleteTopics deletes the named topics. The names come from a broker's metadata, which may be
// stale, so a topic may already be deleted. That is an error unless ignoreMissing is set.
func deleteTopics(ctx context.Context, admin *kadm.Client, names []string, ignoreMissing bool, out io.Writer) error {
	if len(names) == 0 {
		return nil
	}
	responses, err := admin.DeleteTopics(ctx, names...)
	if err != nil {
		return err
	}
	var failed []error
	for _, resp := range responses.Sorted() {
		if resp.Err == nil {
			fmt.Fprintf(out, "Deleted topic %s.\n", resp.Topic)
		} else if !ignoreMissing || !errors.Is(resp.Err, kerr.UnknownTopicOrPartition) {
			failed = append(failed, remote.TopicError(resp.Topic, remote.WithMessage(resp.Err, resp.ErrMessage)))
		}
	}
	return errors.Join(failed...)
}

// alterTopics changes the configuration before it adds partitions, so that an invalid key leaves
// the topic unchanged.
func (o topicOptions) alterTopics(ctx context.Context, client *kgo.Client, topics kadm.TopicDetails, out io.Writer) error {
	for _, name := range topics.Names() {
		if len(o.settings)+len(o.reset) == 0 {
			break
		}
		config := configOptions{entityType: "topics", entityName: name, dryRun: o.dryRun}
		if err := config.applyChanges(ctx, client, kmsg.ConfigResourceTypeTopic, o.settings, o.reset, out); err != nil {
			return err
		}
	}
	if o.partitions < 0 || len(topics) == 0 {
		return nil
	}
	req := kmsg.NewPtrCreatePartitionsRequest()
	req.ValidateOnly = o.dryRun.Enabled
	for _, detail := range topics.Sorted() {
		topic := kmsg.NewCreatePartitionsRequestTopic()
		topic.Topic, topic.Count = detail.Topic, o.partitions
		for i, replicas := range o.assignment {
			if i >= len(detail.Partitions) {
				partition := kmsg.NewCreatePartitionsRequestTopicAssignment()
				partition.Replicas = replicas
				topic.Assignment = append(topic.Assignment, partition)
			}
		}
		req.Topics = append(req.Topics, topic)
	}
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	var failed []error
	for _, result := range resp.Topics {
		failed = append(failed, remote.TopicError(result.Topic, remote.WithMessage(kerr.ErrorForCode(result.ErrorCode), cmdutil.Deref(result.ErrorMessage))))
	}
	if err := errors.Join(failed...); err != nil || !o.dryRun.Enabled {
		return err
	}
	return o.dryRun.Print(out, fmt.Sprintf("increase the partitions of %s to %d", strings.Join(topics.Names(), ", "), o.partitions))
}
