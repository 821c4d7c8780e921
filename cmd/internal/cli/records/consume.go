package records

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/cmd/internal/cli/cmdutil"
	"odradek/cmd/internal/cli/remote"
	"odradek/internal/admin/recordtext"
	"odradek/internal/admin/serde"
)

// consumeOptions holds the flags of `odradek consume`, which mirror those of
// kafka-console-consumer.
type consumeOptions struct {
	topic, include                     string
	partition                          int32
	group                              string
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
	span                               spanOptions
	filter                             filterOptions

	append        func(text []byte, r *kgo.Record) ([]byte, error) // appends a record's output line
	pattern       *regexp.Regexp                                   // from --include
	readCommitted bool
	membership    membership
}

// grouplessFlags select records regardless of a group's offsets. In a group, the others would be
// committed without having been printed.
var grouplessFlags = []string{"offset", "last", "key", "header", "contains"}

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
			"--offset is where to start: earliest, latest, an offset, -N for the last N records of each partition, or @TIME.\n" +
			"--until is where to stop: at the current end, before an offset, or before each partition's first record at or after @TIME. The command fails if it does not get there.\n" +
			"TIME is " + cmdutil.TimeForms + ".\n\n" +
			"--key, --header and --contains must all match. They also find binary integers by their decimal form and, if a schema registry is configured, decoded data.",
		Example: "  odradek consume T --bootstrap-server 127.0.0.1:9092 --until end\n" +
			"  odradek consume T --last 5 --key order-7\n" +
			"  odradek consume T --offset @-1h --formatter-property print.key=true --formatter-property print.timestamp=true\n" +
			"  odradek consume T --from-beginning --use-schema-registry --schema-registry-url http://127.0.0.1:8081\n" +
			"  odradek consume T --group G --max-messages 10 --output json",
		Args: cmdutil.NoArgs,
	}
	seeds := remote.BootstrapFlags(command)
	remote.PropertyFlag(command)
	flags := command.Flags()
	flags.StringVar(&o.topic, "topic", "", "the topic's name")
	flags.StringVar(&o.include, "include", "", "regular expression that matches entire topic names, instead of --topic")
	flags.Int32Var(&o.partition, "partition", -1, "read only this partition; -1: all partitions")
	flags.StringVar(&o.group, "group", "", "join this consumer group, start at its committed offsets, and commit what was printed")
	flags.StringVar(&o.isolation, "isolation-level", "read_uncommitted", "read_committed leaves out records of transactions that are open or were aborted; read_uncommitted shows them; --output json defaults to read_committed")
	flags.IntVar(&o.maxMessages, "max-messages", 0, "stop after this many records; 0: no limit")
	flags.IntVar(&o.timeoutMs, "timeout-ms", 0, "stop when no record arrives for this many milliseconds, unless existing records are still unread; 0: never")
	flags.BoolVar(&o.printKey, "print-key", false, "print the key before the value")
	flags.StringVar(&o.separator, "key-separator", "\t", "text between key and value, with --print-key")
	flags.StringArrayVar(&o.properties, "formatter-property", nil, "what to print, KEY=VALUE; may be repeated")
	flags.StringVar(&o.formatterFile, "formatter-config", "", "properties file with keys of --formatter-property")
	flags.StringVar(&o.keyDeserializer, "key-deserializer", "", "short for --formatter-property key.deserializer=")
	flags.StringVar(&o.valueDeserializer, "value-deserializer", "", "short for --formatter-property value.deserializer=")
	flags.BoolVar(&o.skipErrors, "skip-message-on-error", false, "leave out records that a deserializer can't read, instead of stopping there")
	cmdutil.OutputFlag(flags, &o.output)
	o.schemas.addFlags(command)
	o.span.addFlags(command)
	o.filter.addFlags(command, "print")
	cmdutil.Alias(flags, map[string]string{"property": "formatter-property", "consumer-property": "command-property", "consumer.config": "command-config", "whitelist": "include"})
	command.MarkFlagsMutuallyExclusive("topic", "include")
	command.MarkFlagsOneRequired("topic", "include")
	for _, name := range grouplessFlags {
		command.MarkFlagsMutuallyExclusive("group", name)
	}
	command.MarkFlagsMutuallyExclusive("group", "partition")
	command.MarkFlagsMutuallyExclusive("last", "timeout-ms")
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
		if err := o.configure(command, r); err != nil {
			return err
		}
		return consume(command, r, &o)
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
		o.append = func(text []byte, r *kgo.Record) ([]byte, error) {
			return recordtext.AppendJSON(text, r, recordtext.Decoding{}), nil
		}
		o.schemas.exact = true
		return nil
	}
	formatter, err := recordtext.NewFormatter(properties)
	if err != nil {
		return fmt.Errorf("--formatter-property: %w", err)
	}
	for _, each := range []struct {
		flag, reason string
		unused       bool
	}{
		{"key-separator", "without --print-key", formatter.Columns() < 2},
		{"key-deserializer", "without --print-key", !isPrinted(properties, serde.Key)},
		{"value-deserializer", "with print.value=false", !isPrinted(properties, serde.Value)},
		{"use-schema-registry", "on the fields that are printed", len(o.schemas.parts) == 0},
	} {
		// Scripts for Kafka's tool pass such flags, and the output is still right.
		if each.unused && command.Flags().Changed(each.flag) {
			fmt.Fprintf(command.ErrOrStderr(), "odradek: --%s has no effect %s\n", each.flag, each.reason)
		}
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
		decoded, messages, err := o.schemas.decode(context.WithoutCancel(ctx), codec, r)
		if err != nil {
			return text, err
		}
		if o.output == "json" {
			return recordtext.AppendJSON(text, decoded, messages), nil
		}
		return appendRecord(text, decoded)
	}
}

