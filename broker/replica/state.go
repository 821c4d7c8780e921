package replica

import (
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/commitlog"
	"odradek/broker/metadata"
	"odradek/broker/metrics"
	"odradek/broker/protocol/problem"
	"odradek/broker/replica/internal/lifecycle"
)

// replicaState is the part of a Partition that its components share. Each component embeds a
// pointer to it, and declares as fields whatever else it needs.
type replicaState struct {
	owner interface {
		verify() bool
		takeOffline(event lifecycle.Event, cause error)
	}
	traffic *metrics.TopicTraffic
	location

	// mu guards the following fields and those of the components. Code that only reads them locks
	// it directly. Every change goes through update.
	mu   sync.Mutex
	life lifecycle.Machine
	// log is nil until it is open. It stays set when the replica goes offline or is retired.
	log *commitlog.Log
	replication

	// The newest metadata. It takes effect once the log is open. registration is nil at first.
	registration *metadata.Partition
	settings     TopicSettings
	tier         metadata.Tier
	// untieredStart is the log start offset at the time when tiering was enabled.
	untieredStart int64

	// leaderHighWatermark is the high watermark in the last response from a leader, for metrics.
	leaderHighWatermark int64

	// failures holds the error of each background task whose last run failed: see problems.go.
	failures map[problem.Kind]error
	audit    audit
}

// update locks the partition, applies change and verifies the invariants. It then delivers the
// results of the requests that have completed, without the lock. If it returns false, an invariant
// was violated, and the caller must not rely on what change has computed.
func (p *replicaState) update(change func()) (consistent bool) {
	p.mu.Lock()
	return p.applyAndUnlock(change)
}

// tryUpdate is like update, but does nothing if the partition is locked, because the holder may be
// waiting for the disk.
func (p *replicaState) tryUpdate(change func()) {
	if p.mu.TryLock() {
		p.applyAndUnlock(change)
	}
}

// updateErr is like update for a change that can fail.
func (p *replicaState) updateErr(change func() error) (err error) {
	p.update(func() { err = change() })
	return err
}

func (p *replicaState) applyAndUnlock(change func()) (consistent bool) {
	defer p.completions.deliverAndUnlock(&p.mu)
	change()
	return p.owner.verify()
}

func (p *replicaState) onlineLog() *commitlog.Log {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.life.Online() {
		return nil
	}
	return p.log
}

// checkOnline returns the error for a partition that is not online, or nil. p.mu is held.
func (p *replicaState) checkOnline() *kerr.Error {
	switch {
	case p.life.Online():
		return nil
	case p.life.Offline():
		return kerr.KafkaStorageError
	default:
		return kerr.NotLeaderForPartition
	}
}

// readableEnd returns the offset up to which a reader with the given isolation may read. p.mu is
// held and the log is open.
func (p *replicaState) readableEnd(isolation Isolation) int64 {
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
func (p *replicaState) lastStableOffset() int64 { return p.log.LastStableOffset(p.highWatermark) }

// localEnd returns the offset up to which this replica acknowledges records. That is the log end
// offset, or the synced offset if every message must be flushed. p.mu is held.
func (p *replicaState) localEnd() int64 {
	if p.settings.durable() {
		return p.log.SyncedOffset()
	}
	return p.log.EndOffset()
}

// currentDataDir returns the data directory that holds the replica now.
func (p *replicaState) currentDataDir() *logDir {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.dataDir
}

// hasOtherLeader reports whether another node leads the partition, so that missing records
// can be fetched. p.mu is held.
func (p *replicaState) hasOtherLeader() bool {
	return p.registration != nil && p.registration.Leader != metadata.NoLeader && p.registration.Leader != p.manager.cfg.NodeID
}
