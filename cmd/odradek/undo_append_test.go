package main

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
	"odradek/broker/protocol/changes"
)

const appendToT = "undo --topic t --append --execute"

// exchangeOnly leaves what the --replace of release 0.8.0 did: the deleted topic has its
// name back, the newer one is not appended, and no producer is held.
func exchangeOnly(t *testing.T, c *brokertest.Cluster, topic string, options ...kgo.Opt) {
	t.Helper()
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(c.Bootstrap()...))...)
	testutil.Must(t, err)
	defer client.Close()
	all, err := changes.CallAny[[]changes.KeptTopic](t.Context(), client, changes.OpKept, changes.KeptQuery{Live: true})
	testutil.Must(t, err)
	deleted := all[slices.IndexFunc(all, func(k changes.KeptTopic) bool { return k.Name == topic && k.DisplacedFrom == "" })]
	_, err = changes.CallAny[any](t.Context(), client, changes.OpReplace, changes.Target{TopicID: deleted.ID, Name: topic})
	testutil.Must(t, err)
	testutil.Eventually(t, "the restored topic to have a leader", func() bool { return c.Leader(topic, 0) != nil })
}

func TestAppendKeepsPartitionNumbersOnlyIfTheKeysAgree(t *testing.T) {
	t.Parallel()
	const partitions = 5
	c := brokertest.Start(t)
	// write sends 30 keys. If spread is 0, it uses murmur2, and otherwise that many partitions in turn.
	write := func(topic, prefix string, spread int32) {
		options := []kgo.Opt{kgo.SeedBrokers(c.Bootstrap()...), kgo.ProducerLinger(0)}
		if spread > 0 {
			options = append(options, kgo.RecordPartitioner(kgo.ManualPartitioner()))
		}
		client, err := kgo.NewClient(options...)
		testutil.Must(t, err)
		defer client.Close()
		var records []*kgo.Record
		for i := range int32(30) {
			records = append(records, &kgo.Record{Topic: topic, Partition: i % max(spread, 1), Key: fmt.Append(nil, prefix, i), Value: []byte("v"), Timestamp: time.Now().Add(-time.Second)})
		}
		testutil.Must(t, client.ProduceSync(t.Context(), records...).FirstErr())
	}
	for _, test := range []struct {
		topic, prefix string
		old, newer    int32
		want          string
	}{
		{"grown", "key", 0, 1, "30 keys go to the partition in which grown has them"},
		{"grown-other-keys", "other", 0, 1, "by murmur2"},
		{"custom", "key", partitions, partitions, "keep their partition numbers"},
		{"custom-other-keys", "other", partitions, partitions, "keep their partition numbers"},
	} {
		testutil.Must(t, c.CreateTopic(test.topic, partitions))
		write(test.topic, "key", test.old)
		runSteps(t, c, []step{{line: "topic delete " + test.topic}, {line: fmt.Sprint("topic create -p ", partitions, " ", test.topic)}})
		write(test.topic, test.prefix, test.newer)
		appendAll := "undo --append --execute --topic " + test.topic
		exchangeOnly(t, c, test.topic)
		runSteps(t, c, []step{{line: appendAll, want: test.want}})
		write(test.topic, test.prefix, test.old)
		found := map[string]int{}
		for index := range partitions {
			for line := range strings.Lines(step{line: fmt.Sprintf("consume %s --until end --print-key --partition %d", test.topic, index)}.run(t, c).stdout) {
				if other, known := found[line]; known && other != index {
					t.Fatalf("%s has %q in partitions %d and %d, want one", test.topic, line, other, index)
				}
				found[line] = index
			}
		}
	}
}

// displaceTwoRecords leaves t empty, and a renamed topic with the records a and b in two partitions.
func displaceTwoRecords(t *testing.T, flagsOfB string, settings ...string) *brokertest.Cluster {
	t.Helper()
	c := brokertest.Start(t, brokertest.Topic("t", 2, settings...))
	runSteps(t, c, []step{
		{line: "topic delete t"},
		{line: "topic create t -p 2"},
		{line: "produce t --partition 0", input: "a\n"},
		{line: "produce t --partition 1 " + flagsOfB, input: "b\n"},
	})
	exchangeOnly(t, c, "t")
	return c
}

