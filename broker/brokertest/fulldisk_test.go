package brokertest_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/brokertest"
	"odradek/broker/protocol/admintest"
)

// record is larger than any space that a full disk may free by chance, as when a file is replaced.
var record = strings.Repeat("x", 200_000)

// A node with a full disk soon leads neither a partition nor the quorum, and producers do not wait
// for it as a follower.
func TestNodeWithFullDiskGivesUpLeadership(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := start(t, brokertest.Nodes(3), brokertest.Topic("t", 1), brokertest.Topic("u", 3))
		client := newClient(t, c)
		produce(t, client, record)
		for _, full := range []*brokertest.Node{c.Leader("t", 0), c.Controller()} {
			full.FillDisk(true)
			began := time.Now()
			for range 20 {
				produce(t, client, record)
				if err := c.CreateTopic("made-"+time.Now().Format("150405.000000"), 1); err != nil {
					t.Fatal(err)
				}
				time.Sleep(500 * time.Millisecond)
			}
			if took := time.Since(began); took > 20*time.Second {
				t.Errorf("with node %d's disk full, 20 records took %v, want at most 20s", full.ID, took)
			}
			if c.Leader("t", 0) == full || c.Controller() == full {
				t.Errorf("node %d has a full disk but still leads: t-0 %t, the quorum %t", full.ID, c.Leader("t", 0) == full, c.Controller() == full)
			}
			if err := full.Err(); err != nil {
				t.Errorf("node %d stopped: %v", full.ID, err)
			}
			full.FillDisk(false)
			time.Sleep(time.Minute)
		}
	})
}

// With all disks full, produce fails and fetch works, also after a restart. Produce resumes as soon
// as there is disk space.
func TestFullClusterRejectsWritesAndServesReads(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := start(t, brokertest.Nodes(3), brokertest.Topic("t", 1))
		client := newClient(t, c)
		produce(t, client, "a", "b")
		for id := 1; id <= 3; id++ {
			c.Node(id).FillDisk(true)
		}
		for _, restart := range []bool{false, true} {
			if restart {
				for id := 1; id <= 3; id++ {
					c.Node(id).Kill()
				}
				for id := 1; id <= 3; id++ {
					if err := c.Node(id).Start(); err != nil {
						t.Fatal(err)
					}
				}
				for id := 1; id <= 3; id++ {
					if err := c.Node(id).AwaitReady(t.Context()); err != nil {
						t.Fatal(err)
					}
				}
			}
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
			if err := client.ProduceSync(ctx, kgo.StringRecord(record)).FirstErr(); err == nil {
				t.Error("produce succeeded although all disks are full")
			}
			cancel()
			if got := contents(t, c); got != "a b" {
				t.Errorf("restart %t: the topic holds %q, want \"a b\"", restart, got)
			}
		}
		for id := 1; id <= 3; id++ {
			c.Node(id).FillDisk(false)
		}
		client = newClient(t, c)
		produce(t, client, "c")
	})
}

// With all disks full, leaders stay in place, the metadata can change and records can be deleted.
// Space that retention frees is used immediately.
func TestFullClusterCanFreeDiskSpace(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := start(t, brokertest.Nodes(3), brokertest.Set("log.dir.reserve.bytes", "1048576"), brokertest.Topic("t", 1, "segment.bytes=1048576", "file.delete.delay.ms=1000"), brokertest.Topic("other", 1))
		client := newClient(t, c, kgo.ProducerBatchCompression(kgo.NoCompression()))
		admin := kadm.NewClient(client)
		for range 40 {
			produce(t, client, record)
		}
		for id := 1; id <= 3; id++ {
			c.Node(id).FillDisk(true)
		}
		refused, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := client.ProduceSync(refused, kgo.StringRecord(record)).FirstErr(); err == nil {
			t.Fatal("produce succeeded although all disks are full")
		}
		leader, changes := c.Leader("t", 0), 0
		for range 60 {
			time.Sleep(time.Second)
			if now := c.Leader("t", 0); now != leader {
				leader, changes = now, changes+1
			}
		}
		if changes > 1 {
			t.Errorf("the leader changed %d times in a minute, want at most once, as no node has more disk space", changes)
		}
		var offsets kadm.Offsets
		offsets.AddOffset("t", 0, 3, -1)
		if deleted, err := admin.DeleteRecords(t.Context(), offsets); err != nil || deleted.Error() != nil {
			t.Errorf("deleting records failed: request error %v, partition error %v", err, deleted.Error())
		}
		if err := admintest.DeleteTopic(t.Context(), newClient(t, c), "other"); err != nil {
			t.Errorf("deleting a topic failed: %v", err)
		}
		limit := "1048576"
		altered, err := admin.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: "retention.bytes", Value: &limit}}, "t")
		if err != nil || altered[0].Err != nil {
			t.Fatalf("shortening the retention failed: error %v, responses %v", err, altered)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := client.ProduceSync(ctx, kgo.StringRecord(record)).FirstErr(); err != nil {
			t.Errorf("produce still fails a minute after the retention was shortened: %v", err)
		}
	})
}

// Groups may use part of the reserved space. The rest remains for the metadata.
func TestGroupsWorkOnFullDisks(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := start(t, brokertest.Nodes(3), brokertest.Topic("t", 1))
		client := newClient(t, c)
		produce(t, client, "a")
		for id := 1; id <= 3; id++ {
			c.Node(id).FillDisk(true)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		member := newClient(t, c, kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"))
		records := member.PollFetches(ctx).Records()
		if err := member.CommitRecords(ctx, records...); err != nil || len(records) != 1 {
			t.Fatalf("a new group read %d records and its commit returned %v, want 1 and no error", len(records), err)
		}
		member.Close()

		admin, large := kadm.NewClient(client), kadm.Offsets{"t": {0: {Topic: "t", Metadata: record[:4000]}}}
		for commits := 0; admin.CommitAllOffsets(ctx, "large", large) == nil; commits++ {
			if commits*4000 > 600<<10 {
				t.Fatal("commits have taken more than half of the reserve of 1 MiB")
			}
		}
		if err := admintest.DeleteTopic(t.Context(), newClient(t, c), "t"); err != nil {
			t.Errorf("deleting a topic after groups have used their space: %v", err)
		}
	})
}
