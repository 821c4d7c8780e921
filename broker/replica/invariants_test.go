package replica

import (
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/invariant"
	"odradek/broker/base/invariant/strict"
	"odradek/broker/commitlog"
	"odradek/broker/metadata"
	"odradek/broker/protocol/logreport"
)

// corrupt changes a replica's state in a critical section.
func (c *cluster) corrupt(id int32, change func(p *Partition)) {
	p := c.partition(id)
	p.update(func() { change(p) })
}

// wantContained checks that one replica was lost and has recovered, and that nothing else failed.
func (c *cluster) wantContained(id int32) {
	c.t.Helper()
	time.Sleep(5 * time.Second)
	n, reg := c.nodes[id], c.registration()
	if c.losses != 1 || reg.Leader == id || reg.Leader == metadata.NoLeader {
		c.t.Fatalf("%d replicas were lost and node %d leads, want one loss and a leader other than node %d", c.losses, reg.Leader, id)
	}
	if len(n.failed()) > 0 || n.manager.Dirs()[0].Failed {
		c.t.Errorf("node %d or its directory failed with %v, want only the replica to fail", id, n.failed())
	}
	c.produce(reg.Leader, -1, "after", 1).want(c.t, nil)
	c.wantISR(1, 2, 3)
	c.wantSame(1, 2, 3)
}

func TestLeaderGoesOfflineAfterViolation(t *testing.T) {
	for name, change := range map[string]func(p *Partition){
		"high-watermark-in-log":        func(p *Partition) { p.highWatermark = 6 },
		"high-watermark-monotonic":     func(p *Partition) { p.highWatermark = 2 },
		"high-watermark-is-committed":  func(p *Partition) { p.highWatermark = 5 },
		"high-watermark-is-replicated": func(p *Partition) { p.require(p.verifyCommit(5, time.Now())) },
		"high-watermark-advances":      func(p *Partition) { p.lead.follower(3).logEndOffset = 5 },
		"acknowledged-is-committed":    func(p *Partition) { p.uncommitted.releaseAll(p.succeed) },
		"append-waits-for-commit":      func(p *Partition) { p.uncommitted.waiting[0].result.LastOffset = 2 },
		"queue-is-ordered":             func(p *Partition) { p.uncommitted.waiting[0].required++ },
		"requests-need-a-leader":       func(p *Partition) { p.lead = nil },
		"role-matches-metadata":        func(p *Partition) { p.minLeaderEpoch = 1 },
		"leader-epoch-in-log":          func(p *Partition) { p.lead.epoch++ },
		"leader-has-settings":          func(p *Partition) { p.lead.minISR++ },
		"log-end-monotonic":            func(p *Partition) { p.require(p.log.TruncateTo(3)) },
		"progress-in-log":              func(p *Partition) { p.lead.follower(2).logEndOffset = 6 },
		"lag-is-checked":               func(p *Partition) { p.lagWatched = false },
		"isr-matches-model":            func(p *Partition) { p.lead.follower(3).caughtUpAt = time.Now().Add(time.Second) },
		"proposal-matches-isr":         func(p *Partition) { p.lead.propose([]int32{2, 3}, -1) },
		"proposal-is-sent":             func(p *Partition) { p.lead.propose([]int32{1, 2}, -1) },
		"sync-is-scheduled":            func(p *Partition) { p.settings.Log.FlushMessages = 2 },
		"deletion-waits-for-replicas":  func(p *Partition) { p.deletions.add(&PendingAppend{required: 2, done: func(AppendResult) {}}) },
		"deleted-is-committed":         func(p *Partition) { _ = p.advanceStart(4) },
		"compacted-is-committed":       func(p *Partition) { p.require(p.verifyCleanable(4)) },
		"report-matches-log":           func(p *Partition) { p.reporter.report.Store(&logreport.Report{}) },
		"move-changes-directory":       func(p *Partition) { p.mover.future = p.manager.newFuture(p.dataDir, "") },
		"change-wakes-readers":         func(p *Partition) { addWatch(p, 3); p.require(p.log.AdvanceStart(1)) },
		"reader-waits-for-records":     func(p *Partition) { addWatch(p, 2) },
		"last-stable-offset-monotonic": func(p *Partition) { p.audit.lastStable = 4 },
	} {
		t.Run(name, func(t *testing.T) {
			strict.Expect(t, "replica/"+name)
			testCluster(t, 3, func(c *cluster) {
				waiting := c.withUncommitted()
				c.corrupt(1, change)
				waiting.want(t, kerr.KafkaStorageError)
				c.wantContained(1)
			})
		})
	}
}

