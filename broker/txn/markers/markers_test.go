package markers

import (
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/invariant/strict"
	"odradek/broker/env/memenv"
	"odradek/broker/metadata"
	"odradek/broker/metadata/metadatatest"
	"odradek/broker/txn"
	"odradek/broker/wire"
)

// testNode leads all partitions of topic t except t-2, which has no leader. The test sets the
// partitions' responses.
type testNode struct {
	mu        sync.Mutex
	responses map[int32][]*kerr.Error // per partition, one per request; then success
	requests  []string
	callbacks []string
	current   bool
	image     *metadata.Image
}

func (h *testNode) local(req *kmsg.WriteTxnMarkersRequest, done func(*kmsg.WriteTxnMarkersResponse)) {
	h.mu.Lock()
	defer h.mu.Unlock()
	resp := kmsg.NewPtrWriteTxnMarkersResponse()
	for _, m := range req.Markers {
		one := kmsg.NewWriteTxnMarkersResponseMarker()
		for _, topic := range m.Topics {
			answer := kmsg.NewWriteTxnMarkersResponseMarkerTopic()
			answer.Topic = topic.Topic
			for _, index := range topic.Partitions {
				h.requests = append(h.requests, fmt.Sprintf("%s-%d v%d", topic.Topic, index, m.TransactionVersion))
				part := kmsg.NewWriteTxnMarkersResponseMarkerTopicPartition()
				part.Partition = index
				if id, _ := wire.TopicID(&topic.UnknownTags); id != h.image.Topic("t").ID {
					part.ErrorCode = kerr.UnknownTopicOrPartition.Code
				} else if left := h.responses[index]; len(left) > 0 {
					part.ErrorCode = left[0].Code
					h.responses[index] = left[1:]
				}
				answer.Partitions = append(answer.Partitions, part)
			}
			one.Topics = append(one.Topics, answer)
		}
		resp.Markers = append(resp.Markers, one)
	}
	go done(resp)
}

func (h *testNode) callback(what string) func(txn.Ending) {
	return func(e txn.Ending) {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.callbacks = append(h.callbacks, what+" "+e.TransactionalID)
	}
}

// lead sets the leader of t-2.
func (h *testNode) lead(leader int32) {
	img := metadata.NewImage()
	img.Brokers[1] = &metadata.Broker{ID: 1, Epoch: 1, Host: "node1", Port: 9092}
	topic := &metadata.Topic{ID: metadata.UUID{1}, Name: "t"}
	for index := range int32(3) {
		p := &metadata.Partition{Replicas: []int32{1}, ISR: []int32{1}, Leader: 1}
		if index == 2 {
			p.Leader = leader
		}
		topic.Partitions = append(topic.Partitions, p)
	}
	metadatatest.SetTopic(img, topic)
	h.mu.Lock()
	defer h.mu.Unlock()
	h.image = img
}

func newTestNode(t *testing.T) (*testNode, *Sender) {
	h := &testNode{current: true, responses: map[int32][]*kerr.Error{}}
	h.lead(metadata.NoLeader)
	s := New(Config{
		NodeID: 1, Net: memenv.NewNet(), Logger: slog.New(slog.DiscardHandler), Local: h.local,
		Image: func() *metadata.Image {
			h.mu.Lock()
			defer h.mu.Unlock()
			return h.image
		},
		Current: func(txn.Ending) bool {
			h.mu.Lock()
			defer h.mu.Unlock()
			return h.current
		},
		Ended: h.callback("ended"), Undelivered: h.callback("undelivered"),
	})
	t.Cleanup(s.Close)
	return h, s
}

func (h *testNode) want(t *testing.T, callbacks ...string) {
	t.Helper()
	synctest.Wait()
	h.mu.Lock()
	defer h.mu.Unlock()
	if !slices.Equal(h.callbacks, callbacks) {
		t.Errorf("got callbacks %v, want %v", h.callbacks, callbacks)
	}
}

func ending(partitions ...int32) txn.Ending {
	e := txn.Ending{TransactionalID: "x", ProducerID: 7, ProducerEpoch: 1, Committed: true, Bumped: true}
	for _, index := range partitions {
		e.Partitions = append(e.Partitions, txn.Partition{Topic: "t", Index: index})
	}
	return e
}

func TestSenderRetriesUntilAllMarkersAreWritten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, s := newTestNode(t)
		h.responses[0] = []*kerr.Error{kerr.NotLeaderForPartition, kerr.NotEnoughReplicasAfterAppend}
		e := ending(0, 1, 2)
		e.Partitions = append(e.Partitions, txn.Partition{Topic: "deleted", Index: 3}, txn.Partition{Topic: "t", Index: 9})
		s.Send(e)
		time.Sleep(5 * time.Second)
		h.want(t) // t-2 has no leader
		h.lead(1)
		time.Sleep(time.Second)
		h.want(t, "ended x")
		want := []string{"t-0 v2", "t-0 v2", "t-0 v2", "t-1 v2", "t-2 v2"}
		slices.Sort(h.requests)
		if !slices.Equal(h.requests, want) {
			t.Errorf("got requests %v, want %v", h.requests, want)
		}
		s.Send(ending())
		h.want(t, "ended x", "ended x")
		s.Unsure(e)
		h.want(t, "ended x", "ended x", "undelivered x")
	})
}

func TestSenderStopsWhenFenced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, s := newTestNode(t)
		h.responses[0] = []*kerr.Error{kerr.InvalidProducerEpoch}
		s.Send(ending(0, 1))
		h.want(t, "ended x") // a later producer epoch makes the marker unnecessary
		h.responses[0] = []*kerr.Error{kerr.TransactionCoordinatorFenced}
		s.Send(ending(0, 1))
		time.Sleep(time.Minute)
		h.want(t, "ended x", "undelivered x")
		h.current = false
		s.Send(ending(0))
		time.Sleep(time.Minute)
		h.want(t, "ended x", "undelivered x")
	})
}

func TestMiscountedDeliveryIsRetried(t *testing.T) {
	for name, written := range map[string]int{"txn/markers-written": 2, "txn/markers-counted": 3} {
		synctest.Test(t, func(t *testing.T) {
			strict.Expect(t, name)
			h, s := newTestNode(t)
			s.markWritten(&delivery{ending: ending(0, 1), remaining: 2}, written)
			h.want(t, "undelivered x")
		})
	}
}
