package broker

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/config"
	"odradek/broker/env"
	"odradek/broker/env/memenv"
	"odradek/broker/protocol/problem"
	"odradek/broker/record"
)

// repairCluster is three nodes with a topic t of repairRecords records, one per batch.
type repairCluster struct {
	*testCluster
	ctx   context.Context
	admin *kadm.Client
	// original is the content of the first segment.
	original []byte
}

const (
	repairRecords = 20
	firstSegment  = "data/t-0/00000000000000000000.log"
)

// startRepairCluster starts a cluster whose scrub is disabled, and fills the topic.
func startRepairCluster(t *testing.T, replicas ...int32) *repairCluster {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), testMax)
	t.Cleanup(cancel)
	c := &repairCluster{ctx: ctx, testCluster: startCluster(t, 3,
		config.Property{Key: "log.scrub.enable", Value: "false"}, config.Property{Key: "log.scrub.interval.ms", Value: "50"},
		config.Property{Key: "log.segment.bytes", Value: "1048576"}, config.Property{Key: "replica.fetch.backoff.ms", Value: "20"})}
	client := c.client(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))
	c.admin = kadm.NewClient(client)
	create(ctx, t, client, "t", replicas)
	produce(ctx, t, client, "t", 1, repairRecords-2)
	for range 2 { // the second one starts a new segment
		if err := client.ProduceSync(ctx, &kgo.Record{Topic: "t", Value: make([]byte, 600_000)}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	c.original = c.segment(int(replicas[0]))
	return c
}

func (c *repairCluster) segment(id int) []byte {
	content, _ := env.ReadFile(c.brokers[id].disk, firstSegment, 1<<20) // a missing file equals no content
	return content
}

// damage flips a bit in a node's batch at each of the offsets, at a position in the batch.
func (c *repairCluster) damage(id, position int, offsets ...int64) {
	f, err := c.brokers[id].disk.Open(firstSegment, 0)
	for rest := c.original; err == nil && len(rest) > 0; {
		at := len(c.original) - len(rest) + position
		var batch record.Batch
		if batch, rest, err = record.Split(rest); err == nil && slices.Contains(offsets, batch.BaseOffset()) {
			_, err = f.WriteAt([]byte{c.original[at] ^ 4}, int64(at))
		}
	}
	if err = errors.Join(err, f.Close()); err != nil {
		c.t.Fatal(err)
	}
}

func (c *repairCluster) set(key, value string) {
	resps, err := c.admin.AlterBrokerConfigs(c.ctx, []kadm.AlterConfig{{Name: key, Value: &value}})
	if err != nil || resps[0].Err != nil {
		c.t.Fatalf("set %s: error %v, responses %v", key, err, resps)
	}
}

func (c *repairCluster) awaitIntact(ids ...int) {
	for _, id := range ids {
		eventually(c.t, fmt.Sprintf("node %d has the original segment", id), func() bool { return bytes.Equal(c.segment(id), c.original) })
	}
}

// awaitProblems waits until DescribeLogDirs of a node reports the given problems of replicas.
func (c *repairCluster) awaitProblems(id int, want string) {
	client := c.client()
	eventually(c.t, fmt.Sprintf("node %d reports %q", id, want), func() bool {
		resp, err := kmsg.NewPtrDescribeLogDirsRequest().RequestWith(c.ctx, client.Broker(id))
		if err != nil {
			return false
		}
		problems, err := problem.Attached(&resp.Dirs[0])
		var got []string
		for _, p := range problems {
			if p.Topic != "" {
				got = append(got, fmt.Sprintf("%s %d-%d", p.Kind, p.StartOffset, p.EndOffset-1))
			}
		}
		return err == nil && strings.Join(got, ", ") == want
	})
}

// consume returns the offsets that a consumer receives up to the last record. It retries after errors.
func (c *repairCluster) consume(from int64) (offsets []int64) {
	reader := c.client(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{"t": {0: kgo.NewOffset().At(from)}}))
	defer reader.Close()
	for !slices.Contains(offsets, repairRecords-1) && c.ctx.Err() == nil {
		reader.PollFetches(c.ctx).EachRecord(func(r *kgo.Record) { offsets = append(offsets, r.Offset) })
	}
	return offsets
}

func TestReplicasDamagedInDifferentPlacesRepairEachOther(t *testing.T) {
	c := startRepairCluster(t, 1, 2, 3)
	c.damage(1, 65, 3, 4, 5)
	c.damage(2, 7, 4) // the base offset
	c.damage(2, 65, 3, 10)
	c.damage(3, 10, 5)  // the length
	c.damage(3, 15, 10) // the leader epoch
	c.set("log.scrub.enable", "true")
	c.awaitIntact(1, 2, 3)
	eventually(t, "three repairs are counted", func() bool { return c.sum("odradek_segments_repaired_total") == 3 })
}

