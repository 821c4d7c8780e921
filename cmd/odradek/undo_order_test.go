package main

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
	"odradek/broker/protocol/backuprpc"
	"odradek/broker/protocol/changes"
	"odradek/broker/record"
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

func TestAppendOfOneTopicKeepsTheHoldForOthers(t *testing.T) {
	t.Parallel()
	c := recreatedByProducer(t)
	exchangeOnly(t, c, "t")
	first := strings.Fields(step{line: "topic list --topic .*-replaced-.*"}.run(t, c).stdout)[0]
	runSteps(t, c, []step{{line: "topic delete t"}, {line: produceKeys, input: keyedLines(3)}})
	exchangeOnly(t, c, "t")
	runSteps(t, c, []step{
		{line: "undo --append --execute --topic " + first, want: "stay held", fails: true},
		{line: appendToT, want: "Done"},
	})
	expectValuesOnce(t, c, 3)
}

func TestReplaceRejectsAnotherNumberOfPartitionsWithoutKeys(t *testing.T) {
	t.Parallel()
	runSteps(t, brokertest.Start(t, brokertest.Topic("t", 4)), []step{
		{line: "topic delete t"},
		{line: "topic create t -p 1"},
		{line: replaceT, want: "because of the conflicts", fails: true},
	})
}

func TestReplaceNamesProducersThatCannotKeepRunning(t *testing.T) {
	t.Parallel()
	c := recreatedByProducer(t)
	var clients []*kgo.Client
	for _, options := range [][]kgo.Opt{
		{kgo.ClientID("bound")},
		{kgo.ClientID("careless"), kgo.SoftwareNameAndVersion("other", "1"), kgo.RequiredAcks(kgo.NoAck()), kgo.DisableIdempotentWrite()},
		{kgo.ClientID("ordinary"), kgo.SoftwareNameAndVersion("other", "1")},
	} {
		client, err := kgo.NewClient(append(options, kgo.SeedBrokers(c.Bootstrap()...), kgo.DefaultProduceTopic("t"), kgo.ConnIdleTimeout(10*time.Minute))...)
		testutil.Must(t, err)
		defer client.Close()
		testutil.Must(t, client.ProduceSync(t.Context(), kgo.StringRecord("v")).FirstErr())
		clients = append(clients, client)
	}
	plan := func() result {
		return execute(t, "", "undo", "--topic", "t", "--replace", "--bootstrap-server", c.Bootstrap()[0])
	}
	testutil.Eventually(t, "the plan to name two producers", func() bool {
		r := plan()
		return r.code != 0 && strings.Contains(r.stdout, `"bound" at`) && strings.Contains(r.stdout, `"careless" at`)
	})
	clients[0].Close()
	clients[1].Close()
	testutil.Eventually(t, "the plan to have no conflict", func() bool { return plan().code == 0 })
}

func TestIdempotentProducersContinueAcrossReplace(t *testing.T) {
	t.Parallel()
	c := brokertest.Start(t, brokertest.Topic("t", 1))
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.SoftwareNameAndVersion("other", "1"), kgo.MaxVersions(kversion.V3_7_0()))
	testutil.Must(t, err)
	defer client.Close()
	start := time.Now().UnixMilli()
	// send writes a batch whose value and timestamp are both determined by n.
	send := func(producer int64, sequence int32, n int64) {
		t.Helper()
		builder := record.NewBuilder()
		builder.ProducerID, builder.ProducerEpoch, builder.BaseSequence = producer, 0, sequence
		builder.Append(record.Record{Timestamp: start + n, Value: fmt.Append(nil, n)})
		batch, err := builder.Build()
		testutil.Must(t, err)
		req := kmsg.NewPtrProduceRequest()
		req.Acks, req.Topics = -1, []kmsg.ProduceRequestTopic{{Topic: "t", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch}}}}
		var failure error
		testutil.Eventually(t, "the leader to respond", func() bool {
			resp, err := req.RequestWith(t.Context(), client.SeedBrokers()[0])
			testutil.Must(t, err)
			failure = kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
			return !kerr.IsRetriable(failure)
		})
		if failure != nil {
			t.Fatalf("sequence %d of producer %d: %v", sequence, producer, failure)
		}
	}
	const continues, restarts, waits = 1000, 1001, 1002
	send(continues, 0, 1)
	send(restarts, 0, 2)
	send(restarts, 1, 3)
	send(waits, 0, 4)
	runSteps(t, c, []step{{line: "topic delete t"}, {line: "topic create t -p 1"}})
	send(continues, 0, 1) // the deletion has cut off the acknowledgement
	send(continues, 1, 5)
	send(restarts, 0, 6)
	runSteps(t, c, []step{{line: replaceT, want: "Done"}})
	send(continues, 2, 7)
	send(restarts, 1, 8)
	send(waits, 0, 4)
	if got, want := strings.Fields(step{line: "consume t --until end"}.run(t, c).stdout), "[1 2 3 4 5 6 7 8]"; fmt.Sprint(got) != want {
		t.Errorf("got the records %v, want %s", got, want)
	}
}
