package broker

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/config"
	"odradek/broker/env/memenv"
	"odradek/broker/protocol/admintest"
)

// The test uses Kafka's configurations for nodes with a single role. Clients see only the brokers,
// and only brokers hold replicas. The brokers receive the metadata although they have no controller
// listener.
func TestSeparateControllerAndBrokerRoles(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	c := &testCluster{t: t, network: memenv.NewNet(), brokers: map[int]*Broker{}}
	quorum := config.Property{Key: "controller.quorum.bootstrap.servers", Value: "node1:9093,node2:9093,node3:9093"}
	for id := 1; id <= 3; id++ {
		c.start(id, []config.Property{quorum, {Key: "process.roles", Value: "controller"}, {Key: "listeners", Value: "CONTROLLER://node%d:9093"}})
	}
	for id := 4; id <= 5; id++ {
		c.start(id, []config.Property{quorum, {Key: "process.roles", Value: "broker"}, {Key: "listeners", Value: "PLAINTEXT://node%d:9092"}})
	}
	c.waitReady()

	adminClient := c.client(kgo.SeedBrokers("node4:9092"))
	admin := kadm.NewClient(adminClient)
	nodes, err := admin.ListBrokers(ctx)
	if err != nil || !slices.Equal(nodes.NodeIDs(), []int32{4, 5}) {
		t.Fatalf("clients see the nodes %v with error %v, want 4 and 5", nodes.NodeIDs(), err)
	}
	if _, err := admin.CreateTopic(ctx, 1, 3, nil, "wide"); err == nil || !strings.Contains(err.Error(), "REPLICATION_FACTOR") {
		t.Errorf("three replicas on two brokers: got error %v, want INVALID_REPLICATION_FACTOR", err)
	}
	if err := admintest.CreateTopic(ctx, adminClient, admintest.Topic("t", 6, 2)); err != nil {
		t.Fatal(err)
	}
	client := c.client(kgo.SeedBrokers("node5:9092"), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	produce(ctx, t, client, "t", 6, 1)
	for read := 0; read < 6; {
		fetches := client.PollFetches(ctx)
		// a leader may learn of the topic later than its client
		if err := fetches.Err(); err != nil && !kerr.IsRetriable(err) {
			t.Fatal(err)
		}
		read += fetches.NumRecords()
	}
	if voters := c.brokers[4].Controller().Quorum().Members; len(voters) != 5 {
		t.Errorf("quorum members = %+v, want 5", voters)
	} else {
		for _, m := range voters {
			if m.Voter != (m.NodeID <= 3) {
				t.Errorf("node %d has Voter = %v, want only nodes 1 to 3 to be voters", m.NodeID, m.Voter)
			}
		}
	}
}
