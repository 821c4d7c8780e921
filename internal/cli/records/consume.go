package records

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/internal/base/clamp"
	"odradek/internal/cli/cmdutil"
	"odradek/internal/cli/remote"
	"odradek/internal/protocol/recordsize"
	"odradek/internal/recordtext"
	"odradek/internal/serde"
)

// consumeOptions holds the flags of `odradek consume`, which mirror those of
// kafka-console-consumer.
type consumeOptions struct {
	topic, include                     string
	fromBeginning                      bool
	partition                          int32
	offset, group                      string
	isolation                          string
	maxMessages, timeoutMs             int
	printKey                           bool
	separator                          string
	properties                         []string
	formatterFile                      string
	keyDeserializer, valueDeserializer string
	skipErrors                         bool
	output                             cmdutil.Format
	schemas                            decodingOptions

	append       func(text []byte, r *kgo.Record) ([]byte, error) // appends a record's output line
	startOffsets startOffsets
}

func consumeCommand() *cobra.Command {
	var o consumeOptions
	command := &cobra.Command{
		Use:   "consume",
		Short: "Print the records of topics, one per line",
		Long: "Prints the records of topics, one per line. On a terminal, control characters in records are shown as \\x1b.\n\n" +
			"--formatter-property selects what to print: print.timestamp, print.partition, print.offset, print.epoch, print.headers, print.key and print.value, each true or false;\n" +
			"key.separator, line.separator, headers.separator and null.literal; and key.deserializer, value.deserializer and headers.deserializer, such as LongDeserializer.\n\n" +
			"--output json prints all fields of a record, in the format that odradek produce --input json reads. Data that is not UTF-8 is {\"base64\": …}.\n\n" +
			"--use-schema-registry prints Avro, Protobuf and JSON Schema data as JSON, and data without a schema ID as it is. It is implied by --schema-registry-url,\n" +
			"and by the properties of kafka-avro-console-consumer: schema.registry.url, print.schema.ids and schema.id.separator. See docs/schemas.md for credentials.\n\n" +
			"--offset is where to start: earliest, latest, an offset, -N for the last N records of each partition, @TIME for a time such as @2026-01-02T15:04:05Z, or @-1h for the last hour.",
		Example: "  odradek consume --bootstrap-server 127.0.0.1:9092 --topic T --from-beginning --timeout-ms 3000\n" +
			"  odradek consume --topic T --offset @-1h --formatter-property print.key=true --formatter-property print.timestamp=true\n" +
			"  odradek consume --topic T --from-beginning --use-schema-registry --schema-registry-url http://127.0.0.1:8081\n" +
			"  odradek consume --topic T --group G --max-messages 10 --output json",
		Args: cmdutil.NoArgs,
	}
	seeds := remote.BootstrapFlags(command)
	remote.PropertyFlag(command)
	flags := command.Flags()
	flags.StringVar(&o.topic, "topic", "", "the topic's name")
	flags.StringVar(&o.include, "include", "", "regular expression that matches entire topic names, instead of --topic")
	flags.BoolVar(&o.fromBeginning, "from-beginning", false, "start at the earliest record instead of the end")
	flags.Int32Var(&o.partition, "partition", -1, "read only this partition; -1: all partitions")
	flags.StringVar(&o.offset, "offset", "", "where to start: earliest, latest, an offset, -N or @TIME (default latest)")
	flags.StringVar(&o.group, "group", "", "join this consumer group, start at its committed offsets, and commit what was printed")
	flags.StringVar(&o.isolation, "isolation-level", "read_uncommitted", "read_committed leaves out records of transactions that are open or were aborted; read_uncommitted shows them")
	flags.IntVar(&o.maxMessages, "max-messages", 0, "stop after this many records; 0: no limit")
	flags.IntVar(&o.timeoutMs, "timeout-ms", 0, "stop when no record arrives for this many milliseconds; 0: never")
	flags.BoolVar(&o.printKey, "print-key", false, "print the key before the value")
	flags.StringVar(&o.separator, "key-separator", "\t", "text between key and value, with --print-key")
	flags.StringArrayVar(&o.properties, "formatter-property", nil, "what to print, KEY=VALUE; may be repeated")
	flags.StringVar(&o.formatterFile, "formatter-config", "", "properties file with keys of --formatter-property")
	flags.StringVar(&o.keyDeserializer, "key-deserializer", "", "short for --formatter-property key.deserializer=")
	flags.StringVar(&o.valueDeserializer, "value-deserializer", "", "short for --formatter-property value.deserializer=")
	flags.BoolVar(&o.skipErrors, "skip-message-on-error", false, "leave out records that a deserializer can't read, instead of stopping there")
	cmdutil.OutputFlag(flags, &o.output)
	o.schemas.addFlags(command)
	cmdutil.Alias(flags, map[string]string{"property": "formatter-property", "consumer-property": "command-property", "consumer.config": "command-config", "whitelist": "include"})
	command.MarkFlagsMutuallyExclusive("topic", "include")
	command.MarkFlagsOneRequired("topic", "include")
	command.MarkFlagsMutuallyExclusive("from-beginning", "offset")
	command.MarkFlagsMutuallyExclusive("group", "offset")
	command.MarkFlagsMutuallyExclusive("group", "partition")
	command.MarkFlagsMutuallyExclusive("include", "partition")
	command.RunE = func(command *cobra.Command, _ []string) error {
		if o.topic+o.include == "" {
			return errors.New("--topic NAME is required")
		}
		if err := o.prepare(command); err != nil {
			return err
		}
		r, err := remote.FromFlags(command, *seeds)
		if err != nil {
			return err
		}
		options, err := o.clientOptions(command, r)
		if err != nil {
			return err
		}
		if len(o.schemas.parts) > 0 {
			codec, err := o.schemas.codec(command, r)
			if err != nil {
				return err
			}
			o.decodeFirst(command.Context(), codec)
		}
		client, err := r.Connect(command, options...)
		if err != nil {
			return err
		}
		defer client.Close()
		if o.topic != "" {
			if _, err := remote.RequireTopic(command, client, o.topic, o.partition); err != nil {
				return err
			}
		}
		return errors.Join(o.print(command, client), o.commit(client))
	}
	return command
}

