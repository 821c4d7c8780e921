package integration

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/brokertest"
	"odradek/broker/replica"
)

func TestTieredRecordsAreOffloadedAndConsumed(t *testing.T) {
	runTiered(t, 1, func(c *tieredCluster) {
		c.create([]int32{1}, offloading...)
		c.produce(0, 5)
		c.awaitLocalStart(4)
		c.awaitSegments(4)
		c.awaitLocalRecords(1, "data", 1)
		c.wantLog(0, 5)

		c.Node(1).PowerLoss()
		c.must(c.Node(1).Start())
		c.awaitOffset(replica.TimestampEarliest, 0)
		c.wantLog(0, 4)
		got := c.fetch(c.Node(1), func(req *kmsg.FetchRequest) { req.MinBytes = 1 << 20 }, 2)[0]
		if len(got.RecordBatches) == 0 || got.LogStartOffset != 0 {
			c.t.Errorf("a fetch with a large min_bytes returned %+v, want records and the log start offset 0", got)
		}
	})
}

func TestTieredActiveSegmentIsOffloaded(t *testing.T) {
	runTiered(t, 1, func(c *tieredCluster) {
		c.create([]int32{1}, "remote.storage.enable=true", "local.retention.ms=1000")
		c.produce(0, 3)
		c.awaitLocalStart(3)
		c.awaitLocalRecords(1, "data", 0)
		c.produce(3, 4)
		c.wantLog(0, 4)
	})
}

// unreachedLimit deletes no local records, but makes new replicas start at the end of the tier.
const unreachedLimit = "local.retention.bytes=1099511627776"

func TestAddedReplicaHasAllRecordsWithoutALocalLimit(t *testing.T) {
	runTiered(t, 3, func(c *tieredCluster) {
		c.create([]int32{1}, "remote.storage.enable=true")
		c.produce(0, 5)
		c.awaitOffset(replica.TimestampLatestTiered, 3)
		c.reassign(2)
		c.configure("remote.storage.enable=false", "remote.log.delete.on.disable=true")
		c.wantLog(0, 5)
	})
}

func TestTieredReplicasStartAtTheEndOfTheTier(t *testing.T) {
	for name, replicas := range map[string][]int32{"expand": {3, 1, 2}, "shrink": {2}, "move": {3}} {
		t.Run(name, func(t *testing.T) {
			runTiered(t, 3, func(c *tieredCluster) {
				c.create([]int32{1, 2}, "remote.storage.enable=true", unreachedLimit)
				c.produce(0, 4)
				c.send(c.newClient(), &kgo.Record{Key: []byte(keyAt(4)), Value: segmentFiller})
				c.awaitOffset(replica.TimestampLatestTiered, 3)
				c.reassign(replicas...)
				if replicas[0] == 3 {
					c.awaitLocalStart(4)
				}
				if got := c.producers(); got != 2 {
					c.t.Errorf("the new leader knows %d producers, want 2", got)
				}
				c.produce(5, 7)
				c.wantLog(0, 7)
			})
		})
	}
}

func TestTieredFollowerCatchesUpFromTheTier(t *testing.T) {
	runTiered(t, 3, func(c *tieredCluster) {
		c.create([]int32{1, 2}, offloading...)
		c.produce(0, 2)
		c.must(c.Node(2).Shutdown())
		c.send(c.newClient(), &kgo.Record{Key: []byte(keyAt(2)), Value: segmentFiller})
		c.produce(3, 6)
		c.awaitLocalStart(5)
		c.must(c.Node(2).Start())
		c.reassign(2, 1)
		if got := c.producers(); got != 2 {
			c.t.Errorf("the new leader knows %d producers, want 2", got)
		}
		c.wantLog(0, 6)
	})
}

// TestTierWinsOverAnUncleanLeader elects a replica whose log ends before the tier does.
func TestTierWinsOverAnUncleanLeader(t *testing.T) {
	runTiered(t, 3, func(c *tieredCluster) {
		c.create([]int32{1, 2}, append(offloading, "unclean.leader.election.enable=true")...)
		c.produce(0, 1)
		c.must(c.Node(2).Shutdown())
		c.produce(1, 5)
		c.awaitOffset(replica.TimestampLatestTiered, 3)
		c.must(c.Node(2).Start())
		c.store.down.Store(true)
		c.Node(1).Kill()
		time.Sleep(10 * time.Second)
		if _, err := c.listOffset(replica.TimestampLatest); c.leader() != c.Node(2) || !errors.Is(err, kerr.NotLeaderForPartition) {
			c.t.Fatalf("leader %v returned %v during the outage, want node 2 and NOT_LEADER_OR_FOLLOWER", c.leader(), err)
		}
		c.store.down.Store(false)
		c.awaitOffset(replica.TimestampLatest, 4)
		c.client = c.newClient()
		c.produce(4, 6)
		c.must(c.Node(1).Start())
		c.reassign(1, 2)
		c.wantLog(0, 6)
	})
}

