package replica

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/base/invariant/strict"
	"odradek/broker/commitlog/cleaner"
	"odradek/broker/config"
	"odradek/broker/env"
	"odradek/broker/env/memenv"
	"odradek/broker/metadata"
	"odradek/broker/protocol/problem"
	"odradek/broker/record"
)

// deleting starts a DeleteRecords request. result returns nil until it completes.
func (c *cluster) deleting(offset int64) (pending *PendingAppend, result func() *DeleteResult) {
	results := make(chan DeleteResult, 2)
	pending = c.partition(1).DeleteRecords(offset, func(r DeleteResult) { results <- r })
	return pending, func() *DeleteResult {
		select {
		case r := <-results:
			return &r
		default:
			return nil
		}
	}
}

func (c *cluster) deletable() {
	c.settings.Retention.Delete = true
	c.settings.Retention.Limits = cleaner.Retention{Ms: -1, Bytes: -1}
}

func TestDeleteRecordsWaitsForTheReplicas(t *testing.T) {
	testCluster(t, 3, func(c *cluster) {
		c.deletable()
		c.create(topicID, 1, 2, 3)
		c.produce(1, -1, "a", 5).want(t, nil)
		_, result := c.deleting(3)
		time.Sleep(2 * time.Second)
		if r := result(); r == nil || r.Err != nil || r.LowWatermark != 3 {
			c.t.Fatalf("result = %+v, want low watermark 3", r)
		}
		for id := int32(1); id <= 3; id++ {
			if start := c.partition(id).Log().StartOffset(); start != 3 {
				t.Errorf("node %d: log start offset = %d, want 3", id, start)
			}
		}
		if r := c.partition(1).Fetch(FetchRequest{Offset: 2, CurrentLeaderEpoch: -1, LastFetchedEpoch: -1, ReplicaID: -1, MaxBytes: 100}); r.Err != kerr.OffsetOutOfRange {
			t.Errorf("read before the log start: got %v, want OFFSET_OUT_OF_RANGE", r.Err)
		}

		c.nodes[3].stop()
		pending, result := c.deleting(DeleteToHighWatermark)
		time.Sleep(2 * time.Second)
		if r := result(); r != nil {
			c.t.Fatalf("completed with %+v although a live replica has not deleted the records", r)
		}
		_, second := c.deleting(5)
		pending.Expire()
		if r := result(); r == nil || r.Err != kerr.RequestTimedOut || r.LowWatermark != 3 {
			t.Errorf("after Expire: got %+v, want REQUEST_TIMED_OUT with low watermark 3", r)
		}
		c.broker(metadata.Broker{ID: 3, Epoch: c.nodes[3].epoch.Load(), Fenced: true})
		c.settle()
		if r := second(); r == nil || r.Err != nil || r.LowWatermark != 5 {
			t.Errorf("after the dead replica was fenced: got %+v, want low watermark 5", r)
		}
		pending.Expire()
		if r := result(); r != nil {
			t.Errorf("the deletion completed twice: %+v", r)
		}
	})
}

// A replica that is down can be elected from the ELR without fetching first, so a deletion must
// wait for it.
func TestDeleteRecordsWaitsForEligibleLeaderReplicas(t *testing.T) {
	testCluster(t, 2, func(c *cluster) {
		c.deletable()
		c.create(topicID, 1, 2)
		c.produce(1, -1, "a", 5).want(t, nil)
		c.nodes[2].stop()
		c.broker(metadata.Broker{ID: 2, Epoch: c.nodes[2].epoch.Load(), Fenced: true})
		eligible := func(ids ...int32) {
			c.update(func(p *metadata.Partition) { p.ISR, p.ELR = []int32{1}, ids })
			c.settle()
		}
		eligible(2)
		_, result := c.deleting(3)
		time.Sleep(2 * time.Second)
		if r := result(); r != nil {
			t.Fatalf("completed with %+v although node 2 is in the ELR", r)
		}
		eligible()
		if r := result(); r == nil || r.Err != nil || r.LowWatermark != 3 {
			t.Errorf("after node 2 left the ELR: got %+v, want low watermark 3", r)
		}
	})
}

