package broker

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/config"
	"odradek/broker/metadata"
	"odradek/broker/protocol/admintest"
)

// The test moves a partition from one pair of nodes to another under load. Reads and writes
// continue, the new replicas have all records, and the old replicas delete their logs.
func TestReassignmentUnderLoadKeepsAllRecords(t *testing.T) {
	c := startCluster(t, 4, config.Property{Key: "min.insync.replicas", Value: "1"}, config.Property{Key: "auto.create.topics.enable", Value: "false"})
	ctx, cancel := context.WithTimeout(t.Context(), testMax)
	defer cancel()
	client := c.client(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	admin := kadm.NewClient(client)
	create(ctx, t, client, "t", []int32{1, 2})
	produce(ctx, t, client, "t", 1, 50)

	writing := make(chan struct{})
	written := make(chan int)
	go func() {
		n := 50
		for {
			select {
			case <-writing:
				written <- n
				return
			default:
			}
			if err := client.ProduceSync(ctx, &kgo.Record{Topic: "t", Value: fmt.Append(nil, "0/", n)}).FirstErr(); err != nil {
				t.Errorf("produce: %v", err)
				written <- n
				return
			}
			n++
		}
	}()
	move(ctx, t, admin, []int32{3, 4})
	eventually(t, "moved", func() bool { return c.partition("t").Replicas[0] == 3 && !c.partition("t").Reassigning() })
	if p := c.partition("t"); !slices.Equal(p.Replicas, []int32{3, 4}) || len(p.ISR) != 2 || p.Leader != 3 && p.Leader != 4 {
		t.Errorf("after the move, the partition is %+v, want nodes 3 and 4 in sync and one of them leading", p)
	}
	if n := moving(ctx, t, client); n != 0 {
		t.Errorf("%d topics are still being reassigned, want 0", n)
	}
	close(writing)
	total := <-written

	// Grow the replica set, then shrink it to one replica, which must have every record.
	move(ctx, t, admin, []int32{4, 1, 2})
	eventually(t, "grown", func() bool { p := c.partition("t"); return len(p.Replicas) == 3 && len(p.ISR) == 3 && !p.Reassigning() })
	move(ctx, t, admin, []int32{2})
	eventually(t, "shrunk", func() bool { p := c.partition("t"); return p.Leader == 2 && len(p.Replicas) == 1 })
	if only, err := c.brokers[2].replicas.Partition(c.image().Topic("t").ID, 0); err != nil || only.Log().EndOffset() != int64(total) {
		t.Fatalf("the only replica does not have exactly the %d acknowledged records (error: %v)", total, err)
	}
	// The consumer is new, because one that followed the moves can miss a wake-up in franz-go's fetch
	// loop, and stall before the last record.
	consumer, seen := c.client(kgo.ConsumeTopics("t")), 0
	for seen < total {
		fetches := consumer.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			t.Fatalf("fetch failed with %v after %d of %d records", err, seen, total)
		}
		for _, r := range fetches.Records() {
			if want := fmt.Sprint("0/", seen); string(r.Value) != want {
				t.Fatalf("offset %d has the value %q, want %q", r.Offset, r.Value, want)
			}
			seen++
		}
	}
	if seen != total {
		t.Errorf("consumed %d records, want %d", seen, total)
	}
	eventually(t, "the old replicas have deleted their logs", func() bool {
		for id, b := range c.brokers {
			if _, err := b.replicas.Partition(c.image().Topic("t").ID, 0); (err == nil) != (id == 2) {
				return false
			}
		}
		return true
	})
}

