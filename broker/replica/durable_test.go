package replica

import (
	"testing"
	"testing/synctest"
	"time"

	"odradek/broker/env/memenv"
	"odradek/broker/metadata"
)

// With flush.messages=1, acknowledged records survive a simultaneous power loss on all nodes.
// Without it they need not.
func TestFlushedRecordsSurvivePowerLossOnAllNodes(t *testing.T) {
	for _, test := range []struct {
		name          string
		flushMessages int64
		acks          int16
		survive       int
	}{
		{"durable, acks=all", 1, -1, 10},
		{"durable, acks=1", 1, 1, 10},
		{"page cache", 1 << 40, -1, 0},
	} {
		t.Run(test.name, func(t *testing.T) {
			testCluster(t, 3, func(c *cluster) {
				c.settings.Log.FlushMessages = test.flushMessages
				c.create(topicID, 1, 2, 3)
				for range 10 {
					c.produce(1, test.acks, "v", 1).want(t, nil)
				}
				acked := map[int32]int{1: test.survive}
				if test.acks == -1 {
					acked[2], acked[3] = test.survive, test.survive
				}
				for id := range c.nodes {
					c.nodes[id].crash(true)
				}
				for id := range c.nodes {
					c.nodes[id].start()
				}
				c.settle()
				for id, want := range acked {
					if got := c.partition(id).Log().EndOffset(); got != int64(want) {
						t.Errorf("node %d: log ends at %d, want %d", id, got, want)
					}
				}
			})
		})
	}
}

func TestSingleReplicaIsSyncedByDefault(t *testing.T) {
	for _, test := range []struct {
		name                       string
		replicas, adding, removing []int32
		synced                     bool
	}{
		{"one", []int32{1}, nil, nil, true},
		{"moving", []int32{2, 1}, []int32{2}, []int32{1}, true},
		{"growing", []int32{1, 2, 3}, []int32{2, 3}, nil, true},
		{"shrinking", []int32{1, 2}, nil, []int32{2}, true},
		{"two", []int32{1, 2}, nil, nil, false},
		{"two, moving", []int32{1, 3, 2}, []int32{3}, []int32{2}, false},
	} {
		t.Run(test.name, func(t *testing.T) {
			testCluster(t, 3, func(c *cluster) {
				c.settings.SyncSingleReplica, c.settings.MinInsyncReplicas = true, 1
				c.create(topicID, 1)
				c.update(func(p *metadata.Partition) {
					p.Replicas, p.Adding, p.Removing = test.replicas, test.adding, test.removing
				})
				c.settle()
				c.produce(1, -1, "v", 1).want(t, nil)
				if synced := c.partition(1).Log().SyncedOffset() == 1; synced != test.synced {
					t.Errorf("synced = %t at the acknowledgement, want %t", synced, test.synced)
				}
			})
		})
	}
}

// A follower's fetch acknowledges its records, so they must be durable first.
func TestFollowerSyncsBeforeAcknowledging(t *testing.T) {
	testCluster(t, 2, func(c *cluster) {
		c.settings.Log.FlushMessages = 1
		c.create(topicID, 1, 2)
		release := make(chan struct{})
		c.nodes[2].disk.SetHook(func(op memenv.Op) error {
			if op.Kind == memenv.OpSync {
				<-release
			}
			return nil
		})
		a := c.produce(1, -1, "a", 1)
		a.wantNone(t)
		if got := c.partition(2).Log().EndOffset(); got != 1 {
			t.Fatalf("the follower's log ends at %d, want 1", got)
		}
		close(release)
		a.want(t, nil)
	})
}

// Appends that arrive during one fsync share the next.
func TestConcurrentAppendsShareFsyncs(t *testing.T) {
	testCluster(t, 1, func(c *cluster) {
		c.settings.Log.FlushMessages = 1
		c.create(topicID, 1)
		c.produce(1, -1, "first", 1).want(t, nil)
		syncs := 0
		c.nodes[1].disk.SetHook(func(op memenv.Op) error {
			if op.Kind == memenv.OpSync {
				syncs++
				time.Sleep(10 * time.Millisecond)
			}
			return nil
		})
		var outcomes []*appendOutcome
		for range 100 {
			outcomes = append(outcomes, c.produce(1, -1, "v", 1))
		}
		outcomes[99].wantNone(t)
		time.Sleep(20 * time.Millisecond)
		for _, a := range outcomes {
			a.want(t, nil)
		}
		if syncs > 2 {
			t.Errorf("%d fsyncs for 100 appends, want at most 2", syncs)
		}
	})
}

