package undo

import (
	"cmp"
	"context"
	"fmt"
	"hash/crc32"
	"hash/fnv"
	"hash/maphash"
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

// keepNumbers is the value of --partitioner with which each record keeps its partition number.
const keepNumbers = "keep"

const partitionerChoices = "murmur2 (Java, franz-go, KafkaJS), crc32 (librdkafka), fnv1a (sarama) or keep (the same partition numbers)"

const (
	// sampleOffsets is how many offsets of each partition are read to find the partitioner.
	sampleOffsets = 200
	// fitMin is the share of the sampled keys that a partitioner must explain. It allows for a few
	// records from other producers, such as an operator's tool.
	fitMin = 0.9
	// convincingKeys is the size of a sample that no partitioner fits by chance.
	convincingKeys = 20
	// trackedKeysMax limits how many keys of the source are compared with its other records.
	trackedKeysMax = 100_000
)

// placement is a key in a partition.
type placement struct {
	key   string
	index int32
}

// findPartitioners returns the names of the partitioners that may have placed the keys of the target,
// and a description of the evidence. It returns all of them if the target has no keys.
func (a *appender) findPartitioners(sample map[placement]bool) (names []string, evidence string) {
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
	return names, fmt.Sprintf("of %d keys in %s, %s", len(sample), a.source.DisplacedFrom, strings.Join(counts, ", "))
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

// keyPlacer finds the target's partition for each key of the source. It observes all keys before it
// decides. Equal numbers of partitions prove nothing, because the source may have had fewer at first.
type keyPlacer struct {
	*appender
	// sample is nil until the source has shown a key.
	sample     map[placement]bool
	candidates []string
	evidence   string
	// misfits holds the candidates that put a key of the source into another partition than it is in.
	misfits map[string]bool
	// seen maps the hashes of keys, of the sample and of the source, to a partition that has them.
	seen map[uint64]int32
	seed maphash.Seed
	// shared is set if a key has the same partition in both topics, and split if a key has several.
	shared, split bool
	// ambiguous is set if the candidates disagree about a key.
	ambiguous bool
	// chosen is nil if the records keep their partition numbers.
	chosen partitioner
}

// observe takes note of a key in a partition of the source.
func (p *keyPlacer) observe(ctx context.Context, key []byte, index int32) (err error) {
	if key == nil || p.partitions == 1 || p.partitioner != "" {
		return nil
	}
	if p.sample == nil {
		if p.sample, err = p.sampleKeys(ctx); err != nil {
			return fmt.Errorf("read the keys of %s: %w", p.source.DisplacedFrom, err)
		}
		p.candidates, p.evidence = p.findPartitioners(p.sample)
		p.misfits, p.seen, p.seed = map[string]bool{}, map[uint64]int32{}, maphash.MakeSeed()
		for each := range p.sample {
			p.seen[maphash.String(p.seed, each.key)] = each.index
		}
	}
	var previous int32
	for i, name := range p.candidates {
		chosen := partitioners[name](key, p.partitions)
		p.ambiguous, previous = p.ambiguous || i > 0 && chosen != previous, chosen
		if chosen != index && len(key) > 0 { // librdkafka spreads empty keys
			p.misfits[name] = true
		}
	}
	hash := maphash.Bytes(p.seed, key)
	switch other, known := p.seen[hash]; {
	case len(key) == 0:
	case p.sample[placement{string(key), index}]:
		p.shared = true
	case known:
		p.split = p.split || other != index
	case len(p.seen) < len(p.sample)+trackedKeysMax:
		p.seen[hash] = index
	}
	return nil
}

// decide chooses how to place the keys of a source with the given number of partitions.
func (p *keyPlacer) decide(sourcePartitions int) error {
	equal, to := sourcePartitions == p.partitions, p.source.DisplacedFrom
	switch {
	case p.partitioner == keepNumbers && sourcePartitions > p.partitions:
		return fmt.Errorf("the records can't keep their partition numbers, because %s has only %d of the %d partitions", to, p.partitions, sourcePartitions)
	case p.partitioner != "":
		p.chosen = partitioners[p.partitioner]
	case p.sample == nil:
	case equal && len(p.misfits) < len(p.candidates), equal && len(p.candidates) == 0 && p.shared && !p.split:
		addf(&p.Notes, "The records keep their partition numbers, which agree with the keys of %s.", to)
	case len(p.candidates) > 0 && !p.ambiguous && (!equal || p.split || len(p.sample) >= convincingKeys):
		p.chosen = partitioners[p.candidates[0]]
		addf(&p.Notes, "Keys are assigned to the %d partitions of %s by %s: %s.", p.partitions, to, strings.Join(p.candidates, " or "), p.evidence)
	default:
		return fmt.Errorf("the keys show neither that the records can keep their partition numbers, nor the producers' partitioner: %s. Choose it with --partitioner: %s", p.evidence, partitionerChoices)
	}
	return nil
}

// place returns the target's partition for a key in a partition of the source.
func (p *keyPlacer) place(key []byte, index int32) int32 {
	if p.chosen == nil || key == nil {
		return index % int32(p.partitions)
	}
	return p.chosen(key, p.partitions)
}
