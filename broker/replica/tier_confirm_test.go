package replica

import (
	"slices"
	"strings"
	"testing"
	"time"

	"odradek/broker/metadata"
	"odradek/internal/base/testutil"
	"odradek/internal/protocol/problem"
	"odradek/internal/tier/store"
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

// The new leader has started at the end of the tier, so it has never confirmed the earlier records.
func TestFollowerKeepsTheLastCopyAndUploadsItAsLeader(t *testing.T) {
	testTiered(t, 2, func(c *cluster) {
		c.create(topicID, 1)
		c.produceEach(1, "a", "b", "c")
		c.flush(1)
		c.update(func(p *metadata.Partition) { p.Replicas = []int32{1, 2} })
		time.Sleep(time.Second)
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
		c.elect(1, 1, 2)
		time.Sleep(time.Second)
		c.elect(2, 1, 2)
		time.Sleep(time.Second)
		c.wantLocal(1, 3, 4)
		c.wantConsumed(2, 0, "a", "b", "c", "d")
	})
}

func TestRestartSetsAsideRecordsThatTheStoreHasLost(t *testing.T) {
	testTiered(t, 2, func(c *cluster) {
		c.create(topicID, 1, 2)
		c.produceEach(1, "a", "b")
		c.nodes[2].stop()
		c.elect(1, 1)
		c.produceEach(1, "c", "d", "e")
		c.offload(1)
		testutil.Must(c.t, c.store.Delete(c.t.Context(), c.segmentObject(0).Key))
		c.nodes[2].start()
		time.Sleep(5 * time.Second)
		c.wantLocal(2, 5, 5)
		if !c.reportsProblem(2, problem.RecordsSetAside) {
			c.t.Error("the follower has discarded the last copy of offset 0, want it set aside")
		}
	})
}
