package broker

import (
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/config"
)

// In a healthy cluster, replicas move to nodes that have fewer, but only after an operator's
// reassignments have finished.
func TestBalancerEvensOutReplicaCounts(t *testing.T) {
	c := startCluster(t, 3, config.Property{Key: "replica.rebalance.delay.ms", Value: "600"}, config.Property{Key: "replica.rebalance.partitions.max", Value: "2"})
	ctx, cancel := context.WithTimeout(t.Context(), testMax)
	defer cancel()
	client := c.client(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	create(ctx, t, client, "t", []int32{1}, []int32{1}, []int32{1}, []int32{1}, []int32{1}, []int32{1})
	produce(ctx, t, client, "t", 6, 60)
	if _, err := kadm.NewClient(client).AlterTopicConfigs(ctx, []kadm.AlterConfig{{Op: kadm.DeleteConfig, Name: config.PinnedTopic}}, "t"); err != nil {
		t.Fatal(err)
	}
	on := func() map[int32]int {
		replicas := map[int32]int{}
		for _, p := range c.image().Topic("t").Partitions {
			for _, id := range p.Replicas {
				replicas[id]++
			}
		}
		return replicas
	}
	eventually(t, "each node has two replicas", func() bool { n := on(); return len(n) == 3 && n[1] == 2 && n[2] == 2 && n[3] == 2 })
	eventually(t, "the balancer's bookkeeping is removed", func() bool {
		return c.image().TopicConfig("t")[config.MovingReplicas] == ""
	})
}

// A node that is unregistered while it runs stops serving clients, and rejoins only after a
// restart.
func TestUnregisteredNodeStopsServingUntilRestart(t *testing.T) {
	c := startCluster(t, 3)
	ctx, cancel := context.WithTimeout(t.Context(), testMax)
	defer cancel()
	client := c.client(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	leader, _ := c.brokers[1].controller.Leader()
	gone := leader%3 + 1
	if why := cordonNode(ctx, t, client, gone); why != "" {
		t.Fatal(why)
	}
	req := kmsg.NewPtrUnregisterBrokerRequest()
	req.BrokerID = gone
	resp, err := req.RequestWith(ctx, client.Broker(int(leader)))
	// After a controller change, the node repeats the request. The wait below verifies the removal.
	if err != nil || resp.ErrorCode != 0 && resp.ErrorCode != kerr.BrokerIDNotRegistered.Code {
		t.Fatalf("unregister the node: error %v, response %+v", err, resp)
	}
	select {
	case <-c.brokers[int(gone)].controller.Removed():
	case <-ctx.Done():
		t.Fatal("the node did not notice that it was unregistered")
	}
	eventually(t, "its listener is closed", func() bool {
		conn, err := c.network.Dial(ctx, c.brokers[int(gone)].Addresses()[0])
		if err == nil {
			conn.Close()
		}
		return err != nil
	})
	if image := c.brokers[int(leader)].controller.Image(); image.Brokers[gone] != nil {
		t.Error("the node registered again without a restart")
	}
	if err := c.brokers[int(gone)].Close(); err != nil {
		t.Error(err)
	}
	delete(c.brokers, int(gone))
	c.start(int(gone), nil)
	eventually(t, "the node has rejoined and accepts replicas", func() bool {
		node := c.brokers[int(leader)].controller.Image().Brokers[gone]
		return node != nil && !node.Fenced && !node.Cordoned
	})
}

// cordonNode cordons all directories of a node, and returns the error in the response.
func cordonNode(ctx context.Context, t *testing.T, client *kgo.Client, node int32) string {
	t.Helper()
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	r, c := kmsg.NewIncrementalAlterConfigsRequestResource(), kmsg.NewIncrementalAlterConfigsRequestResourceConfig()
	all := "*"
	r.ResourceType, r.ResourceName = kmsg.ConfigResourceTypeBroker, string('0'+rune(node))
	c.Name, c.Value = config.CordonedDirs, &all
	r.Configs = append(r.Configs, c)
	req.Resources = append(req.Resources, r)
	resp, err := req.RequestWith(ctx, client.Broker(int(node)))
	if err != nil {
		return err.Error()
	}
	if code := resp.Resources[0].ErrorCode; code != 0 {
		return kerr.ErrorForCode(code).Error()
	}
	return ""
}
