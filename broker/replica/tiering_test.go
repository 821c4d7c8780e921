package replica

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/base/testutil"
	"odradek/broker/commitlog"
	"odradek/broker/commitlog/cleaner"
	"odradek/broker/metadata"
	"odradek/broker/metadata/metadatatest"
	"odradek/broker/protocol/logreport"
	"odradek/broker/protocol/problem"
	"odradek/broker/record"
	"odradek/broker/tier/store"
)

// testTiered is testCluster with an object store. Topic t is tiered, has a segment for each batch,
// and has no local limit. The tests upload with flush.
func testTiered(t *testing.T, n int, f func(c *cluster)) {
	t.Parallel()
	testCluster(t, n, func(c *cluster) {
		c.store, c.logTo = &store.Memory{}, io.Discard
		c.settings.Tiering = TopicTiering{Enabled: true, Local: cleaner.Retention{Ms: -1, Bytes: -1}}
		c.settings.Log.SegmentBytes, c.settings.Log.FileDeleteDelayMs = 120, 0
		c.change(func(img *metadata.Image) { img.ClusterID = "cluster" })
		for id := range int32(n) {
			c.nodes[id+1].stop()
			c.nodes[id+1].start()
		}
		f(c)
	})
}

// commitTier handles a change of the tier as the controller does.
func (c *cluster) commitTier(_ context.Context, change metadata.TierChange) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	next, ok := c.image.Tier(topicID, 0).Apply(change)
	if !ok || change.LeaderEpoch != c.image.TopicByID(topicID).Partitions[0].LeaderEpoch {
		return kerr.FencedLeaderEpoch
	}
	c.changeLocked(func(img *metadata.Image) {
		metadatatest.Apply(img, &metadata.TierRecord{TopicID: topicID, Tier: next})
	})
	return nil
}

// produceEach appends a batch with one record for each value.
func (c *cluster) produceEach(leader int32, values ...string) {
	c.t.Helper()
	for _, value := range values {
		c.produce(leader, 1, value, 1).want(c.t, nil)
	}
	c.settle()
}

func (c *cluster) flush(leader int32) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), time.Minute)
	defer cancel()
	_, err := c.partition(leader).Flush(ctx)
	testutil.Must(c.t, err)
	time.Sleep(time.Second)
}

// offload uploads all records, and deletes all local segments but the last.
func (c *cluster) offload(leader int32) {
	c.t.Helper()
	c.settings.Tiering.Local.Bytes = 1
	c.configure("local.retention.bytes", "1")
	c.flush(leader)
}

// consumerFetch is a consumer's fetch that waits for downloads.
func (c *cluster) consumerFetch(id int32, offset int64) FetchResult {
	for {
		result := c.partition(id).Fetch(FetchRequest{
			Offset: offset, CurrentLeaderEpoch: -1, LastFetchedEpoch: -1, MaxBytes: 1 << 20, AtLeastOne: true,
			Isolation: HighWatermark, ReplicaID: -1, AllowFollower: true,
		})
		if result.Download == nil {
			return result
		}
		testutil.Must(c.t, result.Download.Wait(c.t.Context()))
	}
}

// wantConsumed checks the values that a consumer gets from offset on. A tombstone is "-".
func (c *cluster) wantConsumed(leader int32, offset int64, want ...string) {
	c.t.Helper()
	var got []string
	for result := c.consumerFetch(leader, offset); result.Err != nil || result.Slice != nil; result = c.consumerFetch(leader, result.NextOffset) {
		testutil.Must(c.t, result.Err)
		batches := make([]byte, result.Slice.Len())
		testutil.Must(c.t, result.Slice.ReadInto(batches))
		result.Slice.Release()
		for len(batches) > 0 {
			b, rest, err := record.Split(batches)
			testutil.Must(c.t, err)
			for r := range b.Records(1 << 20) {
				if r.Value == nil {
					r.Value = []byte("-")
				}
				got = append(got, string(r.Value[:1]))
			}
			batches = rest
		}
	}
	if !slices.Equal(got, want) {
		c.t.Fatalf("consumed %v from node %d, want %v", got, leader, want)
	}
}

func (c *cluster) wantLocal(id int32, start, end int64) {
	c.t.Helper()
	if gotStart, gotEnd, _ := c.partition(id).Log().Bounds(); gotStart != start || gotEnd != end {
		c.t.Fatalf("node %d has the offsets %d to %d, want %d to %d", id, gotStart, gotEnd, start, end)
	}
}

