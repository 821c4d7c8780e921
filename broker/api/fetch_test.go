package api

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/commitlog"
	"odradek/broker/replica"
	"odradek/broker/server"
	"odradek/broker/wire"
)

// fakeSlice holds records and counts how often they are released.
type fakeSlice struct {
	bytes    []byte
	released int
}

func (s *fakeSlice) Len() int                  { return len(s.bytes) }
func (s *fakeSlice) ReadInto(buf []byte) error { copy(buf, s.bytes); return nil }
func (s *fakeSlice) Release()                  { s.released++ }

func fetchOf(replicaID int32, topic string, partitions ...int32) *kmsg.FetchRequest {
	req := kmsg.NewPtrFetchRequest()
	req.ReplicaID, req.ReplicaState.ID = replicaID, replicaID
	req.MaxWaitMillis, req.MinBytes, req.MaxBytes = 1000, 1, 1000
	t := kmsg.NewFetchRequestTopic()
	t.Topic = topic
	if topic == "a" {
		t.TopicID = idA
	}
	for _, index := range partitions {
		p := kmsg.NewFetchRequestTopicPartition()
		p.Partition, p.FetchOffset, p.PartitionMaxBytes = index, 10, 600
		t.Partitions = append(t.Partitions, p)
	}
	req.Topics = append(req.Topics, t)
	return req
}

// read returns a fetch result with size bytes of records.
func read(size int) replica.FetchResult {
	result := failedFetch(nil)
	result.HighWatermark, result.LastStableOffset, result.LogStartOffset = 20, 19, 3
	if size > 0 {
		result.Slice, result.NextOffset = &fakeSlice{bytes: make([]byte, size)}, result.HighWatermark
	}
	return result
}

func TestFetchWorksInEveryVersion(t *testing.T) {
	for version := int16(4); version <= 18; version++ {
		h := newFixture(t)
		h.a[0].fetchResult, h.a[1].fetchResult = read(500), read(0)
		slice := h.a[0].fetchResult.Slice.(*fakeSlice)
		req := fetchOf(-1, "a", 0, 1, 9)
		req.Topics[0].Partitions[0].CurrentLeaderEpoch, req.Topics[0].Partitions[0].LastFetchedEpoch = 7, 6
		resp := do[*kmsg.FetchResponse](h, version, req)
		parts := resp.Topics[0].Partitions
		if len(parts) != 3 || len(parts[0].RecordBatches) != 500 || parts[0].HighWatermark != 20 || parts[0].LastStableOffset != 19 {
			t.Fatalf("v%d: got %+v, want three partitions, the first with 500 bytes, high watermark 20 and last stable offset 19", version, parts)
		}
		if version >= 5 && parts[0].LogStartOffset != 3 {
			t.Errorf("v%d: log start offset = %d, want 3", version, parts[0].LogStartOffset)
		}
		if parts[2].ErrorCode != kerr.UnknownTopicOrPartition.Code {
			t.Errorf("v%d: unknown partition = %+v, want UNKNOWN_TOPIC_OR_PARTITION", version, parts[2])
		}
		if slice.released != 1 {
			t.Errorf("v%d: records were released %d times, want once", version, slice.released)
		}
		first, second := h.a[0].fetched[0], h.a[1].fetched[0]
		if first.Offset != 10 || first.MaxBytes != 600 || !first.AtLeastOne || first.ReplicaID != -1 || first.Isolation != replica.HighWatermark {
			t.Errorf("v%d: first read = %+v, want a consumer read of 600 bytes at offset 10", version, first)
		}
		if second.MaxBytes != 500 || second.AtLeastOne {
			t.Errorf("v%d: second read = %+v, want a strict limit of the remaining 500 bytes", version, second)
		}
		if first.AllowFollower != (version >= 11) {
			t.Errorf("v%d: AllowFollower = %v, want it set from v11", version, first.AllowFollower)
		}
	}
}

