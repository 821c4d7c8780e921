package replica

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/commitlog"
	"odradek/broker/metadata"
	"odradek/broker/metrics"
	"odradek/internal/protocol/logreport"
	"odradek/internal/protocol/problem"
)

// Partition is this node's replica of a partition: its log and its current role.
type Partition struct {
	manager *Manager
	topic   string
	topicID metadata.UUID
	index   int32
	traffic *metrics.TopicTraffic
	// dataDir is the data directory, and dir is the log's own directory in it.
	dataDir *logDir
	dir     string
	// predecessors are the partitions that last used this directory name and were not yet deleted
	// when this partition was added.
	predecessors []*Partition
	// expected is set if the partition was assigned to this node at startup, so its log should
	// exist. strayDir is the log's directory if it was set aside as a stray.
	expected bool
	strayDir string
	// duplicateErr is set if two data directories have the log. Neither is opened then.
	duplicateErr error
	// awaitsLeader is set if the log may be in a missing data directory. It can be recreated empty
	// as soon as another node is the leader.
	awaitsLeader bool
	// indexedReplicas are the nodes under which the manager's ledIndex lists this partition.
	indexedReplicas []int32
	// opened is closed when open has returned, and deleted when the log has been deleted.
	opened, deleted chan struct{}

	mu sync.Mutex
	// log is nil until it is open. It stays set when the replica goes offline or is dropped.
	log *commitlog.Log
	// state determines whether the log can be used.
	state partitionState
	// lost is set from when the replica may have lost acknowledged records until its log is
	// reopened. lossReported is set once the controller knows that. Invariants: lossReported
	// implies lost, and a lost replica is never online.
	lost, lossReported bool
	// outOfSpace is set if the disk was too full for the last fetched records, or to open the log.
	outOfSpace bool
	// reopenTimer schedules the next attempt to open the log. It is nil unless the last one failed.
	reopenTimer *time.Timer
	// recoveredAt is when the log was last reopened after a loss.
	recoveredAt time.Time
	// minLeaderEpoch is the earliest leader epoch in which this replica may lead. When a replica is
	// lost, the controller ends the current leader epoch, so metadata that names the replica as the
	// leader of that epoch is stale.
	minLeaderEpoch int32
	// wasInSync is set if the replica has been in the ISR since this process started, and has lost
	// no records since then.
	wasInSync bool
	// logReport describes the log while it is online and the partition has no leader; otherwise nil.
	// It is written under mu and read without it.
	logReport atomic.Pointer[logreport.Report]
	// leaderlessEpoch is the last leader epoch in which the partition is known to have had no leader.
	// A later leader may lack committed records of earlier epochs.
	leaderlessEpoch int32
	// copying is set while records are being copied to a backup before a truncation (see
	// truncated.go). copied describes the backup once it is complete.
	copying bool
	copied  truncation
	// replaceLog is set if the log is partial or damaged and must be fetched again. It describes
	// the old log, which is renamed and kept before the next attempt to open the log.
	replaceLog *truncation
	// deleting is set if a dropped partition's log must be deleted rather than kept.
	deleting bool
	// forceDelete is set on the placeholder for an unused log that was found at startup. The log is
	// deleted regardless of its topic ID.
	forceDelete bool
	// registration is the partition's newest metadata, or nil before the first. It takes effect
	// once the log is open.
	registration *metadata.Partition
	settings     TopicSettings
	// tier is the committed state of the partition's records in the object store: see tiering.go.
	tier    metadata.Tier
	tiering tierState
	// leaderThrottled and followerThrottled are set if the topic's throttled replica lists include
	// this replica.
	leaderThrottled, followerThrottled bool
	// rebalancing is set if this replica is being copied to rebalance the cluster.
	rebalancing bool
	// caughtUp is set if this follower had all committed records after the leader's last response.
	caughtUp bool
	// leaderEpoch is the epoch of the current role, or -1 if there is none yet.
	leaderEpoch int32
	// leaderID is the leader in leaderEpoch as far as this node knows, or metadata.NoLeader.
	leaderID int32
	// lead is the leader's state. Invariant: lead != nil if and only if state is online and
	// leaderID is this node.
	lead *leaderState
	// highWatermark never decreases while this node leads. A follower's decreases if its log is
	// truncated below it. Invariant: log.StartOffset() <= highWatermark <= log.EndOffset() once the
	// log is open.
	highWatermark int64
	// uncommitted holds the appends that wait for the high watermark, and unsynced those that wait
	// only for an fsync.
	uncommitted pendingQueue
	unsynced    pendingQueue
	// deletions holds the DeleteRecords requests that wait for the low watermark.
	deletions   pendingQueue
	completions completions
	watches     []*Watch
	parked      parkedSubscriptions
	// syncing is set while a goroutine runs syncLoop.
	syncing bool
	// flush is the timer for flush.ms, or nil if it is not running.
	flush *time.Timer
	// lagWatched is set while the partition is on the lagChecker's list.
	lagWatched bool
	// firstDirty is the first offset that has not been compacted.
	firstDirty int64
	// cleaning is set while the cleaner is working on the log.
	cleaning bool
	// nextCleanAt is the earliest time for a round of compaction after a failed one. cleanBackoff
	// is the last delay after a read error, and 0 after a success.
	nextCleanAt  time.Time
	cleanBackoff time.Duration
	// stopCleaning cancels the round in progress. It is nil before the first round.
	stopCleaning func()
	// failures holds the error of each background task whose last run failed: see problems.go.
	failures map[problem.Kind]error
	repair   repairState
	// audit is the state of the assertions: see invariants.go.
	audit audit

	// future is the log that will replace log while the replica is being moved to another data
	// directory. promoteDir is the directory of a future log that has replaced the current log but
	// has not been renamed yet. promoteIncomplete is set if the log in promoteDir may lack records.
	future            *future
	promoteDir        string
	promoteIncomplete bool

	// cleanMu is held while the log is being cleaned. It is acquired before mu.
	cleanMu sync.Mutex
}