// The leader can't find where a log diverged once it has deleted those offsets. A transaction that
// only the follower has would never get its marker.
func TestFollowerDropsDivergentRecordsBeforeLeaderStart(t *testing.T) {
	for name, divergent := range map[string]int32{"ends at the start": 2, "ends after the start": 3} {
		t.Run(name, func(t *testing.T) {
			testCluster(t, 3, func(c *cluster) {
				c.create(topicID, 1, 2, 3)
				c.produce(1, -1, "common", 2).want(t, nil)
				c.nodes[1].server.setCut(true)
				for sequence := range divergent {
					c.transact(1, 7, sequence).wantNone(t)
				}
				c.nodes[1].metadataPaused.Store(true)
				c.elect(2, 2, 3)
				c.produce(2, -1, "deleted", 2).want(t, nil)
				c.produce(2, -1, "kept", 2).want(t, nil)
				c.trim(2, 4)
				c.resumeMetadata(1)
				c.nodes[1].server.setCut(false)
				time.Sleep(10 * time.Second)
				c.elect(1, 1, 2, 3)
				if got := c.committed(1, 4); got.LastStableOffset != 6 {
					t.Errorf("last stable offset = %d, want 6", got.LastStableOffset)
				}
			})
		})
	}
}

func TestDeleteRecordsRejectsInvalidRequests(t *testing.T) {
	testCluster(t, 2, func(c *cluster) {
		c.create(topicID, 1, 2)
		c.produce(1, -1, "a", 5).want(t, nil)
		want := func(offset int64, want error) {
			t.Helper()
			_, result := c.deleting(offset)
			if r := result(); r == nil || r.Err != want || r.LowWatermark != -1 {
				t.Errorf("deleting up to %d: got %+v, want %v", offset, r, want)
			}
		}
		want(1, kerr.PolicyViolation)
		c.deletable()
		for _, p := range c.nodes[1].manager.Partitions() {
			p.setSettings(c.settings)
		}
		want(6, kerr.OffsetOutOfRange)
		want(-2, kerr.OffsetOutOfRange)
		c.nodes[2].stop()
		pending, result := c.deleting(2)
		c.update(func(p *metadata.Partition) { p.Leader, p.LeaderEpoch = 2, p.LeaderEpoch+1 })
		c.settle()
		if r := result(); r == nil || r.Err != kerr.NotLeaderForPartition {
			t.Errorf("after a change of leader: got %+v, want NOT_LEADER_OR_FOLLOWER", r)
		}
		pending.Expire()
		want(2, kerr.NotLeaderForPartition)
	})
}

// Retention is first checked after log.initial.task.delay.ms, and then at its regular interval.
func TestFirstRetentionCheckWaitsForInitialDelay(t *testing.T) {
	for delay, first := range map[time.Duration]time.Duration{30 * time.Second: 30 * time.Second, 100 * time.Second: 100 * time.Second, time.Hour: 5 * time.Minute} {
		testCluster(t, 1, func(c *cluster) {
			c.deletable()
			c.settings.Retention.Limits.Ms = 1
			c.create(topicID, 1)
			c.produce(1, -1, "a", 1).want(t, nil)
			time.Sleep(time.Second)
			c.nodes[1].stop()
			c.keys.InitialTaskDelay = delay
			c.nodes[1].start()
			time.Sleep(first - time.Second)
			synctest.Wait()
			if start := c.partition(1).Log().StartOffset(); start != 0 {
				t.Errorf("delay %v: retention was checked too early", delay)
			}
			time.Sleep(2 * time.Second)
			synctest.Wait()
			if start := c.partition(1).Log().StartOffset(); start != 1 {
				t.Errorf("delay %v: retention was not checked after %v", delay, first)
			}
		})
	}
}

