package replica

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/commitlog"
	"odradek/broker/config"
	"odradek/broker/env"
	"odradek/broker/loggers"
	"odradek/broker/metadata"
	"odradek/broker/metrics"
	"odradek/broker/protocol/health"
	"odradek/broker/replica/internal/lifecycle"
	"odradek/broker/tier"
)

// Controller is the part of *controller.Controller that replication uses.
type Controller interface {
	// Request sends req to the active controller.
	Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error)
	// BrokerEpoch returns the epoch of this process's registration, or -1 before it has registered.
	BrokerEpoch() int64
	// InSession reports whether this node's session is certainly still valid, so that it can't have
	// been fenced for missed heartbeats. It is called with partition locks held and must not block.
	InSession() bool
}

// ManagerConfig configures a Manager.
type ManagerConfig struct {
	NodeID     int32
	Disk       env.Disk
	Dirs       []LogDir // created if missing; each has one subdirectory per partition
	Net        env.Net
	Logger     *slog.Logger
	Controller Controller
	// Lease is controller.Controller.Lease. If it is nil, the node holds the lease whenever it is in session.
	Lease func() health.Lease
	// UpToDate is controller.Controller.UpToDate. It is required if Lease is set.
	UpToDate func() time.Time
	// Stopping reports whether a controlled shutdown has begun, which ends the lease. It may be nil.
	Stopping func() bool
	// TopicSettings derives a topic's settings from the image's configs.
	TopicSettings func(img *metadata.Image, topic string) TopicSettings
	// Complete reports whether img contains everything that was committed before this process
	// started. That is the case if it contains this process's own registration. Until then the
	// manager assumes no role and deletes nothing, because the metadata may be far out of date.
	Complete func(img *metadata.Image) bool
	// Intact is set if the node tells the controller that its logs have lost no records. A log that
	// turns out to be incomplete must then be reported as lost before it is truncated.
	Intact bool
	// StoppedCleanly is set if the controller also relies on all logs having been closed.
	StoppedCleanly bool
	// KnownPartitions, if set, holds the number of partitions of each existing or kept topic in the previous
	// process's metadata log, as of the version from CreatedThrough. Other partitions need not have logs.
	KnownPartitions map[metadata.UUID]int32
	// MetadataReplaced, if set, reports whether the node no longer has the metadata under which its logs
	// were written. The quorum may have lost that metadata too (reused.go).
	MetadataReplaced func() bool
	// MetadataDropped, if set, reports whether the node has dropped a last change of the metadata, under
	// which its previous process may have committed records.
	MetadataDropped func() bool
	// Missing lists the data directories that this node used before and that are not in Dirs.
	// Replicas that can't be found may be there.
	Missing []string
	// MetadataDir, if set, is where the node remembers which logs in missing directories are outdated.
	MetadataDir string
	// UnrecordedGaps is set if an earlier release may have left logs open: see commitlog.Options.AnyGap.
	UnrecordedGaps bool
	// OnStorageFailure, if set, is called when the directory with the metadata log, or the last
	// working directory, has failed. The process should then exit. After a restart, the node
	// recovers its logs and registers again, so the cluster does not rely on the records that the
	// failed process had.
	OnStorageFailure func(err error)
	// OnFetch, if set, is called with the outcome of each fetch from a leader.
	OnFetch func(leader int32, took time.Duration, err error)
	// SilenceMax, if set, is how long a fetch may be overdue before its connection may be replaced. The
	// retry gets ReplicaSocketTimeout, in case the leader is only slow.
	SilenceMax time.Duration

	OpenFiles *commitlog.Files // shared by all logs; if nil, each log has its own limit
	Traffic   *metrics.Traffic // counts bytes in and out; may be nil
	Tiers     *tier.Node       // nil if the node has no object store
	// Replicas and Compaction hold the values of the configuration keys. A zero struct selects the
	// defaults.
	config.Replicas
	Compaction config.Cleaner
	// Scrub configures scrub and repair. Nil selects the defaults.
	Scrub *config.Scrub
}

// closersMax is how many logs of a directory are closed, or synced after recovery, concurrently.
// They mostly wait for fsyncs, which a journaling file system commits together.
const closersMax = 32

// closersAtStop returns how many logs a stopping node closes concurrently. With thousands of logs,
// more of them must share each commit of the journal. Each closer needs a thread and a file descriptor,
// so their number stays a small fraction of the files that are already open.
func closersAtStop(logs, dirs int) int {
	const logsPerCloser, most = 16, 256
	return max(closersMax*dirs, min(logs/logsPerCloser, most))
}