func TestFetchReportsAbortedTransactions(t *testing.T) {
	for isolation := range int8(2) {
		h := newFixture(t)
		h.a[0].fetchResult = read(5)
		if isolation == 1 {
			h.a[0].fetchResult.AbortedTxns = []commitlog.AbortedTxn{{ProducerID: 3, FirstOffset: 11, LastOffset: 15}, {ProducerID: 4, FirstOffset: 12, LastOffset: 14}}
		}
		req := fetchOf(-1, "a", 0)
		req.IsolationLevel = isolation
		part := do[*kmsg.FetchResponse](h, 12, req).Topics[0].Partitions[0]
		switch got := part.AbortedTransactions; {
		case isolation == 0 && got != nil:
			t.Errorf("read_uncommitted: aborted transactions = %+v, want nil", got)
		case isolation == 1 && (len(got) != 2 || got[0].ProducerID != 3 || got[0].FirstOffset != 11 || got[1].ProducerID != 4):
			t.Errorf("read_committed: aborted transactions = %+v, want those of producers 3 and 4", got)
		}
	}
}

func TestFetchIsolationDependsOnSender(t *testing.T) {
	for _, test := range []struct {
		name      string
		version   int16
		change    func(*kmsg.FetchRequest)
		isolation replica.Isolation
		id        int32
		epoch     int64
	}{
		{"consumer", 12, func(*kmsg.FetchRequest) {}, replica.HighWatermark, -1, -1},
		{"read_committed consumer", 12, func(r *kmsg.FetchRequest) { r.IsolationLevel = 1 }, replica.Committed, -1, -1},
		{"follower", 12, func(r *kmsg.FetchRequest) { r.ReplicaID = 2 }, replica.LogEnd, 2, -1},
		{"follower with replica state", 15, func(r *kmsg.FetchRequest) { r.ReplicaState.ID, r.ReplicaState.Epoch = 2, 44 }, replica.LogEnd, 2, 44},
	} {
		h := newFixture(t)
		h.a[0].fetchResult = read(5)
		req := fetchOf(-1, "a", 0)
		test.change(req)
		do[*kmsg.FetchResponse](h, test.version, req)
		if got := h.a[0].fetched[0]; got.Isolation != test.isolation || got.ReplicaID != test.id || got.ReplicaEpoch != test.epoch {
			t.Errorf("%s: read = %+v, want isolation %v, replica %d, epoch %d", test.name, got, test.isolation, test.id, test.epoch)
		}
	}
}

func TestFetchWaitsForData(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newFixture(t)
		little := read(3)
		h.a[0].fetchResult, h.a[1].fetchResult = little, read(0)
		req := fetchOf(-1, "a", 0, 1)
		req.MinBytes = 8
		start := time.Now()
		go func() {
			time.Sleep(300 * time.Millisecond)
			h.a[0].set(read(3))
			h.a[1].wake(read(2)) // five bytes in total, below min_bytes
			time.Sleep(300 * time.Millisecond)
			h.a[0].set(read(3))
			h.a[1].wake(read(6))
		}()
		resp := do[*kmsg.FetchResponse](h, 12, req)
		if took := time.Since(start); took != 600*time.Millisecond {
			t.Errorf("responded after %v, want 600ms", took)
		}
		if parts := resp.Topics[0].Partitions; len(parts[0].RecordBatches) != 3 || len(parts[1].RecordBatches) != 6 {
			t.Errorf("got %+v, want 3 and 6 bytes of records", parts)
		}
		if released := little.Slice.(*fakeSlice).released; released != 1 {
			t.Errorf("the first read was released %d times, want once", released)
		}
	})
}

// After a wait, a partition that is still empty is not read again, except at the deadline, when the
// response needs all current offsets.
func TestFetchRereadsOnlyChangedPartitions(t *testing.T) {
	for _, test := range []struct {
		name   string
		woken  int // bytes that arrive in partition 1 during the wait
		before int // bytes in partition 0 from the start
		reads  [2]int
	}{
		{"no data arrives", 0, 0, [2]int{2, 2}},
		{"enough arrives in the other partition", 8, 0, [2]int{1, 2}},
		{"too little arrives in the other partition", 2, 0, [2]int{2, 3}},
		{"enough together with existing data", 5, 3, [2]int{2, 2}},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := newFixture(t)
				h.a[0].fetchResult, h.a[1].fetchResult = read(test.before), read(0)
				req := fetchOf(-1, "a", 0, 1)
				req.MinBytes = 8
				go func() {
					time.Sleep(300 * time.Millisecond)
					if test.woken > 0 {
						h.a[0].set(read(test.before))
						h.a[1].wake(read(test.woken))
					}
				}()
				do[*kmsg.FetchResponse](h, 12, req)
				if reads := [2]int{len(h.a[0].fetched), len(h.a[1].fetched)}; reads != test.reads {
					t.Errorf("read %v times, want %v", reads, test.reads)
				}
			})
		})
	}
}