func expectBothRecordsOnce(t *testing.T, c *brokertest.Cluster) {
	t.Helper()
	if got := (step{line: "consume t --until end"}).run(t, c).stdout; got != "a\nb\n" && got != "b\na\n" {
		t.Errorf("got %q, want a and b once each", got)
	}
}

func TestAppendWritesNothingIfTheTargetWouldRejectARecord(t *testing.T) {
	t.Parallel()
	for _, test := range []struct{ flags, setting, remedy string }{
		{"--timestamp=-2h", "message.timestamp.before.max.ms=3600000", "message.timestamp.before.max.ms=9223372036854775807"},
		{fmt.Sprint("--timestamp=", time.Now().Add(time.Hour/2).UnixMilli()), "message.timestamp.after.max.ms=60000", "message.timestamp.after.max.ms=9223372036854775807"},
		{"", "confluent.value.schema.validation=true", "confluent.value.schema.validation=false"},
	} {
		t.Run(test.setting, func(t *testing.T) {
			c := displaceTwoRecords(t, test.flags, test.setting)
			if r := execute(t, "", append(strings.Fields(appendToT), "--bootstrap-server", c.Bootstrap()[0])...); r.code == 0 || !strings.Contains(r.stdout+r.stderr, test.remedy) {
				t.Errorf("got %+v, want a failure that names %s", r, test.remedy)
			}
			runSteps(t, c, []step{
				{line: "consume t --until end", want: "!a\n"},
				{line: "config alter topic t " + test.remedy},
				{line: appendToT, want: "Done"},
			})
			expectBothRecordsOnce(t, c)
		})
	}
}

// duringAppend runs commands before the first write of an append takes effect.
func duringAppend(t *testing.T, c *brokertest.Cluster, steps ...step) {
	c.Inject(brokertest.Fault{Key: kmsg.Produce, Times: 1, Respond: func(req kmsg.Request) kmsg.Response {
		for _, s := range steps {
			if problem := s.mismatch(execute(t, "", append(strings.Fields(s.line), "--bootstrap-server", c.Bootstrap()[0])...)); problem != "" {
				t.Errorf("%s: %s", s.line, problem)
			}
		}
		return brokertest.ErrorResponse(req, kerr.RequestTimedOut)
	}})
}

func TestOnlyOneAppendRunsAtATime(t *testing.T) {
	t.Parallel()
	c := displaceTwoRecords(t, "")
	duringAppend(t, c, step{line: appendToT + " --force", want: "Another command is appending", fails: true})
	runSteps(t, c, []step{{line: appendToT, want: "Done"}})
	expectBothRecordsOnce(t, c)
}

func TestRepeatedAppendContinuesWhereItFailed(t *testing.T) {
	t.Parallel()
	c := displaceTwoRecords(t, "")
	c.Inject(brokertest.Fault{Key: kmsg.Produce, Times: 1, Error: kerr.InvalidRecord, Match: func(req kmsg.Request) bool {
		return slices.ContainsFunc(req.(*kmsg.ProduceRequest).Topics[0].Partitions, func(p kmsg.ProduceRequestTopicPartition) bool { return p.Partition == 1 })
	}})
	runSteps(t, c, []step{{line: appendToT, fails: true}, {line: appendToT, want: "Done"}})
	expectBothRecordsOnce(t, c)
}

func TestAppendWritesOnlyToTheRestoredTopic(t *testing.T) {
	t.Parallel()
	c := displaceTwoRecords(t, "")
	runSteps(t, c, []step{
		{line: "topic delete t"},
		{line: appendToT, want: "deleted again … --topic=t --replace", fails: true},
		{line: "topic create t -p 2"},
		{line: "produce t --partition 0", input: "c\n"},
		{line: appendToT + " --force", want: "deleted again … --topic=t --replace", fails: true},
		{line: "undo --topic=t --replace --execute", want: "Done"},
		{line: "consume t --until end --partition 0", want: "a\nc\n"},
	})
}

func TestAppendToAnotherTopicNeedsForceOnceTheRestoredOneIsGone(t *testing.T) {
	t.Parallel()
	c := displaceTwoRecords(t, "")
	runSteps(t, c, []step{
		{line: "topic delete t"},
		{line: "undo --topic t --erase --execute"},
		{line: "topic create t"},
		{line: appendToT, want: "--force", fails: true},
		{line: appendToT + " --force", want: "no longer kept … Done"},
	})
	expectBothRecordsOnce(t, c)
}
