package main

import (
	"fmt"
	"hash/crc32"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
)

// keyedWrite is one record for each of some keys, from a producer that assumes a number of partitions.
type keyedWrite struct {
	prefix           string
	keys, partitions int
	java             bool
	// second is the timestamp, after a common start.
	second  int
	padding int
}

// replaceKeyed restores a topic t with four partitions. The values count the writes.
func replaceKeyed(t *testing.T, old, newer []keyedWrite) *brokertest.Cluster {
	t.Helper()
	c := brokertest.Start(t, brokertest.Topic("t", 4))
	start, count := time.Now().Add(-time.Minute), 0
	write := func(writes []keyedWrite) {
		client, err := kgo.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.ProducerLinger(0), kgo.RecordPartitioner(kgo.ManualPartitioner()))
		testutil.Must(t, err)
		defer client.Close()
		for _, w := range writes {
			count++
			var records []*kgo.Record
			for i := range w.keys {
				r := &kgo.Record{Topic: "t", Key: fmt.Append(nil, w.prefix, i), Value: fmt.Append(nil, count), Timestamp: start.Add(time.Duration(w.second) * time.Second),
					Headers: []kgo.RecordHeader{{Key: "padding", Value: make([]byte, w.padding)}}}
				if r.Partition = int32(crc32.ChecksumIEEE(r.Key) % uint32(w.partitions)); w.java {
					r.Partition = int32(kgo.StickyKeyPartitioner(nil).ForTopic("t").Partition(r, w.partitions))
				}
				records = append(records, r)
			}
			testutil.Must(t, client.ProduceSync(t.Context(), records...).FirstErr())
		}
	}
	write(old)
	runSteps(t, c, []step{{line: "topic delete t"}, {line: "topic create t -p 4"}})
	write(newer)
	exchangeOnly(t, c, "t")
	return c
}

// expectKeysIntact checks that t has the records, and each key in one partition and in order. It ignores repetitions.
func expectKeysIntact(t *testing.T, c *brokertest.Cluster, want int) {
	t.Helper()
	homes, last, seen := map[string]int{}, map[string]string{}, map[string]bool{}
	for index := range 4 {
		for line := range strings.Lines(step{line: fmt.Sprint("consume t --until end --print-key --partition ", index)}.run(t, c).stdout) {
			key, value := strings.Fields(line)[0], strings.Fields(line)[1]
			if home, known := homes[key]; known && home != index {
				t.Fatalf("%s is in partitions %d and %d, want one", key, home, index)
			} else if !seen[line] && value < last[key] {
				t.Fatalf("%s has write %s after write %s", key, value, last[key])
			}
			homes[key], last[key], seen[line] = index, value, true
		}
	}
	if len(seen) != want {
		t.Errorf("got %d distinct records, want %d", len(seen), want)
	}
}

func TestAppendKeepsTheOrderOfKeysInAGrownTopic(t *testing.T) {
	t.Parallel()
	for _, interrupted := range []bool{false, true} {
		c := replaceKeyed(t, []keyedWrite{{prefix: "k", keys: 40, partitions: 4}}, []keyedWrite{
			{prefix: "k", keys: 60, partitions: 3, second: 1, padding: 30_000},
			{prefix: "k", keys: 60, partitions: 4, second: 2, padding: 30_000},
		})
		if interrupted {
			var requests atomic.Int32
			c.Inject(brokertest.Fault{Key: kmsg.Produce, Times: 1, Error: kerr.InvalidRecord, Match: func(kmsg.Request) bool { return requests.Add(1) == 4 }})
			runSteps(t, c, []step{{line: appendToT, fails: true}})
		}
		runSteps(t, c, []step{{line: appendToT, want: "Done"}})
		expectKeysIntact(t, c, 160)
		if got := strings.Count(step{line: "consume t --until end"}.run(t, c).stdout, "\n"); got != 160 {
			t.Errorf("got %d records, want each of the 160 once", got)
		}
	}
}

func TestAppendKeepsTheKeysOfMixedProducers(t *testing.T) {
	t.Parallel()
	most, few := keyedWrite{prefix: "k", keys: 300, partitions: 4}, keyedWrite{prefix: "j", keys: 10, partitions: 4, java: true}
	c := replaceKeyed(t, []keyedWrite{most, few}, []keyedWrite{most, few})
	runSteps(t, c, []step{{line: appendToT, want: "keep their partition numbers … Done"}})
	expectKeysIntact(t, c, 620)

	c = replaceKeyed(t, []keyedWrite{most}, []keyedWrite{most, few})
	runSteps(t, c, []step{{line: appendToT, want: "keep their partition numbers … Done"}})

	c = replaceKeyed(t, []keyedWrite{most, few}, []keyedWrite{{prefix: "k", keys: 300, partitions: 1}, {prefix: "j", keys: 10, partitions: 1}})
	runSteps(t, c, []step{{line: appendToT, want: "Done"}})
	expectKeysIntact(t, c, 620)
}

func TestAppendNamesContradictoryKeys(t *testing.T) {
	t.Parallel()
	before, after := keyedWrite{prefix: "k", keys: 40, partitions: 3}, keyedWrite{prefix: "k", keys: 40, partitions: 4}
	c := replaceKeyed(t, []keyedWrite{after}, []keyedWrite{before, after})
	runSteps(t, c, []step{
		{line: appendToT, want: "because of the conflicts", fails: true},
		{line: "topic delete .*-replaced-.*"},
		{line: appendToT, want: "order of the records can't be determined", fails: true},
		{line: appendToT + " --force", want: "order of the records can't be determined … Done"},
	})

	c = replaceKeyed(t, []keyedWrite{before, {prefix: "other", keys: 40, partitions: 4}}, []keyedWrite{after})
	runSteps(t, c, []step{
		{line: appendToT, want: "because of the conflicts", fails: true},
		{line: appendToT + " --partitioner crc32", want: "Done"},
	})
}
