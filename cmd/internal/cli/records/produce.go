package records

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/base/clamp"
	"odradek/broker/protocol/recordsize"
	"odradek/broker/protocol/rejection"
	"odradek/cmd/internal/cli/cmdutil"
	"odradek/cmd/internal/cli/remote"
	"odradek/internal/admin/recordtext"
	"odradek/internal/admin/serde"
	"odradek/internal/admin/timetext"
)

// produceOptions holds the flags of `odradek produce`, which mirror those of
// kafka-console-producer.
type produceOptions struct {
	topic, codec, acks, separator string
	partition                     int32
	input, readerFile             string
	properties, headers           []string
	key, timestamp                string
	tombstones, sync              bool
	schemas                       encodingOptions

	parse        func(line []byte) (*kgo.Record, recordtext.Decoding, error)
	repartition  bool   // --partition overrides the partitions of the input
	fixedKey     []byte // from --key; nil if it is not set
	extraHeaders []kgo.RecordHeader
	time         time.Time // zero: now
	requestMax   int       // max.request.size; 0 if it is not set
}

// tuningFlags maps flags of kafka-console-producer to the client configuration keys that they set.
var tuningFlags = map[string]string{
	"timeout": "linger.ms", "batch-size": "batch.size", "max-partition-memory-bytes": "batch.size", "request-timeout-ms": "request.timeout.ms",
	"message-send-max-retries": "retries", "retry-backoff-ms": "retry.backoff.ms", "metadata-expiry-ms": "metadata.max.age.ms", "max-block-ms": "max.block.ms",
	"max-memory-bytes": "buffer.memory", "socket-buffer-size": "send.buffer.bytes",
}

