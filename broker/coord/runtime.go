package coord

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/commitlog"
	"odradek/broker/metadata"
	"odradek/broker/record"
	"odradek/broker/replica"
)

// Partition is the subset of *replica.Partition that a shard uses. The methods are documented
// there.
type Partition interface {
	Append(requests []replica.AppendRequest)
	BeginVerification(producerID int64, epoch int16) (guard commitlog.Guard, needed bool, err error)
	Fetch(replica.FetchRequest) replica.FetchResult
	ListOffset(currentLeaderEpoch int32, isolation replica.Isolation, timestamp int64) (replica.OffsetAtTime, error)
	Watch(w *replica.Waiter, isolation replica.Isolation, offset int64) *replica.Watch
}

// Config configures a Runtime.
type Config[M Machine] struct {
	NodeID int32
	// Topic is the name of the internal topic.
	Topic string
	// Partition looks up a partition that this node hosts. The error is a *kerr.Error.
	Partition func(topicID metadata.UUID, index int32) (Partition, error)
	// New returns the machine of an empty shard.
	New func() M
	// LoadBytes is how much of the log is read at a time during loading.
	LoadBytes int
	// CommitTimeout is how long a reply waits for the high watermark.
	CommitTimeout time.Duration
	Codec         record.Codec
	Logger        *slog.Logger
}

// loadParallelism limits the number of shards that load concurrently, and therefore the memory used
// for loading.
const loadParallelism = 4

// Runtime manages the shards of the partitions that this node leads.
type Runtime[M Machine] struct {
	cfg Config[M]
	// ctx is canceled by Close, which then waits for the goroutines in background.
	ctx        context.Context
	cancel     context.CancelFunc
	background sync.WaitGroup
	loading    chan struct{} // semaphore with one slot per loading shard
	// starting is done once requests no longer wait for the first load. See awaitStart.
	starting context.Context
	endStart context.CancelFunc

	mu             sync.RWMutex
	closed         bool
	topicID        metadata.UUID
	partitionCount int32 // number of partitions, or 0 if the topic does not exist
	shards         map[int32]*shard[M]
}

// New returns a Runtime without shards. Apply adds them.
func New[M Machine](cfg Config[M]) *Runtime[M] {
	r := &Runtime[M]{cfg: cfg, loading: make(chan struct{}, loadParallelism), shards: make(map[int32]*shard[M])}
	r.ctx, r.cancel = context.WithCancel(context.Background())
	r.starting, r.endStart = context.WithCancel(r.ctx)
	return r
}

// Close discards all shards and waits for their background work.
func (r *Runtime[M]) Close() {
	r.mu.Lock()
	r.closed = true
	shards := r.shards
	r.shards = nil
	r.mu.Unlock()
	r.cancel()
	for _, s := range shards {
		s.resign(kerr.NotCoordinator)
	}
	r.background.Wait()
}

// Apply handles a metadata update. It loads a shard when this node becomes the leader of a
// partition, and discards it when the node loses leadership. Call it for each image in order, after
// the replicas have changed their roles. It does not wait for loading.
func (r *Runtime[M]) Apply(img *metadata.Image, delta *metadata.Delta) {
	topic := img.Topic(r.cfg.Topic)
	for i := range delta.Topics {
		changed := &delta.Topics[i]
		if changed.Name != r.cfg.Topic {
			continue
		}
		if changed.Deleted {
			r.drop(changed.ID)
			continue
		}
		r.mu.Lock()
		r.topicID, r.partitionCount = topic.ID, int32(len(topic.Partitions))
		r.mu.Unlock()
		for _, index := range changed.Partitions {
			r.updateShard(topic, index)
		}
		r.endStartAfterLoads()
	}
}

// drop closes all shards of a deleted topic.
func (r *Runtime[M]) drop(topicID metadata.UUID) {
	r.mu.Lock()
	var shards map[int32]*shard[M]
	if r.topicID == topicID && !r.closed {
		shards = r.shards
		r.shards, r.partitionCount = make(map[int32]*shard[M]), 0
	}
	r.mu.Unlock()
	for _, s := range shards {
		s.resign(kerr.NotCoordinator)
	}
}

