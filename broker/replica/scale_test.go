package replica

import (
	"maps"
	"runtime"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"odradek/broker/base/invariant/strict"
	"odradek/broker/env/memenv"
	"odradek/broker/metadata"
	"odradek/broker/metadata/metadatatest"
)

// opCounts counts a disk's operations by kind.
type opCounts struct {
	mu  sync.Mutex
	ops map[memenv.Kind]int
}

func countOps(disk *memenv.Disk) *opCounts {
	c := &opCounts{ops: map[memenv.Kind]int{}}
	disk.SetHook(func(op memenv.Op) error {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.ops[op.Kind]++
		return nil
	})
	return c
}

// wantPer checks the counts since the last call against a limit per partition, plus a small
// constant.
func (c *opCounts) wantPer(t *testing.T, what string, partitions int, want map[memenv.Kind]int) {
	t.Helper()
	const others = 20
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, kind := range slices.Sorted(maps.Keys(c.ops)) {
		if got := c.ops[kind]; got > want[kind]*partitions+others {
			t.Errorf("%s: %d operations of kind %s for %d partitions, want at most %d each", what, got, kind, partitions, want[kind])
		}
	}
	clear(c.ops)
}

// createPartitions creates topic "t" with n partitions on node 1.
func (c *cluster) createPartitions(n int) {
	c.change(func(img *metadata.Image) {
		topic := &metadata.Topic{ID: topicID, Name: "t"}
		for range n {
			topic.Partitions = append(topic.Partitions, &metadata.Partition{Replicas: []int32{1}, ISR: []int32{1}, Leader: 1, LastKnownLeader: -1})
		}
		metadatatest.SetTopic(img, topic)
	})
	synctest.Wait()
}

// The test counts the disk operations per partition from a node's start to its stop. A partition
// has no goroutine or timer of its own, and shared work is not repeated for each partition.
func TestCostOfAThousandPartitions(t *testing.T) {
	strict.Disable(t) // the assertions read the logs
	const partitions = 1_000
	testCluster(t, 1, func(c *cluster) {
		n := c.nodes[1]
		goroutines := runtime.NumGoroutine()
		counts := countOps(n.disk)
		c.createPartitions(partitions)
		counts.wantPer(t, "create", partitions, map[memenv.Kind]int{
			memenv.OpStat: 1, memenv.OpMkdirAll: 1, memenv.OpList: 1,
			memenv.OpOpen:  3, // the missing partition.metadata, the new one, and the segment
			memenv.OpWrite: 1,
		})
		for i := range partitions {
			p, err := n.manager.Partition(topicID, int32(i))
			if err != nil {
				t.Fatal(err)
			}
			produce(p, batch("v", 1), -1, func(AppendResult) {})
		}
		counts.wantPer(t, "write", partitions, map[memenv.Kind]int{memenv.OpWrite: 1, memenv.OpOpen: 2}) // the notes of the first epoch and the first batch
		time.Sleep(time.Minute)
		synctest.Wait()
		if now := runtime.NumGoroutine(); now > goroutines+10 {
			t.Errorf("%d goroutines with %d partitions, %d without", now, partitions, goroutines)
		}
		counts.wantPer(t, "a scrub pass", partitions, map[memenv.Kind]int{memenv.OpRead: 1})
		time.Sleep(time.Minute)
		synctest.Wait()
		counts.wantPer(t, "a minute", partitions, nil)
		n.stop()
		counts.wantPer(t, "stop", partitions, map[memenv.Kind]int{
			memenv.OpSync:  4, // partition.metadata, the segment, the epochs, the recovery point
			memenv.OpOpen:  4, // partition.metadata, the epochs, their checksum, the recovery point
			memenv.OpWrite: 2, memenv.OpRename: 2, memenv.OpRemove: 1,
			memenv.OpSyncDir: 3, // the partition's directory twice, and at most once its parent
		})
		n.start()
		synctest.Wait()
		counts.wantPer(t, "start", partitions, map[memenv.Kind]int{
			memenv.OpList: 1, memenv.OpStat: 2, // whether an fsync has failed; the size of the segment
			// partition.metadata, the recovery point, the epochs, the segment
			memenv.OpOpen: 4, memenv.OpRead: 4,
		})
		n.stop()
		counts.wantPer(t, "stop with nothing new", partitions, nil)
		n.start()
	})
}
