package replica

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/metadata"
	"odradek/broker/protocol/problem"
)

func TestReplicatesAndAcknowledges(t *testing.T) {
	testCluster(t, 3, func(c *cluster) {
		c.create(topicID, 1, 2, 3)
		for i := range 20 {
			a := c.produce(1, -1, fmt.Sprint("v", i), 3)
			a.want(t, nil)
			if r := a.get(); r.FirstOffset != int64(3*i) || r.LastOffset != int64(3*i+2) {
				t.Fatalf("append %d got offsets %d..%d, want %d..%d", i, r.FirstOffset, r.LastOffset, 3*i, 3*i+2)
			}
		}
		c.wantSame(1, 2, 3)
		time.Sleep(time.Second)
		c.settle()
		for id := range c.nodes {
			if hw := c.partition(id).HighWatermark(); hw != 60 {
				t.Errorf("node %d: high watermark = %d, want 60", id, hw)
			}
		}
	})
}

func TestOnlyAcksAllWaitsForFollowers(t *testing.T) {
	testCluster(t, 3, func(c *cluster) {
		c.create(topicID, 1, 2, 3)
		c.nodes[1].server.setCut(true)
		c.produce(1, 1, "one", 1).want(t, nil)
		c.produce(1, 0, "none", 1).want(t, nil)
		all := c.produce(1, -1, "all", 1)
		all.wantNone(t)
		all.pending.Expire()
		all.want(t, kerr.RequestTimedOut)
		late := c.produce(1, -1, "late", 1)
		late.wantNone(t)
		c.nodes[1].server.setCut(false)
		time.Sleep(2 * time.Second)
		late.want(t, nil)
		late.pending.Expire()
		c.produce(2, 1, "follower", 1).want(t, kerr.NotLeaderForPartition)
	})
}

func TestWaitingAppendSurvivesANewEpochOfItsLeader(t *testing.T) {
	testCluster(t, 3, func(c *cluster) {
		waiting := c.withUncommitted()
		c.nodes[3].metadataPaused.Store(true) // a new epoch would restart its fetcher
		c.elect(1, 1, 2, 3)
		waiting.wantNone(t)
		c.elect(1, 1, 2)
		waiting.want(t, nil)
	})
}

func TestLeaderThatMissedAnEpochForgetsItsFollowers(t *testing.T) {
	testCluster(t, 3, func(c *cluster) {
		waiting := c.withUncommitted()
		c.nodes[2].metadataPaused.Store(true)
		c.update(func(p *metadata.Partition) { p.ISR, p.LeaderEpoch = []int32{1, 2}, p.LeaderEpoch+2 })
		c.settle()
		waiting.want(t, kerr.NotLeaderForPartition)
		if got := c.partition(1).HighWatermark(); got != 3 {
			t.Errorf("high watermark = %d before node 2 has fetched again, want 3", got)
		}
	})
}

func TestAppendOnFollowerReturnsLeaderHint(t *testing.T) {
	testCluster(t, 2, func(c *cluster) {
		c.create(topicID, 1, 2)
		a := c.produce(2, 1, "x", 1)
		a.want(t, kerr.NotLeaderForPartition)
		if r := a.get(); r.CurrentLeaderID != 1 || r.CurrentLeaderEpoch != 0 {
			t.Errorf("leader hint = %d in epoch %d, want 1 in epoch 0", r.CurrentLeaderID, r.CurrentLeaderEpoch)
		}
	})
}

// KIP-101, first scenario: a follower with a stale high watermark restarts and then becomes the
// leader. It must not have truncated acknowledged records.
func TestRestartKeepsRecordsAboveHighWatermark(t *testing.T) {
	testCluster(t, 2, func(c *cluster) {
		c.create(topicID, 1, 2)
		c.produce(1, -1, "a", 1).want(t, nil)
		c.produce(1, -1, "b", 1).want(t, nil)
		c.nodes[2].crash(false)
		c.nodes[1].server.setCut(true)
		c.nodes[2].start()
		c.settle()
		c.elect(2, 2)
		if got := c.partition(2).Log().EndOffset(); got != 2 {
			t.Fatalf("the new leader's log ends at %d, want 2: acknowledged records were lost", got)
		}
	})
}

