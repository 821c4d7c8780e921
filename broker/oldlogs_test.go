package broker

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/testutil"
	"odradek/broker/commitlog"
	"odradek/broker/config"
	"odradek/broker/protocol/fetchrpc"
	"odradek/broker/protocol/placed"
	"odradek/broker/record"
	"odradek/broker/tier/store"
)

// fetchBatches sends one consumer fetch for topic t to a machine.
func (m *machine) fetchBatches(offset int64, minBytes, maxBytes int32) (batches []record.Batch) {
	t := m.site.t
	m.site.withClient(func(ctx context.Context, client *kgo.Client) {
		req := fetchrpc.Request(5*time.Second, fetchrpc.From{Topic: "t", TopicID: m.image().Topic("t").ID, Offset: offset, MaxBytes: maxBytes})
		req.MinBytes = minBytes
		part, err := fetchrpc.Send(ctx, client.Broker(m.id), req)
		testutil.Must(t, err)
		testutil.Must(t, kerr.ErrorForCode(part.ErrorCode))
		for rest := part.RecordBatches; len(rest) > 0; {
			var batch record.Batch
			batch, rest, err = record.Split(rest)
			testutil.Must(t, err)
			testutil.Must(t, batch.Verify())
			batches = append(batches, batch)
		}
	})
	return batches
}

// onlyLog returns the log of a machine with one replica.
func (m *machine) onlyLog() (log *commitlog.Log) {
	for _, p := range m.broker.replicas.Partitions() {
		log = p.Log()
	}
	return log
}

// wantBatches reads topic t up to an offset, and compares its batches, as offset:records.
func (m *machine) wantBatches(end int64, want string) {
	m.site.t.Helper()
	for _, maxBytes := range []int32{1, 150, 1 << 20} {
		var got []string
		for offset := int64(0); offset < end; {
			batches := m.fetchBatches(offset, 1, maxBytes)
			if len(batches) == 0 {
				m.site.t.Fatalf("a fetch of %d bytes at offset %d returned nothing, want progress up to offset %d", maxBytes, offset, end)
			}
			for _, b := range batches {
				got, offset = append(got, fmt.Sprint(b.BaseOffset(), ":", b.NumRecords())), b.NextOffset()
			}
		}
		if !slices.Equal(got, strings.Fields(want)) {
			m.site.t.Errorf("fetches of %d bytes from node %d returned the batches %v, want %s", maxBytes, m.id, got, want)
		}
	}
}

// writeSupersededBatches leaves empty batches at the offsets 0, 1, 3 and 4. Each is the last one of
// its producer.
func (s *site) writeSupersededBatches() {
	for _, pairs := range strings.Fields("k=0 k=1 a=1 k=2 k=3 k=4 z=1") {
		s.writePairs(pairs)
	}
}

func TestOnlyReplicasFetchEmptyBatches(t *testing.T) {
	onSite(t, []int{9}, func(s *site) {
		s.compactEagerly()
		s.settings["min.insync.replicas"] = "1"
		leader, follower := s.add(1, "broker"), s.add(2, "broker")
		s.up(leader, follower, s.add(9, "controller"))
		s.create("t", 1)
		s.writeSupersededBatches()
		leader.wantBatches(7, "2:1 5:1 6:1")
		s.reassign("t", 1, 2)
		time.Sleep(5 * time.Second)
		if n := follower.onlyLog().ProducerCount(); n != 7 {
			s.t.Errorf("the new replica knows %d producers, want all 7", n)
		}
		follower.wantBatches(7, "2:1 5:1 6:1")
		s.down(leader, follower)
		s.settings["log.cleanup.policy"] = "delete"
		s.up(leader, follower)
		s.awaitInSync(leader, "t")
		leader.wantBatches(7, "2:1 5:1 6:1")
	})
}

func TestFetchSkipsABatchWhoseRemainingRecordsWereRead(t *testing.T) {
	onSingleNode(t, func(s *site, m *machine) {
		s.alterTopic("cleanup.policy", "compact", "min.cleanable.dirty.ratio", "0.01")
		for _, pairs := range strings.Fields("a=1,b=1,k=0 k=1 z=1") {
			s.writePairs(pairs)
		}
		for offset, want := range []int64{0, 0, 3} {
			if got := m.fetchBatches(int64(offset), 1, 1)[0].BaseOffset(); got != want {
				s.t.Errorf("a fetch at offset %d returned the batch at %d, want %d", offset, got, want)
			}
		}
	})
}

func TestConsumersSkipTieredEmptyBatchesWithASmallCache(t *testing.T) {
	onSite(t, []int{1}, func(s *site) {
		s.compactEagerly()
		s.store, s.settings["remote.log.storage.url"], s.settings["min.insync.replicas"] = &store.Memory{}, "file:///bucket", "1"
		s.settings["remote.log.chunk.bytes"], s.settings["remote.log.cache.bytes"] = "1", "1"
		m := s.add(1, "broker,controller")
		s.up(m)
		s.create("t", 1)
		s.writeSupersededBatches()
		s.alterTopic("remote.storage.enable", "true", "local.retention.bytes", "1")
		time.Sleep(30 * time.Minute)
		if start := m.onlyLog().StartOffset(); start < 6 {
			s.t.Fatalf("the local log starts at offset %d, want the empty batches only in the store", start)
		}
		m.wantBatches(7, "2:1 5:1 6:1")
	})
}

