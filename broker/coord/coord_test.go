package coord_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/testutil"
	"odradek/broker/commitlog"
	"odradek/broker/coord"
	"odradek/broker/env/memenv"
	"odradek/broker/metadata"
	"odradek/broker/metadata/metadatatest"
	"odradek/broker/replica"
)

// counter is a machine that counts the records written for each key.
type counter struct {
	counts  map[string]int
	waiting []coord.Caller
	due     time.Time
	ticks   int
	elected []int32
	pending map[int64][]string
	// violation is returned by CheckEffects. If compared is set, counts must match the log.
	violation error
	compared  bool
}

func (c *counter) Replay(r coord.Record) error {
	if string(r.Key) == "bad" {
		return errors.New("invalid record")
	}
	c.counts[string(r.Key)]++
	return nil
}

func (c *counter) Loaded(time.Time) []coord.Effects { return nil }
func (c *counter) Next() time.Time                  { return c.due }
func (c *counter) Abandon() []coord.Caller          { return c.waiting }

func (c *counter) Tick(now time.Time) []coord.Effects {
	c.due = time.Time{}
	c.ticks++
	return []coord.Effects{{Records: []coord.Record{{Key: []byte("tick")}}}}
}

// testCaller is a coord.Caller that stores its response.
type testCaller struct {
	mu     sync.Mutex
	answer any
	err    error
	times  int
	done   chan struct{}
}

func newTestCaller() *testCaller { return &testCaller{done: make(chan struct{}, 10)} }

func (a *testCaller) store(response any, err error) {
	a.mu.Lock()
	a.answer, a.err = response, err
	a.times++
	a.mu.Unlock()
	a.done <- struct{}{}
}

func (a *testCaller) Answer(response any)    { a.store(response, nil) }
func (a *testCaller) Refuse(err *kerr.Error) { a.store(nil, err) }

// result waits for the response, and fails the test unless there is exactly one.
func (a *testCaller) result(t *testing.T) (any, error) {
	t.Helper()
	select {
	case <-a.done:
	case <-time.After(10 * time.Second):
		t.Fatal("timed out waiting for a response")
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.times != 1 {
		t.Fatalf("got %d responses, want 1", a.times)
	}
	return a.answer, a.err
}

func (a *testCaller) pending() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.times == 0
}

// testNode is one of two nodes, with real replicas. The test acts as the controller and as the
// other node.
type testNode struct {
	t        *testing.T
	replicas *replica.Manager
	runtime  *coord.Runtime[*counter]
	image    *metadata.Image
	requests chan kmsg.Request // to the controller
}

var topicID = metadata.UUID{1}

// noController rejects all requests, and keeps the first in requests.
type noController struct{ requests chan kmsg.Request }

func (c noController) Request(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	select {
	case c.requests <- req:
	default:
	}
	return nil, kerr.NotController
}
func (noController) BrokerEpoch() int64 { return 1 }
func (noController) InSession() bool    { return true }