func (c *cluster) reportsProblem(id int32, kind problem.Kind) bool {
	return slices.ContainsFunc(c.nodes[id].manager.Problems(), func(p problem.Problem) bool { return p.Kind == kind })
}

// diverge gives node 1 the uncommitted records x, y and z, and makes node 2 upload b and c instead.
// Node 1 stays down.
func (c *cluster) diverge() {
	c.create(topicID, 1, 2)
	c.produceEach(1, "a")
	c.nodes[2].stop()
	c.produceEach(1, "x", "y", "z")
	c.nodes[1].stop()
	c.nodes[2].start()
	c.elect(2, 2)
	c.produceEach(2, "b", "c")
	c.flush(2)
}

func TestTierWinsOverADivergedLeader(t *testing.T) {
	testTiered(t, 2, func(c *cluster) {
		c.diverge()
		c.nodes[2].stop()
		c.elect(metadata.NoLeader)
		c.nodes[1].start()
		c.elect(1, 1)
		time.Sleep(2 * time.Second)
		c.wantLocal(1, 3, 3)
		c.produceEach(1, "d")
		c.wantConsumed(1, 0, "a", "b", "c", "d")
		if !c.reportsProblem(1, problem.RecordsSetAside) {
			c.t.Error("the diverging records were not set aside")
		}
	})
}

func TestTierWinsOverADivergedFollower(t *testing.T) {
	for name, local := range map[string]cleaner.Retention{"within the tier": {Ms: -1, Bytes: 1}, "at its end": {Ms: 0, Bytes: -1}} {
		t.Run("leader starts "+name, func(t *testing.T) {
			testTiered(t, 2, func(c *cluster) {
				c.diverge()
				c.settings.Tiering.Local = local
				c.configure("local.retention.ms", "0")
				c.settle()
				c.nodes[1].start()
				time.Sleep(5 * time.Second)
				c.wantLocal(1, 3, 3)
				c.elect(1, 1, 2)
				c.wantConsumed(1, 0, "a", "b", "c")
			})
		})
	}
}

func TestRestartSetsAsideRecordsThatAnElectionPassedOver(t *testing.T) {
	for name, passedOver := range map[string][]string{"none": nil, "two": {"x", "y"}} {
		t.Run(name, func(t *testing.T) {
			testTiered(t, 2, func(c *cluster) {
				c.create(topicID, 1, 2)
				c.produceEach(1, "a")
				c.nodes[2].stop()
				c.elect(1, 1)
				c.produceEach(1, passedOver...)
				c.nodes[1].stop()
				c.nodes[2].start()
				c.elect(2, 2)
				c.produceEach(2, "b", "c", "d", "e")
				c.offload(2)
				c.elect(metadata.NoLeader)
				c.nodes[1].start()
				c.elect(2, 2)
				time.Sleep(5 * time.Second)
				c.wantLocal(1, 5, 5)
				if passedOver != nil {
					c.wantOffsetsSetAside(1, 1, 3)
				} else if c.reportsProblem(1, problem.RecordsSetAside) {
					c.t.Error("records were set aside although the tier has them")
				}
			})
		})
	}
}

// A follower may learn of the leader's local start before it learns that the earlier records are
// tiered.
func TestFollowerWithOutdatedTier(t *testing.T) {
	testTiered(t, 2, func(c *cluster) {
		c.settings.Tiering.Local.Bytes = 1
		c.create(topicID, 1, 2)
		c.produceEach(1, "a", "b")
		c.flush(1) // the follower finds that it shares the leader's store
		c.nodes[2].metadataPaused.Store(true)
		c.produceEach(1, "c", "d")
		c.flush(1)
		c.wantLocal(2, 3, 4)
		if got := c.consumerFetch(2, 2); got.Err != nil || got.PreferredReadReplica != 1 || got.LogStartOffset != 0 {
			c.t.Errorf("the follower returned %+v, want a redirect to node 1 and the log start offset 0", got)
		}
	})
}