// Expired records and their files are deleted on the leader first, and then on its followers.
func TestRetentionDeletesOldSegmentsOnAllReplicas(t *testing.T) {
	testCluster(t, 2, func(c *cluster) {
		c.deletable()
		c.settings.Log.SegmentBytes = int64(len(batch("a", 1)))
		c.settings.Retention.Limits.Ms = 600_000
		c.settings.Log.FileDeleteDelayMs = 1_000
		c.create(topicID, 1, 2)
		for i := range 4 {
			c.produce(1, -1, fmt.Sprint(i), 1).want(t, nil)
		}
		files := func(id int32) (n int) {
			names, err := c.nodes[id].disk.List(c.partition(id).dir)
			if err != nil {
				c.t.Fatal(err)
			}
			for _, name := range names {
				if len(name) > 4 && (name[len(name)-4:] == ".log" || name[len(name)-8:] == ".deleted") {
					n++
				}
			}
			return n
		}
		time.Sleep(8 * time.Minute)
		c.produce(1, -1, "n", 1)
		if start, n := c.partition(1).Log().StartOffset(), files(1); start != 0 || n != 5 {
			c.t.Fatalf("before the expiry: log start %d and %d files, want 0 and 5", start, n)
		}
		time.Sleep(10 * time.Minute)
		for id := int32(1); id <= 2; id++ {
			if start, n := c.partition(id).Log().StartOffset(), files(id); start != 4 || n > 2 {
				t.Errorf("node %d: log start %d and %d files, want 4 and at most 2", id, start, n)
			}
		}
		time.Sleep(20 * time.Minute)
		for id := int32(1); id <= 2; id++ {
			if start, n := c.partition(id).Log().StartOffset(), files(id); start != 5 || n != 1 {
				t.Errorf("node %d, after all records expired: log start %d and %d files, want 5 and 1", id, start, n)
			}
		}
		c.produce(1, -1, "l", 1)
		c.settle()
		c.wantSame(1, 2)
	})
}

// keyedBatch returns a batch of one record, which is a tombstone if value is empty.
func keyedBatch(t testing.TB, key, value string) []byte {
	t.Helper()
	b := record.NewBuilder()
	r := record.Record{Timestamp: time.Now().UnixMilli(), Key: []byte(key)}
	if value != "" {
		r.Value = []byte(value)
	}
	b.Append(r)
	built, err := b.Build()
	if err != nil {
		t.Fatal(err)
	}
	return built
}

// write appends a batch of one record and waits until it is committed.
func (c *cluster) write(key, value string) {
	c.t.Helper()
	done := make(chan AppendResult, 1)
	produce(c.partition(1), keyedBatch(c.t, key, value), -1, func(r AppendResult) { done <- r })
	if r := <-done; r.Err != nil {
		c.t.Fatal(r.Err)
	}
}

// table reads a replica and returns the last value of each key, and the number of records.
func (c *cluster) table(id int32) (table map[string]string, records int) {
	table = map[string]string{}
	err := c.partition(id).Log().EachBatch(c.partition(id).Log().StartOffset(), func(b record.Batch) bool {
		for r, err := range b.Records(1 << 20) {
			if err != nil {
				c.t.Fatal(err)
			}
			records++
			table[string(r.Key)] = string(r.Value)
		}
		return true
	})
	if err != nil {
		c.t.Fatal(err)
	}
	return table, records
}

// compact makes topics that are created from now on compacted, with small segments.
func (c *cluster) compact() {
	c.settings.Log.Compacted = true
	c.settings.Log.SegmentBytes = 500
	c.settings.Retention.Compaction = cleaner.Policy{DirtyRatioMin: 0.5, LagMsMax: math.MaxInt64, DeleteRetentionMs: 1 << 40}
}