// prepare sets up the output format from the flags.
func (o *consumeOptions) prepare(command *cobra.Command) error {
	properties, err := textProperties("formatter", o.formatterFile, o.properties)
	if err != nil {
		return err
	}
	if o.printKey {
		properties["print.key"] = "true"
	}
	if command.Flags().Changed("key-separator") {
		properties["key.separator"] = o.separator
	}
	for key, class := range map[string]string{"key.deserializer": o.keyDeserializer, "value.deserializer": o.valueDeserializer} {
		if class != "" {
			properties[key] = class
		}
	}
	if err := o.schemas.prepare(properties, o.output == "json"); err != nil {
		return err
	}
	if o.output == "json" {
		if len(properties) > 0 {
			return errors.New("--output json cannot be combined with --print-key, --key-separator, deserializers or --formatter-property")
		}
		o.append = recordtext.AppendJSON
		return nil
	}
	formatter, err := recordtext.NewFormatter(properties)
	if err != nil {
		return fmt.Errorf("--formatter-property: %w", err)
	}
	o.append = formatter.Append
	return nil
}

// decodeFirst wraps the formatter, so that records are decoded with their schemas before they are
// printed.
func (o *consumeOptions) decodeFirst(ctx context.Context, codec *serde.Codec) {
	appendRecord := o.append
	o.append = func(text []byte, r *kgo.Record) ([]byte, error) {
		// Decode without cancellation. Otherwise, an interrupt would cause a decoding error, and
		// --skip-message-on-error would skip the record and commit its offset.
		decoded, err := o.schemas.decode(context.WithoutCancel(ctx), codec, r)
		if err != nil {
			return text, err
		}
		return appendRecord(text, decoded)
	}
}

