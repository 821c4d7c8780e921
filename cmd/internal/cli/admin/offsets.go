package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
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

// offsetsOptions holds the flags of `odradek offsets`, which mirror those of kafka-get-offsets.
type offsetsOptions struct {
	topic, patterns, time string
	partitions            []int32
	excludeInternal       bool
	output                cmdutil.Format
}

// offsetTimes maps the names that --time accepts to the special timestamps of ListOffsets.
var offsetTimes = map[string]int64{"latest": -1, "earliest": -2, "max-timestamp": -3, "earliest-local": -4, "latest-tiered": -5}

func offsetsCommand() *cobra.Command {
	var o offsetsOptions
	command := &cobra.Command{
		Use:   "offsets",
		Short: "Print the latest or earliest offsets of partitions, or the offsets at a timestamp",
		Long: "Prints lines of TOPIC:PARTITION:OFFSET. A partition without a record at or after the time has no line.\n" +
			"--topic-partitions accepts patterns: topic1:1 selects partition 1, topic2:0-3 partitions 0 to 2, topic3:5- partitions 5 and above, and topic4:-3 those below 3.",
		Example: "  odradek offsets --topic T\n" +
			"  odradek offsets --topic-partitions 'orders.*:0-3' --time earliest",
		Args: cmdutil.NoArgs,
	}
	seeds := remote.BootstrapFlags(command)
	flags := command.Flags()
	flags.StringVar(&o.topic, "topic", "", "topics, as a regular expression (default all)")
	flags.Int32SliceVar(&o.partitions, "partitions", nil, "show only these partitions, such as 0,1")
	flags.StringVar(&o.patterns, "topic-partitions", "", "patterns of partitions, PATTERN,…, instead of --topic and --partitions")
	flags.StringVar(&o.time, "time", "latest", "offset to look up: latest, earliest, max-timestamp, or the first record at or after "+cmdutil.TimeForms)
	flags.BoolVar(&o.excludeInternal, "exclude-internal-topics", false, "leave out internal topics")
	cmdutil.OutputFlag(flags, &o.output)
	command.MarkFlagsMutuallyExclusive("topic-partitions", "topic")
	command.MarkFlagsMutuallyExclusive("topic-partitions", "partitions")
	command.RunE = func(command *cobra.Command, _ []string) error {
		at, err := o.timestamp()
		if err != nil {
			return err
		}
		wanted, err := o.filter()
		if err != nil {
			return err
		}
		client, err := remote.Connect(command, *seeds)
		if err != nil {
			return err
		}
		defer client.Close()
		return remote.RetrierOf(command).Run(command, client, cmdutil.ListOf(o.topic), func(out io.Writer) error {
			return o.show(command.Context(), client, at, wanted, out)
		})
	}
	return command
}

// timestamp converts --time to a timestamp of ListOffsets.
func (o offsetsOptions) timestamp() (int64, error) {
	if at, known := offsetTimes[o.time]; known {
		return at, nil
	}
	if t, err := cmdutil.ParseTime("time", o.time); err == nil {
		return max(t.UnixMilli(), 0), nil
	}
	// Kafka's tool also accepts the protocol's own values, such as -2 and 0.
	if at, err := strconv.ParseInt(o.time, 10, 64); err == nil && at >= -5 {
		return at, nil
	}
	return 0, fmt.Errorf("--time must be latest, earliest, max-timestamp, %s, got %q", cmdutil.TimeForms, o.time)
}

