package cluster

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
	"odradek/broker/record"
	"odradek/broker/wire"
)

// application sends raw requests, so that it sees each rejection.
type application struct {
	t       *testing.T
	cluster *brokertest.Cluster
	id      string
	conn    *wire.Conn
}

func connect(t *testing.T, c *brokertest.Cluster, id string) application {
	raw, err := c.Dial(t.Context(), "tcp", c.Bootstrap()[0])
	testutil.Must(t, err)
	t.Cleanup(func() { raw.Close() })
	return application{t, c, id, wire.NewConn(raw, id)}
}

func (a application) do(req kmsg.Request) kmsg.Response {
	resp, err := a.conn.Do(a.t.Context(), req)
	testutil.Must(a.t, err)
	return resp
}

func (a application) produce(producer int, sequence int32) error {
	b := record.NewBuilder()
	b.ProducerID, b.ProducerEpoch, b.BaseSequence = int64(producer), 0, sequence
	b.Append(record.Record{Timestamp: time.Now().UnixMilli()})
	batch, err := b.Build()
	testutil.Must(a.t, err)
	req := &kmsg.ProduceRequest{Version: 9, Acks: 1, Topics: []kmsg.ProduceRequestTopic{{Topic: "t", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch}}}}}
	return kerr.ErrorForCode(a.do(req).(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode)
}

// leaks create item i of each kind of state.
var leaks = map[string]func(a application, i int) error{
	"producers": func(a application, i int) error { return a.produce(i, 0) },
	"transactional ids": func(a application, i int) error {
		req := &kmsg.InitProducerIDRequest{TransactionalID: new(fmt.Sprint(i)), TransactionTimeoutMillis: 1000}
		return kerr.ErrorForCode(a.do(req).(*kmsg.InitProducerIDResponse).ErrorCode)
	},
	"groups": func(a application, i int) error {
		req := &kmsg.OffsetCommitRequest{Version: 8, Group: fmt.Sprint(i), Generation: -1}
		req.Topics = []kmsg.OffsetCommitRequestTopic{{Topic: "t", Partitions: make([]kmsg.OffsetCommitRequestTopicPartition, 1)}}
		return kerr.ErrorForCode(a.do(req).(*kmsg.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode)
	},
	"members": func(a application, i int) error {
		req := &kmsg.ShareGroupHeartbeatRequest{Version: 1, GroupID: "g", MemberID: fmt.Sprint(i), SubscribedTopicNames: []string{"t"}}
		return kerr.ErrorForCode(a.do(req).(*kmsg.ShareGroupHeartbeatResponse).ErrorCode)
	},
	"partitions": func(a application, i int) error {
		req := &kmsg.CreateTopicsRequest{Version: 7, TimeoutMillis: 5000, Topics: []kmsg.CreateTopicsRequestTopic{{Topic: fmt.Sprint(i), NumPartitions: 1, ReplicationFactor: 1}}}
		return kerr.ErrorForCode(a.do(req).(*kmsg.CreateTopicsResponse).Topics[0].ErrorCode)
	},
	"connections": func(a application, _ int) error {
		_, err := connect(a.t, a.cluster, a.id).conn.Do(a.t.Context(), &kmsg.ApiVersionsRequest{})
		return err
	},
}

// leakUntilRejected starts a node, and leaks a kind of state. It returns the first rejected item.
func leakUntilRejected(t *testing.T, kind string, more ...brokertest.Option) (leaker application, rejected int) {
	size := 512 << 10
	if kind == "connections" {
		size = 4 << 20
	}
	c := brokertest.Start(t, append(more, brokertest.InMemory(), brokertest.Topic("t", 1), brokertest.Set("client.state.max.bytes", fmt.Sprint(size)),
		brokertest.Set("offsets.topic.num.partitions", "1"), brokertest.Set("transaction.state.log.num.partitions", "1"), brokertest.Set("group.share.max.size", "1000"))...)
	leaker = connect(t, c, "leaker")
	for coordinator := range int8(2) {
		leaker.do(&kmsg.FindCoordinatorRequest{Version: 1, CoordinatorKey: "k", CoordinatorType: coordinator})
	}
	time.Sleep(5 * time.Second)
	for ; leaks[kind](leaker, rejected) == nil; rejected++ {
		if rejected == 4000 {
			t.Fatalf("%d %s were admitted, want a rejection", rejected, kind)
		}
		synctest.Wait() // a measurement counts the items twice that are added while it runs
	}
	return leaker, rejected
}

func TestDoctorNamesTheOnlyThrottledClient(t *testing.T) {
	for kind, create := range leaks {
		t.Run(kind, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				leaker, rejected := leakUntilRejected(t, kind)
				if err := create(connect(t, leaker.cluster, "other"), rejected); err != nil {
					t.Errorf("another client was rejected: %v", err)
				}
				expectFindings(t, newClient(t, leaker.cluster), "memory budget", kind+" in ", `user "ANONYMOUS", client ID "leaker", host`, "is throttled", `!"other"`, "!not checked")
				if kind == "producers" || kind == "groups" || kind == "transactional ids" {
					if err := create(leaker, 0); err != nil {
						t.Errorf("the use of existing state was rejected: %v", err)
					}
				}
			})
		})
	}
}

func TestRejectedProducerKeepsItsOrderAndResumesAfterExpiry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		leaker, rejected := leakUntilRejected(t, "producers", brokertest.Set("producer.id.expiration.ms", "60000"), brokertest.Set("producer.id.expiration.check.interval.ms", "1000"))
		if err := leaker.produce(rejected, 1); err != kerr.NotEnoughReplicas {
			t.Errorf("the batch after a rejected one got %v, want NOT_ENOUGH_REPLICAS", err)
		}
		if err := leaker.produce(0, 1); err != nil {
			t.Errorf("a known producer was rejected: %v", err)
		}
		time.Sleep(2 * time.Minute)
		expectFindings(t, newClient(t, leaker.cluster), "!memory budget")
		testutil.Must(t, leaker.produce(rejected, 0))
		testutil.Must(t, leaker.produce(rejected, 1))
	})
}
