package share

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/base/multimap"
	"odradek/broker/config"
	"odradek/broker/internal/deadletter"
	"odradek/broker/metadata"
	"odradek/broker/share/state"
)

// Persister reads and writes the state of share-partitions at the share coordinator, on whichever
// node it runs, and retries while the coordinator moves. An error is either a *kerr.Error or the
// reason why the coordinator could not be reached before ctx was done.
type Persister interface {
	// Read returns the stored state and fences the leaders of earlier epochs. StartOffset is -1 if
	// no start offset has been stored yet.
	Read(ctx context.Context, key state.Key, leaderEpoch int32) (state.State, error)
	// Write stores changes to the state.
	Write(ctx context.Context, key state.Key, s state.State) error
}

// Config configures a Manager.
type Config struct {
	NodeID    int32
	Persister Persister
	// Limits returns the limits of a group.
	Limits func(group string) config.ShareLimits
	// WriteLetters is deadletter.Writer.Write. It is only called for groups with Limits.DeadLetters.
	WriteLetters func(ctx context.Context, key state.Key, pending []deadletter.Range) (end int64, f *deadletter.Failure)
	// Timeout limits a request to the share coordinator.
	Timeout time.Duration
	// Logger reports violated invariants and failed dead letters. It may be nil.
	Logger *slog.Logger
}

// Manager manages the share-partitions of all partitions that this node leads.
type Manager struct {
	cfg        Config
	ctx        context.Context
	cancel     context.CancelFunc
	background sync.WaitGroup

	mu         sync.Mutex
	closed     bool
	partitions map[state.Key]*Partition
	// These are secondary indexes of the keys in partitions.
	byGroup     multimap.Map[string, state.Key]
	byTopic     multimap.Map[metadata.UUID, state.Key]
	byPartition multimap.Map[topicPartition, state.Key]
	// offlineUntil holds the time before which a share-partition must not be reloaded, after an
	// invariant violation.
	offlineUntil map[state.Key]time.Time
	givenUp      map[subscription]losses
}

type topicPartition struct {
	topic metadata.UUID
	index int32
}

// NewManager returns a Manager. The caller must Close it.
func NewManager(cfg Config) *Manager {
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	m := &Manager{
		cfg: cfg, partitions: map[state.Key]*Partition{}, byGroup: multimap.Map[string, state.Key]{},
		byTopic: multimap.Map[metadata.UUID, state.Key]{}, byPartition: multimap.Map[topicPartition, state.Key]{},
		offlineUntil: map[state.Key]time.Time{}, givenUp: map[subscription]losses{},
	}
	m.ctx, m.cancel = context.WithCancel(context.Background())
	return m
}

// Close closes all share-partitions.
func (m *Manager) Close() {
	m.mu.Lock()
	m.closed = true
	m.mu.Unlock()
	m.cancel()
	for _, p := range m.all() {
		p.close(kerr.NotLeaderForPartition)
	}
	m.background.Wait()
}

// spawn runs f on a goroutine that Close waits for. It returns false after Close has been called.
func (m *Manager) spawn(f func()) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.closed {
		return false
	}
	m.background.Go(f)
	return true
}

// Enter starts a fetch from a share-partition. This node must lead the partition in leaderEpoch,
// and the caller must call Leave afterwards. ch is signaled when records may be available, and must
// have a buffer of one. The share-partition is created if necessary; origin supplies its start
// offset if none is stored.
func (m *Manager) Enter(key state.Key, leaderEpoch int32, origin func() (int64, error), ch chan struct{}) (*Partition, *kerr.Error) {
	var delays []span
	for {
		p, created := m.partition(key, leaderEpoch, origin, ch, delays)
		switch {
		case p == nil:
			return nil, kerr.NotLeaderForPartition
		case created || p.watch(ch):
			return p, nil
		}
		delays = p.delays()
		m.remove(p) // p was just closed, so retry with a new one
	}
}

// partition returns a share-partition, or creates one with ch as its first watcher and the delays
// of its predecessor. It returns nil after the Manager is closed.
func (m *Manager) partition(key state.Key, leaderEpoch int32, origin func() (int64, error), ch chan struct{}, delays []span) (p *Partition, created bool) {
	m.mu.Lock()
	before := m.partitions[key]
	if m.closed {
		m.mu.Unlock()
		return nil, false
	}
	if before != nil && before.leaderEpoch == leaderEpoch {
		m.mu.Unlock()
		return before, false
	}
	p = &Partition{
		manager: m, key: key, leaderEpoch: leaderEpoch, origin: origin, inherited: delays,
		watchers: map[chan struct{}]struct{}{ch: {}}, blocked: map[chan struct{}]struct{}{},
	}
	m.partitions[key] = p
	m.byGroup.Add(key.Group, key)
	m.byTopic.Add(key.Topic, key)
	m.byPartition.Add(topicPartition{key.Topic, key.Partition}, key)
	m.checkIndexed(key)
	m.background.Go(p.load)
	m.mu.Unlock()
	if before != nil {
		before.close(kerr.NotLeaderForPartition)
	}
	return p, true
}

// Known returns a share-partition, or nil if it does not exist.
func (m *Manager) Known(key state.Key) *Partition {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.partitions[key]
}

func (m *Manager) remove(p *Partition) {
	m.mu.Lock()
	if key := p.key; m.partitions[key] == p {
		delete(m.partitions, key)
		m.byGroup.Remove(key.Group, key)
		m.byTopic.Remove(key.Topic, key)
		m.byPartition.Remove(topicPartition{key.Topic, key.Partition}, key)
		m.checkIndexed(key)
	}
	m.mu.Unlock()
}

// EndGroup discards a group's share-partitions, because none of its members is connected to this
// node any more.
func (m *Manager) EndGroup(group string) {
	m.mu.Lock()
	partitions := m.appendPartitions(nil, m.byGroup[group])
	m.mu.Unlock()
	for _, p := range partitions {
		p.retire()
	}
}

// Apply handles a metadata update. It closes the share-partitions of partitions that this node no
// longer leads, and applies changed group settings. It visits only the partitions and groups in
// delta, or all if delta is nil or Full, or changes a feature.
func (m *Manager) Apply(img *metadata.Image, delta *metadata.Delta) {
	for _, p := range m.affected(delta) {
		registered := img.TopicByID(p.key.Topic).Partition(p.key.Partition)
		if registered == nil || registered.Leader != m.cfg.NodeID {
			p.close(kerr.NotLeaderForPartition)
		} else {
			p.reloadLimits()
		}
	}
}

func (m *Manager) affected(delta *metadata.Delta) (partitions []*Partition) {
	if delta == nil || delta.Full || delta.Features {
		return m.all()
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, resource := range delta.Configs {
		if resource.Type == metadata.ResourceGroup {
			partitions = m.appendPartitions(partitions, m.byGroup[resource.Name])
		}
	}
	for _, topic := range delta.Topics {
		if topic.Deleted {
			partitions = m.appendPartitions(partitions, m.byTopic[topic.ID])
		}
		for _, index := range topic.Partitions {
			partitions = m.appendPartitions(partitions, m.byPartition[topicPartition{topic.ID, index}])
		}
	}
	return partitions
}

func (m *Manager) all() []*Partition {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Collect(maps.Values(m.partitions))
}

// appendPartitions appends the share-partitions that have the given keys. m.mu is held.
func (m *Manager) appendPartitions(partitions []*Partition, keys map[state.Key]struct{}) []*Partition {
	for key := range keys {
		partitions = append(partitions, m.partitions[key])
	}
	return partitions
}
