package replica

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"odradek/broker/base/testutil"
	"odradek/broker/metadata"
	"odradek/broker/protocol/problem"
	"odradek/broker/tier"
	"odradek/broker/tier/store"
)

// segmentObject returns the key and the size of the tiered segment that starts at an offset below 10.
func (c *cluster) segmentObject(offset int) store.Object {
	for object, err := range c.store.List(c.t.Context(), "") {
		testutil.Must(c.t, err)
		if strings.HasSuffix(object.Key, ".log") && strings.Contains(object.Key, "/0000000000000000000"+string(rune('0'+offset))) {
			return object
		}
	}
	c.t.Fatalf("the store has no segment at offset %d", offset)
	return store.Object{}
}

// corruptObject overwrites a tiered segment with as many zeros, which no listing shows.
func (c *cluster) corruptObject(offset int) {
	object := c.segmentObject(offset)
	testutil.Must(c.t, store.PutBytes(c.t.Context(), c.store, object.Key, make([]byte, object.Size)))
}

func TestLeaderRepairsTheTierBeforeItDeletesLocalRecords(t *testing.T) {
	testTiered(t, 2, func(c *cluster) {
		c.create(topicID, 1, 2)
		c.produceEach(1, "a", "b", "c", "d")
		c.flush(1)
		c.corruptObject(1)
		c.settings.Tiering.Local.Bytes = 1
		c.configure("local.retention.bytes", "1")
		time.Sleep(2 * time.Minute)
		c.wantLocal(1, 3, 4)
		c.wantLocal(2, 3, 4)
		c.wantConsumed(1, 0, "a", "b", "c", "d")
	})
}

func TestFollowerKeepsRecordsThatOnlyTheLeadersStoreHas(t *testing.T) {
	testTiered(t, 2, func(c *cluster) {
		c.nodes[2].stop()
		c.store = &store.Memory{}
		c.nodes[2].start()
		c.settings.Tiering.Local.Bytes = 1
		c.create(topicID, 1, 2)
		c.produceEach(1, "a", "b", "c", "d")
		c.flush(1)
		time.Sleep(2 * time.Minute)
		c.wantLocal(1, 3, 4)
		c.wantLocal(2, 0, 4)
	})
}

// The new leader has started at the end of the tier, so it has never confirmed the earlier records.
func TestFollowerPutsTheLastCopyBack(t *testing.T) {
	testTiered(t, 2, func(c *cluster) {
		c.settings.Tiering.Local.Bytes = 1 << 40 // a new replica then starts at the end of the tier
		c.create(topicID, 1)
		c.produceEach(1, "a", "b", "c")
		c.flush(1)
		c.update(func(p *metadata.Partition) { p.Replicas = []int32{1, 2} })
		time.Sleep(time.Second)
		c.corruptObject(1)
		c.elect(2, 1, 2)
		c.produceEach(2, "d")
		time.Sleep(2 * time.Minute)
		c.wantLocal(1, 3, 4)
		c.wantConsumed(2, 0, "a", "b", "c", "d")
	})
}

// Node 1 adopts the local start of a new leader, which is within its only segment.
func TestDeletedRecordsInARemainingFileArePutBack(t *testing.T) {
	for _, leader := range []int32{1, 2} {
		t.Run(fmt.Sprint(leader), func(t *testing.T) {
			testTiered(t, 2, func(c *cluster) {
				c.settings.Tiering.Local.Bytes, c.settings.Log.SegmentBytes = 1<<40, 1<<20
				c.create(topicID, 1)
				c.produceEach(1, "a", "b")
				c.flush(1)
				c.produceEach(1, "c")
				c.update(func(p *metadata.Partition) { p.Replicas = []int32{1, 2} })
				time.Sleep(time.Second)
				c.elect(2, 1, 2)
				time.Sleep(time.Minute)
				c.wantLocal(1, 2, 3)
				c.elect(leader, 1, 2)
				testutil.Must(t, c.store.Delete(t.Context(), c.segmentObject(0).Key))
				time.Sleep(2 * c.nodes[1].manager.cfg.Tiers.SweepInterval())
				c.wantConsumed(leader, 0, "a", "b", "c")
			})
		})
	}
}

// disableCopy sets remote.log.copy.disable, with which no replica puts an object back.
func (c *cluster) disableCopy(disabled bool) {
	c.settings.Tiering.CopyDisabled = disabled
	c.configure("remote.log.copy.disable", fmt.Sprint(disabled))
}

