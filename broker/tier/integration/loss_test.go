package integration

import (
	"slices"
	"strings"
	"testing"
	"time"

	"odradek/broker/brokertest"
	"odradek/broker/replica"
	"odradek/broker/tier/store"
	"odradek/broker/tier/tiertest"
)

// lose deletes the objects whose keys end with suffix.
func (c *tieredCluster) lose(suffix string) {
	for _, key := range tiertest.Keys(c.t, c.store, "", suffix) {
		if !strings.Contains(key, "/backups/") {
			c.must(c.store.Delete(c.ctx(), key))
		}
	}
}

func TestLeaderYieldsToAReplicaThatHasLostRecords(t *testing.T) {
	runTiered(t, 3, func(c *tieredCluster) {
		c.create([]int32{1}, "remote.storage.enable=true", unreachedLimit)
		c.produce(0, 5)
		c.awaitOffset(replica.TimestampLatestTiered, 3)
		c.reassign(1, 2)
		c.store.down.Store(true) // neither replica notices the loss before the election
		c.lose(".log")
		c.reassign(2, 1)
		c.awaitLocalStart(4)
		c.store.down.Store(false)
		c.awaitSegments(4)
		c.configure(offloading...)
		c.awaitLocalRecords(1, "data", 1)
		c.wantLog(0, 5)
	})
}

func TestReplicaWithoutRecordsLeadsAndRebuildsALostManifest(t *testing.T) {
	runTiered(t, 3, func(c *tieredCluster) {
		c.create([]int32{1, 2}, "remote.storage.enable=true", "unclean.leader.election.enable=true", "min.insync.replicas=1")
		c.must(c.Node(2).Shutdown())
		c.produce(0, 5)
		c.awaitOffset(replica.TimestampLatestTiered, 3)
		c.must(c.Node(1).Shutdown())
		c.lose(".manifest")
		c.must(c.Node(2).Start())
		c.awaitLocalStart(4)
		c.produce(4, 6)
		c.wantLog(0, 6)
	})
}

func TestClusterMovesToAnEmptyBucket(t *testing.T) {
	runTiered(t, 1, func(c *tieredCluster) {
		c.create([]int32{1}, "remote.storage.enable=true")
		c.produce(0, 5)
		c.awaitOffset(replica.TimestampLatestTiered, 3)
		c.must(c.Node(1).Shutdown())
		c.lose("")
		c.must(c.Node(1).Start())
		c.configure(offloading...)
		c.awaitLocalStart(4)
		c.wantLog(0, 5)
	})
}

func TestFollowersRelyOnTheLeadersConfirmation(t *testing.T) {
	runTiered(t, 3, func(c *tieredCluster) {
		c.create([]int32{1, 2, 3}, offloading...)
		offload := func(from, to int64) (downloads int64) {
			c.produce(from, to)
			time.Sleep(3 * time.Second)
			c.awaitLocalRecords(2, "data", 1)
			c.awaitLocalRecords(3, "data", 1)
			return c.store.segmentReads.Swap(0)
		}
		offload(0, 2) // the followers find that they share the leader's store
		if got := offload(2, 6); got != 4 {
			c.t.Errorf("the replicas downloaded %d segments, want each of the 4 once", got)
		}
	}, brokertest.Set("remote.log.manager.task.interval.ms", "500"))
}

// corruptSegment changes a byte of the second tiered segment, which no listing shows.
func (c *tieredCluster) corruptSegment() {
	key := slices.Sorted(slices.Values(tiertest.Keys(c.t, c.store, "", ".log")))[1]
	content, err := store.GetBytes(c.ctx(), c.store, key, 1<<20)
	c.must(err)
	content[len(content)-1] ^= 1
	c.must(store.PutBytes(c.ctx(), c.store, key, content))
}

func TestReassignmentRepairsTheTierBeforeItRemovesReplicas(t *testing.T) {
	for name, test := range map[string]struct{ before, after [][]int32 }{
		"leader is replaced":  {nil, [][]int32{{2}}},
		"leader is removed":   {[][]int32{{1, 2}}, [][]int32{{2}}},
		"follower is removed": {[][]int32{{1, 2}}, [][]int32{{2, 1}, {2}}},
	} {
		t.Run(name, func(t *testing.T) {
			runTiered(t, 3, func(c *tieredCluster) {
				c.create([]int32{1}, "remote.storage.enable=true", unreachedLimit)
				c.produce(0, 5)
				c.awaitOffset(replica.TimestampLatestTiered, 3)
				for _, replicas := range test.before {
					c.reassign(replicas...)
				}
				c.corruptSegment()
				for _, replicas := range test.after {
					c.reassign(replicas...)
				}
				c.wantLog(0, 5)
			}, brokertest.Set("remote.log.manager.task.interval.ms", "500"))
		})
	}
}