func TestTieredFollowerRedirectsConsumers(t *testing.T) {
	runTiered(t, 3, func(c *tieredCluster) {
		c.create([]int32{1, 2}, offloading...)
		c.produce(0, 4)
		c.awaitLocalRecords(2, "data", 1)
		if got := c.fetch(c.Node(2), nil, 1)[0]; got.ErrorCode != 0 || got.PreferredReadReplica != 1 || got.LogStartOffset != 0 {
			c.t.Errorf("the follower returned %+v for a tiered offset, want a redirect to node 1", got)
		}
		if got := c.fetch(c.Node(2), nil, 3)[0]; len(got.RecordBatches) == 0 {
			c.t.Errorf("the follower returned %+v for a local offset, want records", got)
		}
	})
}

func TestTieredRetentionDeletesObjects(t *testing.T) {
	for name, test := range map[string]struct {
		limit    string
		start    int64
		segments int
	}{"size": {"retention.bytes=1300", 3, 1}, "time": {"retention.ms=2000", 5, 0}} {
		t.Run(name, func(t *testing.T) {
			runTiered(t, 1, func(c *tieredCluster) {
				c.create([]int32{1}, offloading...)
				c.produce(0, 5)
				c.awaitLocalStart(4)
				c.configure(test.limit)
				c.awaitOffset(replica.TimestampEarliest, test.start)
				c.awaitSegments(test.segments)
				c.configure("retention.bytes=-1", "retention.ms=-1")
				c.produce(5, 6)
				c.wantLog(test.start, 6)
			})
		})
	}
}

func TestTieredDeleteRecords(t *testing.T) {
	runTiered(t, 3, func(c *tieredCluster) {
		c.create([]int32{1, 2}, offloading...)
		c.produce(0, 6)
		c.awaitLocalStart(5)
		c.deleteRecords(2)
		if got := c.fetch(c.Node(1), nil, 1)[0]; got.ErrorCode != kerr.OffsetOutOfRange.Code {
			c.t.Errorf("a fetch of a deleted record returned %+v, want OFFSET_OUT_OF_RANGE", got)
		}
		c.awaitSegments(3)
		c.reassign(2, 1)
		c.wantLog(2, 6)

		// Deleting needs no store, and may pass the tier's end.
		c.store.down.Store(true)
		c.produce(6, 9)
		c.deleteRecords(7)
		c.wantLog(7, 9)
		c.store.down.Store(false)
		c.awaitLocalStart(8)
		c.awaitSegments(1)
		c.wantLog(7, 9)
	})
}

func TestTieredListOffsets(t *testing.T) {
	runTiered(t, 3, func(c *tieredCluster) {
		c.create([]int32{1, 2}, offloading...)
		c.awaitOffset(replica.TimestampLatestTiered, -1)
		c.awaitOffset(replica.TimestampEarliestPendingUpload, -1)
		for i, ms := range []int64{100, 900, 300, 400, 500} {
			if i == 2 {
				c.reassign(2, 1)
			}
			c.send(c.client, &kgo.Record{Value: segmentFiller, Timestamp: time.UnixMilli(ms)})
		}
		c.awaitLocalStart(4)
		latest, err := c.listOffset(replica.TimestampLatest)
		c.must(err)
		type result struct {
			offset, timestamp int64
			epoch             int32
		}
		check := func(timestamp int64, want result) {
			got, err := c.listOffset(timestamp)
			if got := (result{got.Offset, got.Timestamp, got.LeaderEpoch}); err != nil || got != want {
				c.t.Errorf("timestamp %d: got %+v and error %v, want %+v", timestamp, got, err, want)
			}
		}
		epoch := latest.LeaderEpoch
		check(0, result{0, 100, 0})
		check(101, result{1, 900, 0})
		check(901, result{-1, -1, -1})
		check(replica.TimestampEarliest, result{0, -1, 0})
		check(replica.TimestampMax, result{1, 900, 0})
		check(replica.TimestampEarliestLocal, result{4, -1, epoch})
		check(replica.TimestampLatestTiered, result{3, -1, epoch})
		check(replica.TimestampEarliestPendingUpload, result{4, -1, epoch})

		ends, err := c.admin.OffsetForLeaderEpoch(c.ctx(), kadm.OffsetForLeaderEpochRequest{tieredTopic: {0: 0}})
		if got := ends[tieredTopic][0]; err != nil || got.Err != nil || got.LeaderEpoch != 0 || got.EndOffset != 2 {
			c.t.Errorf("OffsetForLeaderEpoch returned %+v and error %v, want epoch 0 to end at offset 2", got, err)
		}
		got := c.fetch(c.leader(), func(req *kmsg.FetchRequest) { req.Topics[0].Partitions[0].LastFetchedEpoch = 0 }, 3)[0]
		if d := got.DivergingEpoch; d.Epoch != 0 || d.EndOffset != 2 {
			c.t.Errorf("a fetch at offset 3 after epoch 0 returned %+v, want a divergence at offset 2", got)
		}

		c.deleteRecords(2)
		check(0, result{2, 300, epoch})
		check(450, result{4, 500, epoch})
		check(replica.TimestampMax, result{4, 500, epoch})
	})
}