// Every replica compacts its log and keeps the last value of each key. A restart does not repeat
// the work, and an empty replica copies the whole log, including its gaps.
func TestEveryReplicaCompactsItsLog(t *testing.T) {
	testCluster(t, 3, func(c *cluster) {
		c.compact()
		c.create(topicID, 1, 2, 3)
		want := map[string]string{}
		for i := range 60 {
			key, value := fmt.Sprint("k", i%4), fmt.Sprint("v", i)
			want[key] = value
			c.write(key, value)
		}
		if _, n := c.table(1); n != 60 {
			c.t.Fatalf("%d records before compaction, want 60", n)
		}
		time.Sleep(40 * time.Second)
		check := func(id int32) {
			t.Helper()
			table, n := c.table(id)
			if n >= 30 || fmt.Sprint(table) != fmt.Sprint(want) {
				t.Errorf("node %d has %d records: %v, want %v", id, n, table, want)
			}
			if end := c.partition(id).Log().EndOffset(); end != c.partition(1).Log().EndOffset() {
				t.Errorf("node %d: log end offset = %d, want the leader's", id, end)
			}
		}
		for id := int32(1); id <= 3; id++ {
			check(id)
		}
		clean := c.partition(2).compactor.firstDirty
		c.nodes[2].crash(true)
		c.nodes[2].start()
		c.nodes[3].stop()
		c.nodes[3].disk = memenv.NewDisk()
		c.nodes[3].start()
		time.Sleep(5 * time.Second)
		c.settle()
		check(2)
		check(3)
		if got := c.partition(2).compactor.firstDirty; got != clean || clean == 0 {
			t.Errorf("first dirty offset = %d after a restart, want %d and not 0", got, clean)
		}
		want["after"] = "all"
		c.write("after", "all")
		c.settle()
		check(2)
		check(3)
	})
}

// The cleaner stops when it is disabled, and resumes when it is enabled again.
func TestCleanerCanBeDisabledAndEnabledDynamically(t *testing.T) {
	testCluster(t, 1, func(c *cluster) {
		c.compact()
		c.create(topicID, 1)
		cleaner := config.Defaults().Cleaner
		cleaner.Enabled = false
		c.nodes[1].manager.SetCompaction(cleaner)
		for i := range 60 {
			c.write(fmt.Sprint("k", i%4), fmt.Sprint("v", i))
		}
		time.Sleep(time.Minute)
		if _, n := c.table(1); n != 60 {
			t.Fatalf("%d records are left with the cleaner disabled, want 60", n)
		}
		cleaner.Enabled, cleaner.Threads, cleaner.Backoff = true, 2, time.Second
		c.nodes[1].manager.SetCompaction(cleaner)
		time.Sleep(5 * time.Second)
		if _, n := c.table(1); n >= 30 {
			t.Errorf("%d of 60 records are left, want fewer than 30", n)
		}
	})
}

// The cleaner does not retry a full disk in a tight loop.
func TestCleanerBacksOffOnFullDisk(t *testing.T) {
	testCluster(t, 1, func(c *cluster) {
		c.compact()
		c.create(topicID, 1)
		cleaner := config.Defaults().Cleaner
		cleaner.Backoff = 10 * time.Second
		c.nodes[1].manager.SetCompaction(cleaner)
		for i := range 60 {
			c.write(fmt.Sprint("k", i%4), fmt.Sprint("v", i))
		}
		const enough = 100 // a cleaner that never waits would stop the fake clock
		var tries atomic.Int32
		disk := c.nodes[1].disk
		disk.SetHook(func(op memenv.Op) error {
			if strings.HasSuffix(op.Name, ".cleaned") && op.Kind.Changes() && tries.Load() < enough {
				tries.Add(1)
				return env.ErrNoSpace
			}
			return nil
		})
		time.Sleep(time.Minute)
		if tries.Load() < 5 || tries.Load() > 20 {
			t.Errorf("%d attempts on the full disk in a minute, want 5 to 20", tries.Load())
		}
		disk.SetHook(nil)
		time.Sleep(20 * time.Second)
		if _, n := c.table(1); n >= 30 {
			t.Errorf("%d of 60 records are left after space was freed, want fewer than 30", n)
		}
	})
}