func TestFollowerWithOutdatedTierDoesNotExtendADivergedTail(t *testing.T) {
	testTiered(t, 2, func(c *cluster) {
		c.create(topicID, 1, 2)
		c.produceEach(1, "a")
		c.nodes[2].stop()
		c.produceEach(1, "x", "y")
		c.nodes[1].metadataPaused.Store(true)
		c.elect(2, 2)
		c.nodes[2].start()
		c.settle()
		follower, leader := c.nodes[1].manager, c.nodes[2].manager
		elected := leader.image.Load()
		c.produceEach(2, "b", "c", "d")
		c.offload(2)
		c.wantLocal(2, 3, 4)
		follower.Apply(elected, metadata.Diff(follower.image.Load(), elected))
		time.Sleep(tierCatchUpMax / 2)
		c.wantLocal(1, 0, 3)
		follower.Apply(leader.image.Load(), metadata.Diff(elected, leader.image.Load()))
		time.Sleep(5 * time.Second)
		c.wantLocal(1, 4, 4)
	})
}

func TestFollowerRedirectsATieredOffsetThatItHasNotReached(t *testing.T) {
	testTiered(t, 2, func(c *cluster) {
		c.create(topicID, 1, 2)
		c.produceEach(1, "a", "b", "c")
		c.flush(1)
		follower := c.partition(2)
		follower.mu.Lock()
		follower.tier.End += 10 // as if the log had lost its end
		follower.mu.Unlock()
		if got := c.consumerFetch(2, 5); got.Err != nil || got.PreferredReadReplica != 1 {
			c.t.Errorf("the follower returned %+v, want a redirect to node 1", got)
		}
	})
}

func TestFollowerReportsNoHighWatermarkBeforeTheLogStart(t *testing.T) {
	testTiered(t, 2, func(c *cluster) {
		c.create(topicID, 1, 2)
		c.produceEach(1, "a", "b", "c")
		c.flush(1)
		follower := c.partition(2)
		follower.mu.Lock()
		follower.tier.Start, follower.tier.End = 5, 10 // as if it had fallen behind
		follower.mu.Unlock()
		if got := c.consumerFetch(2, 5); got.Err != nil || got.HighWatermark != 5 || got.LastStableOffset != 3 {
			c.t.Errorf("the follower returned %+v, want the high watermark 5 and its own last stable offset 3", got)
		}
	})
}

func TestFollowerKeepsItsLogStartWhenTieringIsEnabled(t *testing.T) {
	testTiered(t, 2, func(c *cluster) {
		c.settings.Retention = TopicRetention{Delete: true, Limits: cleaner.Retention{Ms: -1, Bytes: -1}}
		tiered := c.settings
		c.settings.Tiering.Enabled = false
		c.create(topicID, 1, 2)
		c.produceEach(1, "a", "b", "c")
		deleted := make(chan error, 1)
		c.partition(1).DeleteRecords(2, func(r DeleteResult) { deleted <- r.Err })
		testutil.Must(c.t, <-deleted)
		c.partition(2).setSettings(tiered)
		if got := c.consumerFetch(2, 3); got.Err != nil || got.LogStartOffset != 2 {
			c.t.Errorf("the follower returned %+v, want log start offset 2", got)
		}
	})
}

func TestInterruptedRestartIsRepeated(t *testing.T) {
	testTiered(t, 1, func(c *cluster) {
		c.create(topicID, 1)
		b := record.NewBuilder()
		b.ProducerID, b.ProducerEpoch, b.BaseSequence = 7, 0, 0
		b.Append(record.Record{Timestamp: time.Now().UnixMilli(), Value: []byte("a")})
		idempotent, err := b.Build()
		testutil.Must(c.t, err)
		produce(c.partition(1), idempotent, 1, func(AppendResult) {})
		c.flush(1)
		log := c.partition(1).Log()
		c.nodes[1].stop()
		emptied, err := commitlog.Open(c.nodes[1].disk, log.Dir(), c.settings.Log, commitlog.Options{})
		testutil.Must(c.t, err)
		testutil.Must(c.t, errors.Join(emptied.TruncateAndStartAt(1), emptied.Close()))
		c.nodes[1].start()
		c.elect(1, 1)
		if got, err := c.partition(1).Producers(); err != nil || len(got) != 1 {
			c.t.Errorf("the leader knows the producers %v (error %v), want producer 7", got, err)
		}
	})
}