func TestTieredPartitionsCanBeAdded(t *testing.T) {
	runTiered(t, 1, func(c *tieredCluster) {
		c.create([]int32{1}, offloading...)
		_, err := c.admin.CreatePartitions(c.ctx(), 1, tieredTopic)
		c.must(err)
		for _, key := range keysBetween(0, 3) {
			c.send(c.client, &kgo.Record{Partition: 1, Key: []byte(key), Value: segmentFiller})
		}
		c.awaitSegments(2)
		if got, want := c.consume(1, keyAt(2)), keysBetween(0, 3); !slices.Equal(got, want) {
			c.t.Errorf("consumed %v from the new partition, want %v", got, want)
		}
	})
}

func TestTieringIsEnabledPausedAndDisabled(t *testing.T) {
	runTiered(t, 3, func(c *tieredCluster) {
		c.create([]int32{1, 2})
		c.produce(0, 4)
		c.deleteRecords(1)
		c.configure(offloading...)
		c.awaitLocalStart(3)
		c.wantLog(1, 4)

		c.configure("remote.log.copy.disable=true", "local.retention.bytes=-2")
		time.Sleep(time.Second) // the response does not wait until the leader has the setting
		c.produce(4, 6)
		time.Sleep(2 * time.Second)
		c.awaitSegments(2)
		c.wantLog(1, 6)

		c.configure("remote.storage.enable=false", "remote.log.delete.on.disable=true")
		c.awaitSegments(0)
		c.awaitOffset(replica.TimestampLatestTiered, -1)
		c.wantLog(3, 6)

		c.configure(append(offloading, "remote.log.copy.disable=false")...)
		c.awaitLocalStart(5)
		c.wantLog(3, 6)
	})
}

func TestTieredTransactions(t *testing.T) {
	runTiered(t, 3, func(c *tieredCluster) {
		c.create([]int32{1}, offloading...)
		first, second := c.newClient(kgo.TransactionalID("first")), c.newClient(kgo.TransactionalID("second"))
		write := func(client *kgo.Client, key string) {
			c.send(client, &kgo.Record{Key: []byte(key), Value: segmentFiller})
		}
		c.must(errors.Join(first.BeginTransaction(), second.BeginTransaction()))
		write(first, "aborted")
		write(second, "committed")
		write(first, "aborted")
		c.must(second.EndTransaction(c.ctx(), kgo.TryCommit))
		time.Sleep(time.Second)
		c.awaitSegments(0) // the first transaction is still open

		// The second transaction spans the tier's end when the new replica starts there.
		c.must(second.BeginTransaction())
		write(second, "aborted later")
		c.must(first.EndTransaction(c.ctx(), kgo.TryAbort))
		write(second, "aborted later")
		c.awaitLocalStart(4)
		c.reassign(3)
		c.must(second.EndTransaction(c.ctx(), kgo.TryAbort))
		c.awaitOffset(replica.TimestampLatest, 8)
		write(c.client, "plain")
		want := []string{"committed", "plain"}
		for range 2 {
			if got := c.consume(0, "plain", kgo.FetchIsolationLevel(kgo.ReadCommitted())); !slices.Equal(got, want) {
				c.t.Errorf("read_committed returned %v, want %v", got, want)
			}
			c.awaitLocalStart(8)
		}
	})
}

