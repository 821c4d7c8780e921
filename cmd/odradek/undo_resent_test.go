package main

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
	"odradek/broker/record"
)

// resender writes to the topic t without idempotence. All its records have the same timestamp.
type resender struct {
	*brokertest.Cluster
	t         *testing.T
	setting   string
	timestamp int64
}

func startResender(t *testing.T, timestampType string) *resender {
	setting := "message.timestamp.type=" + timestampType
	c := brokertest.Start(t, brokertest.Nodes(3), brokertest.Topic("t", 1, setting), brokertest.Set("broker.session.timeout.ms", "60000"))
	return &resender{c, t, setting, time.Now().UnixMilli()}
}

// request makes one attempt on a new connection.
func (r *resender) request(node *brokertest.Node, req kmsg.Request, options ...kgo.Opt) (kmsg.Response, error) {
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(node.Address()), kgo.DisableIdempotentWrite(),
		kgo.MaxVersions(kversion.V3_7_0()), kgo.ProduceRequestTimeout(time.Minute))...)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	return client.SeedBrokers()[0].Request(r.t.Context(), req)
}

func (r *resender) send(leader *brokertest.Node, acks kgo.Acks, value string) error {
	builder := record.NewBuilder()
	builder.Append(record.Record{Timestamp: r.timestamp, Value: []byte(value)})
	batch, err := builder.Build()
	if err != nil {
		return err
	}
	req := kmsg.NewPtrProduceRequest()
	req.Topics = []kmsg.ProduceRequestTopic{{Topic: "t", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch}}}}
	resp, err := r.request(leader, req, kgo.RequiredAcks(acks))
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode)
}

func (r *resender) deliver(acks kgo.Acks, values ...string) {
	for _, value := range values {
		testutil.Eventually(r.t, "the leader to accept "+value, func() bool {
			leader := r.Leader("t", 0)
			return leader != nil && r.send(leader, acks, value) == nil
		})
	}
}

func (r *resender) logEnd(node *brokertest.Node) int64 {
	req := kmsg.NewPtrListOffsetsRequest()
	req.ReplicaID, req.Topics = -2, []kmsg.ListOffsetsRequestTopic{{Topic: "t", Partitions: []kmsg.ListOffsetsRequestTopicPartition{{CurrentLeaderEpoch: -1, Timestamp: -1}}}}
	resp, err := r.request(node, req)
	testutil.Must(r.t, err)
	return resp.(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0].Offset
}

// deleteDuring deletes t while a write waits, which follows one with acks=1 that is also above the high
// watermark. It creates t again, and returns the former leader.
func (r *resender) deleteDuring(acknowledged, failing string) *brokertest.Node {
	leader := r.Leader("t", 0)
	follower := r.Node(1)
	for follower == leader || follower == r.Controller() {
		follower = r.Node(int(follower.ID) + 1)
	}
	follower.Isolate() // which stops the high watermark
	r.deliver(kgo.LeaderAck(), acknowledged)
	end, failed := r.logEnd(leader), make(chan error, 1)
	go func() { failed <- r.send(leader, kgo.AllISRAcks(), failing) }()
	testutil.Eventually(r.t, "the leader to append the waiting write", func() bool { return r.logEnd(leader) > end })
	deletion := kmsg.NewPtrDeleteTopicsRequest()
	deletion.TopicNames = []string{"t"}
	deletion.Topics = []kmsg.DeleteTopicsRequestTopic{{Topic: new("t")}}
	_, err := r.request(leader, deletion)
	testutil.Must(r.t, err)
	if err := <-failed; !kerr.IsRetriable(err) {
		r.t.Fatalf("the waiting write: got %v, want a retriable error", err)
	}
	follower.Heal()
	runSteps(r.t, r.Cluster, []step{{line: "topic create t -p 1 --replication-factor 3 --config " + r.setting}})
	return leader
}

func (r *resender) wantRecords(want string) {
	r.t.Helper()
	if got := strings.Join(strings.Fields(step{line: "consume t --until end"}.run(r.t, r.Cluster).stdout), " "); got != want {
		r.t.Errorf("got the records %q, want %q", got, want)
	}
}

func TestReplaceOmitsOnlyRetriesOfWritesThatTheDeletionFailed(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"restarted leader", "LogAppendTime"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := startResender(t, map[bool]string{false: "CreateTime", true: "LogAppendTime"}[name == "LogAppendTime"])
			leader := r.deleteDuring("acknowledged", "failed")
			r.deliver(kgo.AllISRAcks(), "failed", "acknowledged", "failed") // only the first is a retry
			if name == "restarted leader" {
				testutil.Must(t, leader.Shutdown())
				testutil.Must(t, leader.Start())
				testutil.Must(t, leader.AwaitReady(t.Context()))
			}
			testutil.Eventually(t, "the plan to have no conflict", func() bool {
				return execute(t, "", "undo", "--topic", "t", "--replace", "--bootstrap-server", leader.Address()).code == 0
			})
			runSteps(t, r.Cluster, []step{{line: replaceT, want: "Done"}})
			r.wantRecords("acknowledged failed acknowledged failed")
		})
	}
}

// Each failed write explains one twin, in whichever later topic, also if the append is interrupted.
func TestReplaceOmitsRetriesAcrossSeveralDeletions(t *testing.T) {
	t.Parallel()
	r := startResender(t, "CreateTime")
	r.deleteDuring("a", "x")
	r.deliver(kgo.AllISRAcks(), "x")
	r.deleteDuring("b", "y")
	r.deliver(kgo.AllISRAcks(), "y", "x", "last")
	fault := r.Inject(brokertest.Fault{Key: kmsg.Produce, Error: kerr.TopicAuthorizationFailed, Match: func(req kmsg.Request) bool {
		return bytes.Contains(req.(*kmsg.ProduceRequest).Topics[0].Partitions[0].Records, []byte("last"))
	}})
	runSteps(t, r.Cluster, []step{{line: replaceT + " --force", fails: true}})
	fault.Remove()
	runSteps(t, r.Cluster, []step{{line: "undo --topic t --append --execute", want: "Done"}, {line: "topic --list", want: "!-replaced-"}})
	r.wantRecords("a x b y x last")

	// That undo has used up the failed writes.
	runSteps(t, r.Cluster, []step{{line: "topic delete t"}, {line: "topic create t -p 1"}})
	r.deliver(kgo.AllISRAcks(), "x")
	runSteps(t, r.Cluster, []step{{line: replaceT, want: "Done"}})
	r.wantRecords("a x b y x last x")
}

func TestAppendReportsRetriesThatItCannotVerify(t *testing.T) {
	t.Parallel()
	r := startResender(t, "CreateTime")
	leader := r.deleteDuring("acknowledged", "failed")
	r.deliver(kgo.AllISRAcks(), "failed")
	exchangeOnly(t, r.Cluster, "t")
	runSteps(t, r.Cluster, []step{{line: "offsets t", want: "t:0:2"}})
	testutil.Must(t, leader.Shutdown())
	running := r.Node(int(leader.ID)%3 + 1).Address()
	want := fmt.Sprintf("node %d", leader.ID)
	if got := execute(t, "", "undo", "--topic", "t", "--append", "--execute", "--bootstrap-server", running); got.code == 0 || !strings.Contains(got.stdout, want) {
		t.Errorf("got %+v, want a failure that names %s", got, want)
	}
}
