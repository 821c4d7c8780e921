package replica

import (
	"fmt"
	"math"
	"testing"
	"time"

	"odradek/broker/base/testutil"
	"odradek/broker/commitlog"
	"odradek/broker/env"
	"odradek/broker/env/memenv"
)

// createWithValue creates a compacted partition whose tombstones expire quickly, with one key.
func (c *cluster) createWithValue(replicas ...int32) {
	c.compact()
	c.settings.Retention.Compaction.DirtyRatioMin, c.settings.Retention.Compaction.DeleteRetentionMs = 0, 1
	c.create(topicID, replicas...)
	c.write("erased", "value")
}

// churn causes enough rounds of compaction to purge all earlier tombstones.
func (c *cluster) churn() {
	for i := range 60 {
		c.write("other", fmt.Sprint(i))
		time.Sleep(2 * time.Second)
	}
	c.settle()
}

func (c *cluster) wantErased(id int32) {
	c.t.Helper()
	if table, _ := c.table(id); len(table) != 1 {
		c.t.Errorf("node %d has %v, want neither the erased key nor its tombstone", id, table)
	}
}

func TestAbsentFollowerDoesNotReviveDeletedKey(t *testing.T) {
	for name, meanwhile := range map[string]func(c *cluster){
		"same leader": func(*cluster) {},
		"new leader":  func(c *cluster) { c.elect(2, 1, 2) },
		"power loss":  func(c *cluster) { c.nodes[1].crash(true); c.nodes[1].start(); c.elect(1, 1) },
		"leader without its purged offset": func(c *cluster) {
			c.nodes[1].stop()
			testutil.Must(c.t, c.nodes[1].disk.Remove("data/t-0/"+commitlog.PurgedFile))
			c.nodes[1].start()
			c.elect(1, 1)
		},
		"leader that copied the compacted log": func(c *cluster) {
			c.nodes[2].stop()
			c.elect(1, 1)
			c.nodes[2].disk = memenv.NewDisk()
			c.nodes[2].start()
			time.Sleep(time.Minute)
			c.wantSetAside(2, 0)
			c.elect(2, 1, 2)
		},
	} {
		t.Run(name, func(t *testing.T) {
			testCluster(t, 3, func(c *cluster) {
				c.createWithValue(1, 2, 3)
				c.nodes[3].stop()
				c.elect(1, 1, 2)
				c.write("erased", "")
				c.churn()
				c.wantErased(1)
				meanwhile(c)
				c.nodes[3].start()
				time.Sleep(time.Minute)
				c.wantISR(1, 2, 3)
				c.wantErased(3)
				c.wantSetAside(3, 1)
			})
		})
	}
}

func TestOutdatedPurgedOffsetDoesNotReviveDeletedKey(t *testing.T) {
	const leader = 1
	for _, restored := range []int32{leader, 2} {
		testCluster(t, 3, func(c *cluster) {
			c.createWithValue(1, 2, 3)
			c.churn()
			n, backup := c.nodes[restored], map[string][]byte{}
			for _, name := range []string{commitlog.PurgedFile, commitlog.DigestFile} {
				content, err := env.ReadFile(n.disk, "data/t-0/"+name, 1000)
				testutil.Must(c.t, err)
				backup["data/t-0/"+name] = content
			}
			c.nodes[3].stop()
			c.elect(leader, 1, 2)
			c.write("erased", "")
			c.churn()

			n.stop()
			for name, content := range backup {
				testutil.Must(c.t, env.WriteFileAtomic(n.disk, name, content))
			}
			n.start()
			time.Sleep(time.Minute)
			c.elect(leader, leader)
			c.nodes[3].start()
			time.Sleep(time.Minute)
			c.wantISR(1, 2, 3)
			c.wantErased(3)
			if restored != leader {
				c.wantSetAside(restored, 1) // its older segments may be from the backup too
			}
		})
	}
}

func TestAbsentFollowerKeepsItsLogIfItMissedNoTombstone(t *testing.T) {
	testCluster(t, 3, func(c *cluster) {
		c.createWithValue(1, 2, 3)
		c.write("erased", "")
		c.nodes[3].stop()
		c.elect(1, 1, 2)
		c.churn()
		c.nodes[3].start()
		time.Sleep(time.Minute)
		c.wantISR(1, 2, 3)
		c.wantSetAside(3, 0)
	})
}

func TestLeaderKeepsTombstonesOnlyForAdvancingFollower(t *testing.T) {
	testCluster(t, 2, func(c *cluster) {
		c.createWithValue(1, 2)
		p := c.partition(1)
		p.mu.Lock()
		defer p.mu.Unlock()
		stalled := time.Now().Add(2 * p.manager.cfg.ReplicaLagTimeMax)
		if now, later := p.compactor.purgeableEnd(9, time.Now()), p.compactor.purgeableEnd(9, stalled); now != 1 || later != 9 {
			t.Errorf("tombstones are kept from offset %d, and later from %d; want 1 and 9", now, later)
		}
	})
}

func TestMoveSuspendsCompactionAndKeepsPurgedOffset(t *testing.T) {
	testCluster(t, 1, func(c *cluster) {
		n := c.nodes[1]
		n.stop()
		c.logDirs = []LogDir{{Path: "a"}, {Path: "b"}}
		n.start()
		c.createWithValue(1)
		c.write("erased", "")
		c.churn()
		n.manager.SetLimits(math.MaxInt64, math.MaxInt64, 1)
		n.manager.throttles.move.Record(1<<30, time.Now())
		if err := n.manager.MoveReplica("t", 0, "b"); err != nil {
			t.Fatal(err)
		}
		for range 20 {
			c.write("other", "value")
		}
		c.settle()
		if plan, due := c.partition(1).compactor.plan(time.Now()); due || plan.DirtyBytes == 0 {
			t.Errorf("%d bytes are dirty and compaction is due: %t; want it to wait for the move", plan.DirtyBytes, due)
		}
		n.manager.SetLimits(math.MaxInt64, math.MaxInt64, math.MaxInt64)
		time.Sleep(time.Minute)
		if log := c.partition(1).Log(); log.Dir() != "b/t-0" || log.PurgedOffset() != 2 {
			t.Errorf("the log in %s has purged offset %d, want b/t-0 and 2", log.Dir(), log.PurgedOffset())
		}
	})
}