// addWatch adds a watch that waits for the high watermark to pass offset, even if it has.
func addWatch(p *Partition, offset int64) {
	p.readers.watches = append(p.readers.watches, &Watch{readers: &p.readers, waiter: NewWaiter(), isolation: HighWatermark, offset: offset, at: len(p.readers.watches)})
}

func TestFollowerKeepsItsRecordsAfterViolation(t *testing.T) {
	for name, change := range map[string]func(p *Partition){
		"truncation-follows-leader":  func(p *Partition) { _ = p.truncate(3) },
		"truncation-at-divergence":   func(p *Partition) { p.require(p.verifyTruncationPoint(3, 0, 5)) },
		"committed-is-set-aside":     func(p *Partition) { p.audit.permitTruncation(0); p.require(p.verifyTruncation(0, truncation{})) },
		"reset-discards-deleted":     func(p *Partition) { _ = p.resetLog(4) },
		"position-is-current":        func(p *Partition) { p.require(p.verifyPosition(position{offset: 6})) },
		"follower-commits-confirmed": func(p *Partition) { p.setHighWatermark(5) },
		"follower-has-fetcher":       func(p *Partition) { p.leaderID = 3 },
	} {
		t.Run(name, func(t *testing.T) {
			strict.Expect(t, "replica/"+name)
			testCluster(t, 3, func(c *cluster) {
				c.withUncommitted()
				log := c.partition(2).Log()
				c.corrupt(2, change)
				if start, end, _ := log.Bounds(); start != 0 || end != 5 {
					t.Errorf("the log has offsets from %d to %d, want it unchanged from 0 to 5", start, end)
				}
				c.wantContained(2)
			})
		})
	}
}

func TestFetchReturnsNoRecordsAfterViolation(t *testing.T) {
	strict.Expect(t, "replica/high-watermark-is-committed")
	testCluster(t, 3, func(c *cluster) {
		c.withUncommitted()
		p := c.partition(1)
		p.mu.Lock()
		p.highWatermark = 5
		p.mu.Unlock()
		if got := p.Fetch(consumer(3)); got.Err != kerr.KafkaStorageError || got.Slice != nil {
			t.Errorf("the fetch returned %+v, want a storage error and no records", got)
		}
		if got := p.HighWatermark(); got != 3 {
			t.Errorf("high watermark = %d, want the last verified one, 3", got)
		}
		c.wantContained(1)
	})
}

func TestViolationInLogTakesReplicaOffline(t *testing.T) {
	violation := errors.Join(commitlog.ErrDamaged, &invariant.Violation{Name: "commitlog/test"})
	for name, report := range map[string]func(c *cluster){
		"read":  func(c *cluster) { c.partition(1).readFailed(c.partition(1).Log(), violation) },
		"write": func(c *cluster) { c.corrupt(1, func(p *Partition) { _ = p.storageError(violation) }) },
	} {
		t.Run(name, func(t *testing.T) {
			testCluster(t, 3, func(c *cluster) {
				c.withUncommitted()
				report(c)
				c.wantContained(1)
			})
		})
	}
}

func TestReportThatDiffersFromItsSourceIsAViolation(t *testing.T) {
	p, damage := newPartition(identity{manager: &Manager{}}), commitlog.Damage{StartOffset: 2, EndOffset: 6}
	p.settings.Moving = "0:0"
	for name, check := range map[string]func() error{
		"checkpoint-encoding": func() error {
			return verifyCheckpoint(formatCheckpoint(nil), []checkpointEntry{{partitionName{"t", 0}, 1}})
		},
		"loss-is-reported": func() error {
			return (&lossSender{manager: p.manager}).verifyLosses(&kmsg.AssignReplicasToDirsRequest{}, []lossEvent{{p, true}})
		},
		"repair-response": func() error { return p.repairer.verifyRepairFetch([]commitlog.Damage{damage}, 2, &FetchResult{}) },
		"repair-covers-damage": func() error {
			return (&rangeCopy{copier: &copier{}, damage: damage, copied: []offsetRange{{2, 4}}}).verifyCoverage(2, []offsetRange{{5, 6}})
		},
		"throttles-match-settings": p.quotas.verify,
	} {
		t.Run(name, func(t *testing.T) {
			strict.Expect(t, "replica/"+name)
			if err := check(); !invariant.IsViolation(err) {
				t.Errorf("error is %v, want a violation", err)
			}
		})
	}
}