func produceCommand() *cobra.Command {
	var o produceOptions
	command := &cobra.Command{
		Use:   "produce",
		Short: "Write the lines of standard input to a topic, one record per line",
		Long: "Writes the lines of standard input to a topic, one record per line. If a line can't be written, the command stops; the lines before it are written.\n" +
			"Input that begins with a byte order mark, as some Windows programs write it, is converted to UTF-8 without the mark.\n\n" +
			"--reader-property selects what a line contains besides the value: parse.key=true, parse.headers=true. With both, a line is h1:v1,h2:v2, a tab, the key, a tab, and the value.\n" +
			"Other properties are key.separator, headers.delimiter, headers.separator, headers.key.separator, null.marker and ignore.error.\n\n" +
			"Besides connection settings, --command-property supports acks, allow.auto.create.topics, compression.type, linger.ms, max.request.size and enable.idempotence.\n" +
			"The flags that kafka-console-producer has for such keys, such as --timeout and --batch-size, are accepted too.\n\n" +
			"A record may be as large as the topic's max.message.bytes allows, unless max.request.size is set and smaller.\n\n" +
			"--schema-id and --schema-key-id serialize JSON as Avro, Protobuf or JSON Schema data with a schema of the registry. The reader properties of kafka-avro-console-producer\n" +
			"work too: schema.registry.url, value.schema, value.schema.file, value.schema.id, value.refs, and the same for key. See docs/schemas.md for credentials.\n\n" +
			"--input json reads the output of odradek consume --output json. Partition, timestamp, headers, key and value are preserved, and all are optional.\n" +
			"A timestamp is read like --timestamp. If the input is a file, its partitions are checked before anything is written:\n\n" +
			`  {"key": "a", "value": {"base64": "AP8="}, "headers": [{"key": "h", "value": "1"}], "timestamp": 1767225600000}`,
		Example: "  odradek produce T --bootstrap-server 127.0.0.1:9092 <access.log\n" +
			"  echo 'k:v' | odradek produce T --key-separator : --header source=cron\n" +
			`  echo '{"id": 7}' | odradek produce T --schema-id topic --schema-registry-url http://127.0.0.1:8081` + "\n" +
			"  odradek consume T --until end --output json | odradek produce COPY --input json",
		Args: cmdutil.NoArgs,
	}
	seeds := remote.BootstrapFlags(command)
	remote.PropertyFlag(command)
	flags := command.Flags()
	flags.StringVar(&o.topic, "topic", "", "the topic's name")
	flags.StringVar(&o.input, "input", "text", "input format: text or json")
	flags.StringVar(&o.codec, "compression-codec", "none", "compression codec: none, gzip, snappy, lz4 or zstd")
	flags.StringVar(&o.acks, "acks", "all", "acknowledgements to wait for: all, 1 or 0")
	flags.StringVar(&o.separator, "key-separator", "", "text that separates key and value in a line; without it, records have no key")
	flags.StringArrayVar(&o.properties, "reader-property", nil, "how to read lines, KEY=VALUE; may be repeated")
	flags.StringVar(&o.readerFile, "reader-config", "", "properties file with keys of --reader-property")
	flags.Int32Var(&o.partition, "partition", -1, "write only to this partition; -1: chosen by key, or spread over all partitions; if given, it overrides the partitions of --input json")
	flags.StringVar(&o.key, "key", "", "key of all records")
	flags.StringArrayVar(&o.headers, "header", nil, "header to add to all records, KEY=VALUE; may be repeated")
	flags.StringVar(&o.timestamp, "timestamp", "", "timestamp of all records: "+cmdutil.TimeForms)
	flags.BoolVar(&o.tombstones, "tombstone", false, "write empty values as null, which deletes the key in a compacted topic")
	flags.BoolVar(&o.sync, "sync", false, "wait for the acknowledgement of each record before the next")
	o.schemas.addFlags(command)
	for name, key := range tuningFlags {
		flags.Var(cmdutil.Forward(flags, "command-property", key+"=%"), name, "short for --command-property "+key+"=")
		flags.Lookup(name).Hidden = true
	}
	cmdutil.Alias(flags, map[string]string{
		"property": "reader-property", "producer-property": "command-property", "producer.config": "command-config", "request-required-acks": "acks", "broker-list": "bootstrap-server",
	})
	command.MarkFlagsMutuallyExclusive("key", "key-separator")
	cmdutil.Require(command, "topic")
	command.RunE = func(command *cobra.Command, _ []string) error {
		if o.topic == "" {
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
		reasons := new(rejection.Reasons)
		client, err := r.Connect(command, append(append(options, reasons.Observe(r.Dial)), recordsize.Unlimited()...)...)
		if err != nil {
			return err
		}
		defer client.Close()
		partitions, err := r.RequireTopic(command, client, o.topic, o.partition)
		if err != nil {
			return err
		}
		p := &lineProducer{produceOptions: o, singleClient: client, reasons: reasons, partitions: partitions, failed: make(chan struct{})}
		if p.encoders, err = o.schemas.encoders(command, r); err != nil {
			return err
		}
		if err := p.openBatchingClient(command.Context()); err != nil {
			return err
		}
		defer p.client.Close()
		return p.run(command)
	}
	return command
}

// prepare sets up the input format and the fixed record fields from the flags.
func (o *produceOptions) prepare(command *cobra.Command) (err error) {
	properties, err := textProperties("reader", o.readerFile, o.properties)
	if err != nil {
		return err
	}
	if err := o.schemas.prepare(o.topic, properties); err != nil {
		return err
	}
	switch o.input {
	case "json":
		if len(properties) > 0 || o.separator != "" {
			return errors.New("--input json cannot be combined with --reader-property, --reader-config or --key-separator")
		}
		o.parse = func(line []byte) (*kgo.Record, recordtext.Decoding, error) {
			return recordtext.FromJSON(line, timetext.Parse)
		}
	case "text":
		if o.separator != "" {
			properties["parse.key"], properties["key.separator"] = "true", o.separator
		}
		reader, err := recordtext.NewReader(properties)
		if err != nil {
			return fmt.Errorf("--reader-property: %w", err)
		}
		if _, encodesKey := o.schemas.selections[serde.Key]; encodesKey && !reader.ParsesKey() && !command.Flags().Changed("key") {
			return errors.New("a schema is selected for keys, but the records have none: add --key-separator or --key")
		}
		o.parse = func(line []byte) (*kgo.Record, recordtext.Decoding, error) {
			record, err := reader.Record(line)
			return record, recordtext.Decoding{}, err
		}
	default:
		return fmt.Errorf("--input must be text or json, got %q", o.input)
	}
	o.repartition = command.Flags().Changed("partition")
	if command.Flags().Changed("key") {
		o.fixedKey = []byte(o.key)
	}
	for _, each := range o.headers {
		key, value, ok := strings.Cut(each, "=")
		if !ok {
			return fmt.Errorf("--header must be KEY=VALUE, got %q", each)
		}
		o.extraHeaders = append(o.extraHeaders, kgo.RecordHeader{Key: key, Value: []byte(value)})
	}
	if o.timestamp != "" {
		o.time, err = cmdutil.ParseTime("timestamp", o.timestamp)
	}
	return err
}

// textProperties merges reader or formatter properties from a file and from flags. The flags take
// precedence.
func textProperties(kind, file string, pairs []string) (map[string]string, error) {
	properties := map[string]string{}
	if file != "" {
		read, err := cmdutil.ReadProperties(file)
		if err != nil {
			return nil, fmt.Errorf("--%s-config: %w", kind, err)
		}
		for _, p := range read {
			properties[p.Key] = p.Value
		}
	}
	for _, pair := range pairs {
		key, value, ok := strings.Cut(pair, "=")
		if !ok {
			return nil, fmt.Errorf("--%s-property must be KEY=VALUE, got %q", kind, pair)
		}
		properties[key] = value
	}
	return properties, nil
}

// clientOptions derives the producer options from the flags and the client configuration.
func (o *produceOptions) clientOptions(command *cobra.Command, r *remote.Cluster) ([]kgo.Opt, error) {
	r.WarnUnused(command, remote.AutoCreateKey, "acks", "compression.type", "linger.ms", "max.request.size", "enable.idempotence")
	codecs := map[string]kgo.CompressionCodec{
		"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(),
		"lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression(),
	}
	o.codec, o.acks = r.Setting(command, "compression-codec", "compression.type"), r.Setting(command, "acks", "acks")
	codec, ok := codecs[o.codec]
	if !ok {
		return nil, fmt.Errorf("--compression-codec (compression.type) must be none, gzip, snappy, lz4 or zstd, got %q", o.codec)
	}
	// The topic is known to exist, so an unknown topic error only means that a broker's metadata is
	// stale. Retry it without limit.
	options := []kgo.Opt{kgo.ProducerBatchCompression(codec), kgo.DefaultProduceTopic(o.topic), kgo.UnknownTopicRetries(-1), kgo.RecordPartitioner(explicitPartitioner{kgo.StickyKeyPartitioner(nil)})}
	idempotent := !strings.EqualFold(r.Settings["enable.idempotence"], "false")
	switch o.acks {
	case "all", "-1":
	case "1":
		options, idempotent = append(options, kgo.RequiredAcks(kgo.LeaderAck())), false
	case "0":
		options, idempotent = append(options, kgo.RequiredAcks(kgo.NoAck())), false
	default:
		return nil, fmt.Errorf("--acks must be all, 1 or 0, got %q", o.acks)
	}
	if !idempotent {
		options = append(options, kgo.DisableIdempotentWrite())
	}
	for key, apply := range map[string]func(int64){
		"linger.ms":        func(n int64) { options = append(options, kgo.ProducerLinger(clamp.Duration(n, time.Millisecond))) },
		"max.request.size": func(n int64) { o.requestMax = int(min(max(n, 1), recordsize.Max)) },
	} {
		if value, set := r.Settings[key]; set {
			n, err := strconv.ParseInt(strings.TrimSpace(value), 10, 64)
			if err != nil || n < 0 {
				return nil, fmt.Errorf("%s must be a non-negative number, got %q", key, value)
			}
			apply(n)
		}
	}
	return options, nil
}

// explicitPartitioner honours the partition set in a record, and delegates records without one to
// another partitioner.
type explicitPartitioner struct{ kgo.Partitioner }

func (p explicitPartitioner) ForTopic(topic string) kgo.TopicPartitioner {
	return &explicitTopicPartitioner{TopicPartitioner: p.Partitioner.ForTopic(topic)}
}

type explicitTopicPartitioner struct {
	kgo.TopicPartitioner
	// explicit reports whether the current record had a partition when franz-go first passed it, to
	// RequiresConsistency. Before a new batch, franz-go sets that field itself and calls Partition
	// again. For a record without a key, it then expects an index among the available partitions.
	explicit bool
}

func (p *explicitTopicPartitioner) RequiresConsistency(r *kgo.Record) bool {
	p.explicit = r.Partition >= 0
	return p.explicit || p.TopicPartitioner.RequiresConsistency(r)
}

func (p *explicitTopicPartitioner) Partition(r *kgo.Record, n int) int {
	if p.explicit {
		return int(r.Partition)
	}
	return p.TopicPartitioner.Partition(r, n)
}

// OnNewBatch forwards to the wrapped partitioner, so that it can choose another partition for
// records without a key after each batch.
func (p *explicitTopicPartitioner) OnNewBatch() {
	if inner, ok := p.TopicPartitioner.(kgo.TopicPartitionerOnNewBatch); ok {
		inner.OnNewBatch()
	}
}
