package replica

import (
	"testing"
	"time"

	"odradek/broker/base/testutil"
	"odradek/broker/config"
	"odradek/broker/env"
	"odradek/broker/metadata"
)

func TestNewTopicIsCompactedFromItsStart(t *testing.T) {
	predecessor := metadata.UUID{0xee}
	stale := formatCheckpoint(map[partitionName]int64{{"t", 0}: 50})
	for name, restart := range map[string]func(n *node){
		"clean stop": func(n *node) { n.stop() },
		"crash":      func(n *node) { n.crash(false) },
		"entry of an earlier release": func(n *node) {
			n.stop()
			n.must(env.WriteFileAtomic(n.disk, "data/"+cleanerFile, stale))
		},
	} {
		t.Run(name, func(t *testing.T) {
			testCluster(t, 1, func(c *cluster) {
				c.compact()
				c.create(predecessor, 1)
				old, err := c.nodes[1].manager.Partition(predecessor, 0)
				testutil.Must(t, err)
				for range 30 {
					produce(old, keyedBatch(t, "old", "value"), 1, func(AppendResult) {})
				}
				time.Sleep(time.Minute)
				if old.Log().PurgedOffset() == 0 {
					t.Fatal("the first topic was not compacted")
				}
				c.delete(predecessor)
				c.createWithValue(1)
				c.write("erased", "")
				n := c.nodes[1]
				restart(n)
				n.start()
				c.elect(1, 1)
				if purged := c.partition(1).Log().PurgedOffset(); purged != 0 {
					t.Errorf("purged offset = %d in a log that was never compacted, want 0", purged)
				}
				c.churn()
				c.wantErased(1)
			})
		})
	}
}

// The topic ID does not tell two logs of one partition apart.
func TestReturningReplicaIsCompactedFromItsStart(t *testing.T) {
	testCluster(t, 2, func(c *cluster) {
		c.createWithValue(1, 2)
		c.churn()
		n := c.nodes[2]
		c.update(func(p *metadata.Partition) { p.Replicas, p.ISR = []int32{1}, []int32{1} })
		c.settle()
		n.manager.SetCompaction(config.Cleaner{})
		c.update(func(p *metadata.Partition) { p.Replicas = []int32{1, 2} })
		c.settle()
		n.crash(false)
		n.start()
		c.settle()
		if got := c.partition(2).compactor.firstDirty; got != 0 {
			t.Errorf("first dirty offset = %d in a log that this node has not compacted, want 0", got)
		}
	})
}

// Release 0.3.0 and earlier store no purged offset, so their entry must outlive restarts.
func TestEntryOfEarlierReleaseStillLimitsPurgedOffset(t *testing.T) {
	testCluster(t, 1, func(c *cluster) {
		c.compact()
		c.settings.Retention.Compaction.DirtyRatioMin = 1 // no round is due
		c.create(topicID, 1)
		for range 30 {
			c.write("key", "value")
		}
		n := c.nodes[1]
		n.restart(func() {
			n.must(env.WriteFileAtomic(n.disk, "data/"+cleanerFile, formatCheckpoint(map[partitionName]int64{{"t", 0}: 10})))
		})
		n.restart(func() {})
		if p := c.partition(1); p.Log().PurgedOffset() != 10 || p.compactor.firstDirty != 0 {
			t.Errorf("purged offset = %d and first dirty offset = %d, want 10 and 0", p.Log().PurgedOffset(), p.compactor.firstDirty)
		}
	})
}

func TestMovedLogDoesNotInheritHighWatermark(t *testing.T) {
	testCluster(t, 1, func(c *cluster) {
		c.withTopics(1)
		n := c.nodes[1]
		n.restart(func() { // the entry of a deleted topic
			n.must(env.WriteFileAtomic(n.disk, "c/"+checkpointFile, formatCheckpoint(map[partitionName]int64{{"t0", 0}: 50})))
		})
		n.must(n.move(0, "c"))
		c.settle()
		c.wantLayout(1, "a: | b: | c: t0")
		if offsets, err := readCheckpoint(n.disk, "c/"+checkpointFile); err != nil || offsets[partitionName{"t0", 0}] > 3 {
			t.Errorf("the checkpoint has %v (error: %v), want no offset after the log's end, 3", offsets, err)
		}
	})
}