func (c ManagerConfig) withDefaults() ManagerConfig {
	if c.Replicas == (config.Replicas{}) {
		c.Replicas = config.Defaults().Replicas
	}
	if c.Compaction == (config.Cleaner{}) {
		c.Compaction = config.Defaults().Cleaner
	}
	if c.Scrub == nil {
		defaults := config.Defaults().Scrub
		c.Scrub = &defaults
	}
	if c.OnFetch == nil {
		c.OnFetch = func(int32, time.Duration, error) {}
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	return c
}

// Manager owns this node's partitions.
type Manager struct {
	cfg ManagerConfig
	// ctx is cancelled by Close.
	ctx    context.Context
	cancel context.CancelFunc
	// image is the newest image passed to Apply.
	image   atomic.Pointer[metadata.Image]
	demoted atomic.Pointer[[]int32] // see SetDemoted
	// cutOff is nil unless SetCutOff has named brokers. failingWrites is set while it visits the partitions.
	cutOff        atomic.Pointer[cutOff]
	failingWrites atomic.Bool

	dirs       []*logDir
	moves      *jobs
	trims      *jobs // local retention of tiered partitions
	prefetches *jobs
	creations  *jobs // see created.go
	starts     *jobs // see followerstart.go
	throttles  throttles
	lag        *lagChecker
	alter      *alterSender
	losses     *lossSender
	fetchers   *fetchers
	cleaner    cleanerManager
	leaderless *leaderless
	led        ledIndex
	deleted    deletedTopics
	rejections rejections
	kept       keptLogs
	// unscannedImages counts the images since verifyImage last compared one. Only Apply uses it.
	unscannedImages int

	scrub      scrubSettings
	scrubbed   scrubCounters
	repairs    *jobs
	lastCopies *jobs // see lastcopy.go
	// damageFound wakes reportDamage.
	damageFound chan struct{}

	// strayLogs is the set of paths of stray logs that have records, which are reported to
	// operators.
	strayLogs sync.Map
	// outdated has the sorted names of the marks that existed at startup: see outdated.go.
	outdated   []string
	uncompared uncomparedLogs

	failedWrites failedWrites

	// ready is closed when the logs of all partitions in the first complete image (see
	// ManagerConfig.Complete) are open.
	ready chan struct{}
	// starting holds those partitions while their logs are opened.
	starting atomic.Pointer[[]*Partition]

	asideReader commitlog.ClosedReader // reads the replaced logs for repairs

	mu         sync.RWMutex
	partitions map[partitionKey]*Partition
	// sorted caches the result of sortedPartitions. It is reset to nil when partitions changes.
	sorted func() []*Partition
	// dirOwners maps the path of a log directory to the last partition that used it. A dropped
	// partition stays until its directory is deleted.
	dirOwners map[string]*location
	// found holds the logs that were found at startup and are not open yet, by directory name.
	// strays holds the logs that were renamed to "-stray" earlier, by topic ID and partition index.
	found  map[string][]foundLog
	strays map[partitionKey][]asideLog
	// duplicated holds the names of partitions that have logs in two data directories. Those logs
	// are left unchanged.
	duplicated map[string]bool
	// unassigned holds the replicas that were removed from this node while it was down. It doesn't
	// change once complete is set.
	unassigned map[partitionKey]bool
	// passedOver holds the replicas that have not been in sync since another was elected uncleanly.
	passedOver map[partitionKey]bool
	// leaderlessEpochs has the last leader epoch in which a partition had no leader while this node
	// was down.
	leaderlessEpochs map[partitionKey]int32
	// preferred holds the data directories that MoveReplica has requested for replicas that don't
	// exist yet, by partition name. futures holds the future logs of interrupted moves, which are
	// to be resumed.
	preferred map[string]*logDir
	futures   map[partitionKey][]asideLog
	// discarded holds the partitions for which startup found a log that was renamed for deletion.
	// This shows that a future log of the partition is complete; see swap.go.
	discarded map[partitionKey]bool
	// startupDone is set once the first complete image has been fully applied.
	startupDone bool
	// complete is set once a complete image has arrived. From then on, Apply works from deltas.
	complete bool
	closed   bool
	unsynced atomic.Bool // a log was closed without syncing its last records
	// retention is the timer for the next retention check.
	retention   *time.Timer
	retentionMu sync.Mutex // held during a retention check
	// retentionLogs are chosen by topic ID, so that a large topic hides few others.
	retentionLogs [32]loggers.Limiter
	// replicationLogs limits the warnings about followed partitions that keep failing.
	replicationLogs loggers.Limiter

	// background counts the goroutines that Close waits for.
	background sync.WaitGroup
}

type partitionKey struct {
	topicID metadata.UUID
	index   int32
}

// NewManager returns a Manager without partitions. Apply adds them.
func NewManager(cfg ManagerConfig) (*Manager, error) {
	m := &Manager{
		cfg:        cfg.withDefaults(),
		ready:      make(chan struct{}),
		partitions: make(map[partitionKey]*Partition),
		dirOwners:  make(map[string]*location),
		found:      make(map[string][]foundLog),
		strays:     make(map[partitionKey][]asideLog),
		duplicated: make(map[string]bool),
		unassigned: make(map[partitionKey]bool),
		passedOver: make(map[partitionKey]bool),
		preferred:  make(map[string]*logDir),
		discarded:  make(map[partitionKey]bool),
		futures:    make(map[partitionKey][]asideLog),
		leaderless: newLeaderless(),
		led:        make(ledIndex),
		kept:       keptLogs{logs: map[partitionKey]asideLog{}, closing: map[partitionKey]*location{}, erased: map[string]partitionKey{}},

		leaderlessEpochs: make(map[partitionKey]int32),
	}
	m.ctx, m.cancel = context.WithCancel(context.Background())
	m.image.Store(&metadata.Image{})
	m.throttles = newThrottles(m.cfg.ReplicationQuota, m.cfg.MovesQuota)
	m.lag = &lagChecker{interval: m.cfg.ReplicaLagTimeMax / 2}
	m.alter = &alterSender{manager: m}
	m.losses = &lossSender{manager: m}
	m.fetchers = newFetchers(m)
	m.cleaner.manager, m.cleaner.cfg = m, m.cfg.Compaction
	m.cleaner.logs = make(map[*compactor]struct{})
	m.cleaner.throttle.bytesPerSecond = m.cfg.Compaction.BytesPerSecondMax
	m.trims = &jobs{limit: 1, spawn: m.spawn}
	m.starts = &jobs{limit: closersMax, spawn: m.spawn}
	m.creations = &jobs{limit: 1, spawn: m.spawn}
	m.prefetches = &jobs{limit: prefetchesMax, spawn: m.spawn}
	m.scrub.set(*m.cfg.Scrub)
	m.lastCopies = &jobs{limit: 1, spawn: m.spawn}
	m.repairs, m.damageFound = &jobs{limit: 1, spawn: m.spawn}, make(chan struct{}, 1)
	for _, cfg := range m.cfg.Dirs {
		d, err := m.openDir(cfg)
		if err != nil {
			return nil, err
		}
		m.dirs = append(m.dirs, d)
	}
	m.dropNonLogs()
	m.failedWrites.load(m)
	if err := errors.Join(m.findOutdated(), m.findCopies(), m.uncompared.load(m)); err != nil {
		return nil, err
	}
	m.moves = &jobs{limit: cmp.Or(max(int(m.cfg.MoveThreads), 0), len(m.dirs)), spawn: m.spawn}
	for _, d := range m.dirs {
		if d.reserve != nil {
			m.spawn(d.watchSpace)
		}
		if d.failed() == nil {
			m.spawn(d.scrubber.run)
		}
	}
	m.spawn(m.reportDamage)
	m.scheduleRetention(min(m.cfg.InitialTaskDelay, m.cfg.RetentionCheck))
	return m, nil
}

// Ready returns a channel that is closed when all logs of the first complete image are open or
// offline. The node stays fenced until then, because it could neither lead nor follow.
func (m *Manager) Ready() <-chan struct{} { return m.ready }

// Partition returns a partition of this node. The error is kerr.UnknownTopicID,
// kerr.UnknownTopicOrPartition, or kerr.NotLeaderForPartition if only other nodes have the
// partition.
func (m *Manager) Partition(topicID metadata.UUID, index int32) (*Partition, error) {
	if p := m.hosted(topicID, index); p != nil {
		return p, nil
	}
	topic := m.image.Load().TopicByID(topicID)
	if topic == nil {
		return nil, kerr.UnknownTopicID
	}
	if topic.Partition(index) == nil {
		return nil, kerr.UnknownTopicOrPartition
	}
	return nil, kerr.NotLeaderForPartition
}

// hosted returns a partition of this node, or nil.
func (m *Manager) hosted(topicID metadata.UUID, index int32) *Partition {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.partitions[partitionKey{topicID, index}]
}

// PartitionByName is like Partition, with a topic name. For an unknown topic it returns
// kerr.UnknownTopicOrPartition.
func (m *Manager) PartitionByName(topic string, index int32) (*Partition, error) {
	t := m.image.Load().Topic(topic)
	if t == nil {
		return nil, kerr.UnknownTopicOrPartition
	}
	return m.Partition(t.ID, index)
}

// Partitions returns all partitions of this node, in no particular order.
func (m *Manager) Partitions() []*Partition {
	m.mu.RLock()
	defer m.mu.RUnlock()
	all := make([]*Partition, 0, len(m.partitions))
	for _, p := range m.partitions {
		all = append(all, p)
	}
	return all
}

// sortedPartitions returns all partitions of this node, sorted by name. The caller must not modify
// the slice.
func (m *Manager) sortedPartitions() []*Partition {
	m.mu.Lock()
	if m.sorted == nil {
		m.sorted = sync.OnceValue(func() []*Partition {
			all := m.Partitions()
			slices.SortFunc(all, byName)
			return all
		})
	}
	sorted := m.sorted
	m.mu.Unlock()
	return sorted()
}

// Close fails waiting requests, stops replication, stores the high watermarks and closes the logs,
// so that the next start needs no recovery. If the disk is full, the next start recovers from the
// older checkpoints; see ClosedWhole.
func (m *Manager) Close() error {
	m.mu.Lock()
	if m.closed {
		m.mu.Unlock()
		return nil
	}
	m.closed = true
	m.retention.Stop()
	m.mu.Unlock()
	m.cancel()
	m.lag.stop()
	m.cleaner.stop()
	partitions := m.Partitions()
	for _, p := range partitions {
		p.retire(lifecycle.Close)
	}
	m.background.Wait()
	m.failedWrites.write()
	var errs []error
	for _, d := range m.dirs {
		if err := d.cleanerCheckpoint.write(true); err != nil {
			m.cfg.Logger.Warn("writing the cleaner checkpoint failed", "dir", d.path, "error", err)
		}
		err := d.checkpoint.write(true)
		if d.failed() == nil {
			err = errors.Join(err, d.writeClosedEnds())
		}
		if env.Passes(err) { // an older checkpoint is safe too
			m.cfg.Logger.Warn("writing the high watermark checkpoint failed", "dir", d.path, "error", err)
			err = nil
		}
		errs = append(errs, err)
	}
	var mu sync.Mutex
	closing := jobs{limit: closersAtStop(len(partitions), len(m.dirs)), spawn: func(f func()) bool { m.background.Go(f); return true }}
	for _, p := range partitions {
		closing.add(func() {
			err := p.opener.closeLog()
			if env.Passes(err) { // the next start recovers from the older checkpoints
				m.cfg.Logger.Warn("closing the log without its last checkpoints", "partition", p.String(), "error", err)
				m.unsynced.Store(true)
				err = nil
			}
			mu.Lock()
			defer mu.Unlock()
			errs = append(errs, err)
		})
	}
	m.background.Wait()
	return errors.Join(errs...)
}

// ClosedWhole reports, after Close, whether all records were synced. If the disk was full, some may
// be only in the page cache.
func (m *Manager) ClosedWhole() bool { return !m.unsynced.Load() }

// spawn runs f in a goroutine that Close waits for. It returns false if Close has been called.
func (m *Manager) spawn(f func()) bool {
	m.mu.RLock()
	defer m.mu.RUnlock()
	if m.closed {
		return false
	}
	m.background.Go(f)
	return true
}

// callController sends req to the controller, and waits for at most alterTimeout.
func callController[R kmsg.Response](m *Manager, req kmsg.Request) (R, error) {
	ctx, cancel := context.WithTimeout(m.ctx, alterTimeout)
	defer cancel()
	response, err := m.cfg.Controller.Request(ctx, req)
	resp, ok := response.(R)
	if err == nil && !ok {
		err = fmt.Errorf("unexpected response type %T for %s", response, kmsg.NameForKey(req.Key()))
	}
	return resp, err
}

// eligible implements eligibility with the newest image.
func (m *Manager) eligible(id int32, brokerEpoch int64) bool {
	b := m.image.Load().Brokers[id]
	return b != nil && !b.Fenced && !b.ShuttingDown && b.Epoch == brokerEpoch
}

// staleBroker reports whether a node has registered again since brokerEpoch, so that the process
// with that epoch has been replaced.
func (m *Manager) staleBroker(id int32, brokerEpoch int64) bool {
	b := m.image.Load().Brokers[id]
	return b != nil && b.Epoch > brokerEpoch
}