func TestNodeWithoutAStore(t *testing.T) {
	testTiered(t, 3, func(c *cluster) {
		c.settings.Retention = TopicRetention{Delete: true, Limits: cleaner.Retention{Ms: -1, Bytes: -1}}
		c.create(topicID, 1, 2)
		c.produceEach(1, "a", "b", "c")
		c.offload(1)
		c.store = nil
		c.nodes[2].stop()
		c.nodes[2].start()
		c.nodes[3].stop()
		c.nodes[3].start()

		c.update(func(p *metadata.Partition) { p.Replicas = []int32{1, 2, 3} })
		time.Sleep(2 * time.Second)
		if isr := c.registration().ISR; slices.Contains(isr, 3) {
			c.t.Errorf("the ISR is %v, want it without the new replica that can't get the producer state", isr)
		}
		testutil.Eventually(c.t, "the new replica's problem", func() bool { return c.reportsProblem(3, problem.TieringFailed) })

		c.elect(2, 1, 2)
		c.produceEach(2, "d", "e")
		c.wantConsumed(2, 2, "c", "d", "e")
		if got := c.consumerFetch(2, 0).Err; got != kerr.KafkaStorageError {
			c.t.Errorf("a fetch of tiered records returned %v, want KAFKA_STORAGE_ERROR", got)
		}
		var deleted DeleteResult
		c.partition(2).DeleteRecords(1, func(r DeleteResult) { deleted = r })
		if deleted.Err != kerr.KafkaStorageError {
			c.t.Errorf("DeleteRecords returned %+v, want KAFKA_STORAGE_ERROR", deleted)
		}
	})
}

func TestTieredMirrorFollowsSourceLogStart(t *testing.T) {
	testTiered(t, 2, func(c *cluster) {
		c.settings.Mirror = true
		c.create(topicID, 1, 2)
		for i, value := range []string{"a", "b", "c"} {
			c.mirror(1, sourceRange{Batches: mirrored(value, int64(i), 1), After: int64(i)}).want(c.t, nil)
		}
		c.offload(1)
		c.mirror(1, sourceRange{After: 3, Start: 1}).want(c.t, nil)
		if got := c.consumerFetch(1, 0).Err; got != kerr.OffsetOutOfRange {
			c.t.Errorf("a fetch before the source's start returned %v, want OFFSET_OUT_OF_RANGE", got)
		}
		c.wantConsumed(1, 1, "b", "c")

		next := sourceRange{Batches: mirrored("d", 100, 1), After: 3, Start: 100}
		c.mirror(1, next).want(c.t, kerr.OffsetNotAvailable)
		c.mirror(1, next).wantOffsetMismatch(c.t, 100)
		next.After = 100
		outcome := c.mirror(1, next)
		time.Sleep(2 * time.Second)
		outcome.want(c.t, nil)
		c.elect(2, 1, 2)
		c.flush(2)
		c.wantConsumed(2, 100, "d")
	})
}

func TestTieredLagAndProduceResponse(t *testing.T) {
	testTiered(t, 1, func(c *cluster) {
		c.create(topicID, 1)
		c.produceEach(1, "a", "b", "c")
		c.offload(1)
		c.wantLocal(1, 2, 3)
		if got := c.produce(1, 1, "d", 1).get().LogStartOffset; got != 0 {
			c.t.Errorf("the append reports the log start offset %d, want 0", got)
		}
		start, counts, times := c.partition(1).Unread([]int64{-1, 1, 3}, 4)
		if start != 0 || !slices.Equal(counts, []int64{4, 3, 1}) || times[1] != TimeUnknown || times[2] < 0 {
			c.t.Errorf("Unread = %d, %v, %v; want start 0, the counts 4, 3, 1, and a time only for the local record", start, counts, times)
		}
	})
}

func TestMissingSegmentsAreReadFromTheTier(t *testing.T) {
	testTiered(t, 1, func(c *cluster) {
		c.create(topicID, 1)
		c.produceEach(1, "a", "b", "c", "d")
		c.flush(1)
		c.nodes[1].stop()
		testutil.Must(c.t, c.nodes[1].disk.Remove(fmt.Sprintf("data/t-0/%020d.log", 1)))
		c.nodes[1].start()
		time.Sleep(5 * time.Second)
		c.wantConsumed(1, 0, "a", "b", "c", "d")
	})
}