func TestFetchWaitsOnlyWhenUseful(t *testing.T) {
	for _, test := range []struct {
		name    string
		prepare func(*fixture, *kmsg.FetchRequest)
		want    time.Duration
	}{
		{"timeout", func(*fixture, *kmsg.FetchRequest) {}, time.Second},
		{"max_wait_ms is 0", func(_ *fixture, r *kmsg.FetchRequest) { r.MaxWaitMillis = 0 }, 0},
		{"min_bytes is 0", func(_ *fixture, r *kmsg.FetchRequest) { r.MinBytes = 0 }, 0},
		{"an error", func(h *fixture, _ *kmsg.FetchRequest) { h.a[0].fetchResult = failedFetch(kerr.OffsetOutOfRange) }, 0},
		{"storage error for a consumer", func(h *fixture, _ *kmsg.FetchRequest) {
			h.a[0].fetchResult = failedFetch(kerr.KafkaStorageError)
		}, storageErrorWait},
		{"storage error for a follower, which has its own backoff", func(h *fixture, r *kmsg.FetchRequest) {
			r.ReplicaID, h.a[0].fetchResult = 2, failedFetch(kerr.KafkaStorageError)
		}, 0},
		{"diverging log", func(h *fixture, _ *kmsg.FetchRequest) {
			h.a[0].fetchResult.DivergingEpoch = &wire.EpochEndOffset{Epoch: 3, EndOffset: 9}
		}, 0},
		{"partition on another node", func(_ *fixture, r *kmsg.FetchRequest) {
			r.Topics[0].Partitions = append(r.Topics[0].Partitions, kmsg.FetchRequestTopicPartition{Partition: 2})
		}, 0},
		{"only unknown partitions", func(_ *fixture, r *kmsg.FetchRequest) { r.Topics[0].Topic = "none" }, 0},
		{"one unknown partition", func(_ *fixture, r *kmsg.FetchRequest) {
			r.Topics[0].Partitions = append(r.Topics[0].Partitions, kmsg.FetchRequestTopicPartition{Partition: 9})
		}, time.Second},
		{"nothing", func(_ *fixture, r *kmsg.FetchRequest) { r.Topics = nil }, 0},
		{"follower with little data", func(h *fixture, r *kmsg.FetchRequest) {
			r.ReplicaID, r.MinBytes = 2, 100
			h.a[0].fetchResult = read(1)
		}, 0},
		{"idle follower whose max_bytes is 0", func(_ *fixture, r *kmsg.FetchRequest) {
			r.ReplicaID, r.MaxBytes, r.Topics[0].Partitions[0].LogStartOffset = 2, 0, 3
		}, time.Second},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := newFixture(t)
				h.a[0].fetchResult = read(0)
				req := fetchOf(-1, "a", 0)
				test.prepare(h, req)
				start := time.Now()
				do[*kmsg.FetchResponse](h, 12, req)
				if took := time.Since(start); took != test.want {
					t.Errorf("responded after %v, want %v", took, test.want)
				}
			})
		})
	}
}

func TestFetchStopsWhenConnectionCloses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newFixture(t)
		h.a[0].fetchResult = read(0)
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(10*time.Millisecond, cancel)
		start := time.Now()
		h.begin(ctx, 12, fetchOf(-1, "a", 0))
		if took := time.Since(start); took != 10*time.Millisecond {
			t.Errorf("the fetch ran for %v, want 10ms", took)
		}
	})
}

