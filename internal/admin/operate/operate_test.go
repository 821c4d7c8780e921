package operate_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
	"odradek/broker/protocol/admintest"
	"odradek/internal/admin/operate"
)

// testMax is the timeout of a test, generous enough for a busy machine.
const testMax = 5 * time.Minute

// startFourNodes starts four nodes, with one topic that has three replicas and one that is only on
// node 4. Call it in a synctest bubble: in real time, a stall of the process gets nodes fenced,
// which changes leaders and ISRs.
func startFourNodes(t *testing.T) (ctx context.Context, c *brokertest.Cluster, o *operate.Operation) {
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

// throttleSettings returns the throttles in the cluster's configuration.
func throttleSettings(ctx context.Context, t *testing.T, o *operate.Operation) (left []string) {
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

// TestDrainAndUndrain empties a node that leads partitions, checks that it is cordoned, and then
// refills it.
func TestDrainAndUndrain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, _, o := startFourNodes(t)
		before := survey(ctx, t, o).Node(4)
		if before.Replicas == 0 || before.Leaders == 0 || !before.Up || before.Quorum == "" {
			t.Fatalf("node 4 before the drain = %+v, want a running quorum member with replicas and leaders", before)
		}
		o.Throttle = 100 << 20
		planned := 0
		o.Approve = func(plan *operate.Plan) error { planned = len(plan.Moves); return nil }
		moved, err := o.Drain(ctx, 4)
		if err != nil || moved.Partitions != before.Replicas || planned != before.Replicas || moved.Bytes == 0 {
			t.Fatalf("Drain = %+v with %d moves planned, want all %d replicas moved (error: %v)", moved, planned, before.Replicas, err)
		}
		after := survey(ctx, t, o)
		if n := after.Node(4); n.Replicas != 0 || n.Leaders != 0 || !n.Cordoned {
			t.Errorf("node 4 after the drain = %+v, want it empty and cordoned", n)
		}
		for _, p := range after.Partitions {
			if p.Moving() || p.Leader < 0 || len(p.ISR) != 3 {
				t.Errorf("partition = %+v, want a leader, three in-sync replicas and no move", p)
			}
		}
		// Some nodes may have stale metadata.
		testutil.Retry(t, "the removal of the throttles", func() error {
			if left := throttleSettings(ctx, t, o); len(left) > 0 {
				return fmt.Errorf("throttles remain: %v", left)
			}
			return nil
		})
		if again, err := o.Drain(ctx, 4); err != nil || again.Partitions != 0 {
			t.Errorf("second Drain = %+v, %v, want no moves", again, err)
		}
		if err := o.Undrain(ctx, 4); err != nil {
			t.Fatal(err)
		}
		if moved, err := o.Balance(ctx); err != nil || moved.Partitions == 0 {
			t.Errorf("Balance = %+v, %v, want some moves", moved, err)
		}
		if n := survey(ctx, t, o).Node(4); n.Cordoned || n.Replicas != 6 || n.Leaders != 2 {
			t.Errorf("node 4 after Balance = %+v, want it uncordoned with 6 replicas and 2 leaders", n)
		}
	})
}

func TestHandOverMovesLeadershipsAndKeepsReplicas(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ctx, _, o := startFourNodes(t)
		before := survey(ctx, t, o)
		if n := before.Node(4); n.Leaders == 0 {
			t.Fatalf("node 4 before the hand-over = %+v, want it to lead partitions", n)
		}
		replicas := map[string][]int32{}
		for _, p := range before.Partitions {
			replicas[p.Name()] = slices.Sorted(slices.Values(p.Replicas))
		}
		testutil.Must(t, o.HandOver(ctx, 4))
		// Some nodes may have stale metadata.
		testutil.Retry(t, "the new leaders", func() error {
			for _, p := range survey(ctx, t, o).Partitions {
				if p.Leader == 4 || p.Leader != p.Replicas[0] {
					return fmt.Errorf("partition = %+v, want it led by a preferred leader other than node 4", p)
				}
				if want := replicas[p.Name()]; !slices.Equal(slices.Sorted(slices.Values(p.Replicas)), want) {
					return fmt.Errorf("partition = %+v, want its replicas to stay on %v", p, want)
				}
			}
			return nil
		})
	})
}

// An interrupted drain cancels its moves, and the next run completes the drain.
func TestInterruptedDrainCancelsMovesAndResumes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, c, o := startFourNodes(t)
		for id := 1; id <= 3; id++ {
			c.Node(id).FillDisk(true) // No node can accept another replica.
		}
		interrupted, interrupt := context.WithCancel(ctx)
		o.Report = func(p operate.Progress) {
			if p.OfPartitions > 0 {
				interrupt()
			}
		}
		if _, err := o.Drain(interrupted, 4); !errors.Is(err, context.Canceled) {
			t.Fatalf("interrupted Drain returned %v, want context.Canceled", err)
		}
		for _, p := range survey(ctx, t, o).Partitions {
			if p.Moving() {
				t.Errorf("partition is still being moved: %+v", p)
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
			t.Errorf("node 4 after the second drain = %+v, want no replicas", n)
		}
	})
}

func TestImpossibleOperationChangesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, c, o := startFourNodes(t)
		for _, refused := range []struct {
			why string
			do  func() (operate.Result, error)
		}{
			{"node 7 is not in the cluster, which has the nodes 1, 2, 3, 4", func() (operate.Result, error) { return o.Drain(ctx, 7) }},
			{"or the same node", func() (operate.Result, error) { return o.Replace(ctx, 2, 2) }},
			{"without node 4 there are only 2", func() (operate.Result, error) {
				c.Node(3).Kill()
				testutil.Eventually(t, "node 3 to be fenced", func() bool { return !survey(ctx, t, o).Node(3).Up })
				return o.Decommission(ctx, 4)
			}},
		} {
			if moved, err := refused.do(); !errors.Is(err, operate.ErrRefused) || !strings.Contains(err.Error(), refused.why) || moved.Partitions > 0 {
				t.Errorf("got %+v, %v, want ErrRefused with %q", moved, err, refused.why)
			}
		}
		if survey(ctx, t, o).Node(4).Cordoned {
			t.Error("a rejected operation cordoned node 4")
		}
	})
}