func TestConsumerTriggersRepairWithoutScrub(t *testing.T) {
	c := startRepairCluster(t, 1, 2, 3)
	c.damage(1, 65, 7)
	if got := c.consume(0); len(got) != repairRecords {
		t.Errorf("consumed offsets %v, want all %d", got, repairRecords)
	}
	c.awaitIntact(1)
}

func TestNewFollowerTriggersRepairOfActiveSegment(t *testing.T) {
	c := startRepairCluster(t, 1, 2)
	f, err := c.brokers[1].disk.Open(fmt.Sprintf("data/t-0/%020d.log", repairRecords-1), 0)
	if err == nil {
		_, err = f.WriteAt([]byte("damage"), 1000)
		err = errors.Join(err, f.Close())
	}
	if err != nil {
		t.Fatal(err)
	}
	move(c.ctx, t, c.admin, []int32{1, 2, 3})
	eventually(t, "node 3 is in sync", func() bool { return slices.Contains(c.partition("t").ISR, 3) })
	eventually(t, "node 1 has repaired its segment", func() bool { return measured(c.brokers[1])["odradek_segments_repaired_total"] == 1 })
}

func TestLeadershipLeavesDamagedReplica(t *testing.T) {
	c := startRepairCluster(t, 1, 2, 3)
	c.damage(1, 65, 7)
	c.damage(2, 65, 7)
	for id := 1; id <= 2; id++ { // keep the repair from finishing
		c.brokers[id].disk.Disk.(*memenv.Disk).SetHook(func(op memenv.Op) error {
			if strings.HasSuffix(op.Name, ".cleaned") {
				return errors.New("injected failure")
			}
			return nil
		})
	}
	c.set("log.scrub.enable", "true")
	eventually(t, "node 3 leads", func() bool { return c.partition("t").Leader == 3 })
	c.awaitProblems(1, "segment_damaged 7-7")
	if isr := c.partition("t").ISR; len(isr) != 3 {
		t.Errorf("the ISR is %v, want all three replicas", isr)
	}
}

func TestRecordsWithoutIntactCopyAreReportedUntilDiscarded(t *testing.T) {
	c := startRepairCluster(t, 1, 2)
	c.damage(1, 65, 6, 7, 8)
	c.damage(2, 65, 7, 12)
	c.set("log.repair.discard", "t-0:8-100,other-0:7-7")
	c.set("log.scrub.enable", "true")
	c.awaitProblems(1, "no_intact_copy 7-7")
	c.awaitProblems(2, "no_intact_copy 7-7, segment_damaged 12-12")
	if got := c.sum("odradek_offsets_without_intact_copy t-0:7-7"); got != 2 {
		t.Errorf("the metric counts %v offsets, want 1 on each of 2 nodes", got)
	}
	if got := c.consume(13); len(got) != repairRecords-13 {
		t.Errorf("consumed offsets %v, want all from 13 on", got)
	}

	c.set("log.repair.discard", "t-0:7-7")
	for id := 1; id <= 2; id++ {
		c.awaitProblems(id, "")
	}
	if got := c.consume(0); len(got) != repairRecords-1 || slices.Contains(got, 7) {
		t.Errorf("consumed offsets %v, want all but 7", got)
	}
}

func TestCoordinatorLoadTriggersRepair(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), testMax)
	defer cancel()
	c := startCluster(t, 3, config.Property{Key: "log.scrub.enable", Value: "false"},
		config.Property{Key: "offsets.topic.num.partitions", Value: "1"}, config.Property{Key: "offsets.load.buffer.size", Value: "1"})
	client := c.client()
	create(ctx, t, client, "t", []int32{1, 2, 3})
	admin := kadm.NewClient(client)
	for at := range int64(10) {
		var offsets kadm.Offsets
		offsets.Add(kadm.Offset{Topic: "t", At: at, LeaderEpoch: -1})
		eventually(t, "the offset is committed", func() bool { return admin.CommitAllOffsets(ctx, "g", offsets) == nil })
	}
	eventually(t, "all replicas are in sync", func() bool { return len(c.partition("__consumer_offsets").ISR) == 3 })
	replicas := c.partition("__consumer_offsets").Replicas
	successor := c.brokers[int(replicas[1])]
	f, err := successor.disk.Open("data/__consumer_offsets-0/00000000000000000000.log", 0)
	if err != nil {
		t.Fatal(err)
	}
	size, err := f.Size()
	_, writeErr := f.WriteAt([]byte("damage"), size*2/3)
	if err := errors.Join(err, writeErr, f.Close(), c.brokers[int(replicas[0])].Close()); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the new coordinator has repaired its log", func() bool { return measured(successor)["odradek_segments_repaired_total"] == 1 })
}
