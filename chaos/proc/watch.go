package proc

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/pause"
)

// watchEvery is the interval between metadata requests. A fault that targets a leader may therefore
// use information that is this old.
const watchEvery = 100 * time.Millisecond

// slowWatchEvery saves CPU in an incident, whose faults target no leader. It applies from the first
// input on, because services create their topics when they start, and the tap must know their IDs.
const slowWatchEvery = 500 * time.Millisecond

// watch tracks the leaders by polling the cluster's metadata, like any client.
type watch struct {
	client *kgo.Client
	slow   atomic.Bool // selects slowWatchEvery

	mu       sync.Mutex
	metadata kadm.Metadata
	received time.Time // zero until the first response
}

func newWatch(seeds []string, options []kgo.Opt) (*watch, error) {
	client, err := kgo.NewClient(append(slices.Clone(options), kgo.SeedBrokers(seeds...), kgo.ClientID("watch"), kgo.MetadataMinAge(watchEvery/2),
		kgo.RequestRetries(1), kgo.RetryTimeout(time.Second), kgo.RequestTimeoutOverhead(time.Second), kgo.DisableClientMetrics())...)
	if err != nil {
		return nil, err
	}
	return &watch{client: client}, nil
}

func (w *watch) interval() time.Duration {
	if w.slow.Load() {
		return slowWatchEvery
	}
	return watchEvery
}

// run polls until ctx is done.
func (w *watch) run(ctx context.Context) {
	admin := kadm.NewClient(w.client)
	defer w.client.Close()
	for ctx.Err() == nil {
		w.refresh(ctx, admin)
		pause.For(ctx, w.interval())
	}
}

// refresh requests the metadata of the given topics, or of all topics if there are none.
func (w *watch) refresh(ctx context.Context, admin *kadm.Client, topics ...string) {
	attempt, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	metadata, err := admin.Metadata(attempt, topics...)
	if err == nil {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.metadata, w.received = metadata, time.Now()
	}
}

// last returns the most recent metadata, or false if there has been no response yet.
func (w *watch) last() (kadm.Metadata, bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.metadata, !w.received.IsZero()
}

// lastResponse returns when the most recent metadata arrived.
func (w *watch) lastResponse() time.Time {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.received
}

func (w *watch) leader(topic string, partition int) (int, bool) {
	metadata, _ := w.last()
	detail, ok := metadata.Topics[topic].Partitions[int32(partition)]
	return int(detail.Leader), ok && detail.Leader > 0
}

func (w *watch) controller() (int, bool) {
	metadata, known := w.last()
	return int(metadata.Controller), known && metadata.Controller > 0
}

// quorumLeader requests the active controller, because Kafka's metadata names a random broker
// instead. It falls back to the metadata if the request fails.
func (w *watch) quorumLeader() (int, bool) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	req := kmsg.NewPtrDescribeQuorumRequest()
	req.Topics = []kmsg.DescribeQuorumRequestTopic{{Topic: "__cluster_metadata", Partitions: make([]kmsg.DescribeQuorumRequestTopicPartition, 1)}}
	resp, err := req.RequestWith(ctx, w.client)
	if err != nil || len(resp.Topics) == 0 || len(resp.Topics[0].Partitions) == 0 {
		return w.controller()
	}
	leader := int(resp.Topics[0].Partitions[0].LeaderID)
	return leader, leader > 0
}
