package undo

import (
	"cmp"
	"context"
	"fmt"
	"hash/crc32"
	"hash/fnv"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// A partitioner returns the partition to which a producer sends a key.
type partitioner func(key []byte, partitions int) int32

var javaPartitioner = kgo.StickyKeyPartitioner(nil).ForTopic("")

// partitioners holds the defaults of the common clients, by the name of their hash function.
var partitioners = map[string]partitioner{
	"murmur2": func(key []byte, n int) int32 { return int32(javaPartitioner.Partition(&kgo.Record{Key: key}, n)) },
	"crc32":   func(key []byte, n int) int32 { return int32(crc32.ChecksumIEEE(key) % uint32(n)) },
	"fnv1a": func(key []byte, n int) int32 {
		hash := fnv.New32a()
		hash.Write(key)
		index := int32(hash.Sum32()) % int32(n)
		return max(index, -index)
	},
}

const partitionerChoices = "murmur2 (Java, franz-go, KafkaJS), crc32 (librdkafka) or fnv1a (sarama)"

const (
	// sampleOffsets is how many offsets of each partition are read to find the partitioner.
	sampleOffsets = 200
	// fitMin is the share of the sampled keys that a partitioner must explain. It allows for a few
	// records from other producers, such as an operator's tool.
	fitMin = 0.9
)

// placement is a key in a partition.
type placement struct {
	key   string
	index int32
}

// findPartitioners returns the names of the partitioners that may have placed the keys of the target,
// and a description of the evidence. It returns all of them if the target has no keys.
func (a *appender) findPartitioners(ctx context.Context) (names []string, evidence string, err error) {
	sample, err := a.sampleKeys(ctx)
	if err != nil {
		return nil, "", fmt.Errorf("read the keys of %s: %w", a.source.DisplacedFrom, err)
	}
	var counts []string
	for _, name := range slices.Sorted(maps.Keys(partitioners)) {
		fits := 0
		for p := range sample {
			if partitioners[name]([]byte(p.key), a.partitions) == p.index {
				fits++
			}
		}
		if float64(fits) >= fitMin*float64(len(sample)) {
			names = append(names, name)
		}
		counts = append(counts, fmt.Sprintf("%s fits %d", name, fits))
	}
	return names, fmt.Sprintf("of %d keys in %s, %s", len(sample), a.source.DisplacedFrom, strings.Join(counts, ", ")), nil
}

// sampleKeys reads the last keys that the target got before the replacement. Older ones may precede an
// increase of its partitions. Newer ones may be from producers that still assume those of the source.
func (a *appender) sampleKeys(ctx context.Context) (map[placement]bool, error) {
	topic := a.source.DisplacedFrom
	starts, _, err := a.bounds(ctx, topic)
	if err != nil {
		return nil, err
	}
	ends, err := kadm.NewClient(a.client).ListOffsetsAfterMilli(ctx, a.source.displacedMs(), topic)
	if err := cmp.Or(err, ends.Error()); err != nil {
		return nil, err
	}
	stable, err := kadm.NewClient(a.client).ListCommittedOffsets(ctx, topic)
	if err := cmp.Or(err, stable.Error()); err != nil {
		return nil, err
	}
	sample := map[placement]bool{}
	for index, listed := range ends[topic] {
		end := min(listed.Offset, stable[topic][index].Offset) // an open transaction would block the read
		for c := (copier{client: a.client, from: topic, index: index, next: max(starts[index].Offset, end-sampleOffsets)}); c.next < end; {
			var records []*kgo.Record
			if records, c.next, err = c.readChunk(ctx); err != nil {
				return nil, err
			}
			for _, r := range records {
				if len(r.Key) > 0 && r.Offset < end {
					sample[placement{string(r.Key), index}] = true
				}
			}
		}
	}
	return sample, nil
}

// keyPlacer finds the target's partition for each key of the source. It needs a partitioner only once
// it gets a key, and accepts several as long as they agree.
type keyPlacer struct {
	*appender
	candidates []string
	// evidence is empty until the candidates are known.
	evidence string
}

func (p *keyPlacer) place(ctx context.Context, key []byte) (index int32, err error) {
	if p.evidence == "" {
		if p.candidates, p.evidence, err = p.findPartitioners(ctx); err != nil {
			return 0, err
		}
		if p.partitioner != "" {
			p.candidates = []string{p.partitioner}
		}
	}
	ambiguous := len(p.candidates) == 0
	for i, name := range p.candidates {
		chosen := partitioners[name](key, p.partitions)
		ambiguous, index = ambiguous || i > 0 && chosen != index, chosen
	}
	if ambiguous {
		return 0, fmt.Errorf("the topics have different numbers of partitions, and the producers' partitioner is unknown: %s. Choose it with --partitioner: %s", p.evidence, partitionerChoices)
	}
	return index, nil
}
