package operate_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kadm"

	"odradek/broker/balance"
	"odradek/broker/base/testutil"
	"odradek/internal/admin/operate"
)

// throttles lists the cluster's throttles, and marks those that commands have set.
func throttles(ctx context.Context, t *testing.T, o *operate.Operation) (all []string) {
	t.Helper()
	found, err := survey(ctx, t, o).Throttles(ctx, o.Client)
	if err != nil {
		t.Fatal(err)
	}
	for _, each := range found {
		all = append(all, fmt.Sprintf("%s: %s=%s by command: %v", each.Entity(), each.Key, each.Value, each.ByCommand))
	}
	return all
}

// setOwnThrottles sets throttles as an operator would, and returns them.
func setOwnThrottles(ctx context.Context, t *testing.T, o *operate.Operation) []string {
	t.Helper()
	admin := kadm.NewClient(o.Client)
	_, defaultErr := admin.AlterBrokerConfigs(ctx, []kadm.AlterConfig{{Name: "leader.replication.throttled.rate", Value: new("900000000")}})
	_, brokerErr := admin.AlterBrokerConfigs(ctx, []kadm.AlterConfig{{Name: "follower.replication.throttled.rate", Value: new("800000000")}}, 2)
	_, topicErr := admin.AlterTopicConfigs(ctx, []kadm.AlterConfig{
		{Name: "leader.replication.throttled.replicas", Value: new("*")}, {Name: "follower.replication.throttled.replicas", Value: new("7:1,0:2")},
	}, "t")
	own := throttles(ctx, t, o)
	if err := errors.Join(defaultErr, brokerErr, topicErr); err != nil || len(own) != 4 {
		t.Fatalf("got throttles %q and error %v, want four", own, err)
	}
	return own
}

func TestDrainRestoresListThatExceedsAnUndoRecord(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, c, o := startFourNodes(t)
		items := make([]string, 4096) // 32,767 bytes with the commas
		for i := range items {
			items[i] = fmt.Sprintf("%d:9", 10_000+i)
		}
		if err := c.CreateTopic("long", 4, "leader.replication.throttled.replicas="+strings.Join(items, ",")); err != nil {
			t.Fatal(err)
		}
		own := throttles(ctx, t, o)
		o.Throttle = 100_000_000
		if _, err := o.Drain(ctx, 4); err != nil {
			t.Fatal(err)
		}
		if after := throttles(ctx, t, o); len(own) != 1 || !slices.Equal(after, own) {
			t.Errorf("after the drain: got %.100q, want %.100q", after, own)
		}
	})
}

func TestDrainRestoresOwnThrottles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, _, o := startFourNodes(t)
		own := setOwnThrottles(ctx, t, o)
		var during []string
		o.Throttle, o.Report = 100_000_000, func(operate.Progress) { during = throttles(ctx, t, o) }
		if _, err := o.Drain(ctx, 4); err != nil {
			t.Fatal(err)
		}
		for _, want := range []string{
			"all brokers: leader.replication.throttled.rate=100000000 by command: true",
			"broker 2: follower.replication.throttled.rate=100000000 by command: true", // which overrides the default
			"topic t: leader.replication.throttled.replicas=* by command: false",
		} {
			if !slices.Contains(during, want) {
				t.Errorf("during the drain: got %q, want among them %q", during, want)
			}
		}
		if after := throttles(ctx, t, o); !slices.Equal(after, own) {
			t.Errorf("after the drain: got %q, want %q", after, own)
		}
		if c := survey(ctx, t, o); c.LoadMarks(ctx) != nil || len(c.PinnedTopics)+len(c.PinnedNodes()) > 0 {
			t.Errorf("the drain has pinned topics %v and nodes %v, want none", c.PinnedTopics, c.PinnedNodes())
		}
	})
}

// A throttle stays while its move needs it. After that, any command removes it, even one without a
// throttle and without anything to move.
func TestNextCommandRemovesThrottlesOfKilledCommand(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, c, o := startFourNodes(t)
		own := setOwnThrottles(ctx, t, o)
		p := survey(ctx, t, o).Partitions[0]
		target := 1 + 2 + 3 + 4 - p.Replicas[0] - p.Replicas[1] - p.Replicas[2]
		move := balance.Move{Topic: p.Topic, Index: p.Index, From: p.Replicas, To: []int32{p.Replicas[0], p.Replicas[1], target}}
		// The second rate must not record the first as the operator's.
		for _, rate := range []int64{1 << 30, 2 << 30} {
			if err := (&operate.Throttler{Client: o.Client}).ThrottleMoves(ctx, rate, []balance.Move{move}); err != nil {
				t.Fatal(err)
			}
		}
		c.Node(int(target)).FillDisk(true)
		var req kadm.AlterPartitionAssignmentsReq
		req.Assign(move.Topic, move.Index, move.To)
		if _, err := kadm.NewClient(o.Client).AlterPartitionAssignments(ctx, req); err != nil {
			t.Fatal(err)
		}
		if released, _, err := (&operate.Throttler{Client: o.Client}).Release(ctx); err != nil || len(released) > 0 {
			t.Errorf("during the move: released %v with error %v, want nothing", released, err)
		}
		req = nil
		req.CancelAssign(move.Topic, move.Index)
		if _, err := kadm.NewClient(o.Client).AlterPartitionAssignments(ctx, req); err != nil {
			t.Fatal(err)
		}
		c.Node(int(target)).FillDisk(false)
		testutil.Eventually(t, "the move to complete", func() bool { return !survey(ctx, t, o).Partitions[0].Moving() })
		if _, err := o.Balance(ctx); err != nil {
			t.Fatal(err)
		}
		if after := throttles(ctx, t, o); !slices.Equal(after, own) {
			t.Errorf("after the next command: got %q, want %q", after, own)
		}
	})
}
