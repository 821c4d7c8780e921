package operate_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/brokertest"
	"odradek/internal/operate"
)

// testMax bounds a test on a busy machine.
const testMax = 5 * time.Minute

// four starts four nodes with a topic of three replicas, and one that is on node 4 alone.
func four(t *testing.T) (ctx context.Context, c *brokertest.Cluster, o *operate.Operation) {
	t.Helper()
	c = brokertest.Start(t, brokertest.Nodes(4), brokertest.InMemory(), brokertest.Topic("t", 8))
	ctx, cancel := context.WithTimeout(t.Context(), testMax)
	t.Cleanup(cancel)
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.Dialer(c.Dial), kgo.MetadataMinAge(10*time.Millisecond), kgo.DefaultProduceTopic("t"),
		kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	for range 100 {
		if err := client.ProduceSync(ctx, kgo.StringRecord(strings.Repeat("x", 1000))).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	return ctx, c, &operate.Operation{Client: client}
}

func survey(ctx context.Context, t *testing.T, o *operate.Operation) *operate.Cluster {
	t.Helper()
	c, err := operate.Survey(ctx, o.Client)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// limits are the throttles in the cluster's configuration.
func limits(ctx context.Context, t *testing.T, o *operate.Operation) (left []string) {
	t.Helper()
	admin := kadm.NewClient(o.Client)
	topic, topicErr := admin.DescribeTopicConfigs(ctx, "t")
	brokers, brokersErr := admin.DescribeBrokerConfigs(ctx)
	if err := errors.Join(topicErr, brokersErr); err != nil {
		t.Fatal(err)
	}
	for _, config := range slices.Concat(topic[0].Configs, brokers[0].Configs) {
		if strings.Contains(config.Key, "throttled") && config.MaybeValue() != "" {
			left = append(left, config.Key+"="+config.MaybeValue())
		}
	}
	return left
}

// TestDrain empties a node that leads, keeps new replicas away from it, and gives it some again.
func TestDrain(t *testing.T) {
	ctx, _, o := four(t)
	before := survey(ctx, t, o).Node(4)
	if before.Replicas == 0 || before.Leaders == 0 || !before.Up || before.Quorum == "" {
		t.Fatalf("%+v", before)
	}
	o.Throttle = 100 << 20
	told := 0
	o.Approve = func(plan *operate.Plan) error { told = len(plan.Moves); return nil }
	moved, err := o.Drain(ctx, 4)
	if err != nil || moved.Partitions != before.Replicas || told != before.Replicas || moved.Bytes == 0 {
		t.Fatalf("%+v, planned %d of %d: %v", moved, told, before.Replicas, err)
	}
	after := survey(ctx, t, o)
	if n := after.Node(4); n.Replicas != 0 || n.Leaders != 0 || !n.Cordoned {
		t.Errorf("%+v", n)
	}
	for _, p := range after.Partitions {
		if p.Moving() || p.Leader < 0 || len(p.ISR) != 3 {
			t.Errorf("%+v", p)
		}
	}
	for deadline := time.Now().Add(testMax); ; time.Sleep(10 * time.Millisecond) { // some node may not have heard of it
		left := limits(ctx, t, o)
		if len(left) == 0 {
			break
		}
		if time.Now().After(deadline) {
			t.Fatalf("limits are left: %v", left)
		}
	}
	if again, err := o.Drain(ctx, 4); err != nil || again.Partitions != 0 {
		t.Errorf("again: %+v %v", again, err)
	}
	if err := o.Undrain(ctx, 4); err != nil {
		t.Fatal(err)
	}
	if moved, err := o.Balance(ctx); err != nil || moved.Partitions == 0 {
		t.Errorf("balance: %+v %v", moved, err)
	}
	if n := survey(ctx, t, o).Node(4); n.Cordoned || n.Replicas != 6 || n.Leaders != 2 {
		t.Errorf("%+v", n)
	}
}

// TestInterrupted: what has begun is cancelled, and the next run goes on.
func TestInterrupted(t *testing.T) {
	ctx, c, o := four(t)
	for id := 1; id <= 3; id++ {
		c.Node(id).FillDisk(true) // none can have another replica
	}
	interrupted, interrupt := context.WithCancel(ctx)
	o.Report = func(p operate.Progress) {
		if p.OfPartitions > 0 {
			interrupt()
		}
	}
	if _, err := o.Drain(interrupted, 4); !errors.Is(err, context.Canceled) {
		t.Fatalf("interrupted: %v", err)
	}
	for _, p := range survey(ctx, t, o).Partitions {
		if p.Moving() {
			t.Errorf("still on its way: %+v", p)
		}
	}
	for id := 1; id <= 3; id++ {
		c.Node(id).FillDisk(false)
	}
	o.Report = nil
	if _, err := o.Drain(ctx, 4); err != nil {
		t.Fatal(err)
	}
	if n := survey(ctx, t, o).Node(4); n.Replicas != 0 {
		t.Errorf("%+v", n)
	}
}

// TestRefused: what can't be done is refused with the reason, and nothing changes.
func TestRefused(t *testing.T) {
	ctx, c, o := four(t)
	for _, refused := range []struct {
		why string
		do  func() (operate.Result, error)
	}{
		{"node 7 is not in the cluster, which has the nodes 1, 2, 3, 4", func() (operate.Result, error) { return o.Drain(ctx, 7) }},
		{"or the same node", func() (operate.Result, error) { return o.Replace(ctx, 2, 2) }},
		{"without node 4 there are only 2", func() (operate.Result, error) {
			c.Node(3).Kill()
			for survey(ctx, t, o).Node(3).Up {
				time.Sleep(10 * time.Millisecond)
			}
			return o.Drain(ctx, 4)
		}},
	} {
		if moved, err := refused.do(); !errors.Is(err, operate.ErrRefused) || !strings.Contains(err.Error(), refused.why) || moved.Partitions > 0 {
			t.Errorf("%+v %v, want %s", moved, err, refused.why)
		}
	}
	if survey(ctx, t, o).Node(4).Cordoned {
		t.Error("a refused operation has changed the cluster")
	}
}

// TestRemove takes nodes out of the cluster: one that runs, with its vote, and one that is down for good.
func TestRemove(t *testing.T) {
	ctx, c, o := four(t)
	if moved, err := o.Decommission(ctx, 4); err != nil || moved.Partitions == 0 {
		t.Fatalf("%+v %v", moved, err)
	}
	for survey(ctx, t, o).Node(4) != nil { // some node may not have heard of it
		time.Sleep(10 * time.Millisecond)
	}
	c.Node(4).Kill()
	if err := c.Node(4).Start(); err != nil { // it joins like a new node
		t.Fatal(err)
	}
	if err := c.Node(4).AwaitReady(ctx); err != nil {
		t.Fatal(err)
	}
	c.Node(3).Kill()
	for n := survey(ctx, t, o).Node(3); n.Up; n = survey(ctx, t, o).Node(3) {
		time.Sleep(10 * time.Millisecond)
	}
	if moved, err := o.Replace(ctx, 3, 4); err != nil || moved.Partitions != 8 {
		t.Fatalf("%+v %v", moved, err)
	}
	after := survey(ctx, t, o)
	for ; after.Node(3) != nil; after = survey(ctx, t, o) { // some node may not have heard of it
		time.Sleep(10 * time.Millisecond)
	}
	if after.Node(4).Replicas != 8 || after.Node(4).Quorum == "observer" {
		t.Errorf("%+v", after.Nodes)
	}
	for _, p := range after.Partitions {
		if len(p.ISR) != 3 {
			t.Errorf("%+v", p)
		}
	}
}
