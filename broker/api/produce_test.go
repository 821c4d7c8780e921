package api

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/commitlog"
	"odradek/broker/record"
	"odradek/broker/replica"
)

// aBatch returns a valid batch of one record, after applying the changes to its bytes.
func aBatch(change ...func([]byte)) []byte {
	b := make([]byte, record.HeaderSize)
	b[11] = record.HeaderSize - record.LogOverhead
	b[16] = record.Magic
	b[60] = 1
	for _, each := range change {
		each(b)
	}
	return b
}

func produceTo(topic string, partitions ...int32) *kmsg.ProduceRequest {
	req := kmsg.NewPtrProduceRequest()
	req.Acks, req.TimeoutMillis = -1, 1000
	t := kmsg.NewProduceRequestTopic()
	t.Topic = topic
	if topic == "a" {
		t.TopicID = idA
	}
	for _, index := range partitions {
		p := kmsg.NewProduceRequestTopicPartition()
		p.Partition, p.Records = index, aBatch()
		t.Partitions = append(t.Partitions, p)
	}
	req.Topics = append(req.Topics, t)
	return req
}

func appended(first int64) replica.AppendResult {
	return replica.AppendResult{
		AppendInfo:      commitlog.AppendInfo{FirstOffset: first, LastOffset: first, LogAppendTime: 77, LogStartOffset: 3},
		CurrentLeaderID: -1, CurrentLeaderEpoch: -1,
	}
}

func TestProduceReportsEachPartition(t *testing.T) {
	h := newFixture(t)
	h.a[0].appendResult = appended(40)
	h.a[1].appendResult = failedAppend(kerr.NotEnoughReplicas)
	for version := int16(3); version <= 13; version++ {
		resp := do[*kmsg.ProduceResponse](h, version, produceTo("a", 1, 0, 9))
		parts := resp.Topics[0].Partitions
		if len(parts) != 3 || parts[0].Partition != 1 || parts[0].ErrorCode != kerr.NotEnoughReplicas.Code || parts[0].BaseOffset != -1 {
			t.Fatalf("v%d: got %+v, want three partitions, the first with NOT_ENOUGH_REPLICAS", version, parts)
		}
		if parts[1].ErrorCode != 0 || parts[1].BaseOffset != 40 || parts[1].LogAppendTime != 77 || (version >= 5) != (parts[1].LogStartOffset == 3) {
			t.Errorf("v%d: second partition = %+v, want base offset 40, append time 77 and, from v5, log start offset 3", version, parts[1])
		}
		if parts[2].ErrorCode != kerr.UnknownTopicOrPartition.Code {
			t.Errorf("v%d: third partition = %+v, want UNKNOWN_TOPIC_OR_PARTITION", version, parts[2])
		}
	}
}

func TestProduceValidatesBatches(t *testing.T) {
	for _, test := range []struct {
		name    string
		version int16
		records []byte
		want    *kerr.Error
	}{
		{"valid batch", 9, aBatch(), nil},
		{"none", 9, nil, kerr.InvalidRecord},
		{"truncated", 9, aBatch()[:50], kerr.InvalidRecord},
		{"two", 9, append(aBatch(), aBatch()...), kerr.InvalidRecord},
		{"trailing bytes", 9, append(aBatch(), 1), kerr.InvalidRecord},
		{"old magic", 9, aBatch(func(b []byte) { b[16] = 1 }), kerr.InvalidRecord},
		{"negative length", 9, aBatch(func(b []byte) { b[8] = 0x80 }), kerr.CorruptMessage},
		{"no records", 9, aBatch(func(b []byte) { b[60] = 0 }), kerr.InvalidRecord},
		{"control", 9, aBatch(func(b []byte) { b[22] = 1 << 5 }), kerr.InvalidRecord},
		{"transactional", 9, aBatch(func(b []byte) { b[22] = 1 << 4 }), kerr.TransactionalIDAuthorizationFailed},
		{"zstd", 7, aBatch(func(b []byte) { b[22] = 4 }), nil},
		{"zstd before v7", 6, aBatch(func(b []byte) { b[22] = 4 }), kerr.UnsupportedCompressionType},
	} {
		t.Run(test.name, func(t *testing.T) {
			h := newFixture(t)
			req := produceTo("a", 0)
			req.Topics[0].Partitions[0].Records = test.records
			resp := do[*kmsg.ProduceResponse](h, test.version, req)
			var want int16
			if test.want != nil {
				want = test.want.Code
			}
			if got := resp.Topics[0].Partitions[0].ErrorCode; got != want {
				t.Errorf("code %d, want %d", got, want)
			}
			if wrote := len(h.a[0].appended) > 0; wrote != (test.want == nil) {
				t.Errorf("appended = %v, want an append only for valid batches", wrote)
			}
		})
	}
}