// clientOptions derives the consumer options from the flags and the client configuration.
func (o *consumeOptions) clientOptions(command *cobra.Command, r *remote.Cluster) ([]kgo.Opt, error) {
	r.WarnUnused(command, "group.id", "group.instance.id", "isolation.level", "auto.offset.reset", "enable.auto.commit", "client.rack")
	start, err := o.start(r.Settings["auto.offset.reset"])
	if err != nil {
		return nil, err
	}
	options := []kgo.Opt{kgo.ConsumeResetOffset(start), kgo.BrokerMaxReadBytes(recordsize.Max), kgo.KeepRetryableFetchErrors()}
	switch level := r.Setting(command, "isolation-level", "isolation.level"); level {
	case "read_committed":
		options = append(options, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	case "read_uncommitted":
	default:
		return nil, fmt.Errorf("--isolation-level must be read_committed or read_uncommitted, got %q", level)
	}
	if rack := r.Settings["client.rack"]; rack != "" {
		options = append(options, kgo.Rack(rack))
	}
	if o.partition >= 0 {
		return append(options, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{o.topic: {o.partition: start}})), nil
	}
	if o.include != "" {
		pattern, err := cmdutil.TopicPattern("include", o.include)
		if err != nil {
			return nil, err
		}
		options = append(options, kgo.ConsumeRegex(), kgo.ConsumeTopics(pattern.String()))
	} else {
		options = append(options, kgo.ConsumeTopics(o.topic))
	}
	if o.offset == "" {
		o.group = r.Setting(command, "group", "group.id")
	}
	if o.group == "" {
		return options, nil
	}
	options = append(options, kgo.ConsumerGroup(o.group))
	if strings.EqualFold(r.Settings["enable.auto.commit"], "false") {
		options = append(options, kgo.DisableAutoCommit())
	} else {
		options = append(options, kgo.AutoCommitMarks(), kgo.AdjustFetchOffsetsFn(o.startOffsets.resolve(r)), kgo.OnPartitionsRevoked(o.startOffsets.onRevoked), kgo.OnPartitionsLost(o.startOffsets.onLost))
	}
	if id := r.Settings["group.instance.id"]; id != "" {
		options = append(options, kgo.InstanceID(id))
	}
	return options, nil
}

// start returns the offset at which to start reading. reset is the value of auto.offset.reset.
func (o *consumeOptions) start(reset string) (kgo.Offset, error) {
	from := kgo.NewOffset()
	switch word := strings.ToLower(o.offset); {
	case o.fromBeginning || word == "earliest":
		return from.AtStart(), nil
	case word == "latest":
		return from.AtEnd(), nil
	case strings.HasPrefix(word, "@-"):
		ago, err := cmdutil.ParseDuration("offset", word[2:])
		return from.AfterMilli(time.Now().Add(-ago).UnixMilli()), err
	case strings.HasPrefix(word, "@"):
		timestamp, err := cmdutil.ParseTime("offset", o.offset[1:])
		return from.AfterMilli(timestamp.UnixMilli()), err
	case word != "":
		n, err := strconv.ParseInt(word, 10, 64)
		if err != nil {
			return from, fmt.Errorf("--offset must be earliest, latest, an offset, -N or @TIME, got %q", o.offset)
		}
		if strings.HasPrefix(word, "-") {
			return from.AtEnd().Relative(n), nil
		}
		return from.At(n), nil
	}
	switch strings.TrimSpace(reset) {
	case "earliest":
		return from.AtStart(), nil
	case "latest", "":
		return from.AtEnd(), nil
	}
	return from, fmt.Errorf("auto.offset.reset must be earliest or latest, got %q", reset)
}

// leaderCheckInterval is how often the consumer checks that every partition has a leader.
const leaderCheckInterval = time.Second