// resetShareGroup sets where the share group "queue" starts.
func (c *tieredCluster) resetShareGroup(to string) {
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: "queue",
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "share.auto.offset.reset", Value: &to}},
	}}
	_, err := c.request(c.Node(1), req)
	c.must(err)
}

func TestShareGroupReadsTieredRecords(t *testing.T) {
	runTiered(t, 1, func(c *tieredCluster) {
		c.create([]int32{1}, offloading...)
		c.produce(0, 4)
		c.awaitLocalStart(3)
		c.resetShareGroup("by_duration:PT1H")
		c.store.hangs.Store(true)
		time.AfterFunc(10*time.Second, func() { c.store.hangs.Store(false) })
		member := c.newClient(kgo.ShareGroup("queue"), kgo.ConsumeTopics(tieredTopic))
		var got []string
		for ctx := c.ctx(); len(got) < 4 && ctx.Err() == nil; {
			for r := range member.PollFetches(ctx).RecordsAll() {
				got = append(got, string(r.Key))
			}
		}
		if want := keysBetween(0, 4); !slices.Equal(got, want) {
			c.t.Errorf("the member got %v, want %v", got, want)
		}
	})
}

func TestTieredReplicaMovesBetweenDirectories(t *testing.T) {
	runTiered(t, 1, func(c *tieredCluster) {
		c.create([]int32{1}, offloading...)
		c.produce(0, 3)
		c.send(c.newClient(), &kgo.Record{Key: []byte(keyAt(3)), Value: segmentFiller})
		c.awaitLocalStart(3)
		for _, dir := range []string{"other", "data"} {
			responses, err := c.admin.AlterBrokerReplicaLogDirs(c.ctx(), 1, kadm.AlterReplicaLogDirsReq{dir: {tieredTopic: {0: {}}}})
			c.must(errors.Join(err, responses[tieredTopic][0].Err))
			c.awaitLocalRecords(1, dir, 1)
		}
		if got := c.producers(); got != 2 {
			c.t.Errorf("the moved replica knows %d producers, want 2", got)
		}
		c.produce(4, 6)
		c.awaitLocalRecords(1, "data", 1)
		c.wantLog(0, 6)
	}, brokertest.Set("log.dirs", "data,other"))
}

func TestStoreOutageAffectsOnlyTieredRecords(t *testing.T) {
	runTiered(t, 3, func(c *tieredCluster) {
		c.create([]int32{1, 2}, offloading...)
		c.produce(0, 4)
		c.awaitLocalStart(3)
		c.store.down.Store(true)
		c.produce(4, 7)
		c.reassign(2, 1)
		c.produce(7, 8)
		time.Sleep(2 * time.Second)
		c.awaitLocalStart(3)
		c.awaitOffset(replica.TimestampEarliest, 0)
		if got := c.fetch(c.leader(), func(req *kmsg.FetchRequest) { req.MaxWaitMillis = 500 }, 0)[0]; got.ErrorCode != kerr.KafkaStorageError.Code {
			c.t.Errorf("a fetch of tiered records returned %+v, want KAFKA_STORAGE_ERROR", got)
		}
		if got := c.fetch(c.leader(), nil, 3)[0]; len(got.RecordBatches) == 0 {
			c.t.Errorf("a fetch of local records returned %+v, want records", got)
		}
		if _, err := c.listOffset(0); !errors.Is(err, kerr.KafkaStorageError) {
			c.t.Errorf("a search by time returned %v, want KAFKA_STORAGE_ERROR", err)
		}
		time.AfterFunc(3*time.Second, func() { c.store.down.Store(false) })
		c.wantLog(0, 8)
		c.awaitLocalStart(7)
	})
}

// A download fails while the fetch waits for it, and its error expires while a later fetch waits.
func TestEveryFetchReportsAStoreOutage(t *testing.T) {
	runTiered(t, 1, func(c *tieredCluster) {
		c.create([]int32{1}, offloading...)
		c.produce(0, 4)
		c.awaitLocalStart(3)
		c.store.down.Store(true)
		for i := range 12 {
			if got := c.fetch(c.leader(), nil, 0)[0]; got.ErrorCode != kerr.KafkaStorageError.Code {
				c.t.Errorf("fetch %d returned error code %d, want KAFKA_STORAGE_ERROR", i, got.ErrorCode)
			}
		}
	})
}

