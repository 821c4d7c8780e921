package main

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
	"odradek/broker/protocol/backuprpc"
	"odradek/broker/protocol/changes"
)

const (
	replaceT    = "undo --topic t --replace --execute"
	produceKeys = "produce t --key-separator : --command-property allow.auto.create.topics=true"
	orderKeys   = 20
)

// keyedLines returns one record for each key.
func keyedLines(value int) string {
	var lines strings.Builder
	for key := range orderKeys {
		fmt.Fprintf(&lines, "k%d:%d\n", key, value)
	}
	return lines.String()
}

// recreatedByProducer has the value 1 of each key in the deleted t, and 2 in the newer one.
func recreatedByProducer(t *testing.T) *brokertest.Cluster {
	c := brokertest.Start(t, brokertest.Topic("t", 4))
	runSteps(t, c, []step{{line: produceKeys, input: keyedLines(1)}, {line: "topic delete t"}, {line: produceKeys, input: keyedLines(2)}})
	return c
}

func expectValuesOnce(t *testing.T, c *brokertest.Cluster, values int) {
	t.Helper()
	expectKeysIntact(t, c, values*orderKeys)
	if got := strings.Count(step{line: "consume t --until end"}.run(t, c).stdout, "\n"); got != values*orderKeys {
		t.Errorf("got %d records, want %d", got, values*orderKeys)
	}
}

func TestTopicThatAProducerRecreatesGetsTheDeletedOnesPartitions(t *testing.T) {
	t.Parallel()
	c := recreatedByProducer(t)
	runSteps(t, c, []step{{line: "offsets --topic t", want: "t:3: … !t:4:"}, {line: replaceT, want: "Done"}})
	expectValuesOnce(t, c, 2)
}

func TestReplaceHoldsProducersUntilTheAppendIsDone(t *testing.T) {
	t.Parallel()
	c := recreatedByProducer(t)
	c.Inject(brokertest.Fault{Key: kmsg.Produce, Times: 1, Error: kerr.InvalidRecord})
	runSteps(t, c, []step{{line: replaceT, want: "stay held", fails: true}})

	client, err := kgo.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.DefaultProduceTopic("t"), kgo.DisableIdempotentWrite(), kgo.RecordRetries(0))
	testutil.Must(t, err)
	defer client.Close()
	if err := client.ProduceSync(t.Context(), kgo.KeyStringRecord("k0", "3")).FirstErr(); !errors.Is(err, kerr.NotEnoughReplicas) {
		t.Fatalf("writing before the append: got %v, want the retriable NOT_ENOUGH_REPLICAS", err)
	}

	var producer sync.WaitGroup
	producer.Go(func() {
		if r := execute(t, keyedLines(3), append(strings.Fields(produceKeys), "--bootstrap-server", c.Bootstrap()[0])...); r.code != 0 {
			t.Errorf("the held producer: got %+v, want success", r)
		}
	})
	runSteps(t, c, []step{{line: replaceT, want: "Done"}})
	producer.Wait()
	expectValuesOnce(t, c, 3)
}

func TestAppendRepeatsNoRecordWhoseOutcomeWasUnknown(t *testing.T) {
	t.Parallel()
	c := displaceTwoRecords(t, "")
	// The command stops after its write, when it would record the progress.
	claims := 0
	c.Inject(brokertest.Fault{Key: kmsg.AlterReplicaLogDirs, Times: 1, Match: func(req kmsg.Request) bool {
		op, body, _ := backuprpc.Of(req.(*kmsg.AlterReplicaLogDirsRequest))
		if op == changes.OpClaim && !changes.IsReadOnly(op, body) {
			claims++
		}
		return claims == 2
	}, Respond: func(kmsg.Request) kmsg.Response {
		return backuprpc.Response(nil, &backuprpc.Error{Code: kerr.PolicyViolation.Code})
	}})
	runSteps(t, c, []step{{line: appendToT, fails: true}, {line: appendToT, want: "continues there … Done"}})
	expectBothRecordsOnce(t, c)
}

func TestAppendRejectsKeysThatHaveNewerRecords(t *testing.T) {
	t.Parallel()
	c := recreatedByProducer(t)
	exchangeOnly(t, c, "t")
	if r := execute(t, "", "doctor", "--bootstrap-server", c.Bootstrap()[0]); r.code != 1 || !strings.Contains(r.stdout, "--append") {
		t.Errorf("doctor: got exit code %d and %q, want 1 and the pending append", r.code, r.stdout)
	}
	runSteps(t, c, []step{
		{line: produceKeys, input: "other:1\n"},
		{line: "undo --topic t --append", want: "Append the 20 records … Nothing was changed"},
		{line: produceKeys, input: "k7:3\n"},
		{line: appendToT, want: "because of the conflicts", fails: true},
		{line: appendToT + " --force", want: `such as "k7" … Done`},
	})
}

func TestReplaceRejectsProducersThatKnowAnotherNumberOfPartitions(t *testing.T) {
	t.Parallel()
	c := brokertest.Start(t, brokertest.Topic("t", 4))
	runSteps(t, c, []step{
		{line: produceKeys, input: keyedLines(1)},
		{line: "topic delete t"},
		{line: "topic create t -p 1"},
		{line: produceKeys, input: keyedLines(2)},
		{line: replaceT, want: "because of the conflicts", fails: true},
		{line: replaceT + " --force", want: "Stop all producers of t … Done"},
	})
	expectValuesOnce(t, c, 2)
}