func TestFollowerKeepsTheLastCopyWhileUploadsAreDisabled(t *testing.T) {
	testTiered(t, 2, func(c *cluster) {
		c.settings.Tiering.Local.Bytes = 1 << 40
		c.create(topicID, 1)
		c.produceEach(1, "a", "b", "c")
		c.flush(1)
		c.update(func(p *metadata.Partition) { p.Replicas = []int32{1, 2} })
		time.Sleep(time.Second)
		c.disableCopy(true)
		c.corruptObject(1)
		c.elect(2, 1, 2)
		c.produceEach(2, "d")
		time.Sleep(2 * time.Minute)
		c.wantLocal(1, 1, 4)
		problems := c.nodes[1].manager.Problems()
		if !slices.ContainsFunc(problems, func(p problem.Problem) bool {
			return p.Kind == problem.TierDamaged && p.StartOffset == 1 && p.EndOffset == 2
		}) {
			c.t.Errorf("the follower reports %+v, want damage of the tier at offset 1", problems)
		}
		c.disableCopy(false)
		time.Sleep(2 * time.Minute)
		c.wantLocal(1, 3, 4)
		c.wantConsumed(2, 0, "a", "b", "c", "d")
	})
}

func TestDeletionAdviceNamesTheIntactRecordsThatItDeletes(t *testing.T) {
	losses := []tier.Loss{{Start: 10, End: 20}, {Start: 30, End: 40}}
	for got, want := range map[string]string{
		describeDeletion(10, losses[:1], 20): "delete-records at offset 20 gives them up, and no intact earlier records",
		describeDeletion(5, losses, 35):      "delete-records at offset 35 gives them up, and also deletes the intact offsets 5 to 9 and 20 to 29",
	} {
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// wantOffsetsSetAside checks the offsets of the only directory that a node has set aside.
func (c *cluster) wantOffsetsSetAside(id int32, start, end int64) {
	c.t.Helper()
	found := c.nodes[id].manager.dirs[0].truncatedProblems()
	if len(found) != 1 || found[0].StartOffset != start || found[0].EndOffset != end {
		c.t.Fatalf("node %d has set aside %+v, want the offsets %d to %d", id, found, start, end)
	}
}

// offloadPastFollower stops node 2 at offset 3, and makes node 1 delete its local records up to offset 5.
func (c *cluster) offloadPastFollower() {
	c.create(topicID, 1, 2)
	c.produceEach(1, "a", "b", "c")
	c.flush(1)
	c.nodes[2].stop()
	c.elect(1, 1)
	c.produceEach(1, "d", "e", "f")
	c.offload(1)
}

func TestRestartPutsBackOrSetsAsideRecordsThatTheStoreHasLost(t *testing.T) {
	for name, mishap := range map[string]func(*cluster){
		"lost":    func(c *cluster) { testutil.Must(c.t, c.store.Delete(c.t.Context(), c.segmentObject(1).Key)) },
		"corrupt": func(c *cluster) { c.corruptObject(1) },
		"corrupt, and no high watermark": func(c *cluster) {
			c.corruptObject(1)
			testutil.Must(c.t, c.nodes[2].disk.Remove("data/replication-offset-checkpoint"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			testTiered(t, 2, func(c *cluster) {
				c.offloadPastFollower()
				mishap(c)
				c.nodes[2].start()
				time.Sleep(10 * time.Second)
				c.wantLocal(2, 6, 6)
				c.wantConsumed(1, 0, "a", "b", "c", "d", "e", "f")
			})
		})
		t.Run(name+", uploads disabled", func(t *testing.T) {
			testTiered(t, 2, func(c *cluster) {
				c.offloadPastFollower()
				c.disableCopy(true)
				mishap(c)
				c.nodes[2].start()
				time.Sleep(10 * time.Second)
				c.wantLocal(2, 6, 6)
				c.wantOffsetsSetAside(2, 1, 3)
				c.disableCopy(false)
				time.Sleep(2 * c.keys.RetentionCheck)
				c.wantConsumed(1, 0, "a", "b", "c", "d", "e", "f")
			})
		})
	}
}

// They would otherwise be offered as a copy of the new topic's objects, and be kept for its sake.
func TestSetAsideRecordsDoNotBelongToANewTopic(t *testing.T) {
	testTiered(t, 2, func(c *cluster) {
		c.offloadPastFollower()
		c.disableCopy(true)
		testutil.Must(c.t, c.store.Delete(c.t.Context(), c.segmentObject(1).Key))
		c.nodes[2].start()
		time.Sleep(10 * time.Second)
		c.wantOffsetsSetAside(2, 1, 3)
		c.delete(topicID)
		c.create(metadata.UUID{0xee}, 1, 2)
		m := c.nodes[2].manager
		m.dirs[0].truncations.each(func(dir string, kept truncation) {
			tierPartition, _, _ := m.tierOf(kept)
			if _, reg, _ := m.replicaOf(kept); reg != nil || tierPartition.TopicID != (metadata.UUID{}) {
				t.Errorf("%s belongs to the partition %+v and the tier %+v, want none", dir, reg, tierPartition)
			}
		})
	})
}

func TestSetAsideRecordsExpireOnlyIfTheStoreHasThem(t *testing.T) {
	testTiered(t, 2, func(c *cluster) {
		c.offloadPastFollower()
		c.disableCopy(true)
		c.keys.TruncatedRetention = time.Minute
		key := c.segmentObject(1).Key
		intact, err := store.GetBytes(c.t.Context(), c.store, key, 1<<20)
		testutil.Must(c.t, errors.Join(err, c.store.Delete(c.t.Context(), key)))
		c.nodes[2].start()
		time.Sleep(3 * c.keys.RetentionCheck)
		c.wantOffsetsSetAside(2, 1, 3)
		testutil.Must(c.t, store.PutBytes(c.t.Context(), c.store, key, intact))
		time.Sleep(2 * c.keys.RetentionCheck)
		if c.reportsProblem(2, problem.RecordsSetAside) {
			c.t.Error("the records are still set aside, want them deleted because the store has them again")
		}
	})
}

// removeSegment deletes a segment file of a stopped node.
func (c *cluster) removeSegment(id int32, base int) {
	testutil.Must(c.t, c.nodes[id].disk.Remove(fmt.Sprintf("data/t-0/%020d.log", base)))
}

func TestLeaderConfirmsTheRecordsBeforeItsMissingSegments(t *testing.T) {
	testTiered(t, 1, func(c *cluster) {
		c.create(topicID, 1)
		c.produceEach(1, "a", "b", "c", "d", "e")
		c.flush(1)
		c.disableCopy(true)
		c.nodes[1].stop()
		c.removeSegment(1, 2)
		c.corruptObject(1)
		c.nodes[1].start()
		time.Sleep(10 * time.Second)
		c.wantLocal(1, 3, 5)
		c.wantOffsetsSetAside(1, 1, 3)
		c.wantConsumed(1, 2, "c", "d", "e")
	})
}

// A follower can't delete the records before its gap, and must not take the gap for compaction's.
func TestFollowerWithUnconfirmedRecordsKeepsNoGap(t *testing.T) {
	testTiered(t, 2, func(c *cluster) {
		c.create(topicID, 1, 2)
		c.produceEach(1, "a", "b", "c", "d", "e")
		c.flush(1)
		c.nodes[2].stop()
		c.elect(1, 1)
		c.offload(1)
		c.disableCopy(true)
		c.removeSegment(2, 2)
		c.corruptObject(0)
		c.nodes[2].start()
		time.Sleep(10 * time.Second)
		c.settings.Tiering.Local.Bytes = -1
		c.configure("local.retention.bytes", "-1")
		c.elect(2, 1, 2)
		c.wantConsumed(2, 1, "b", "c", "d", "e")
		c.wantOffsetsSetAside(2, 0, 5)
	})
}

func TestFollowerWithOutdatedTierSetsAsideWhatItCannotConfirm(t *testing.T) {
	testTiered(t, 2, func(c *cluster) {
		c.create(topicID, 1, 2)
		c.produceEach(1, "a", "b", "c")
		c.flush(1)
		c.nodes[2].metadataPaused.Store(true)
		c.elect(1, 1)
		elected := c.nodes[1].manager.image.Load()
		c.produceEach(1, "d", "e", "f")
		c.offload(1)
		c.corruptObject(1)
		follower := c.nodes[2].manager
		follower.Apply(elected, metadata.Diff(follower.image.Load(), elected))
		time.Sleep(20 * time.Second)
		c.wantLocal(2, 5, 6)
		c.wantOffsetsSetAside(2, 0, 3)
	})
}