func newTestNode(t *testing.T, minISR int) *testNode {
	disk, requests := memenv.NewDisk(), make(chan kmsg.Request, 1)
	m, err := replica.NewManager(replica.ManagerConfig{
		NodeID: 1, Disk: disk, Dirs: []replica.LogDir{{Path: "data"}}, Net: memenv.NewNet(), Controller: noController{requests},
		TopicSettings: func(*metadata.Image, string) replica.TopicSettings {
			return replica.TopicSettings{Log: commitlog.DefaultConfig(), MinInsyncReplicas: minISR}
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	h := &testNode{t: t, replicas: m, image: metadata.NewImage(), requests: requests}
	h.runtime = coord.New(coord.Config[*counter]{
		NodeID: 1, Topic: "internal", New: func() *counter { return &counter{counts: map[string]int{}} },
		Partition: func(id metadata.UUID, index int32) (coord.Partition, error) { return m.Partition(id, index) },
		LoadBytes: 100, CommitTimeout: 200 * time.Millisecond, Logger: slog.New(slog.DiscardHandler),
	})
	t.Cleanup(func() {
		h.runtime.Close()
		if err := m.Close(); err != nil {
			t.Error(err)
		}
	})
	return h
}

// lead sets the leader, leader epoch and ISR of the only partition.
func (h *testNode) lead(leader, epoch int32, isr ...int32) {
	image := metadata.NewImage()
	for id := int32(1); id <= 2; id++ {
		image.Brokers[id] = &metadata.Broker{ID: id, Epoch: 1, Host: fmt.Sprint("node", id), Port: 9092}
	}
	topic := &metadata.Topic{ID: topicID, Name: "internal", Partitions: []*metadata.Partition{{
		Replicas: []int32{1, 2}, ISR: isr, Leader: leader, LeaderEpoch: epoch, PartitionEpoch: int32(h.image.Version),
	}}}
	metadatatest.SetTopic(image, topic)
	image.Version = h.image.Version + 1
	delta := metadata.Diff(h.image, image)
	h.image = image
	h.replicas.Apply(image, delta)
	h.runtime.Apply(image, delta)
}

// follow notifies the leader that the follower has all records before offset.
func (h *testNode) follow(offset int64) {
	h.t.Helper()
	p, err := h.replicas.Partition(topicID, 0)
	if err != nil {
		h.t.Fatal(err)
	}
	_, epoch := p.LeaderAndEpoch()
	result := p.Fetch(replica.FetchRequest{
		Offset: offset, CurrentLeaderEpoch: epoch, LastFetchedEpoch: -1, MaxBytes: 1, Isolation: replica.LogEnd, ReplicaID: 2, ReplicaEpoch: 1,
	})
	if result.Slice != nil {
		result.Slice.Release()
	}
	if result.Err != nil {
		h.t.Fatal(result.Err)
	}
}

// count writes a record and responds with the number of records for its key.
func (h *testNode) count(key string) *testCaller {
	a := newTestCaller()
	h.runtime.Do("any", a, func(m *counter, _ time.Time) coord.Effects {
		return coord.Effects{Records: []coord.Record{{Key: []byte(key)}}, Replies: []coord.Reply{{To: a, Response: m.counts[key] + 1}}}
	})
	return a
}

// read responds with the number of records for a key.
func (h *testNode) read(key string) *testCaller {
	a := newTestCaller()
	h.runtime.Do("any", a, func(m *counter, _ time.Time) coord.Effects {
		return coord.Effects{Replies: []coord.Reply{{To: a, Response: m.counts[key]}}}
	})
	return a
}

func (h *testNode) want(a *testCaller, response any, err error) {
	h.t.Helper()
	if got, gotErr := a.result(h.t); got != response || !errors.Is(gotErr, err) {
		h.t.Errorf("got response %v and error %v, want %v and %v", got, gotErr, response, err)
	}
}

// awaitActive waits until the shard is loaded.
func (h *testNode) awaitActive() {
	h.t.Helper()
	testutil.Eventually(h.t, "the shard to load", func() bool {
		a := newTestCaller()
		h.runtime.Do("any", a, func(*counter, time.Time) coord.Effects {
			return coord.Effects{Prompt: []coord.Reply{{To: a}}}
		})
		_, err := a.result(h.t)
		if err != nil && err != kerr.CoordinatorLoadInProgress {
			h.t.Fatalf("waiting for the shard to load: %v", err)
		}
		return err == nil
	})
}

func TestRepliesWaitForTheHighWatermark(t *testing.T) {
	synctest.Test(t, repliesWaitForTheHighWatermark)
}

func repliesWaitForTheHighWatermark(t *testing.T) {
	h := newTestNode(t, 1)
	h.want(h.count("a"), nil, kerr.NotCoordinator)
	h.lead(1, 0, 1, 2)
	h.awaitActive()
	write, read := h.count("a"), h.read("a")
	time.Sleep(5 * time.Millisecond)
	if !write.pending() || !read.pending() {
		t.Error("got a response before the follower had the record")
	}
	h.follow(1)
	h.want(write, 1, nil)
	h.want(read, 1, nil)
	h.want(h.read("a"), 1, nil)
}

func TestReplyTimesOut(t *testing.T) { synctest.Test(t, replyTimesOut) }

func replyTimesOut(t *testing.T) {
	h := newTestNode(t, 1)
	h.lead(1, 0, 1, 2)
	h.awaitActive()
	h.want(h.count("a"), nil, kerr.CoordinatorNotAvailable)
	h.follow(1)
	h.want(h.read("a"), 1, nil)
}

func TestRejectedAppendChangesNothing(t *testing.T) { synctest.Test(t, rejectedAppendChangesNothing) }

func rejectedAppendChangesNothing(t *testing.T) {
	h := newTestNode(t, 2)
	h.lead(1, 0, 1)
	h.awaitActive()
	h.want(h.count("a"), nil, kerr.CoordinatorNotAvailable)
	h.want(h.read("a"), 0, nil)
	undone := newTestCaller()
	h.runtime.Do("any", undone, func(*counter, time.Time) coord.Effects {
		return coord.Effects{Records: []coord.Record{{Key: []byte("a")}}, Applied: true,
			Refused: func(err *kerr.Error, _ time.Time) coord.Effects {
				return coord.Effects{Prompt: []coord.Reply{{To: undone, Response: "undone: " + err.Message}}}
			}}
	})
	h.want(undone, "undone: COORDINATOR_NOT_AVAILABLE", nil)
}

func TestLeaderChangeReloadsShard(t *testing.T) { synctest.Test(t, leaderChangeReloadsShard) }

func leaderChangeReloadsShard(t *testing.T) {
	h := newTestNode(t, 1)
	h.lead(1, 0, 1, 2)
	h.awaitActive()
	committed := h.count("a")
	h.follow(1)
	h.want(committed, 1, nil)
	waits := h.count("a")
	forever := newTestCaller()
	h.runtime.Do("any", forever, func(m *counter, _ time.Time) coord.Effects {
		m.waiting = append(m.waiting, forever)
		return coord.Effects{}
	})
	h.lead(2, 1, 1, 2)
	h.want(waits, nil, kerr.NotCoordinator)
	h.want(forever, nil, kerr.NotCoordinator)
	h.want(h.read("a"), nil, kerr.NotCoordinator)

	// After reelection, the node serves the state in its log once the log is committed.
	h.lead(1, 2, 1, 2)
	loading := h.read("a")
	h.want(loading, nil, kerr.CoordinatorLoadInProgress)
	h.follow(2)
	h.awaitActive()
	h.want(h.read("a"), 2, nil)
}

// newLoadingNode returns a node whose shard has one count of "a", and is loading until follow is
// called.
func newLoadingNode(t *testing.T) *testNode {
	h := newTestNode(t, 1)
	h.lead(1, 0, 1, 2)
	h.awaitActive()
	written := h.count("a")
	h.lead(2, 1, 1, 2)
	h.want(written, nil, kerr.NotCoordinator)
	h.lead(1, 2, 1, 2) // loading waits until the record is committed
	synctest.Wait()
	h.want(h.read("a"), nil, kerr.CoordinatorLoadInProgress)
	return h
}

func TestRequestWaitsForTopicAndFirstLoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestNode(t, 1)
		early := make(chan *testCaller, 1)
		go func() { early <- h.count("a") }()
		synctest.Wait()
		h.lead(1, 0, 1)
		h.want(<-early, 1, nil)
	})
}