func TestFetchReportsCurrentLeader(t *testing.T) {
	for version := int16(11); version <= 18; version++ {
		h := newFixture(t)
		resp := do[*kmsg.FetchResponse](h, version, fetchOf(-1, "a", 2))
		p := resp.Topics[0].Partitions[0]
		if p.ErrorCode != kerr.NotLeaderForPartition.Code {
			t.Fatalf("v%d: got %+v, want NOT_LEADER_OR_FOLLOWER", version, p)
		}
		if version >= 12 && (p.CurrentLeader.LeaderID != 2 || p.CurrentLeader.LeaderEpoch != 7) {
			t.Errorf("v%d: current leader = %+v, want node 2 in epoch 7", version, p.CurrentLeader)
		}
		if version >= 16 && (len(resp.Brokers) != 1 || resp.Brokers[0].Host != "two") {
			t.Errorf("v%d: endpoints = %+v, want host two", version, resp.Brokers)
		}
	}
}

// TestAllocationsDoNotGrowWithRecords compares small and large fetch and produce requests.
func TestAllocationsDoNotGrowWithRecords(t *testing.T) {
	h := newFixture(t)
	h.a[0].appendResult = appended(1)
	measure := func(size int) float64 {
		slice := &fakeSlice{bytes: make([]byte, size)}
		fetched, produced := fetchOf(-1, "a", 0), produceTo("a", 0)
		produced.Topics[0].Partitions[0].Records = aBatch(func(b []byte) { b[59], b[60] = byte(size>>8), byte(size)|1 })
		return testing.AllocsPerRun(100, func() {
			h.a[0].fetchResult = read(0)
			h.a[0].fetchResult.Slice = slice
			h.a[0].fetched, h.a[0].appended = h.a[0].fetched[:0], h.a[0].appended[:0]
			<-h.begin(context.Background(), 12, fetched).bytes
			<-h.begin(context.Background(), 9, produced).bytes
		})
	}
	// The test's copy of the response is one allocation, whatever its size.
	if few, many := measure(100), measure(60_000); many > few+2 {
		t.Errorf("got %v allocations for few records and %v for many, want at most 2 more", few, many)
	}
}

func BenchmarkFetch(b *testing.B) {
	for _, partitions := range []int{1, 100} {
		b.Run(fmt.Sprint(partitions), func(b *testing.B) {
			h := newFixture(b)
			slice := &fakeSlice{bytes: make([]byte, 1000)}
			req := fetchOf(-1, "a")
			req.MaxBytes = 1 << 30
			for range partitions {
				p := kmsg.NewFetchRequestTopicPartition()
				p.PartitionMaxBytes = 1 << 20
				req.Topics[0].Partitions = append(req.Topics[0].Partitions, p)
			}
			b.ReportAllocs()
			for b.Loop() {
				h.a[0].fetchResult = read(0)
				h.a[0].fetchResult.Slice = slice
				h.a[0].fetched = h.a[0].fetched[:0]
				<-h.begin(context.Background(), 12, req).bytes
			}
		})
	}
}

// A preferred read replica is reported immediately, without records, and in every response of a
// session.
func TestFetchRedirectsToPreferredReadReplica(t *testing.T) {
	h := newFixture(t)
	elsewhere := read(0)
	elsewhere.PreferredReadReplica = 2
	h.a[0].fetchResult = elsewhere
	req := sessionRequest(0, 0, 0)
	req.Rack, req.MaxWaitMillis = "r2", 1<<30
	for epoch := range int32(3) {
		resp := do[*kmsg.FetchResponse](h, 12, req)
		if len(resp.Topics) != 1 || resp.Topics[0].Partitions[0].PreferredReadReplica != 2 || h.a[0].fetched[epoch].Rack != "r2" {
			t.Fatalf("got response %+v for read %+v, want preferred read replica 2 for rack r2", resp, h.a[0].fetched[epoch])
		}
		req.SessionID, req.SessionEpoch, req.Topics = resp.SessionID, epoch+1, nil
	}
}