// The test moves a partition to a node that is down, stops the active controller, and restarts the
// node. The next controller completes the move. Meanwhile another reassignment is cancelled, and a
// topic is deleted during its reassignment.
func TestReassignmentSurvivesControllerFailover(t *testing.T) {
	c := startCluster(t, 3, config.Property{Key: "min.insync.replicas", Value: "1"})
	ctx, cancel := context.WithTimeout(t.Context(), testMax)
	defer cancel()
	client := c.client(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	admin := kadm.NewClient(client)
	leader, ok := c.brokers[1].controller.Leader()
	if !ok {
		t.Fatal("no active controller")
	}
	away, stays := leader, leader%3+1
	for _, name := range []string{"t", "deleted", "back"} {
		create(ctx, t, client, name, []int32{stays})
	}
	produce(ctx, t, client, "t", 1, 20)
	if err := c.brokers[int(away)].Close(); err != nil { // the active controller, and the target of the move
		t.Fatal(err)
	}
	delete(c.brokers, int(away))
	eventually(t, "fenced", func() bool { return !c.image().Alive(away) })
	for _, name := range []string{"t", "deleted", "back"} {
		moveTopic(ctx, t, admin, name, []int32{away})
	}
	eventually(t, "the reassignments are in progress", func() bool {
		p := c.partition("t")
		return slices.Equal(p.Replicas, []int32{away, stays}) && slices.Equal(p.Adding, []int32{away}) && slices.Equal(p.Removing, []int32{stays}) && p.Leader == stays
	})
	if n := moving(ctx, t, client); n != 3 {
		t.Errorf("%d topics are being reassigned, want 3", n)
	}
	if err := admintest.DeleteTopic(ctx, client, "deleted"); err != nil {
		t.Error(err)
	}
	if err := admintest.CancelReassignment(ctx, client, "back", 0); err != nil {
		t.Errorf("cancelling the reassignment returned %v, want success", err)
	}
	eventually(t, "the reassignment is cancelled", func() bool {
		p := c.partition("back")
		return slices.Equal(p.Replicas, []int32{stays}) && !p.Reassigning()
	})
	produce(ctx, t, client, "t", 1, 20)
	c.start(int(away), []config.Property{{Key: "min.insync.replicas", Value: "1"}})
	eventually(t, "moved", func() bool {
		p := c.partition("t")
		return p.Leader == away && slices.Equal(p.Replicas, []int32{away}) && !p.Reassigning()
	})
	ends, err := admin.ListEndOffsets(ctx, "t")
	if end, _ := ends.Lookup("t", 0); err != nil || end.Offset != 40 {
		t.Errorf("log end offset = %d with error %v, want 40", end.Offset, err)
	}
}

// image returns the metadata image of any one node.
func (c *testCluster) image() *metadata.Image {
	for _, id := range []int{1, 2, 3, 4} {
		if b := c.brokers[id]; b != nil {
			return b.controller.Image()
		}
	}
	return nil
}

// partition returns a topic's first partition, or an empty one if the node doesn't know the topic
// yet.
func (c *testCluster) partition(topic string) *metadata.Partition {
	if p := c.image().Topic(topic).Partition(0); p != nil {
		return p
	}
	return &metadata.Partition{}
}

// create creates a topic with one partition for each of the given replica sets.
func create(ctx context.Context, t *testing.T, client *kgo.Client, topic string, replicas ...[]int32) {
	t.Helper()
	if err := admintest.CreateTopic(ctx, client, admintest.AssignedTopic(topic, replicas)); err != nil {
		t.Fatalf("create %s: %v", topic, err)
	}
}

// moving returns the number of topics with a reassignment in progress.
func moving(ctx context.Context, t *testing.T, client *kgo.Client) int {
	t.Helper()
	resp, err := kmsg.NewPtrListPartitionReassignmentsRequest().RequestWith(ctx, client)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		t.Fatal(err)
	}
	return len(resp.Topics)
}

func move(ctx context.Context, t *testing.T, admin *kadm.Client, replicas []int32) {
	t.Helper()
	moveTopic(ctx, t, admin, "t", replicas)
}

func moveTopic(ctx context.Context, t *testing.T, admin *kadm.Client, topic string, replicas []int32) {
	t.Helper()
	var req kadm.AlterPartitionAssignmentsReq
	req.Assign(topic, 0, replicas)
	resp, err := admin.AlterPartitionAssignments(ctx, req)
	if err == nil {
		err = resp.Error()
	}
	if err != nil {
		t.Fatalf("move %s to %v: %v", topic, replicas, err)
	}
}