func TestShareFetchDoesNotSpinDuringStoreOutage(t *testing.T) {
	runTiered(t, 1, func(c *tieredCluster) {
		c.create([]int32{1}, offloading...)
		c.produce(0, 4)
		c.awaitLocalStart(3)
		c.resetShareGroup("earliest")
		c.store.down.Store(true)
		var fetches shareFetchCounter
		// Without any backoff, retried heartbeats would stop simulated time while the coordinator loads.
		backoff := kgo.RetryBackoffFn(func(int) time.Duration { return time.Millisecond })
		member := c.newClient(kgo.ShareGroup("queue"), kgo.ConsumeTopics(tieredTopic), kgo.WithHooks(&fetches), backoff)
		ctx, cancel := context.WithTimeout(c.ctx(), 20*time.Second)
		defer cancel()
		for ctx.Err() == nil {
			member.PollFetches(ctx)
		}
		if n := fetches.Load(); n == 0 || n > 220 {
			c.t.Errorf("the member sent %d requests in 20 simulated seconds, want up to ten per second", n)
		}
	})
}

type shareFetchCounter struct{ atomic.Int32 }

func (n *shareFetchCounter) OnBrokerE2E(_ kgo.BrokerMetadata, key int16, _ kgo.BrokerE2E) {
	if key == kmsg.ShareFetch.Int16() {
		n.Add(1)
	}
}

func TestFutureTimestampDoesNotKeepRecordsOnDisk(t *testing.T) {
	runTiered(t, 1, func(c *tieredCluster) {
		c.create([]int32{1}, "remote.storage.enable=true", "local.retention.ms=1000")
		c.send(c.client, &kgo.Record{Key: []byte(keyAt(0)), Value: segmentFiller, Timestamp: time.Now().Add(50 * time.Minute)})
		c.produce(1, 3)
		c.awaitLocalStart(3)
		c.wantLog(0, 3)
	})
}

func TestUploadRateChangesWithoutRestart(t *testing.T) {
	runTiered(t, 1, func(c *tieredCluster) {
		const key = "remote.log.manager.copy.max.bytes.per.second"
		alter := func(change kadm.AlterConfig) {
			altered, err := c.admin.AlterBrokerConfigs(c.ctx(), []kadm.AlterConfig{change})
			c.must(err)
			c.must(altered[0].Err)
		}
		alter(kadm.AlterConfig{Name: key, Value: new("1")})
		c.create([]int32{1}, offloading...)
		c.produce(0, 4)
		time.Sleep(10 * time.Second)
		if at, err := c.listOffset(replica.TimestampLatestTiered); err != nil || at.Offset > 0 {
			c.t.Errorf("the last tiered offset is %d (error %v), want at most one upload at a byte per second", at.Offset, err)
		}
		alter(kadm.AlterConfig{Op: kadm.DeleteConfig, Name: key})
		c.awaitLocalStart(3)
	})
}

func TestSlowStoreDelaysNoOtherPartition(t *testing.T) {
	runTiered(t, 1, func(c *tieredCluster) {
		c.create([]int32{1}, offloading...)
		_, err := c.admin.CreatePartitions(c.ctx(), 1, tieredTopic)
		c.must(err)
		c.produce(0, 3)
		c.send(c.client, &kgo.Record{Partition: 1})
		c.awaitLocalStart(2)
		c.store.hangs.Store(true)
		if got := c.fetch(c.Node(1), nil, 0, 0); got[0].ErrorCode != 0 || len(got[0].RecordBatches) > 0 || len(got[1].RecordBatches) == 0 {
			c.t.Errorf("the fetch returned %+v, want records of only the second partition", got)
		}
		if _, err := c.listOffset(0); !errors.Is(err, kerr.RequestTimedOut) {
			c.t.Errorf("a search by time returned %v, want REQUEST_TIMED_OUT", err)
		}
		time.AfterFunc(time.Second, func() { c.store.hangs.Store(false) })
		if got := c.fetch(c.Node(1), nil, 0)[0]; len(got.RecordBatches) == 0 {
			c.t.Errorf("a fetch that waited for the download returned %+v, want records", got)
		}
	})
}

func TestNewReplicaCopiesFromTheLeaderDuringAStoreOutage(t *testing.T) {
	runTiered(t, 3, func(c *tieredCluster) {
		c.create([]int32{1}, "remote.storage.enable=true", unreachedLimit)
		c.produce(0, 4)
		c.awaitOffset(replica.TimestampLatestTiered, 2)
		c.store.down.Store(true)
		c.reassign(2)
		c.wantLog(0, 4)
	})
}