type partitionState int8

const (
	// opening means that the log is not open yet.
	opening partitionState = iota
	// online means that the log is open.
	online
	// offline means that the log can't be used because of a storage error.
	offline
	// dropped means that this node no longer has the replica.
	dropped
)

// Topic returns the topic's name.
func (p *Partition) Topic() string { return p.topic }

// TopicID returns the topic's ID.
func (p *Partition) TopicID() metadata.UUID { return p.topicID }

// Index returns the partition's index in its topic.
func (p *Partition) Index() int32 { return p.index }

// String returns the partition's name in the form topic-index.
func (p *Partition) String() string { return fmt.Sprintf("%s-%d", p.topic, p.index) }

// LeaderAndEpoch returns the leader, or metadata.NoLeader if none is known, and the leader epoch,
// or -1.
func (p *Partition) LeaderAndEpoch() (leader, epoch int32) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.leaderID, p.leaderEpoch
}

// HighWatermark returns the offset before which every record is on all in-sync replicas, as far as
// this node knows.
func (p *Partition) HighWatermark() int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.highWatermark
}

// Log returns the log, or nil while it is not open. It is for code that reads or trims the log
// independently of replication, such as retention. Only replication may append and truncate.
func (p *Partition) Log() *commitlog.Log {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.state != online {
		return nil
	}
	return p.log
}

// checkOnline returns the error for a partition that is not online, or nil. p.mu is held.
func (p *Partition) checkOnline() *kerr.Error {
	switch p.state {
	case online:
		return nil
	case offline:
		return kerr.KafkaStorageError
	default:
		return kerr.NotLeaderForPartition
	}
}

// readableEnd returns the offset up to which a reader with the given isolation may read. p.mu is
// held and the log is open.
func (p *Partition) readableEnd(isolation Isolation) int64 {
	switch isolation {
	case LogEnd, Debugging:
		return p.log.EndOffset()
	case HighWatermark:
		return p.highWatermark
	default:
		return p.lastStableOffset()
	}
}

// lastStableOffset returns the first offset of the earliest open transaction, or the high watermark
// if that is lower. p.mu is held.
func (p *Partition) lastStableOffset() int64 { return p.log.LastStableOffset(p.highWatermark) }

// localEnd returns the offset up to which this replica acknowledges records. That is the log end
// offset, or the synced offset if every message must be flushed. p.mu is held.
func (p *Partition) localEnd() int64 {
	if p.settings.durable() {
		return p.log.SyncedOffset()
	}
	return p.log.EndOffset()
}

// advanceHighWatermark advances the high watermark as far as the replicas allow, completes the
// appends that it passes, and wakes readers. p.mu is held and this node is the leader.
func (p *Partition) advanceHighWatermark(now time.Time) {
	mark := p.lead.highWatermark(p.localEnd(), now, p.manager.cfg.ReplicaLagTimeMax, p.manager.eligible)
	if mark <= p.highWatermark || !p.require(p.verifyCommit(mark, now)) {
		return
	}
	p.setHighWatermark(mark)
	p.uncommitted.release(mark, p.succeed)
	p.wakeReaders()
}

func (p *Partition) setHighWatermark(mark int64) {
	if mark != p.highWatermark {
		p.highWatermark = mark
		p.dataDir.checkpoint.markDirty()
	}
}

// failPending fails every waiting append and deletion with err. p.mu is held.
func (p *Partition) failPending(err *kerr.Error) {
	fail := func(a *PendingAppend) { p.complete(a, err) }
	p.uncommitted.releaseAll(fail)
	p.unsynced.releaseAll(fail)
	p.deletions.releaseAll(fail)
}
