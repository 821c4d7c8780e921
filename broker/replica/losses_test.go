package replica

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/env"
	"odradek/broker/env/memenv"
)

var errIO = errors.New("EIO")

// failOnce makes a node's disk fail the next operation of the given kind on a segment file. The
// result is set once it has.
func (n *node) failOnce(kind memenv.Kind) (failed *bool) {
	failed = new(bool)
	n.disk.SetHook(func(op memenv.Op) error {
		if op.Kind == kind && !*failed && len(op.Name) > 4 && op.Name[len(op.Name)-4:] == ".log" {
			*failed = true
			return errIO
		}
		return nil
	})
	return failed
}

// A leader whose fsync fails resigns. It returns as a follower with its durable records, and
// fetches the rest.
func TestLeaderResignsAfterAFailedSync(t *testing.T) {
	testCluster(t, 3, func(c *cluster) {
		c.settings.Log.FlushMessages = 1
		c.create(topicID, 1, 2, 3)
		c.produce(1, -1, "a", 2).want(t, nil)
		failed := c.nodes[1].failOnce(memenv.OpSync)
		b := c.produce(1, -1, "b", 1)
		b.want(t, kerr.KafkaStorageError)
		c.settle()
		if !*failed {
			t.Fatal("no fsync failed")
		}
		reg := c.registration()
		if reg.Leader != 2 || slices.Contains(reg.ISR, 1) && reg.LeaderEpoch == 0 {
			t.Fatalf("partition = %+v, want node 2 to lead after node 1 has resigned", reg)
		}
		c.produce(2, -1, "c", 2).want(t, nil)
		time.Sleep(5 * time.Second)
		c.settle()
		if reg := c.registration(); len(reg.ISR) != 3 {
			t.Fatalf("ISR = %v, want three members", reg.ISR)
		}
		c.wantSame(2, 1, 3)
		if len(c.nodes[1].failed()) > 0 {
			t.Errorf("a single failed fsync caused the fatal failures %v, want none", c.nodes[1].failed())
		}
	})
}

// A follower whose fsync fails leaves the ISR immediately, not after the maximum lag.
func TestFollowerLeavesTheISRAfterAFailedSync(t *testing.T) {
	testCluster(t, 3, func(c *cluster) {
		c.settings.Log.FlushMessages = 1
		c.create(topicID, 1, 2, 3)
		c.nodes[3].failOnce(memenv.OpSync)
		shrunk := false
		c.produce(1, -1, "a", 1) // this may succeed or fail, because the epoch changes
		c.settle()
		c.nodes[3].disk.SetHook(nil)
		for range 20 {
			shrunk = shrunk || c.registration().LeaderEpoch > 0
			time.Sleep(time.Second)
		}
		reg := c.registration()
		if !shrunk || reg.Leader != 1 || len(reg.ISR) != 3 {
			t.Fatalf("ISR shrank = %v and partition = %+v, want a shrink, then leader 1 with three in sync", shrunk, reg)
		}
		c.wantSame(1, 2, 3)
	})
}

// A recovered replica truncates its log to the durable part before it fetches, so that uncertain
// records don't reappear.
func TestLostReplicaTruncatesBeforeFollowing(t *testing.T) {
	testCluster(t, 2, func(c *cluster) {
		c.create(topicID, 1, 2)
		c.produce(1, -1, "a", 3).want(t, nil)
		if err := c.partition(1).Log().Sync(3); err != nil {
			t.Fatal(err)
		}
		c.produce(1, -1, "b", 2).want(t, nil)
		c.nodes[1].server.setCut(true)
		c.nodes[2].server.setCut(true) // so that node 1 can't refetch the truncated records
		c.nodes[1].failOnce(memenv.OpSync)
		err := c.partition(1).Log().Sync(5)
		c.corrupt(1, func(p *Partition) { p.syncer.afterSync(p.log, err) })
		c.settle()
		if got := c.partition(1).Log(); got == nil || got.EndOffset() != 3 {
			t.Fatalf("log = %v, want it open and ending at 3", got)
		}
		c.nodes[2].server.setCut(false)
		time.Sleep(2 * time.Second)
		c.wantSame(2, 1)
		if got := len(c.values(1)); got != 5 {
			t.Errorf("got %d records, want 5", got)
		}
	})
}