func TestFlushByTimeAndCount(t *testing.T) {
	testCluster(t, 1, func(c *cluster) {
		c.settings.Log.FlushMessages, c.settings.Log.FlushMs = 5, 1000
		c.create(topicID, 1)
		log := c.partition(1).Log()
		c.produce(1, -1, "a", 2).want(t, nil)
		if got := log.SyncedOffset(); got != 0 {
			t.Errorf("synced offset = %d before flush.ms, want 0", got)
		}
		time.Sleep(1100 * time.Millisecond)
		synctest.Wait()
		if got := log.SyncedOffset(); got != 2 {
			t.Errorf("synced offset = %d after flush.ms, want 2", got)
		}
		c.produce(1, -1, "b", 5).want(t, nil)
		if got := log.SyncedOffset(); got != 7 {
			t.Errorf("synced offset = %d after flush.messages, want 7", got)
		}
	})
}

// The high watermark survives a restart.
func TestHighWatermarkIsCheckpointed(t *testing.T) {
	testCluster(t, 2, func(c *cluster) {
		c.create(topicID, 1, 2)
		c.produce(1, -1, "a", 3).want(t, nil)
		time.Sleep(6 * time.Second)
		c.update(func(p *metadata.Partition) { p.Leader = metadata.NoLeader })
		c.nodes[1].crash(false)
		c.nodes[2].stop()
		for id := range c.nodes {
			c.nodes[id].start()
		}
		c.settle()
		for id := range c.nodes {
			if hw := c.partition(id).HighWatermark(); hw != 3 {
				t.Errorf("node %d: high watermark = %d, want 3", id, hw)
			}
		}
	})
}

// Records that arrive during an fsync are not covered by it, and need another.
func TestRecordsAppendedDuringSyncAreSynced(t *testing.T) {
	for name, test := range map[string]struct {
		flushMessages, flushMs int64
		meanwhile              func(c *cluster)
	}{
		"flush.ms expires": {1 << 40, 10, func(*cluster) { time.Sleep(time.Second) }},
		"flush.messages is raised": {1, -1, func(c *cluster) {
			c.settings.Log.FlushMessages = 1 << 40
			c.configure("flush.messages", "")
		}},
	} {
		t.Run(name, func(t *testing.T) {
			testCluster(t, 1, func(c *cluster) {
				c.settings.Log.FlushMessages, c.settings.Log.FlushMs = test.flushMessages, test.flushMs
				c.create(topicID, 1)
				release := make(chan struct{})
				c.nodes[1].disk.SetHook(func(op memenv.Op) error {
					if op.Kind == memenv.OpSync {
						<-release
					}
					return nil
				})
				c.produce(1, 1, "a", 1)
				c.settle()
				second := c.produce(1, 1, "b", 1)
				test.meanwhile(c)
				close(release)
				c.settle()
				second.want(t, nil)
				if got := c.partition(1).Log().SyncedOffset(); got != 2 {
					t.Errorf("synced offset = %d, want 2", got)
				}
			})
		})
	}
}

// Once every record must be synced, a waiting append needs a sync that no later append may trigger.
func TestEnablingFlushCompletesWaitingAppend(t *testing.T) {
	testCluster(t, 3, func(c *cluster) {
		waiting := c.withUncommitted()
		c.settings.Log.FlushMessages = 1
		c.configure("flush.messages", "1")
		c.unstall(3)
		c.settle()
		waiting.want(t, nil)
	})
}

// withUncommitted creates a partition with 3 committed records. The result is that of 2 more, which
// node 3 has not fetched.
func (c *cluster) withUncommitted() *appendOutcome {
	c.t.Helper()
	c.create(topicID, 1, 2, 3)
	c.produce(1, -1, "committed", 3).want(c.t, nil)
	time.Sleep(time.Second) // until the followers know the high watermark
	c.stall(3)
	waiting := c.produce(1, -1, "uncommitted", 2)
	waiting.wantNone(c.t)
	return waiting
}