func TestOnlyOneRequestWaitsForMissingTopic(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, began := newTestNode(t, 1), time.Now()
		for range 3 {
			h.want(h.read("a"), nil, kerr.NotCoordinator)
		}
		if waited := time.Since(began); waited != time.Second {
			t.Errorf("three requests waited for %v in total, want 1s", waited)
		}
	})
}

func TestBackgroundWaitsForLoading(t *testing.T) { synctest.Test(t, backgroundWaitsForLoading) }

// A background operation that arrives during loading must run afterwards.
func backgroundWaitsForLoading(t *testing.T) {
	h := newLoadingNode(t)
	h.runtime.Background(func(m *counter, _ time.Time) coord.Effects {
		m.counts["seen"] = m.counts["a"]
		return coord.Effects{}
	})
	synctest.Wait()
	h.follow(1)
	h.awaitActive()
	h.want(h.read("seen"), 1, nil)
}

func TestViewSkipsLoadingShard(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newLoadingNode(t)
		views := 0
		h.runtime.View(func(*counter) { views++ })
		h.follow(1)
		h.awaitActive()
		if views != 0 {
			t.Errorf("a view during loading was called %d times, want never", views)
		}
		h.runtime.View(func(*counter) { views++ })
		if views != 1 {
			t.Errorf("a view of one loaded shard was called %d times, want once", views)
		}
	})
}