// The only in-sync replica keeps all readable records, and leads again in a new epoch.
func TestLastInSyncReplicaKeepsReadableRecords(t *testing.T) {
	testCluster(t, 1, func(c *cluster) {
		c.create(topicID, 1)
		c.produce(1, -1, "a", 4).want(t, nil)
		c.settings.Log.FlushMessages = 1
		c.configure("flush.messages", "1")
		synctest.Wait() // for the fsync of the first records
		c.nodes[1].failOnce(memenv.OpSync)
		c.produce(1, -1, "b", 1).want(t, kerr.KafkaStorageError)
		c.settle()
		reg := c.registration()
		if reg.Leader != 1 || reg.LeaderEpoch != 2 {
			t.Fatalf("partition = %+v, want leader 1 in epoch 2", reg)
		}
		// The failed append was not acknowledged, but its records may be kept.
		if got := c.values(1); len(got) != 5 {
			t.Errorf("records = %v, want 5", got)
		}
		c.produce(1, -1, "c", 1).want(t, nil)
		c.nodes[1].crash(true)
		c.nodes[1].start()
		c.settle()
		if got := c.values(1); len(got) != 6 {
			t.Errorf("records after a power loss = %v, want 6", got)
		}
	})
}

// Until the loss is reported, the replica still counts as in sync, so its log must not be opened or
// truncated.
func TestLostReplicaWaitsForTheController(t *testing.T) {
	testCluster(t, 2, func(c *cluster) {
		c.settings.Log.FlushMessages = 1
		c.create(topicID, 1, 2)
		c.produce(1, -1, "a", 2).want(t, nil)
		c.unreachable.Store(true)
		c.nodes[1].failOnce(memenv.OpSync)
		c.produce(1, -1, "b", 1).want(t, kerr.KafkaStorageError)
		time.Sleep(time.Minute)
		synctest.Wait()
		if log := c.partition(1).Log(); log != nil {
			t.Fatalf("the log is open and ends at %d, want it closed", log.EndOffset())
		}
		c.produce(1, -1, "c", 1).want(t, kerr.KafkaStorageError)
		// The process crashes before it has reported the loss. The next one reports it before
		// opening the log.
		c.nodes[1].crash(false)
		c.nodes[1].start()
		time.Sleep(time.Second)
		if log := c.partition(1).Log(); log != nil {
			t.Fatalf("after a restart, the log is open and ends at %d, want it closed", log.EndOffset())
		}
		c.unreachable.Store(false)
		time.Sleep(10 * time.Second)
		c.settle()
		if reg := c.registration(); reg.Leader != 2 || len(reg.ISR) != 2 {
			t.Fatalf("partition = %+v, want leader 2 with two in sync", reg)
		}
		c.wantSame(2, 1)
	})
}

// The controller's response may arrive before the resulting metadata. A lost leader must not resume
// leading under its old metadata.
func TestLostLeaderDoesNotLeadWithStaleMetadata(t *testing.T) {
	testCluster(t, 2, func(c *cluster) {
		c.settings.Log.FlushMessages = 1
		c.create(topicID, 1, 2)
		c.produce(1, -1, "a", 2).want(t, nil)
		c.nodes[1].metadataPaused.Store(true)
		c.nodes[1].failOnce(memenv.OpSync)
		c.produce(1, -1, "b", 1).want(t, kerr.KafkaStorageError)
		time.Sleep(time.Second)
		if log := c.partition(1).Log(); log == nil {
			t.Fatal("the log was not reopened")
		}
		c.produce(1, 1, "c", 1).want(t, kerr.NotLeaderForPartition)
		c.resumeMetadata(1)
		c.settle()
		if reg := c.registration(); reg.Leader != 2 || len(reg.ISR) != 2 {
			t.Fatalf("partition = %+v, want leader 2 with two in sync", reg)
		}
		c.wantSame(2, 1)
	})
}

// A follower whose disk is too full to reset its log is reopened with a backoff, not in a tight
// loop.
func TestRepeatedlyLostReplicaBacksOff(t *testing.T) {
	testCluster(t, 2, func(c *cluster) {
		c.leaveBehind(2, 8)
		var failures atomic.Int32
		c.nodes[2].disk.SetHook(func(op memenv.Op) error {
			if op.Kind == memenv.OpWrite && strings.Contains(op.Name, "log-start-offset") && failures.Load() < 100 {
				failures.Add(1)
				return env.ErrNoSpace
			}
			return nil
		})
		c.nodes[1].server.setCut(false)
		time.Sleep(10 * time.Second)
		if n := failures.Load(); n < 3 || n > 30 {
			t.Errorf("%d failed disk operations in 10 s, want 3 to 30", n)
		}
		c.nodes[2].disk.SetHook(nil)
		time.Sleep(5 * time.Second)
		c.settle()
		c.wantSame(1, 2)
	})
}