// KIP-101, second scenario: the logs diverge but have the same length, so their end offsets don't
// reveal it.
func TestDivergentTailsConverge(t *testing.T) {
	testCluster(t, 3, func(c *cluster) {
		c.create(topicID, 1, 2, 3)
		c.produce(1, -1, "common", 2).want(t, nil)
		c.nodes[1].server.setCut(true)
		c.produce(1, 1, "lost", 3).want(t, nil)
		c.nodes[1].metadataPaused.Store(true)
		c.elect(2, 2, 3)
		c.produce(1, 1, "zombie", 1).want(t, nil)
		c.produce(2, -1, "kept", 4).want(t, nil)
		c.resumeMetadata(1)
		c.nodes[1].server.setCut(false)
		c.settle()
		time.Sleep(time.Second)
		c.wantSame(2, 1, 3)
		if got := len(c.values(1)); got != 6 {
			t.Errorf("%d records, want 6", got)
		}
	})
}

func TestDivergentTailIsSetAsideIfMetadataWasDropped(t *testing.T) {
	for _, dropped := range []bool{false, true} {
		testCluster(t, 2, func(c *cluster) {
			c.create(topicID, 1, 2)
			c.produce(1, -1, "common", 2).want(t, nil)
			c.nodes[1].server.setCut(true)
			c.produce(1, 1, "tail", 3).want(t, nil)
			c.nodes[1].stop()
			c.elect(2, 2)
			c.nodes[1].metadataDropped.Store(dropped)
			c.nodes[1].start()
			time.Sleep(5 * time.Second)
			c.wantSame(2, 1)
			if got := c.reportsProblem(1, problem.RecordsSetAside); got != dropped {
				t.Errorf("records were set aside: %t, want %t", got, dropped)
			}
		})
	}
}

func TestDivergentTailIsSetAsideUnlessAnEligibleLeaderKeptRunning(t *testing.T) {
	for name, test := range map[string]struct {
		elr             []int32
		restarts, aside bool
	}{"kept running": {[]int32{1, 2}, false, false}, "restarted": {[]int32{1, 2}, true, true}, "not eligible": {[]int32{1}, false, true}} {
		testCluster(t, 2, func(c *cluster) {
			c.create(topicID, 1, 2)
			c.produce(1, -1, "common", 2).want(t, nil)
			c.nodes[1].server.setCut(true)
			c.produce(1, 1, "tail", 3).want(t, nil)
			c.update(func(p *metadata.Partition) {
				p.Leader, p.ISR, p.ELR, p.LeaderEpoch = metadata.NoLeader, nil, test.elr, 1
			})
			if test.restarts {
				c.broker(metadata.Broker{ID: 2, Epoch: int64(c.image.Version) + 1, Host: "node2", Port: 9092})
			}
			c.update(func(p *metadata.Partition) { p.Leader, p.ISR, p.ELR, p.LeaderEpoch = 2, []int32{2}, nil, 2 })
			time.Sleep(5 * time.Second)
			c.wantSame(2, 1)
			if got := c.reportsProblem(1, problem.RecordsSetAside); got != test.aside {
				t.Errorf("%s: records were set aside: %t, want %t", name, got, test.aside)
			}
		})
	}
}

// KIP-279: after two quick elections, the old leader has an epoch that the new leader never saw.
func TestFastElectionsConverge(t *testing.T) {
	testCluster(t, 2, func(c *cluster) {
		c.create(topicID, 1, 2)
		c.produce(1, -1, "common", 1).want(t, nil)
		// Nodes 1 and 2 take turns leading alone, and each writes in its epoch.
		for round := range 4 {
			leader, other := int32(1+round%2), int32(2-round%2)
			c.nodes[leader].server.setCut(true)
			c.nodes[other].metadataPaused.Store(true)
			c.elect(leader, leader)
			c.produce(leader, -1, fmt.Sprint("epoch", round), 1+round).want(t, nil)
			c.nodes[other].metadataPaused.Store(false)
			c.nodes[leader].metadataPaused.Store(true)
			c.elect(other, other)
			c.nodes[leader].metadataPaused.Store(false)
		}
		c.nodes[1].server.setCut(false)
		c.nodes[2].server.setCut(false)
		c.resumeMetadata(1)
		c.resumeMetadata(2)
		c.elect(1, 1)
		time.Sleep(2 * time.Second)
		c.settle()
		c.wantSame(1, 2)
	})
}