func TestShardSurvivesNextEpochOfSameLeader(t *testing.T) {
	synctest.Test(t, shardSurvivesNextEpochOfSameLeader)
}

func shardSurvivesNextEpochOfSameLeader(t *testing.T) {
	h := newTestNode(t, 1)
	h.lead(1, 0, 1, 2)
	h.awaitActive()
	mark := newTestCaller()
	h.runtime.Do("any", mark, func(m *counter, _ time.Time) coord.Effects {
		m.counts["in memory"] = 7
		return coord.Effects{Prompt: []coord.Reply{{To: mark}}}
	})
	h.want(mark, nil, nil)
	h.lead(1, 1, 1)
	h.want(h.read("in memory"), 7, nil)
	h.want(h.count("a"), 1, nil)
	h.lead(1, 3, 1) // another node may have led epoch 2
	h.awaitActive()
	h.want(h.read("in memory"), 0, nil)
	h.want(h.read("a"), 1, nil)
}

func TestLoadReadsLogInChunks(t *testing.T) { synctest.Test(t, loadReadsLogInChunks) }

func loadReadsLogInChunks(t *testing.T) {
	h := newTestNode(t, 1)
	h.lead(1, 0, 1)
	h.awaitActive()
	for range 50 {
		h.want(h.count("bad"), 1, nil)
		h.count("a").result(t)
	}
	h.lead(1, 5, 1)
	h.awaitActive()
	h.want(h.read("a"), 50, nil)
}

func TestAppendOfManyRecords(t *testing.T) { synctest.Test(t, appendOfManyRecords) }

func appendOfManyRecords(t *testing.T) {
	h := newTestNode(t, 1)
	h.lead(1, 0, 1)
	h.awaitActive()
	a := newTestCaller()
	h.runtime.Do("any", a, func(*counter, time.Time) coord.Effects {
		e := coord.Effects{Replies: []coord.Reply{{To: a, Response: "written"}}}
		for range 30 {
			e.Records = append(e.Records, coord.Record{Key: []byte("a"), Value: make([]byte, 100<<10)})
		}
		return e
	})
	h.want(a, "written", nil)
	h.want(h.count("a"), 31, nil) // the shard still tracks the log end offset correctly
}

func TestTickIsCalledWhenDue(t *testing.T) { synctest.Test(t, tickIsCalledWhenDue) }

func tickIsCalledWhenDue(t *testing.T) {
	h := newTestNode(t, 1)
	h.lead(1, 0, 1)
	h.awaitActive()
	armed := newTestCaller()
	h.runtime.Do("any", armed, func(m *counter, now time.Time) coord.Effects {
		m.due = now.Add(20 * time.Millisecond)
		return coord.Effects{Prompt: []coord.Reply{{To: armed}}}
	})
	h.want(armed, nil, nil)
	testutil.EventuallyWithin(t, 10*time.Second, "Tick to be called", func() bool {
		n, _ := h.read("tick").result(t)
		return n == 1
	})
}

// The hashes are those of Java's String.hashCode. The partitions of "my-group" and "abc" were
// observed on Kafka 4.3.1.
func TestPartitionFor(t *testing.T) {
	for key, want := range map[string]int32{
		"": 0, "abc": 96354 % 50, "polygenelubricants": 0, "my-group": 1906497762 % 50, "ü": 252 % 50, "😀": 1772899 % 50,
	} {
		if got := coord.PartitionFor(key, 50); got != want {
			t.Errorf("PartitionFor(%q) = %d, want %d", key, got, want)
		}
	}
}