// Without a backoff, this test would never finish, because time advances only while all goroutines
// are blocked.
func TestFailingSyncIsRetriedWithBackoff(t *testing.T) {
	testCluster(t, 1, func(c *cluster) {
		c.settings.Log.FlushMessages, c.settings.Log.FlushMs = 1000, -1
		c.create(topicID, 1)
		c.produce(1, 1, "a", 1).want(t, nil)
		p := c.partition(1)
		if _, err := p.Log().Discard(); err != nil { // every later sync returns ErrClosed
			t.Fatal(err)
		}
		c.corrupt(1, func(p *Partition) { p.syncer.start() })
		time.Sleep(10 * syncBackoffMin)
		p.mu.Lock()
		defer p.mu.Unlock()
		if !p.syncer.running || !p.life.Online() {
			t.Errorf("the replica is in state %q, and syncing: %t; want it online and retrying", p.life.State(), p.syncer.running)
		}
	})
}

// The end of a move reads the log with the partition's mutex held.
func TestReadErrorUnderPartitionLockDoesNotDeadlock(t *testing.T) {
	testCluster(t, 3, func(c *cluster) {
		c.withUncommitted()
		c.corrupt(1, func(p *Partition) { p.onReadError(p.log, errors.New("injected read error")) })
		c.wantContained(1)
	})
}

func TestLogReportIsComparedWithEpochHistory(t *testing.T) {
	strict.Expect(t, "replica/report-matches-log")
	testCluster(t, 1, func(c *cluster) {
		c.create(topicID, 1)
		c.produce(1, -1, "a", 3).want(t, nil)
		c.elect(metadata.NoLeader, 1)
		if reports := c.nodes[1].manager.LogReports(); len(reports) != 1 || len(reports[0].Epochs) != 1 {
			t.Fatalf("reports = %+v, want one with one epoch", reports)
		}
		c.corrupt(1, func(p *Partition) {
			report := *p.reporter.report.Load()
			report.Epochs = nil
			p.reporter.report.Store(&report)
		})
	})
}

func TestManagerIsComparedWithImage(t *testing.T) {
	for name, change := range map[string]func(m *Manager, p *Partition){
		"led-index-matches-image":      func(m *Manager, p *Partition) { delete(m.led[2], p) },
		"directories-track-partitions": func(m *Manager, _ *Partition) { m.dirs[0].hosted++ },
		"fetchers-count-partitions":    func(m *Manager, p *Partition) { m.fetchers.assigned[p] = newFetcher(m, 2) },
		"partitions-match-image": func(m *Manager, _ *Partition) {
			m.addPartition(&metadata.Topic{Name: "unknown"}, 0)
		},
	} {
		t.Run(name, func(t *testing.T) {
			strict.Expect(t, "replica/"+name)
			testCluster(t, 2, func(c *cluster) {
				c.create(topicID, 1, 2)
				change(c.nodes[1].manager, c.partition(1))
				c.change(func(*metadata.Image) {})
			})
		})
	}
}

func TestFetcherRestartsInconsistentSession(t *testing.T) {
	strict.Expect(t, "replica/session-tracks-partitions")
	testCluster(t, 2, func(c *cluster) {
		c.create(topicID, 1, 2)
		s := c.nodes[2].manager.fetchers
		s.mu.Lock()
		s.bySource[1].session.known++ // the fetcher is waiting for a response
		s.mu.Unlock()
		for range 2 {
			a := c.produce(1, -1, "a", 1)
			c.settle()
			a.want(t, nil)
		}
		if c.losses != 0 {
			t.Errorf("%d replicas were lost, want none", c.losses)
		}
	})
}