// updateShard loads or closes the shard of one partition, depending on whether this node leads it.
// An existing shard is kept if this node is still the leader and the leader epoch has increased by
// at most one, because no other node can have led in between.
func (r *Runtime[M]) updateShard(topic *metadata.Topic, index int32) {
	reg := topic.Partition(index)
	isLeader := reg.Leader == r.cfg.NodeID
	r.mu.RLock()
	before := r.shards[index]
	r.mu.RUnlock()
	if before != nil && isLeader && before.advanceEpoch(reg.LeaderEpoch) {
		return
	}
	var next *shard[M]
	if isLeader {
		next = newShard(r, topic.ID, index, reg.LeaderEpoch)
	}
	// Replace whichever shard is current, not only before. If before has failed, it may have been
	// reloaded since the lookup, still with the old epoch.
	if replaced := r.replace(nil, next, index); replaced != nil {
		replaced.resign(kerr.NotCoordinator)
	}
}

// replace makes next the shard of a partition and starts loading it. If next is nil, it only
// removes the current shard. It returns the shard that was replaced. If before is not nil, replace
// does nothing unless before is still the current shard.
func (r *Runtime[M]) replace(before, next *shard[M], index int32) (replaced *shard[M]) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed || before != nil && r.shards[index] != before {
		return nil
	}
	replaced = r.shards[index]
	delete(r.shards, index)
	if next != nil {
		r.shards[index] = next
		r.background.Go(next.load)
	}
	return replaced
}

// reload closes a failed shard and loads it again, since this node may still lead its partition.
func (r *Runtime[M]) reload(s *shard[M]) {
	s.resign(kerr.NotCoordinator)
	s.mu.Lock()
	next := newShard(r, s.topicID, s.index, s.epoch)
	next.offline = s.offline
	s.mu.Unlock()
	r.replace(s, next, s.index)
}

// spawn runs f on a goroutine that Close waits for. It does nothing after Close has been called.
func (r *Runtime[M]) spawn(f func()) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	if !r.closed {
		r.background.Go(f)
	}
}

// Do calls decide with the machine of the shard that owns key. If that shard is not on this node or
// is not loaded, the request fails with NOT_COORDINATOR, COORDINATOR_LOAD_IN_PROGRESS or
// COORDINATOR_NOT_AVAILABLE. decide must ensure that caller gets a response, immediately or later.
// Until the first load has finished, Do may block for up to a second.
func (r *Runtime[M]) Do(key string, caller Caller, decide func(m M, now time.Time) Effects) {
	r.awaitStart()
	r.mu.RLock()
	closed, count := r.closed, r.partitionCount
	var s *shard[M]
	if count > 0 {
		s = r.shards[PartitionFor(key, count)]
	}
	r.mu.RUnlock()
	switch {
	case closed:
		caller.Refuse(kerr.CoordinatorNotAvailable)
	case s == nil:
		caller.Refuse(kerr.NotCoordinator)
	default:
		s.do(caller, decide)
	}
}

// Each calls decide with the machine of every shard on this node in turn. It first calls newCallers
// with the number of shards, to get one Caller per shard.
func (r *Runtime[M]) Each(newCallers func(n int) []Caller, decide func(m M, caller Caller, now time.Time) Effects) {
	shards := r.sortedShards()
	for i, caller := range newCallers(len(shards)) {
		shards[i].do(caller, func(m M, now time.Time) Effects { return decide(m, caller, now) })
	}
}

// View calls read with the machine of every loaded shard in turn, and never after it has returned.
// read must not change the machine.
func (r *Runtime[M]) View(read func(m M)) {
	for _, s := range r.sortedShards() {
		s.view(read)
	}
}

// sortedShards returns the shards on this node, in the order of their partitions.
func (r *Runtime[M]) sortedShards() []*shard[M] {
	r.mu.RLock()
	defer r.mu.RUnlock()
	shards := make([]*shard[M], 0, len(r.shards))
	for index := range r.partitionCount {
		if s := r.shards[index]; s != nil {
			shards = append(shards, s)
		}
	}
	return shards
}

// Background calls decide asynchronously with every machine, without a caller. It is used to react
// to changes outside the coordinator.
func (r *Runtime[M]) Background(decide func(m M, now time.Time) Effects) {
	r.spawn(func() {
		r.Each(func(n int) []Caller { return make([]Caller, n) },
			func(m M, _ Caller, now time.Time) Effects { return decide(m, now) })
	})
}