// filter returns a predicate for the partitions that the flags select.
func (o offsetsOptions) filter() (func(remote.Partition) bool, error) {
	if o.patterns == "" {
		topic := o.topic
		if topic == "" {
			topic = ".*"
		}
		pattern, err := cmdutil.TopicPattern("topic", topic)
		return func(id remote.Partition) bool {
			return pattern.MatchString(id.Topic) && (len(o.partitions) == 0 || slices.Contains(o.partitions, id.Index))
		}, err
	}
	var filters []func(remote.Partition) bool
	for text := range strings.SplitSeq(o.patterns, ",") {
		topic, partitions, _ := strings.Cut(text, ":")
		if topic == "" {
			topic = ".*"
		}
		pattern, err := cmdutil.TopicPattern("topic-partitions", topic)
		if err != nil {
			return nil, err
		}
		from, to, err := partitionRange(partitions)
		if err != nil {
			return nil, fmt.Errorf("--topic-partitions %q: %w", text, err)
		}
		filters = append(filters, func(id remote.Partition) bool {
			return pattern.MatchString(id.Topic) && id.Index >= from && id.Index < to
		})
	}
	return func(id remote.Partition) bool {
		return slices.ContainsFunc(filters, func(matches func(remote.Partition) bool) bool { return matches(id) })
	}, nil
}

// partitionRange parses 1, 0-3, 5-, -3 or "" (all partitions) into the half-open range [from, to).
func partitionRange(text string) (from, to int32, err error) {
	number := func(text string, missing int32) int32 {
		if text == "" {
			return missing
		}
		n, parseErr := strconv.ParseInt(text, 10, 32)
		err = errors.Join(err, parseErr)
		return int32(n)
	}
	first, last, isRange := strings.Cut(text, "-")
	from, to = number(first, 0), number(last, math.MaxInt32)
	if first != "" && !isRange {
		to = from + 1
	}
	if err != nil {
		err = errors.New("must be TOPIC:1, TOPIC:0-3, TOPIC:5-, TOPIC:-3 or TOPIC")
	}
	return from, to, err
}

func (o offsetsOptions) show(ctx context.Context, client *kgo.Client, at int64, wanted func(remote.Partition) bool, out io.Writer) error {
	metadata, err := kadm.NewClient(client).Metadata(ctx)
	if err != nil {
		return err
	}
	req := kmsg.NewPtrListOffsetsRequest()
	for _, detail := range metadata.Topics.Sorted() {
		topic := kmsg.NewListOffsetsRequestTopic()
		topic.Topic = detail.Topic
		for _, index := range detail.Partitions.Numbers() {
			if wanted(remote.Partition{Topic: detail.Topic, Index: index}) && !(o.excludeInternal && topicinfo.IsInternal(detail.Topic, detail.IsInternal)) {
				partition := kmsg.NewListOffsetsRequestTopicPartition()
				partition.Partition, partition.Timestamp = index, at
				topic.Partitions = append(topic.Partitions, partition)
			}
		}
		if len(topic.Partitions) > 0 {
			req.Topics = append(req.Topics, topic)
		}
	}
	if len(req.Topics) == 0 {
		return fmt.Errorf("no partition matches the flags: %w", kerr.UnknownTopicOrPartition)
	}
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	type result struct {
		Topic     string `json:"topic"`
		Partition int32  `json:"partition"`
		Offset    int64  `json:"offset"`
		Timestamp int64  `json:"timestamp"`
	}
	results, failed := []result{}, []error{}
	for _, topic := range resp.Topics {
		for _, p := range topic.Partitions {
			if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
				failed = append(failed, fmt.Errorf("%s-%d: %w", topic.Topic, p.Partition, err))
			} else if p.Offset >= 0 {
				results = append(results, result{topic.Topic, p.Partition, p.Offset, p.Timestamp})
			}
		}
	}
	slices.SortFunc(results, func(a, b result) int {
		return remote.ComparePartitions(remote.Partition{Topic: a.Topic, Index: a.Partition}, remote.Partition{Topic: b.Topic, Index: b.Partition})
	})
	if o.output == "json" {
		return errors.Join(append(failed, json.NewEncoder(out).Encode(results))...)
	}
	for _, each := range results {
		fmt.Fprintf(out, "%s:%d:%d\n", each.Topic, each.Partition, each.Offset)
	}
	return errors.Join(failed...)
}