// The cleaner retries an unreadable log with exponential backoff, and compacts it once the disk has
// recovered.
func TestCleanerRetriesUnreadableLogs(t *testing.T) {
	strict.Disable(t) // the assertions read the logs
	testCluster(t, 1, func(c *cluster) {
		c.compact()
		c.create(topicID, 1)
		cleaner := config.Defaults().Cleaner
		cleaner.Backoff = time.Second
		c.nodes[1].manager.SetCompaction(cleaner)
		c.nodes[1].manager.SetScrub(config.Scrub{}) // count only the cleaner's reads
		var tries atomic.Int32
		disk := c.nodes[1].disk
		for i := range 60 {
			c.write(fmt.Sprint("k", i%4), fmt.Sprint("v", i))
		}
		disk.SetHook(func(op memenv.Op) error {
			if strings.HasSuffix(op.Name, ".log") && op.Kind == memenv.OpRead {
				tries.Add(1)
				return errors.New("input/output error")
			}
			return nil
		})
		time.Sleep(2 * time.Minute)
		if tries.Load() < 4 || tries.Load() > 10 {
			t.Errorf("the log was read %d times in two minutes, want 4 to 10", tries.Load())
		}
		if got := c.problemKinds(); !slices.Contains(got, problem.CleanerFailed) {
			t.Errorf("the problems are %v, want %s among them", got, problem.CleanerFailed)
		}
		disk.SetHook(nil)
		time.Sleep(3 * time.Minute)
		if got := c.problemKinds(); slices.Contains(got, problem.CleanerFailed) {
			t.Errorf("the problems are %v, want %s gone", got, problem.CleanerFailed)
		}
		if _, n := c.table(1); n >= 30 {
			t.Errorf("%d of 60 records are left after the disk recovered, want fewer than 30", n)
		}
	})
}

// The result identifies the records that have no key.
func TestCompactedTopicRejectsRecordsWithoutKey(t *testing.T) {
	testCluster(t, 1, func(c *cluster) {
		c.settings.Log.Compacted = true
		c.create(topicID, 1)
		a := c.produce(1, -1, "a", 2)
		a.want(t, kerr.InvalidRecord)
		if r := a.get(); r.InvalidRecords == nil || !slices.Equal(r.InvalidRecords.Indexes, []int32{0, 1}) || !errors.Is(r.InvalidRecords, record.ErrInvalid) {
			t.Errorf("result = %+v, want records 0 and 1 reported as invalid", r)
		}
	})
}

func TestThrottleLimitsRate(t *testing.T) {
	testCluster(t, 1, func(c *cluster) {
		th := throttle{bytesPerSecond: 1_000}
		startedAt := time.Now()
		for range 100 {
			if err := th.wait(context.Background(), 50); err != nil {
				t.Fatal(err)
			}
		}
		if took := time.Since(startedAt); took < 4800*time.Millisecond || took > 5*time.Second {
			t.Errorf("5000 bytes took %v, want 4.8s to 5s", took)
		}
	})
}

// All threads together stay within log.cleaner.io.max.bytes.per.second. A new limit applies
// immediately, and a cancelled caller stops waiting.
func TestCompactionIsThrottled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var limit throttle
		took := func(bytes, workers int) time.Duration {
			startedAt := time.Now()
			var all sync.WaitGroup
			for range workers {
				all.Go(func() {
					for range 100 {
						if err := limit.wait(t.Context(), bytes/100/workers); err != nil {
							t.Error(err)
						}
					}
				})
			}
			all.Wait()
			return time.Since(startedAt)
		}
		limit.setLimit(math.MaxFloat64)
		if d := took(1<<30, 2); d != 0 {
			t.Errorf("without a limit, the I/O took %v, want 0", d)
		}
		limit.setLimit(1_000_000)
		if d := took(10_000_000, 2); d < 9*time.Second || d > 10*time.Second {
			t.Errorf("10 MB at 1 MB/s took %v, want 9s to 10s", d)
		}
		time.Sleep(time.Minute) // idle time earns no credit
		limit.setLimit(5_000_000)
		if d := took(10_000_000, 1); d < 1800*time.Millisecond || d > 2*time.Second {
			t.Errorf("10 MB at 5 MB/s took %v, want 1.8s to 2s", d)
		}
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Second, cancel)
		if err := limit.wait(ctx, 1<<30); !errors.Is(err, context.Canceled) {
			t.Errorf("wait = %v, want context.Canceled", err)
		}
	})
}