func TestUnrepairableRecordsAreReadFromTheTier(t *testing.T) {
	testTiered(t, 1, func(c *cluster) {
		c.create(topicID, 1)
		c.produceEach(1, "a", "b", "c")
		c.flush(1)
		f, err := c.nodes[1].disk.Open(fmt.Sprintf("data/t-0/%020d.log", 1), 0)
		testutil.Must(c.t, err)
		_, err = f.WriteAt([]byte("???"), record.HeaderSize+4)
		testutil.Must(c.t, errors.Join(err, f.Close()))
		c.partition(1).onlineLog().Suspect(1)
		time.Sleep(5 * time.Second)
		c.wantLocal(1, 2, 3)
		c.wantConsumed(1, 0, "a", "b", "c")
	})
}

func TestReportComparesALogThatStartsAtTheEndOfTheTier(t *testing.T) {
	testTiered(t, 2, func(c *cluster) {
		c.settings.Tiering.Local.Bytes = 1 << 40 // a new replica then starts at the end of the tier
		c.create(topicID, 1)
		c.produceEach(1, "a", "b")
		c.flush(1)
		c.update(func(p *metadata.Partition) { p.Replicas = []int32{1, 2} })
		time.Sleep(time.Second)
		c.wantLocal(2, 2, 2)
		c.nodes[2].stop()
		c.produceEach(1, "c")
		c.elect(metadata.NoLeader)
		c.nodes[2].start()
		c.settle()
		var reports []logreport.Report
		for id := range int32(2) {
			reports = append(reports, c.nodes[id+1].manager.LogReports()...)
		}
		if len(reports) != 2 || !reports[0].Supersedes(&reports[1]) || reports[1].Supersedes(&reports[0]) {
			c.t.Errorf("the reports are %+v, want the first to supersede the second", reports)
		}
	})
}

// produceKeyed appends a record with a key. An empty value makes it a tombstone.
func (c *cluster) produceKeyed(leader int32, key, value string) {
	c.t.Helper()
	r := record.Record{Timestamp: time.Now().UnixMilli(), Key: []byte(key)}
	if value != "" {
		r.Value = []byte(value)
	}
	b := record.NewBuilder()
	b.Append(r)
	built, err := b.Build()
	testutil.Must(c.t, err)
	c.await(func(done func(AppendResult)) *PendingAppend { return produce(c.partition(leader), built, 1, done) }).want(c.t, nil)
}

// compactOften makes topic t compacted, with tombstones that expire immediately.
func (c *cluster) compactOften() {
	c.settings.Log.Compacted = true
	c.settings.Retention.Compaction = cleaner.Policy{LagMsMax: 1 << 62}
}

// passRounds writes and uploads records with the key "z", and waits for the cleaner after each.
func (c *cluster) passRounds(n int) {
	for range n {
		c.produceKeyed(1, "z", "z")
		c.flush(1)
		time.Sleep(time.Minute)
	}
}

func TestTombstoneOfATieredValueIsKept(t *testing.T) {
	testTiered(t, 1, func(c *cluster) {
		c.compactOften()
		c.create(topicID, 1)
		c.produceKeyed(1, "k", "v")
		c.produceKeyed(1, "k", "")
		c.offload(1)
		c.settings.Tiering.Local.Bytes = -1
		c.configure("local.retention.bytes", "-1")
		c.passRounds(4)
		time.Sleep(time.Hour)
		c.wantConsumed(1, 0, "v", "-", "z", "z")
	})
}

func TestWholeCompactedLogDropsTombstonesAndIsCopied(t *testing.T) {
	testTiered(t, 2, func(c *cluster) {
		c.compactOften()
		c.create(topicID, 1)
		c.produceKeyed(1, "k", "v")
		c.produceKeyed(1, "k", "")
		c.passRounds(4)
		c.wantConsumed(1, 0, "z", "z")
		c.update(func(p *metadata.Partition) { p.Replicas = []int32{1, 2} })
		time.Sleep(time.Second)
		c.wantLocal(2, 0, 6)
	})
}

func TestRecordsAreNotCompactedBeforeTheyAreUploaded(t *testing.T) {
	testTiered(t, 1, func(c *cluster) {
		c.compactOften()
		c.store = nil
		c.nodes[1].stop()
		c.nodes[1].start()
		c.create(topicID, 1)
		for _, value := range []string{"a", "b", "c"} {
			c.produceKeyed(1, "k", value)
		}
		time.Sleep(time.Minute)
		c.wantConsumed(1, 0, "a", "b", "c")
	})
}
