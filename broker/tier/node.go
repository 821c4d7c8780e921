package tier

import (
	"container/list"
	"context"
	"fmt"
	"log/slog"
	"sync"

	"odradek/broker/base/aging"
	"odradek/broker/base/pause"
	"odradek/broker/config"
	"odradek/broker/env"
	"odradek/broker/loggers"
	"odradek/broker/metadata"
	"odradek/broker/tier/format"
	"odradek/broker/tier/store"
)

// Config configures a Node.
type Config struct {
	Store store.Store
	config.Tiering
	// Commit sends a change to the active controller. After an error, the change may or may not
	// have been applied.
	Commit func(context.Context, metadata.TierChange) error
	Logger *slog.Logger
	// Dir is the directory on Disk for marksFile. Without a Disk, marks are kept only in memory.
	Disk env.Disk
	Dir  string
	// IsDeleted, if set, reports whether a topic is known to be deleted.
	IsDeleted func(topicID metadata.UUID) bool
}

// Indexes get one part in indexShare of the cache, and at least indexBytesMin. They have their own
// cache because a read needs an index and a chunk together, so neither may evict the other.
const (
	indexShare    = 8
	indexBytesMin = 1 << 20
)

// Node is a broker's access to the object store.
type Node struct {
	cfg      Config
	store    store.Store
	counters counters
	ctx      context.Context
	cancel   context.CancelFunc

	uploaders, readers, confirmers semaphore
	// sweepers limits listings and the writes of only a manifest, which must not wait for uploads.
	sweepers semaphore
	// confirmRate has the limit of copyRate, so that confirmations keep up with the uploads.
	copyRate, fetchRate, confirmRate *rateLimiter

	chunks      *cache[[]byte]
	indexes     *cache[*format.Index]
	downloadLog loggers.Limiter
	unstored    unstoredMarks

	mu         sync.Mutex
	leaders    list.List // of *Leader, in the order in which they started
	background sync.WaitGroup
}

// NewNode returns a Node. It does not contact the store.
func NewNode(cfg Config) *Node {
	n := &Node{
		cfg: cfg, uploaders: make(semaphore, cfg.Uploaders), readers: make(semaphore, cfg.Readers), confirmers: make(semaphore, cfg.Uploaders),
		sweepers: make(semaphore, cfg.Uploaders), copyRate: newRateLimiter(), fetchRate: newRateLimiter(), confirmRate: newRateLimiter(),
	}
	n.ctx, n.cancel = context.WithCancel(context.Background())
	n.counters.failures.memory = aging.StoreFailureMemory.Value() + cfg.Timeout
	n.store = countedStore{store.WithTimeout(cfg.Store, cfg.Timeout), &n.counters}
	n.SetRates(cfg.CopyBytesPerSecondMax, cfg.FetchBytesPerSecondMax)
	n.chunks = newCache[[]byte](n, cfg.CacheBytes-cfg.CacheBytes/indexShare)
	n.indexes = newCache[*format.Index](n, max(cfg.CacheBytes/indexShare, indexBytesMin))
	n.loadMarks()
	n.spawn(func() {
		for pause.For(n.ctx, cfg.TaskInterval) {
			for _, l := range n.allLeaders() {
				if !l.isIdle() {
					l.retainDuringUpload()
					l.retainWithoutManifest()
					l.recordLagDuringRound()
					l.Wake()
				}
			}
			n.retryMarks()
		}
	})
	return n
}

// SetRates limits uploads and downloads, in bytes per second.
func (n *Node) SetRates(upload, download int64) {
	n.copyRate.setRate(upload)
	n.confirmRate.setRate(upload)
	n.fetchRate.setRate(download)
}

// Store returns the object store, with the node's timeout and request counters.
func (n *Node) Store() store.Store { return n.store }

// Close cancels all requests and waits for the node's goroutines.
func (n *Node) Close() {
	n.mu.Lock()
	n.cancel()
	n.mu.Unlock()
	n.background.Wait()
}

// spawn runs f in a goroutine that Close waits for. It returns false if Close has been called.
func (n *Node) spawn(f func()) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.ctx.Err() != nil {
		return false
	}
	n.background.Go(f)
	return true
}

func (n *Node) allLeaders() []*Leader {
	n.mu.Lock()
	defer n.mu.Unlock()
	all := make([]*Leader, 0, n.leaders.Len())
	for e := n.leaders.Front(); e != nil; e = e.Next() {
		all = append(all, e.Value.(*Leader))
	}
	return all
}

// loadManifest downloads the manifest that t names.
func (n *Node) loadManifest(ctx context.Context, p format.Partition, t metadata.Tier) (*format.Manifest, error) {
	if err := n.readers.acquire(ctx); err != nil {
		return nil, err
	}
	defer n.readers.release()
	m, err := format.Load(ctx, n.store, p, t.Manifest)
	if err == nil && (m.Version != t.Version || m.End != t.End) {
		return nil, fmt.Errorf("%s%s: %w: it has version %d and ends at offset %d, but the metadata has version %d and offset %d",
			p.Prefix(), t.Manifest, format.ErrCorrupt, m.Version, m.End, t.Version, t.End)
	}
	return m, err
}
