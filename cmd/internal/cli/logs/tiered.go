package logs

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"odradek/broker/commitlog"
	"odradek/broker/inspect"
	"odradek/broker/tier/backup"
	"odradek/broker/tier/format"
	"odradek/broker/tier/store"
	"odradek/cmd/internal/cli/storeflags"
)

// tieredFlags select partitions in an object store.
type tieredFlags struct {
	store          *storeflags.Flags
	cluster, topic string
	partition      int32
}

const allPartitions = -1

func (f *tieredFlags) add(command *cobra.Command) {
	f.store = storeflags.Add(command, "store", "a PATH that is an object store's URL")
	command.Flags().StringVar(&f.topic, "topic", "", "topic to read from an object store, by name or ID")
	command.Flags().Int32Var(&f.partition, "partition", allPartitions, "partition of --topic; -1: all")
	command.Flags().StringVar(&f.cluster, "cluster", "", "ID of the cluster of --topic, if the store has several")
}

func isURL(path string) bool { return strings.Contains(path, "://") }

// check verifies that the flags are given if and only if a path is a store.
func (f *tieredFlags) check(paths []string) error {
	hasStore := slices.ContainsFunc(paths, isURL)
	if hasStore && f.topic == "" {
		return errors.New("an object store's URL needs --topic; `odradek backup verify` checks a whole store")
	}
	if !hasStore && (f.topic != "" || f.cluster != "" || f.partition != allPartitions || f.store.IsSet()) {
		return errors.New("--topic, --partition, --cluster and --store-* apply only to an object store's URL, such as file:///directory")
	}
	return nil
}

// partitions returns the selected partitions of the store at url.
func (f *tieredFlags) partitions(ctx context.Context, url string) (inputs []input, err error) {
	s, err := f.store.Open(url)
	if err != nil {
		return nil, err
	}
	topic, err := f.findTopic(ctx, s)
	if err != nil {
		return nil, err
	}
	partitions, err := backup.StoredPartitions(ctx, s, topic.cluster, topic.id)
	if err != nil {
		return nil, err
	}
	for _, p := range partitions {
		if f.partition == allPartitions || f.partition == p.Index {
			inputs = append(inputs, &tieredPartition{ctx, s, p, topic.name})
		}
	}
	if len(inputs) == 0 {
		return nil, fmt.Errorf("partition %d of topic %s has no tiered records", f.partition, f.topic)
	}
	return inputs, nil
}

type storedTopic struct {
	cluster string
	id      backup.TopicID
	name    string
}

// findTopic finds the topic by the names in its manifests, which works without a backup.
func (f *tieredFlags) findTopic(ctx context.Context, s store.Store) (storedTopic, error) {
	all, err := backup.SelectSeries(ctx, s, f.cluster)
	if err != nil {
		return storedTopic{}, err
	}
	var found []storedTopic
	var list string
	for _, series := range slices.CompactFunc(all, func(a, b backup.Series) bool { return a.ClusterID == b.ClusterID }) {
		ids, err := backup.StoredTopics(ctx, s, series.ClusterID)
		if err != nil {
			return storedTopic{}, err
		}
		if i := slices.IndexFunc(ids, func(id backup.TopicID) bool { return id.String() == f.topic }); i >= 0 {
			return storedTopic{series.ClusterID, ids[i], f.topic}, nil
		}
		for _, id := range ids {
			m, err := backup.AnyManifest(ctx, s, series.ClusterID, id)
			if err != nil {
				return storedTopic{}, err
			}
			if m != nil && m.Topic == f.topic {
				found = append(found, storedTopic{series.ClusterID, id, m.Topic})
				list += fmt.Sprintf("\n  %s in cluster %s, uploaded at %s", id, series.ClusterID, backup.FormatTime(m.CreatedMs))
			}
		}
	}
	switch len(found) {
	case 0:
		return storedTopic{}, fmt.Errorf("the store has no intact manifest of a topic %s", f.topic)
	case 1:
		return found[0], nil
	}
	return storedTopic{}, fmt.Errorf("several topics have the name %s; choose one with --topic ID:%s", f.topic, list)
}

// tieredPartition is the input for the segments in a partition's newest manifest.
type tieredPartition struct {
	ctx       context.Context
	store     store.Store
	partition format.Partition
	topic     string
}

func (p *tieredPartition) String() string { return fmt.Sprintf("%s-%d", p.topic, p.partition.Index) }

// eachSegment calls visit with the key and content of each segment.
func (p *tieredPartition) eachSegment(m *format.Manifest, visit func(key string, s format.Segment, content inspect.Segment) error) error {
	for _, s := range m.Segments {
		key := p.partition.Prefix() + s.Stem + format.LogSuffix
		if err := visit(key, s, remoteSegment{p, key, s.Size}); err != nil {
			return err
		}
	}
	return nil
}

func (p *tieredPartition) dump(o inspect.DumpOptions, emit func(inspect.Item) error) error {
	m, err := format.Newest(p.ctx, p.store, p.partition)
	if err != nil {
		return err
	}
	return p.eachSegment(m, func(key string, s format.Segment, content inspect.Segment) error {
		if err := emit(inspect.Title{File: key}); err != nil {
			return err
		}
		return inspect.DumpSegment(content, key, s.Base, o, emit)
	})
}

func (p *tieredPartition) stat(emit func(inspect.Item) error) error {
	m, err := format.Newest(p.ctx, p.store, p.partition)
	if err != nil {
		return err
	}
	_, producers, _ := commitlog.DecodeSnapshot(m.Producers) // verify reports damage
	total := inspect.LogStat{Dir: p.String(), State: "tiered", StartOffset: m.Start, EndOffset: max(m.Start, m.End), Epochs: len(m.Epochs), Producers: len(producers)}
	err = p.eachSegment(m, func(key string, s format.Segment, content inspect.Segment) error {
		stat, err := inspect.StatSegment(content, key, s.Base)
		total.Segments = append(total.Segments, stat)
		total.Bytes, total.Batches, total.Records = total.Bytes+stat.Bytes, total.Batches+stat.Batches, total.Records+stat.Records
		return err
	})
	if err != nil {
		return err
	}
	return emit(total)
}

func (p *tieredPartition) verify() (*inspect.Report, error) {
	v, err := backup.VerifyPartition(p.ctx, p.store, p.partition, backup.Partition{}, true)
	if err != nil {
		return nil, err
	}
	report := newReport()
	report.Files, report.Batches, report.Records, report.Bytes = v.Segments, v.Batches, v.Records, v.Bytes
	for _, text := range v.Problems {
		report.Problems = append(report.Problems, problemOf(p.String(), text))
	}
	if v.Partitions == 0 {
		report.Notes = append(report.Notes, problemOf(p.String(), "the partition has no manifest"))
	}
	return report, nil
}

func newReport() *inspect.Report {
	return &inspect.Report{Problems: []inspect.Problem{}, Notes: []inspect.Problem{}}
}

// problemOf returns a problem that has no position.
func problemOf(file, text string) inspect.Problem {
	return inspect.Problem{File: file, Position: -1, Offset: -1, What: text}
}

// remoteSegment implements inspect.Segment with ranged downloads.
type remoteSegment struct {
	*tieredPartition
	key  string
	size int64
}

func (s remoteSegment) Size() (int64, error) { return s.size, nil }

// ReadAt reads a range that is within the segment.
func (s remoteSegment) ReadAt(p []byte, offset int64) (int, error) {
	if err := store.GetRange(s.ctx, s.store, s.key, offset, p); err != nil {
		return 0, err
	}
	return len(p), nil
}