// print writes records until --max-messages or --timeout-ms is reached, or the command is
// interrupted. It warns about partitions without a leader, and returns an error for them in two
// cases:
//   - the partitions have never all had a leader when --wait expires;
//   - a partition has no leader when --timeout-ms expires.
//
// A timeout is also an error if a leader could not read a partition's next records.
func (o *consumeOptions) print(command *cobra.Command, client *kgo.Client) error {
	out := bufio.NewWriterSize(cmdutil.Escaped(command.OutOrStdout()), 1<<20)
	defer out.Flush()
	w := remote.Wait{Retrier: remote.RetrierOf(command)}
	last, lastCheck := time.Now(), time.Now()
	failures := fetchErrors{unreadable: map[string]error{}}
	for printed := 0; ; {
		slice := leaderCheckInterval
		if o.timeoutMs > 0 {
			slice = min(slice, max(time.Until(last.Add(clamp.Duration(int64(o.timeoutMs), time.Millisecond))), 0))
		}
		ctx, cancel := context.WithTimeout(command.Context(), slice)
		fetches := client.PollFetches(ctx)
		cancel()
		if command.Context().Err() != nil {
			return nil
		}
		if err := failures.observe(fetches); err != nil {
			return err
		}
		records := fetches.Records()
		if o.maxMessages > 0 && len(records) > o.maxMessages-printed {
			records = records[:o.maxMessages-printed]
		}
		if err := o.write(out, records); err != nil {
			return err
		}
		// In a group, the records may be committed now that they are printed.
		client.MarkCommitRecords(records...)
		if printed += len(records); o.maxMessages > 0 && printed == o.maxMessages {
			return nil
		}
		if len(records) > 0 {
			last = time.Now()
		}
		timedOut := o.timeoutMs > 0 && time.Since(last) >= clamp.Duration(int64(o.timeoutMs), time.Millisecond)
		if !timedOut && time.Since(lastCheck) < leaderCheckInterval {
			continue
		}
		unavailable := o.checkAvailable(command.Context(), client)
		lastCheck = time.Now()
		if timedOut {
			return cmp.Or(unavailable, failures.unread())
		}
		if unavailable == nil {
			// Once all partitions have been available, the consumer waits out any later outage.
			w.Timeout = remote.NoTimeout
		}
		if err := w.Observe(unavailable); err != nil {
			return err
		}
	}
}

// write prints records and flushes the output.
func (o *consumeOptions) write(out *bufio.Writer, records []*kgo.Record) error {
	var line []byte
	var err error
	for _, record := range records {
		if line, err = o.append(line[:0], record); err != nil && (!o.skipErrors || errors.Is(err, errRegistryAccess)) {
			return errors.Join(err, out.Flush())
		}
		if _, err := out.Write(line); err != nil {
			return err
		}
	}
	return out.Flush()
}

// commit commits the group's offsets after the last printed records.
func (o *consumeOptions) commit(client *kgo.Client) error {
	if o.group == "" {
		return nil
	}
	// The command's context is already cancelled after an interrupt.
	ctx, cancel := context.WithTimeout(context.Background(), remote.QueryTimeout)
	defer cancel()
	return remote.GroupError(o.group, o.startOffsets.commit(ctx, client))
}

// checkAvailable returns an error if one of the selected partitions cannot be read at the moment.
func (o *consumeOptions) checkAvailable(ctx context.Context, client *kgo.Client) error {
	ctx, cancel := context.WithTimeout(ctx, remote.QueryTimeout)
	defer cancel()
	topics := cmdutil.ListOf(o.topic)
	if o.include != "" {
		topics = client.GetConsumeTopics()
	}
	resp, err := remote.Metadata(ctx, client, topics...)
	if err != nil {
		return fmt.Errorf("no broker responds: %w", err)
	}
	for _, topic := range resp.Topics {
		if err := kerr.ErrorForCode(topic.ErrorCode); err != nil {
			return remote.TopicError(cmdutil.Deref(topic.Topic), err)
		}
		if err := remote.CheckLeaders(cmdutil.Deref(topic.Topic), topic.Partitions, o.partition); err != nil {
			return err
		}
	}
	return nil
}