// A leader that can't read or write resigns if another replica is in sync. The last in-sync replica
// stays the leader.
func TestLeaderResignsAfterReadAndWriteErrors(t *testing.T) {
	for _, kind := range []memenv.Kind{memenv.OpRead, memenv.OpWrite} {
		for _, replicas := range []int32{2, 1} {
			t.Run(fmt.Sprint(kind, replicas), func(t *testing.T) {
				testCluster(t, int(replicas), func(c *cluster) {
					c.create(topicID, []int32{1, 2}[:replicas]...)
					c.produce(1, -1, "a", 2).want(t, nil)
					c.produce(1, -1, "b", 2).want(t, nil)
					c.nodes[1].failOnce(kind)
					if kind == memenv.OpWrite {
						c.produce(1, -1, "c", 2).want(t, kerr.KafkaStorageError)
					} else {
						_, err := c.partition(1).ListOffset(-1, HighWatermark, 1)
						if !errors.Is(err, kerr.KafkaStorageError) {
							t.Fatalf("read error = %v, want KAFKA_STORAGE_ERROR", err)
						}
					}
					c.nodes[1].disk.SetHook(nil)
					time.Sleep(5 * time.Second)
					c.settle()
					if reg := c.registration(); reg.Leader != replicas || len(reg.ISR) != int(replicas) {
						t.Fatalf("partition = %+v, want leader %d with all replicas in sync", reg, replicas)
					}
					c.produce(replicas, -1, "d", 1).want(t, nil)
				})
			})
		}
	}
}

// The node must stop if its disk rejects all writes.
func TestDeadDiskStopsNode(t *testing.T) {
	for _, err := range []error{errIO, env.ErrNoSpace} {
		testCluster(t, 1, func(c *cluster) {
			c.settings.Log.FlushMessages = 1
			c.create(topicID, 1)
			c.nodes[1].disk.SetHook(func(op memenv.Op) error {
				if op.Kind == memenv.OpSync {
					return err
				}
				return nil
			})
			c.produce(1, -1, "a", 1).want(t, kerr.KafkaStorageError)
			c.settle()
			c.nodes[1].disk.SetHook(nil)
			if got := len(c.nodes[1].failed()); (got > 0) != (err == errIO) {
				t.Errorf("disk error %v: %d fatal failures, want some only for an I/O error", err, got)
			}
		})
	}
}

// An elected replica first gives up its missing segments. If a disk error prevents that, it must not
// stay online without leading.
func TestElectedPartialReplicaLeadsAfterDiskError(t *testing.T) {
	testCluster(t, 1, func(c *cluster) {
		c.fillSegments()
		n := c.nodes[1]
		n.stop()
		if err := n.disk.Remove(fmt.Sprintf("data/t-0/%020d.log", 1)); err != nil {
			t.Fatal(err)
		}
		var failed atomic.Bool
		n.disk.SetHook(func(op memenv.Op) error {
			if op.Kind == memenv.OpRename && strings.Contains(op.To, "start") && failed.CompareAndSwap(false, true) {
				return errIO
			}
			return nil
		})
		n.start()
		time.Sleep(5 * time.Second)
		if !failed.Load() {
			t.Fatal("no write of the start offset failed, want one")
		}
		c.produce(1, -1, "a", 1).want(t, nil)
	})
}

func TestOverlappingProbesDoNotFailAHealthyDirectory(t *testing.T) {
	testCluster(t, 1, func(c *cluster) {
		dir, cause := c.nodes[1].manager.dirs[0], errors.New("transient I/O error")
		var overlapped atomic.Bool
		c.nodes[1].disk.SetHook(func(op memenv.Op) error {
			if op.Kind == memenv.OpRename && strings.Contains(op.Name, probeFile) && !overlapped.Swap(true) {
				dir.probe(cause)
			}
			return nil
		})
		dir.probe(cause)
		if err := dir.failed(); err != nil || !overlapped.Load() {
			t.Errorf("the directory's failure is %v, and the probes overlapped: %t; want nil and true", err, overlapped.Load())
		}
	})
}