func TestProduceRejectsWholeRequest(t *testing.T) {
	for _, test := range []struct {
		name   string
		change func(*kmsg.ProduceRequest)
		want   *kerr.Error
	}{
		{"acks 2", func(r *kmsg.ProduceRequest) { r.Acks = 2 }, kerr.InvalidRequiredAcks},
		{"acks -2", func(r *kmsg.ProduceRequest) { r.Acks = -2 }, kerr.InvalidRequiredAcks},
		{"transactional without an id", func(r *kmsg.ProduceRequest) {
			r.Topics[0].Partitions[1].Records = aBatch(func(b []byte) { b[22] = 1 << 4 })
		}, kerr.TransactionalIDAuthorizationFailed},
	} {
		h := newFixture(t)
		req := produceTo("a", 0, 1)
		test.change(req)
		resp := do[*kmsg.ProduceResponse](h, 9, req)
		for _, p := range resp.Topics[0].Partitions {
			if p.ErrorCode != test.want.Code {
				t.Errorf("%s: got %+v, want %v", test.name, p, test.want)
			}
		}
		if len(h.a[0].appended) > 0 {
			t.Errorf("%s: records were appended, want none", test.name)
		}
	}
}

func TestProducesArePipelined(t *testing.T) {
	h := newFixture(t)
	h.a[0].held, h.a[1].held = true, true
	first := h.begin(t.Context(), 9, produceTo("a", 0, 1))
	second := h.begin(t.Context(), 9, produceTo("a", 0))
	if len(h.a[0].appended) != 2 {
		t.Fatalf("%d appends while the first waits, want 2", len(h.a[0].appended))
	}
	if !first.released || !second.released {
		t.Error("the request buffers were not released after the records were appended")
	}
	h.a[0].completeAppends(appended(5))
	resp := decode[*kmsg.ProduceResponse](t, second, produceTo("a", 0))
	if resp.Topics[0].Partitions[0].BaseOffset != 5 {
		t.Errorf("second response = %+v, want base offset 5", resp.Topics)
	}
	if len(first.bytes) != 0 {
		t.Error("the first request got a response before its other partition completed")
	}
	h.a[1].completeAppends(appended(6))
	resp = decode[*kmsg.ProduceResponse](t, first, produceTo("a", 0))
	if parts := resp.Topics[0].Partitions; parts[0].BaseOffset != 5 || parts[1].BaseOffset != 6 {
		t.Errorf("first response = %+v, want base offsets 5 and 6", parts)
	}
}

func TestProduceTimesOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newFixture(t)
		h.a[0].held = true
		h.a[1].appendResult = appended(2)
		start := time.Now()
		resp := do[*kmsg.ProduceResponse](h, 9, produceTo("a", 0, 1))
		if parts := resp.Topics[0].Partitions; parts[0].ErrorCode != kerr.RequestTimedOut.Code || parts[1].ErrorCode != 0 {
			t.Errorf("got %+v, want REQUEST_TIMED_OUT for the first partition only", parts)
		}
		if took := time.Since(start); took != time.Second {
			t.Errorf("responded after %v, want 1s", took)
		}
	})
}

func TestProduceWithAcksZeroHasNoResponse(t *testing.T) {
	h := newFixture(t)
	req := produceTo("a", 0)
	req.Acks = 0
	a := h.begin(t.Context(), 9, req)
	if frame := <-a.bytes; frame != nil {
		t.Errorf("got response %x, want none", frame)
	}
	h.a[0].appendResult = failedAppend(kerr.NotLeaderForPartition)
	req = produceTo("a", 0)
	req.Acks = 0
	if err := <-h.begin(t.Context(), 9, req).closed; err == nil {
		t.Error("a failed produce with acks=0 closed the connection without an error")
	}
}

func TestProduceReportsCurrentLeader(t *testing.T) {
	h := newFixture(t)
	moved := failedAppend(kerr.NotLeaderForPartition)
	moved.CurrentLeaderID, moved.CurrentLeaderEpoch = 2, 8
	h.a[0].appendResult, h.a[1].appendResult = moved, moved
	for version := int16(9); version <= 13; version++ {
		resp := do[*kmsg.ProduceResponse](h, version, produceTo("a", 0, 1))
		p := resp.Topics[0].Partitions[0]
		if p.ErrorCode != kerr.NotLeaderForPartition.Code {
			t.Fatalf("v%d: got %+v, want NOT_LEADER_OR_FOLLOWER", version, p)
		}
		if version < 10 {
			continue
		}
		if p.CurrentLeader.LeaderID != 2 || p.CurrentLeader.LeaderEpoch != 8 {
			t.Errorf("v%d: current leader = %+v, want node 2 in epoch 8", version, p.CurrentLeader)
		}
		if len(resp.Brokers) != 1 || resp.Brokers[0].Host != "two" || resp.Brokers[0].Port != 9002 {
			t.Errorf("v%d: endpoints = %+v, want two:9002", version, resp.Brokers)
		}
	}
}

