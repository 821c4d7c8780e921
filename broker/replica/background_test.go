package replica

import (
	"fmt"
	"io"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"odradek/broker/base/invariant/strict"
	"odradek/broker/env/memenv"
	"odradek/broker/metadata"
	"odradek/broker/record"
)

// appendToAll appends a batch to each of node 1's partitions.
func (c *cluster) appendToAll(records func() []byte) {
	for _, p := range c.nodes[1].manager.Partitions() {
		produce(p, records(), 1, func(r AppendResult) {
			if r.Err != nil {
				c.t.Errorf("append to %s: %v", p, r.Err)
			}
		})
	}
	synctest.Wait()
}

func TestApplyCostDoesNotDependOnOtherPartitions(t *testing.T) {
	strict.Disable(t)
	other := metadata.ConfigResource{Type: metadata.ResourceTopic, Name: "other"}
	deltas := map[string]*metadata.Delta{
		"another topic's deletion": {Topics: []metadata.TopicDelta{{ID: metadata.UUID{9}, Name: other.Name, Deleted: true}}},
		"another topic's config":   {Configs: []metadata.ConfigResource{other}},
		"an unrelated node":        {Brokers: []int32{7}},
	}
	const partitions, runs = 500, 20
	testCluster(t, 1, func(c *cluster) {
		c.createPartitions(partitions)
		for name, delta := range deltas {
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			for range runs {
				c.nodes[1].manager.Apply(c.image, delta)
			}
			runtime.ReadMemStats(&after)
			// A list of all partitions takes eight bytes each.
			if got := (after.TotalAlloc - before.TotalAlloc) / runs; got > 2*partitions {
				t.Errorf("applying %s allocated %d bytes with %d partitions, want at most %d", name, got, partitions, 2*partitions)
			}
		}
	})
}

func TestLedIndexFollowsLeadershipAndReplicas(t *testing.T) {
	testCluster(t, 3, func(c *cluster) {
		want := func(step, nodes string) {
			t.Helper()
			c.mu.Lock()
			defer c.mu.Unlock()
			got := ""
			for id := range int32(4) {
				got += strings.Repeat(fmt.Sprint(id), len(c.nodes[1].manager.led[id]))
			}
			if got != nodes {
				t.Errorf("after %s, node 1 indexes its partition under nodes %q, want %q", step, got, nodes)
			}
		}
		c.create(topicID, 1, 2)
		want("the creation", "12")
		c.update(func(p *metadata.Partition) { p.Replicas, p.ISR = []int32{1, 3}, []int32{1} })
		want("a reassignment", "13")
		c.elect(3, 3)
		want("the election of another node", "")
		c.elect(1, 1)
		want("its own election", "13")
		c.delete(topicID)
		want("the deletion", "")
	})
}

func TestRecoveredLogsAreSyncedConcurrently(t *testing.T) {
	const partitions = 3 * closersMax
	testCluster(t, 1, func(c *cluster) {
		n := c.nodes[1]
		c.logTo, c.intact = io.Discard, true
		c.createPartitions(partitions)
		c.appendToAll(func() []byte { return batch("v", 1) })
		n.crash(false)

		var mu sync.Mutex
		running, peak := map[memenv.Kind]int{}, map[memenv.Kind]int{}
		count := func(kind memenv.Kind, change int) {
			mu.Lock()
			defer mu.Unlock()
			running[kind] += change
			peak[kind] = max(peak[kind], running[kind])
		}
		duration := map[memenv.Kind]time.Duration{memenv.OpRead: time.Microsecond, memenv.OpSync: time.Millisecond}
		n.disk.SetHook(func(op memenv.Op) error {
			if d := duration[op.Kind]; d > 0 {
				count(op.Kind, 1)
				time.Sleep(d)
				count(op.Kind, -1)
			}
			return nil
		})
		n.start()
		<-n.manager.Ready()
		n.disk.SetHook(nil)
		threads := int(c.keys.RecoveryThreads)
		if got := peak[memenv.OpSync]; got < closersMax || got > closersMax+threads {
			t.Errorf("got %d concurrent fsyncs, want %d to %d", got, closersMax, closersMax+threads)
		}
		if got := peak[memenv.OpRead]; got != threads {
			t.Errorf("got %d concurrent reads, want %d (num.recovery.threads.per.data.dir)", got, threads)
		}
		for _, p := range n.manager.Partitions() {
			if log := p.Log(); log == nil || log.SyncedOffset() != 1 {
				t.Errorf("%s is offline or its record is not durable, want it recovered", p)
			}
		}
	})
}

func TestCleanerWritesOneCheckpointForManyLogs(t *testing.T) {
	const partitions = 40
	testCluster(t, 1, func(c *cluster) {
		n := c.nodes[1]
		c.compact()
		c.createPartitions(partitions)
		for range 2 { // the second batch starts a new segment
			c.appendToAll(func() []byte {
				b := record.NewBuilder()
				b.Append(record.Record{Timestamp: time.Now().UnixMilli(), Key: []byte("k"), Value: make([]byte, 300)})
				built, err := b.Build()
				if err != nil {
					t.Fatal(err)
				}
				return built
			})
		}
		var writes atomic.Int32
		n.disk.SetHook(func(op memenv.Op) error {
			if op.Kind == memenv.OpRename && strings.Contains(op.Name, cleanerFile) {
				writes.Add(1)
			}
			return nil
		})
		time.Sleep(time.Minute)
		if got := writes.Load(); got != 1 {
			t.Errorf("the cleaner checkpoint was written %d times for %d logs, want once", got, partitions)
		}
		if offsets, err := readCheckpoint(n.disk, "data/"+cleanerFile); err != nil || len(offsets) != 2*partitions {
			t.Errorf("the checkpoint has %d entries (error: %v), want two for each of %d logs", len(offsets), err, partitions)
		}
	})
}

func TestFollowerFetchesLessOftenOnlyWhileNothingIsOutstanding(t *testing.T) {
	testCluster(t, 3, func(c *cluster) {
		const period = 8 * time.Second
		usual := int(period / c.keys.ReplicaFetchWaitMax)
		want := func(state string, fetches int) {
			t.Helper()
			count := func() int {
				server := c.nodes[1].server
				server.mu.Lock()
				defer server.mu.Unlock()
				return server.fetches
			}
			time.Sleep(3 * time.Second)
			before := count()
			time.Sleep(period)
			if got := count() - before; got < fetches-1 || got > fetches+1 {
				t.Errorf("%s: got %d fetches in %v, want %d", state, got, period, fetches)
			}
		}
		c.nodes[3].stop()
		c.create(topicID, 1, 2, 3)
		want("idle", usual/idleWaitFactor)

		c.produce(1, 1, "v", 1)
		c.settle()
		if got := c.partition(2).Log().EndOffset(); got != 1 {
			t.Errorf("the idle follower's log ends at %d after an append, want 1", got)
		}
		want("while the high watermark waits for another replica", usual)
		c.update(func(p *metadata.Partition) { p.ISR = []int32{1, 2} })
		want("idle again", usual/idleWaitFactor)

		c.broker(metadata.Broker{ID: 2, Epoch: c.nodes[2].BrokerEpoch(), Fenced: true})
		want("fenced", usual)
	})
}
