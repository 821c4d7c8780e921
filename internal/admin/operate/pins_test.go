package operate_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
	"odradek/internal/admin/operate"
)

// TestPinsSurviveRestarts: after a restart of all nodes, the balancer evens out an unpinned topic,
// but neither moves a pinned one nor refills an emptied node until that is unpinned.
func TestPinsSurviveRestarts(t *testing.T) {
	cluster := brokertest.Start(t, brokertest.Nodes(3), brokertest.InMemory(), brokertest.Set("replica.rebalance.delay.ms", "100"))
	ctx, cancel := context.WithTimeout(t.Context(), testMax)
	defer cancel()
	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.Bootstrap()...), kgo.Dialer(cluster.Dial), kgo.MetadataMinAge(10*time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	must := func(_ any, err error) {
		t.Helper()
		testutil.Must(t, err)
	}
	// await returns the cluster once the nodes have the wanted numbers of replicas.
	await := func(want ...int) (c *operate.Cluster) {
		t.Helper()
		testutil.Retry(t, "the balancer", func() (err error) {
			if c, err = operate.Survey(ctx, client); err != nil {
				return err
			}
			got := []int{c.Node(1).Replicas, c.Node(2).Replicas, c.Node(3).Replicas}
			moving := slices.ContainsFunc(c.Partitions, func(p operate.Partition) bool { return p.Moving() })
			if !slices.Equal(got, want) || moving {
				return fmt.Errorf("nodes have %v replicas (moving: %t), want %v", got, moving, want)
			}
			return nil
		})
		return c
	}
	create := kmsg.NewPtrCreateTopicsRequest()
	for name, nodes := range map[string][]int32{"moved": {3, 3}, "free": {1, 1, 1, 1}} {
		topic := kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: -1, ReplicationFactor: -1}
		for index, id := range nodes {
			topic.ReplicaAssignment = append(topic.ReplicaAssignment, kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: int32(index), Replicas: []int32{id}})
		}
		create.Topics = append(create.Topics, topic)
	}
	must(create.RequestWith(ctx, client))
	must(kadm.NewClient(client).AlterPartitionAssignments(ctx, kadm.AlterPartitionAssignmentsReq{"moved": {0: {1}, 1: {1}}}))
	await(6, 0, 0)

	for id := 1; id <= 3; id++ {
		cluster.Node(id).Kill()
	}
	must(nil, errors.Join(cluster.Node(1).Start(), cluster.Node(2).Start(), cluster.Node(3).Start()))
	must(nil, errors.Join(cluster.Node(1).AwaitReady(ctx), cluster.Node(2).AwaitReady(ctx), cluster.Node(3).AwaitReady(ctx)))

	must(nil, await(6, 0, 0).SetPins(ctx, client, false, []string{"free"}, nil))
	must(nil, await(3, 3, 0).SetPins(ctx, client, false, nil, []int32{3}))
	for _, p := range await(2, 2, 2).Partitions {
		if p.Topic == "moved" && p.Replicas[0] != 1 {
			t.Errorf("pinned %s is on %v, want node 1", p.Name(), p.Replicas)
		}
	}
}
