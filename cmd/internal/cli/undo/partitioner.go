package undo

import (
	"hash/crc32"
	"hash/fnv"
	"maps"
	"math"
	"slices"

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

// likeliestPartitioner is assumed if no key shows another one.
const likeliestPartitioner = "murmur2"

// keepNumbers is the value of --partitioner with which each record keeps its partition number.
const keepNumbers = "keep"

const partitionerChoices = "murmur2 (Java, franz-go, KafkaJS), crc32 (librdkafka), fnv1a (sarama) or keep (the same partition numbers)"

// placement is a key in a partition.
type placement struct {
	key   string
	index int32
}

// findPartitioners returns the names of the partitioners that have placed the keys of a topic. Each
// explains more of the keys that the previous ones leave than chance would. If the sample is too small
// for that, it returns those that explain all keys, and false.
func findPartitioners(sample []placement, partitions int) (names []string, certain bool) {
	all := slices.Sorted(maps.Keys(partitioners))
	unexplained := func(name string) []placement {
		return slices.DeleteFunc(slices.Clone(sample), func(p placement) bool { return partitioners[name]([]byte(p.key), partitions) == p.index })
	}
	for {
		best, rest := "", sample
		for _, name := range all {
			if left := unexplained(name); len(left) < len(rest) {
				best, rest = name, left
			}
		}
		if best == "" || !exceedsChance(len(sample)-len(rest), len(sample), partitions) {
			break
		}
		names, sample = append(names, best), rest
	}
	if len(names) > 0 {
		return names, true
	}
	return slices.DeleteFunc(all, func(name string) bool { return len(unexplained(name)) > 0 }), false
}

// exceedsChance reports whether an unrelated hash function would fit that many keys less than once in
// 1,000 times, by the Chernoff bound.
func exceedsChance(fits, keys, partitions int) bool {
	expected := float64(keys) / float64(partitions)
	surprise := float64(fits) * math.Log(float64(fits)/expected)
	if misses := float64(keys - fits); misses > 0 {
		surprise += misses * math.Log(misses/(float64(keys)-expected))
	}
	return float64(fits) > expected && surprise > math.Log(1000)
}
