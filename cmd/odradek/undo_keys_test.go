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
	"odradek/broker/protocol/backuprpc"
	"odradek/broker/protocol/changes"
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

// replaceKeyed is like recreateKeyed, and then restores the deleted topic without an append.
func replaceKeyed(t *testing.T, old, newer []keyedWrite) *brokertest.Cluster {
	t.Helper()
	c := recreateKeyed(t, old, newer)
	exchangeOnly(t, c, "t")
	return c
}

// recreateKeyed deletes a topic t with four partitions, and creates it again. The values count the writes.
func recreateKeyed(t *testing.T, old, newer []keyedWrite) *brokertest.Cluster {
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

func TestAppendNamesKeysWhoseOrderIsUnknown(t *testing.T) {
	t.Parallel()
	before, after := keyedWrite{prefix: "k", keys: 40, partitions: 3}, keyedWrite{prefix: "k", keys: 40, partitions: 4}
	c := replaceKeyed(t, []keyedWrite{after}, []keyedWrite{before, after})
	runSteps(t, c, []step{
		{line: appendToT, want: "because of the conflicts", fails: true},
		{line: appendToT + " --force", want: "order of the records can't be determined … Done"},
	})

	// A deleted source is read only when the producers are held, so the append must finish.
	c = replaceKeyed(t, []keyedWrite{after}, []keyedWrite{before, after})
	runSteps(t, c, []step{
		{line: "topic delete .*-replaced-.*"},
		{line: appendToT, want: "plan was executed … order of the records can't be determined … !stay held", fails: true},
		{line: appendToT, want: "appended already"},
	})
}

func TestReplaceLeavesKeysWhereProducersWriteSinceTheDeletedTopicGrew(t *testing.T) {
	t.Parallel()
	before, after := keyedWrite{prefix: "k", keys: 40, partitions: 3}, keyedWrite{prefix: "k", keys: 60, partitions: 4}
	for name, old := range map[string][]keyedWrite{
		"only earlier keys": {before},
		"other keys since":  {before, {prefix: "other", keys: 40, partitions: 4}},
		"split keys":        {before, {prefix: "k", keys: 20, partitions: 4}},
	} {
		t.Run(name, func(t *testing.T) {
			c := recreateKeyed(t, old, []keyedWrite{after})
			runSteps(t, c, []step{{line: replaceT, want: "Done … Appended 60 records"}})
			for index := range uint32(4) {
				for line := range strings.Lines(step{line: fmt.Sprint("consume t --until end --print-key --partition ", index)}.run(t, c).stdout) {
					key, value := strings.Fields(line)[0], strings.Fields(line)[1]
					if want := crc32.ChecksumIEEE([]byte(key)) % 4; value == fmt.Sprint(len(old)+1) && index != want {
						t.Errorf("the newer record of %s is in partition %d, want %d", key, index, want)
					}
				}
			}
		})
	}
}

func TestReplaceReleasesProducersAlthoughItHasToGuessThePartitioner(t *testing.T) {
	t.Parallel()
	c := brokertest.Start(t, brokertest.Topic("t", 4))
	runSteps(t, c, []step{
		{line: "topic delete t"},
		{line: "topic create t -p 1"},
		{line: produceKeys, input: keyedLines(1)},
		{line: replaceT + " --force", want: "They are placed by murmur2", fails: true},
		{line: "topic list", want: "!-replaced-"},
	})
	if !t.Failed() { // otherwise this would wait
		runSteps(t, c, []step{{line: produceKeys, input: keyedLines(2)}})
		expectValuesOnce(t, c, 2)
	}
}

func TestReplaceRefusesBeforeTheExchangeIfARecordArrivesAfterThePlan(t *testing.T) {
	t.Parallel()
	c := brokertest.Start(t, brokertest.Topic("t", 1, "max.message.bytes=1000"))
	runSteps(t, c, []step{{line: "produce t", input: "old\n"}, {line: "topic delete t"}, {line: "topic create t"}})
	c.Inject(brokertest.Fault{Key: kmsg.AlterReplicaLogDirs, Times: 1, Match: func(req kmsg.Request) bool {
		op, body, _ := backuprpc.Of(req.(*kmsg.AlterReplicaLogDirsRequest))
		return op == changes.OpHold && !changes.IsReadOnly(op, body)
	}, Respond: func(kmsg.Request) kmsg.Response {
		if r := execute(t, strings.Repeat("x", 2000), "produce", "t", "--bootstrap-server", c.Bootstrap()[0]); r.code != 0 {
			t.Errorf("producing after the plan: got %+v, want success", r)
		}
		return backuprpc.Response(nil, &backuprpc.Error{Code: kerr.LeaderNotAvailable.Code})
	}})
	runSteps(t, c, []step{{line: replaceT, want: "t was not replaced … max.message.bytes", fails: true}})
	if !t.Failed() { // otherwise this would wait
		runSteps(t, c, []step{{line: "produce t", input: "later\n"}, {line: "consume t --until end", want: "!old … later"}})
	}
}