// configure completes the options with the client configuration.
func (o *consumeOptions) configure(command *cobra.Command, r *remote.Cluster) (err error) {
	// These keys turn a read into a write: they commit offsets, replace a member or create a topic.
	r.IgnoreInDefaultFile(command, "group.id", "group.instance.id", remote.AutoCreateKey)
	used := []string{remote.AutoCreateKey, "isolation.level", "auto.offset.reset", "client.rack", "enable.auto.commit"}
	if o.partition < 0 && !slices.ContainsFunc(grouplessFlags, command.Flags().Changed) {
		o.group, used = r.Setting(command, "group", "group.id"), append(used, "group.id", "group.instance.id")
	}
	r.WarnUnused(command, used...)
	level := r.Setting(command, "isolation-level", "isolation.level")
	if o.output == "json" && !command.Flags().Changed("isolation-level") && r.Settings["isolation.level"] == "" {
		level = "read_committed" // An import of this output would commit the aborted records.
	}
	if o.readCommitted = level == "read_committed"; !o.readCommitted && level != "read_uncommitted" {
		return fmt.Errorf("--isolation-level must be read_committed or read_uncommitted, got %q", level)
	}
	if o.maxMessages < -1 || o.timeoutMs < -1 { // In Kafka's tool, -1 means no limit.
		return fmt.Errorf("--max-messages and --timeout-ms must not be negative, got %d", min(o.maxMessages, o.timeoutMs))
	}
	if o.include != "" {
		if o.pattern, err = cmdutil.TopicPattern("include", o.include); err != nil {
			return err
		}
	}
	if err := o.span.prepare(command, r.Settings["auto.offset.reset"]); err != nil {
		return err
	}
	var codec *serde.Codec
	if len(o.schemas.parts) > 0 || o.schemas.requested && o.filter.key+o.filter.text != "" {
		if codec, err = o.schemas.codec(command, r); err != nil {
			return err
		}
		o.decodeFirst(command.Context(), codec)
	} else if o.filter.key+o.filter.text != "" {
		// A search uses a configured registry even if the records are printed undecoded.
		if codec, err = o.schemas.codec(command, r); err != nil && !errors.Is(err, remote.ErrNoRegistry) {
			return err
		}
	}
	return o.filter.prepare(command, codec)
}

// fetchBytesMax keeps responses small enough that a slow network does not look like a stalled read.
// A larger batch is still returned whole.
const fetchBytesMax = 4 << 20

// clientOptions returns the options of the client that fetches the records.
func (o *consumeOptions) clientOptions(r *remote.Cluster) []kgo.Opt {
	start := o.span.start.clientOffset()
	// Transaction markers are kept, because a partition's last offset is often that of a marker.
	options := []kgo.Opt{kgo.ConsumeResetOffset(start), kgo.KeepRetryableFetchErrors(), kgo.KeepControlRecords(), kgo.FetchMaxBytes(fetchBytesMax), kgo.Rack(r.Settings["client.rack"])}
	if o.readCommitted {
		options = append(options, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	}
	switch {
	case o.assignsOffsets():
	case o.partition >= 0:
		options = append(options, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{o.topic: {o.partition: start}}))
	case o.pattern != nil:
		options = append(options, kgo.ConsumeRegex(), kgo.ConsumeTopics(o.pattern.String()))
	default:
		options = append(options, kgo.ConsumeTopics(o.topic))
	}
	if o.group != "" {
		options = append(options, o.membership.clientOptions(o.group, r)...)
	}
	return options
}

// assignsOffsets reports whether the command determines each partition's start offset, instead of
// leaving that to the client.
func (o *consumeOptions) assignsOffsets() bool {
	return o.group == "" && (o.span.bounded || o.span.start.kind == beforeEnd)
}