// An epoch in which a leader wrote nothing leaves an entry without records in its epoch history.
func TestEmptyEpochConverges(t *testing.T) {
	testCluster(t, 2, func(c *cluster) {
		c.create(topicID, 1, 2)
		c.produce(1, -1, "common", 1).want(t, nil)
		c.nodes[2].metadataPaused.Store(true)
		c.nodes[1].server.setCut(true)
		c.elect(1, 1)
		c.nodes[1].metadataPaused.Store(true)
		c.nodes[2].metadataPaused.Store(false)
		c.elect(2, 2)
		c.produce(2, 1, "kept", 2).want(t, nil)
		c.resumeMetadata(1)
		time.Sleep(2 * time.Second)
		c.settle()
		c.wantSame(2, 1)
		if reg := c.registration(); len(reg.ISR) != 2 {
			t.Errorf("ISR = %v, want two members", reg.ISR)
		}
	})
}

func TestZombieLeaderAcknowledgesNothing(t *testing.T) {
	testCluster(t, 3, func(c *cluster) {
		c.create(topicID, 1, 2, 3)
		c.nodes[1].metadataPaused.Store(true)
		c.elect(2, 2, 3)
		a := c.produce(1, -1, "zombie", 1)
		time.Sleep(time.Minute)
		a.wantNone(t)
		c.resumeMetadata(1)
		a.want(t, kerr.NotLeaderForPartition)
		time.Sleep(time.Second)
		c.wantSame(2, 1, 3)
	})
}

func TestFollowerBelowLeaderStartResetsItsLog(t *testing.T) { testLogReset(t, 2, 8) }

// DeleteRecords may move the log start into a batch. A follower that resets its log there must
// accept the whole batch.
func TestFollowerResetsItsLogWithinBatch(t *testing.T) { testLogReset(t, 4, 10) }

// leaveBehind disconnects node 2 with its log ending at 3, and advances the log start of node 1,
// the leader, to start. The leader's batch at offset 8 has the given number of records.
func (c *cluster) leaveBehind(records int, start int64) {
	c.t.Helper()
	c.create(topicID, 1, 2)
	c.produce(1, -1, "old", 3).want(c.t, nil)
	c.nodes[1].server.setCut(true)
	c.elect(1, 1)
	c.produce(1, -1, "gone", 5).want(c.t, nil)
	c.produce(1, -1, "there", records).want(c.t, nil)
	c.trim(1, start)
}

// testLogReset reconnects a follower that was left behind.
func testLogReset(t *testing.T, records int, start int64) {
	testCluster(t, 2, func(c *cluster) {
		c.leaveBehind(records, start)
		c.nodes[1].server.setCut(false)
		time.Sleep(2 * time.Second)
		c.settle()
		if got := c.partition(2).Log().StartOffset(); got != start {
			t.Errorf("the follower's log starts at %d, want %d", got, start)
		}
		c.wantSame(1, 2)
		if reg := c.registration(); len(reg.ISR) != 2 {
			t.Errorf("ISR = %v, want two members", reg.ISR)
		}
	})
}

func TestFollowerAdoptsLeaderLogStart(t *testing.T) {
	testCluster(t, 2, func(c *cluster) {
		c.create(topicID, 1, 2)
		c.produce(1, -1, "a", 3).want(t, nil)
		c.trim(1, 2)
		appended := c.produce(1, -1, "b", 1) // the follower may be in its emptyRoundPause
		time.Sleep(time.Second)
		c.settle()
		appended.want(t, nil)
		if got := c.partition(2).Log().StartOffset(); got != 2 {
			t.Errorf("the follower's log starts at %d, want 2", got)
		}
	})
}

func TestReplicationWorksWithoutFetchSessions(t *testing.T) {
	testCluster(t, 3, func(c *cluster) {
		for _, n := range c.nodes {
			n.server.sessionless = true
		}
		c.create(topicID, 1, 2, 3)
		for i := range 5 {
			c.produce(1, -1, fmt.Sprint(i), 1).want(t, nil)
		}
		c.wantSame(1, 2, 3)
	})
}