func TestDrainMovesTheOthersAndFailsForAStuckTopic(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, _, o := startFourNodes(t)
		if err := admintest.CreateTopic(ctx, o.Client, admintest.Topic("everywhere", 1, 4)); err != nil {
			t.Fatal(err)
		}
		moved, err := o.Drain(ctx, 4)
		if err == nil || !strings.Contains(err.Error(), "everywhere-0 needs 4") || moved.Partitions == 0 {
			t.Errorf("got %+v, %v, want some moves and an error that names everywhere-0", moved, err)
		}
		if n := survey(ctx, t, o).Node(4); n.Replicas != 1 {
			t.Errorf("node 4 = %+v, want only the stuck replica", n)
		}
		if _, err := o.Drain(ctx, 4); !errors.Is(err, operate.ErrRefused) {
			t.Errorf("a drain that can move nothing: got %v, want ErrRefused", err)
		}
	})
}

func TestSurveyTakesNodesFromTheController(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, c, o := startFourNodes(t)
		stale, err := kmsg.NewPtrDescribeClusterRequest().RequestWith(ctx, o.Client)
		if err != nil {
			t.Fatal(err)
		}
		stale.Brokers = stale.Brokers[:1]
		c.Inject(brokertest.Fault{Key: kmsg.DescribeCluster, Times: 1, Respond: func(kmsg.Request) kmsg.Response { return stale }})
		if nodes := survey(ctx, t, o).Nodes; len(nodes) != 4 {
			t.Errorf("got nodes %+v after a stale response, want 4", nodes)
		}
	})
}

// TestDecommissionAndReplace removes a running voter, and then a node that is permanently down.
func TestDecommissionAndReplace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, c, o := startFourNodes(t)
		if moved, err := o.Decommission(ctx, 4); err != nil || moved.Partitions == 0 {
			t.Fatalf("Decommission = %+v, %v, want some moves", moved, err)
		}
		testutil.Eventually(t, "node 4 to be unregistered", func() bool { return survey(ctx, t, o).Node(4) == nil })
		c.Node(4).Kill()
		if err := c.Node(4).Start(); err != nil { // it joins like a new node
			t.Fatal(err)
		}
		if err := c.Node(4).AwaitReady(ctx); err != nil {
			t.Fatal(err)
		}
		c.Node(3).Kill()
		testutil.Eventually(t, "node 3 to be fenced", func() bool { return !survey(ctx, t, o).Node(3).Up })
		if moved, err := o.Replace(ctx, 3, 4); err != nil || moved.Partitions != 8 {
			t.Fatalf("Replace = %+v, %v, want 8 partitions moved", moved, err)
		}
		var after *operate.Cluster
		testutil.Eventually(t, "node 3 to be unregistered", func() bool {
			after = survey(ctx, t, o)
			return after.Node(3) == nil
		})
		if after.Node(4).Replicas != 8 || after.Node(4).Quorum == "observer" {
			t.Errorf("nodes = %+v, want node 4 to be a voter with 8 replicas", after.Nodes)
		}
		for _, p := range after.Partitions {
			if len(p.ISR) != 3 {
				t.Errorf("partition = %+v, want three in-sync replicas", p)
			}
		}
	})
}

func TestDrainContinuesPastRejectedTopic(t *testing.T) {
	for name, fault := range map[string]brokertest.Fault{
		"throttle": {Key: kmsg.IncrementalAlterConfigs, Error: kerr.InvalidConfig, Match: func(req kmsg.Request) bool {
			return req.(*kmsg.IncrementalAlterConfigsRequest).Resources[0].ResourceName == "bad"
		}},
		// The response omits the request's other moves, which the next round repeats.
		"move": {Key: kmsg.AlterPartitionAssignments, Match: func(req kmsg.Request) bool {
			return slices.ContainsFunc(req.(*kmsg.AlterPartitionAssignmentsRequest).Topics, func(t kmsg.AlterPartitionAssignmentsRequestTopic) bool { return t.Topic == "bad" })
		}, Respond: func(req kmsg.Request) kmsg.Response {
			resp := req.ResponseKind().(*kmsg.AlterPartitionAssignmentsResponse)
			for index := range int32(4) {
				rejected := []kmsg.AlterPartitionAssignmentsResponseTopicPartition{{Partition: index, ErrorCode: kerr.PolicyViolation.Code}}
				resp.Topics = append(resp.Topics, kmsg.AlterPartitionAssignmentsResponseTopic{Topic: "bad", Partitions: rejected})
			}
			return resp
		}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, c, o := startFourNodes(t)
				testutil.Must(t, admintest.CreateTopic(ctx, o.Client, admintest.Topic("bad", 4, 3)))
				c.Inject(fault)
				o.Throttle = 100 << 20
				if _, err := o.Drain(ctx, 4); err == nil || !strings.Contains(err.Error(), "bad-") {
					t.Errorf("Drain = %v, want an error that names the partitions of topic bad", err)
				}
				for _, p := range survey(ctx, t, o).Partitions {
					if p.Topic == "t" && slices.Contains(p.Replicas, 4) {
						t.Errorf("%s has the replicas %v, want none on node 4", p.Name(), p.Replicas)
					}
				}
			})
		})
	}
}