// Followers get a new high watermark immediately if consumers fetch from them, and otherwise with
// the next response.
func TestFollowersLearnHighWatermark(t *testing.T) {
	const at, longest = 300 * time.Millisecond, time.Second
	for _, test := range []struct {
		topic    string
		settings []string
		// The expected response times if the high watermark moves during the wait, and before the
		// request.
		first, second time.Duration
	}{
		{"a", []string{"replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector"}, at, 0},
		{GroupTopic, []string{"replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector"}, longest, longest},
		{"a", []string{"replica.selector.class=org.apache.kafka.common.replica.LeaderSelector"}, longest, longest},
		{"a", nil, longest, longest},
	} {
		t.Run(fmt.Sprint(test.topic, test.settings), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := newFixture(t, test.settings...)
				h.controller.image.TopicByID(idA).Name = test.topic
				h.a[0].fetchResult = read(0)
				req := fetchOf(2, "a", 0)
				req.SessionEpoch, req.Topics[0].Partitions[0].LogStartOffset = 0, 3
				req.SessionID, req.Topics = do[*kmsg.FetchResponse](h, 17, req).SessionID, nil
				ask := func(epoch int32, mark int64, want time.Duration) {
					t.Helper()
					req.SessionEpoch = epoch
					start := time.Now()
					resp := do[*kmsg.FetchResponse](h, 17, req)
					if took := time.Since(start); took != want || len(resp.Topics) != 1 || resp.Topics[0].Partitions[0].HighWatermark != mark {
						t.Errorf("responded after %v, want %v with the new high watermark: %+v", took, want, resp)
					}
				}
				moved := read(0)
				moved.HighWatermark = 21
				time.AfterFunc(at, func() { h.a[0].wake(moved) })
				ask(1, 21, test.first)
				moved.HighWatermark = 22
				h.a[0].set(moved)
				ask(2, 22, test.second)
			})
		})
	}
}

// Data that a throttled follower may not read does not wake its fetch, which waits until it times
// out.
func TestThrottledFollowerWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newFixture(t)
		throttled := read(0)
		throttled.Throttled = true
		h.a[0].fetchResult, h.a[1].fetchResult = throttled, read(0)
		start := time.Now()
		req := fetchOf(2, "a", 0, 1)
		for i := range req.Topics[0].Partitions {
			req.Topics[0].Partitions[i].LogStartOffset = 3
		}
		time.AfterFunc(time.Millisecond, func() {
			if n, others := h.a[0].watched(), h.a[1].watched(); n != 0 || others != 1 {
				t.Errorf("got %d waiters on the throttled partition and %d on the other, want 0 and 1", n, others)
			}
		})
		do[*kmsg.FetchResponse](h, 17, req)
		if took := time.Since(start); took != time.Second {
			t.Errorf("responded after %v, want 1s", took)
		}
	})
}

func TestRepairFetchNeedsFollowerPermissions(t *testing.T) {
	for granted, want := range map[Operation]int16{OpRead: kerr.TopicAuthorizationFailed.Code, OpClusterAction: 0} {
		h := newFixture(t)
		h.Authorizer = func(_ *server.Peer, operation Operation, _ ResourceType, _ string) bool { return operation == granted }
		h.a[0].fetchResult = read(5)
		req := fetchOf(-1, "a", 0)
		wire.MarkRepair(req, "")
		got := do[*kmsg.FetchResponse](h, 12, req).Topics[0].Partitions[0].ErrorCode
		if served := len(h.a[0].fetched) == 1 && h.a[0].fetched[0].Repair; got != want || served != (want == 0) {
			t.Errorf("with permission %v: error code %d, served as a repair: %t; want code %d", granted, got, served, want)
		}
	}
}

func TestFetchContinuesAfterAPrefetch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newFixture(t)
		prefetch, finish := context.WithCancel(t.Context())
		h.a[0].fetchResult, h.a[1].fetchResult = read(0), read(0)
		h.a[0].fetchResult.Prefetch = prefetch
		time.AfterFunc(300*time.Millisecond, func() {
			h.a[0].set(read(5))
			finish()
		})
		req, start := fetchOf(2, "a", 0, 1), time.Now()
		req.Topics[0].Partitions[0].LogStartOffset, req.Topics[0].Partitions[1].LogStartOffset = 3, 3
		part := do[*kmsg.FetchResponse](h, 12, req).Topics[0].Partitions[0]
		if took := time.Since(start); took != 300*time.Millisecond || len(part.RecordBatches) != 5 {
			t.Errorf("got %d bytes after %v, want 5 after 300ms", len(part.RecordBatches), took)
		}
	})
}