func TestProduceRejectsUnknownTopicID(t *testing.T) {
	h := newFixture(t)
	req := produceTo("a", 0)
	req.Topics[0].TopicID = [16]byte{9}
	resp := do[*kmsg.ProduceResponse](h, 13, req)
	if got := resp.Topics[0].Partitions[0].ErrorCode; got != kerr.UnknownTopicID.Code {
		t.Errorf("code = %d, want UNKNOWN_TOPIC_ID", got)
	}
}

func BenchmarkProduce(b *testing.B) {
	h := newFixture(b)
	h.a[0].appendResult = appended(1)
	req := produceTo("a", 0)
	b.ReportAllocs()
	for b.Loop() {
		h.a[0].appended = h.a[0].appended[:0]
		<-h.begin(context.Background(), 9, req).bytes
	}
}

func FuzzCheckRecords(f *testing.F) {
	f.Add(aBatch(), int16(9))
	f.Add(append(aBatch(), aBatch()[:30]...), int16(3))
	f.Add([]byte{}, int16(13))
	f.Fuzz(func(t *testing.T, records []byte, version int16) {
		if _, err := checkRecords(records, version); err == nil && len(records) < record.HeaderSize {
			t.Errorf("accepted %d bytes as a batch, which is less than a header", len(records))
		}
	})
}

// The coordinator verifies a partition before its first records, and again if the guard was
// invalidated in the meantime. Its error is translated for the request's version.
func TestProduceVerifiesTransaction(t *testing.T) {
	transactional := aBatch(func(b []byte) { b[22] = 1 << 4 })
	for _, test := range []struct {
		name    string
		version int16
		guards  []commitlog.Guard
		says    *kerr.Error
		asked   int
		want    *kerr.Error
	}{
		{"already started in the partition", 12, nil, nil, 0, nil},
		{"in the transaction", 9, []commitlog.Guard{3}, nil, 1, nil},
		{"guard invalidated", 12, []commitlog.Guard{3, 4}, nil, 2, nil},
		{"not in the transaction", 9, []commitlog.Guard{3}, kerr.TransactionAbortable, 1, kerr.InvalidTxnState},
		{"not in the transaction, newer client", 11, []commitlog.Guard{3}, kerr.TransactionAbortable, 1, kerr.TransactionAbortable},
		{"fenced", 12, []commitlog.Guard{3}, kerr.ProducerFenced, 1, kerr.InvalidProducerEpoch},
		{"previous transaction completing", 9, []commitlog.Guard{3}, kerr.ConcurrentTransactions, 1, kerr.NotEnoughReplicas},
		{"previous transaction completing, newer client", 12, []commitlog.Guard{3}, kerr.ConcurrentTransactions, 1, kerr.ConcurrentTransactions},
		{"no coordinator", 12, []commitlog.Guard{3}, kerr.NotCoordinator, 1, kerr.NotEnoughReplicas},
	} {
		h := newFixture(t)
		enlister := &fakeEnlister{says: test.says}
		h.Enlist = enlister
		h.a[0].guards = test.guards
		req := produceTo("a", 0)
		id := "tx"
		req.TransactionID, req.Topics[0].Partitions[0].Records = &id, transactional
		resp := do[*kmsg.ProduceResponse](h, test.version, req)
		want := int16(0)
		if test.want != nil {
			want = test.want.Code
		}
		if got := resp.Topics[0].Partitions[0].ErrorCode; got != want {
			t.Errorf("%s: code %d, want %d", test.name, got, want)
		}
		if len(enlister.requests) != test.asked {
			t.Errorf("%s: got %d coordinator requests, want %d", test.name, len(enlister.requests), test.asked)
		}
		for _, r := range enlister.requests {
			if r.Verify != (test.version < 12) || r.TransactionalID != "tx" || len(r.Partitions) != 1 || r.Partitions[0].Topic != "a" {
				t.Errorf("%s: got coordinator request %+v, want one for tx and topic a that only verifies before v12", test.name, r)
			}
		}
		if test.want == nil && test.guards != nil && h.a[0].requests[0].Guard != test.guards[len(test.guards)-1] {
			t.Errorf("%s: appended with the guard %v, want the last one", test.name, h.a[0].requests[0].Guard)
		}
		if wrote := len(h.a[0].appended) > 0; wrote != (test.want == nil) {
			t.Errorf("%s: appended = %v, want an append only on success", test.name, wrote)
		}
	}
}