// alterTopic sets keys of topic t, each of which is followed by its value.
func (s *site) alterTopic(settings ...string) {
	var changes []kadm.AlterConfig
	for pair := range slices.Chunk(settings, 2) {
		changes = append(changes, kadm.AlterConfig{Name: pair[0], Value: &pair[1]})
	}
	s.withClient(func(ctx context.Context, client *kgo.Client) {
		results, err := kadm.NewClient(client).AlterTopicConfigs(ctx, changes, "t")
		testutil.Must(s.t, err)
		testutil.Must(s.t, results[0].Err)
	})
}

// onSingleNode runs a test on one node with topic t.
func onSingleNode(t *testing.T, test func(s *site, m *machine)) {
	onSite(t, []int{1}, func(s *site) {
		s.settings["min.insync.replicas"] = "1"
		m := s.add(1, "broker,controller")
		s.up(m)
		s.create("t", 1)
		test(s, m)
	})
}

func TestConsumerReachesTheEndOfALogThatEndsWithEmptyBatches(t *testing.T) {
	onSingleNode(t, func(s *site, m *machine) {
		s.writePairs("a=1")
		s.alterTopic(config.MirrorSource, "other/t")
		time.Sleep(time.Second)
		m.appendMirrored(1, slices.Concat(record.EmptyBatch(1, 1), record.EmptyBatch(2, 1), record.EmptyBatch(5, 1)))
		m.wantBatches(6, "0:1 5:0")
	})
}

func (m *machine) appendMirrored(after int64, batches []byte) {
	part := kmsg.ProduceRequestTopicPartition{Records: batches}
	placed.Mark(&part, placed.Place{After: after})
	req := &kmsg.ProduceRequest{Acks: -1, TimeoutMillis: 5000}
	req.Topics = []kmsg.ProduceRequestTopic{{Topic: "t", TopicID: m.image().Topic("t").ID, Partitions: []kmsg.ProduceRequestTopicPartition{part}}}
	m.site.withClient(func(ctx context.Context, client *kgo.Client) {
		resp, err := req.RequestWith(ctx, client.Broker(m.id))
		testutil.Must(m.site.t, err)
		testutil.Must(m.site.t, kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode))
	})
}

// The times in this test are virtual.
func TestConsumerWithABacklogDoesNotWaitForMinBytes(t *testing.T) {
	onSingleNode(t, func(s *site, m *machine) {
		s.write("t", 0, 5)
		s.write("t", 5, 10)
		for _, c := range []struct {
			name   string
			offset int64
			bytes  int32
			waits  bool
		}{{"no further batch fits", 5, 100, false}, {"the segment ends", 0, 1 << 20, false}, {"the log ends", 5, 1 << 20, true}} {
			start := time.Now()
			m.fetchBatches(c.offset, c.bytes, c.bytes)
			if waited := time.Since(start) >= 5*time.Second; waited != c.waits {
				s.t.Errorf("%s: the fetch waited = %t, want %t", c.name, waited, c.waits)
			}
		}
	})
}

func TestRestartsDoNotPostponeRetentionOfRecordsWithoutTimestamps(t *testing.T) {
	onSingleNode(t, func(s *site, m *machine) {
		s.alterTopic("retention.ms", "300000")
		s.withClient(func(ctx context.Context, client *kgo.Client) {
			testutil.Must(s.t, client.ProduceSync(ctx, &kgo.Record{Topic: "t", Timestamp: time.UnixMilli(-1)}).FirstErr())
		})
		for restart, want := range []int64{0, 0, 0, 1} {
			s.down(m)
			s.up(m)
			time.Sleep(2 * time.Minute)
			if got := m.onlyLog().StartOffset(); got != want {
				s.t.Errorf("after restart %d, the log starts at offset %d, want %d", restart+1, got, want)
			}
		}
	})
}

func TestFollowerWarnsWhenItKeepsFailingToAppend(t *testing.T) {
	onSite(t, []int{9}, func(s *site) {
		s.settings["min.insync.replicas"] = "1"
		leader, follower := s.add(1, "broker"), s.add(2, "broker")
		s.up(leader, follower, s.add(9, "controller"))
		s.create("t", 1, 2)
		s.write("t", 0, 1)
		const warning = `level=WARN msg="replication keeps failing"`
		if strings.Contains(follower.logged(), warning) {
			s.t.Error("a healthy follower has logged a warning")
		}
		follower.disk.SetCapacity(1)
		s.write("t", 1, 2)
		time.Sleep(10 * time.Second)
		if n := strings.Count(follower.logged(), warning); n != 1 {
			s.t.Errorf("the follower has logged %d warnings within a minute, want 1", n)
		}
	})
}
