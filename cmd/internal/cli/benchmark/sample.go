package benchmark

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/bench"
	"odradek/broker/base/textfile"
	"odradek/cmd/internal/cli/remote"
	"odradek/internal/admin/browse"
	"odradek/internal/admin/recordtext"
	"odradek/internal/admin/timetext"
)

// A sample ends when it has reached one of these.
const sampleRecordsMax, sampleBytesMax = 100_000, 64 << 20

// sampleOptions holds the flags that select a user's records.
type sampleOptions struct{ file, topic, input, separator string }

func (o *sampleOptions) flags(command *cobra.Command) {
	flags := command.Flags()
	flags.StringVar(&o.topic, "sample-topic", "", "send copies of this topic's newest records, up to 100,000 or 64 MiB; it is read from the first cluster, without a group")
	flags.StringVar(&o.file, "sample-file", "", "send this file's first records, one per line, up to 100,000 or 64 MiB")
	flags.StringVar(&o.input, "input", "text", "format of --sample-file: text, or json as odradek consume --output json writes it")
	flags.StringVar(&o.separator, "key-separator", "", "text that separates key and value in a line of --sample-file; without it, records have no key")
	command.MarkFlagsMutuallyExclusive("sample-topic", "sample-file", "record-size")
	command.MarkFlagsMutuallyExclusive("input", "key-separator")
}

// load returns the sample and a description of its source, or nil if the flags select none.
func (o *sampleOptions) load(command *cobra.Command, cluster *remote.Cluster) (sample *bench.Sample, source string, err error) {
	var records []*kgo.Record
	switch changed := command.Flags().Changed; {
	case changed("sample-file"):
		if records, err = o.readFile(); err != nil {
			return nil, "", fmt.Errorf("--sample-file %s: %w", o.file, err)
		}
		sample = bench.NewSample(records)
		return sample, fmt.Sprintf("the first %d bytes of records in the file %s", sample.Bytes, o.file), nil
	case changed("input") || changed("key-separator"):
		return nil, "", errors.New("--input and --key-separator require --sample-file")
	case changed("sample-topic"):
		client, err := cluster.Connect(command)
		if err != nil {
			return nil, "", err
		}
		defer client.Close()
		if records, err = readNewest(command.Context(), client, o.topic); err != nil {
			return nil, "", fmt.Errorf("--sample-topic %s: %w", o.topic, err)
		}
		return bench.NewSample(records), "the newest records of the topic " + o.topic, nil
	}
	return nil, "", nil
}

var errNoRecords = errors.New("it has no records")

func (o *sampleOptions) readFile() (records []*kgo.Record, err error) {
	parse, err := o.parser()
	if err != nil {
		return nil, err
	}
	file, err := textfile.Open(o.file)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	lines := bufio.NewScanner(file)
	lines.Buffer(nil, sampleBytesMax)
	for number, size := 1, 0; len(records) < sampleRecordsMax && size < sampleBytesMax && lines.Scan(); number++ {
		if len(bytes.TrimSpace(lines.Bytes())) == 0 {
			continue
		}
		record, err := parse(bytes.Clone(lines.Bytes()))
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", number, err)
		}
		records, size = append(records, record), size+bench.RecordBytes(record)
	}
	if lines.Err() == nil && len(records) == 0 {
		return nil, errNoRecords
	}
	return records, lines.Err()
}

// parser returns the function that reads a line, as `odradek produce` would.
func (o *sampleOptions) parser() (func(line []byte) (*kgo.Record, error), error) {
	switch o.input {
	case "json":
		return func(line []byte) (*kgo.Record, error) {
			record, decoding, err := recordtext.FromJSON(line, timetext.Parse)
			if decoding.KeySchema+decoding.ValueSchema != "" {
				return nil, errors.New("the record was decoded with a schema, and so has another size than the stored one: use --sample-topic")
			}
			return record, err
		}, nil
	case "text":
		properties := map[string]string{}
		if o.separator != "" {
			properties["parse.key"], properties["key.separator"] = "true", o.separator
		}
		reader, err := recordtext.NewReader(properties)
		return reader.Record, err
	}
	return nil, fmt.Errorf("--input must be text or json, got %q", o.input)
}

// readNewest returns committed records from the ends of a topic's partitions, in the order of their
// timestamps. Each partition contributes in proportion to its length, which preserves the skew of the keys.
func readNewest(ctx context.Context, client *kgo.Client, name string) (records []*kgo.Record, err error) {
	topic, err := browse.Open(ctx, client, name, nil)
	if err != nil {
		return nil, err
	}
	bounds, err := topic.Bounds(ctx)
	if err != nil {
		return nil, err
	}
	errFull, total, size, shares := errors.New("the partition has its share"), float64(bounds.Count()), 0, 0.0
	for _, partition := range slices.Sorted(maps.Keys(bounds)) {
		tail := bounds[partition]
		if tail.To <= tail.From {
			continue
		}
		share := float64(tail.To-tail.From) / total
		tail.From, shares = max(tail.From, tail.To-max(int64(share*sampleRecordsMax), 1)), shares+share
		err := topic.Scan(ctx, browse.Ranges{partition: tail}, func(record *kgo.Record, outcome browse.Outcome) error {
			if float64(size) >= shares*sampleBytesMax {
				return errFull
			}
			if outcome == browse.Committed {
				records, size = append(records, browse.Detach(record)), size+bench.RecordBytes(record)
			}
			return nil
		})
		if err != nil && !errors.Is(err, errFull) {
			return nil, err
		}
	}
	if len(records) == 0 {
		return nil, errNoRecords
	}
	slices.SortStableFunc(records, func(a, b *kgo.Record) int { return a.Timestamp.Compare(b.Timestamp) })
	return records, nil
}