func TestLostFetchSessionIsRecreated(t *testing.T) {
	testCluster(t, 2, func(c *cluster) {
		c.create(topicID, 1, 2)
		c.produce(1, -1, "a", 1).want(t, nil)
		s := c.nodes[1].server
		s.mu.Lock()
		clear(s.sessions)
		s.mu.Unlock()
		time.Sleep(time.Second)
		c.produce(1, -1, "b", 1).want(t, nil)
	})
}

func TestIdleClusterSendsFewEmptyFetches(t *testing.T) {
	testCluster(t, 2, func(c *cluster) {
		c.create(topicID, 1, 2)
		c.produce(1, -1, "a", 1).want(t, nil)
		time.Sleep(time.Second)
		s := c.nodes[1].server
		s.mu.Lock()
		fetches, asked := s.fetches, s.requested
		s.mu.Unlock()
		time.Sleep(10 * time.Second)
		c.settle()
		s.mu.Lock()
		defer s.mu.Unlock()
		if got := s.fetches - fetches; got > 21 {
			t.Errorf("%d fetches in ten idle seconds, want at most 21", got)
		}
		if got := s.requested - asked; got != 0 {
			t.Errorf("an idle session named partitions %d times, want 0", got)
		}
	})
}

// A partition that is added during a long poll must not wait for the poll to end.
func TestNewPartitionIsFetchedImmediately(t *testing.T) {
	testCluster(t, 2, func(c *cluster) {
		c.create(topicID, 1, 2)
		c.produce(1, -1, "a", 1).want(t, nil)
		time.Sleep(10*time.Second + 100*time.Millisecond)
		c.elect(1, 1, 2)
		start := time.Now()
		a := c.produce(1, -1, "b", 1)
		for a.get() == nil {
			time.Sleep(time.Millisecond)
			synctest.Wait()
		}
		a.want(t, nil)
		if took := time.Since(start); took > 50*time.Millisecond {
			t.Errorf("replication took %v, want at most 50ms", took)
		}
	})
}

// The controller removes a follower with a full disk from the ISR, but it continues to fetch.
func TestFollowerThatCannotAppendHoldsUpNoWriteOutsideTheISR(t *testing.T) {
	testCluster(t, 3, func(c *cluster) {
		c.create(topicID, 1, 2, 3)
		c.produce(1, -1, "a", 1).want(t, nil)
		c.settle()
		c.stall(3)
		waiting := c.produce(1, -1, "b", 1)
		c.update(func(p *metadata.Partition) { p.ISR = []int32{1, 2} })
		waiting.want(t, nil)
		req := consumer(1)
		req.ReplicaID, req.ReplicaEpoch, req.Isolation = 3, c.nodes[3].BrokerEpoch(), LogEnd
		if got := c.partition(1).Fetch(req); got.Err != nil {
			t.Fatal(got.Err)
		}
		c.produce(1, -1, "c", 1).want(t, nil)
	})
}

func TestFullDiskRejectsAppendsAndRecovers(t *testing.T) {
	testCluster(t, 2, func(c *cluster) {
		c.create(topicID, 1, 2)
		c.produce(1, -1, "a", 1).want(t, nil)
		follower, leader := c.nodes[2].disk, c.nodes[1].disk
		leader.SetCapacity(leader.Used())
		c.produce(1, -1, string(make([]byte, 100_000)), 1).want(t, kerr.KafkaStorageError)
		leader.SetCapacity(1 << 30)
		c.produce(1, -1, "b", 1).want(t, nil)

		follower.SetCapacity(follower.Used())
		a := c.produce(1, -1, string(make([]byte, 100_000)), 1)
		time.Sleep(5 * time.Second)
		a.wantNone(t)
		follower.SetCapacity(1 << 30)
		time.Sleep(2 * time.Second)
		a.want(t, nil)
		c.wantSame(1, 2)
		if errs := errors.Join(append(c.nodes[1].failed(), c.nodes[2].failed()...)...); errs != nil {
			t.Errorf("a replica went offline: %v", errs)
		}
	})
}
