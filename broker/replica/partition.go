package replica

import (
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/commitlog"
	"odradek/broker/metadata"
	"odradek/broker/replica/internal/lifecycle"
)

// Partition is this node's replica of a partition. It applies the decisions of the life cycle and
// the replication core to the log, and connects the components.
type Partition struct {
	replicaState

	readers   readers
	syncer    syncer
	quotas    replicaQuotas
	reporter  logReporter
	backup    truncationBackup
	compactor compactor
	repairer  repairer
	mover     mover
	tiering   tiering
	opener    opener

	// indexedReplicas are the nodes under which the manager's ledIndex lists this partition.
	indexedReplicas []int32
	// recreated is set if a deleted topic had the same name. It never changes.
	recreated bool
	// demoted lists the demoted nodes (see demoted.go).
	demoted []int32
	// followerJobs counts the fetch responses that are being applied in the background (diskwait.go).
	followerJobs atomic.Int32
	// followerStart is the log start offset that is being stored in the background.
	followerStart followerStart
	// prefetches holds the last prefetch for each follower.
	prefetches map[int32]prefetch
}

func newPartition(id identity) *Partition {
	p := &Partition{}
	s := &p.replicaState
	s.owner, s.identity, s.deleted = p, id, make(chan struct{})
	s.replication = replication{leaderID: metadata.NoLeader, leaderEpoch: -1, onAck: func(a *PendingAppend) { s.require(s.verifyAck(a)) }}
	p.takeSnapshot(&s.audit.last)
	p.readers = readers{replicaState: s}
	p.syncer = syncer{replicaState: s, host: p}
	p.quotas = replicaQuotas{replicaState: s}
	p.reporter = logReporter{replicaState: s}
	p.backup = truncationBackup{replicaState: s}
	p.compactor = compactor{replicaState: s, tiering: &p.tiering, mover: &p.mover}
	p.repairer = repairer{replicaState: s, compactor: &p.compactor, readers: &p.readers, tiering: &p.tiering}
	p.mover = mover{replicaState: s, host: p, compactor: &p.compactor}
	p.tiering = tiering{replicaState: s, host: p, readers: &p.readers, backup: &p.backup}
	p.opener = opener{replicaState: s, host: p, compactor: &p.compactor, attempted: make(chan struct{})}
	return p
}

// Topic returns the topic's name.
func (p *Partition) Topic() string { return p.topic }

// TopicID returns the topic's ID.
func (p *Partition) TopicID() metadata.UUID { return p.topicID }

// Index returns the partition's index in its topic.
func (p *Partition) Index() int32 { return p.index }

// String returns the partition's name in the form topic-index.
func (p *Partition) String() string { return p.identity.String() }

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
func (p *Partition) Log() *commitlog.Log { return p.onlineLog() }

// advanceHighWatermark advances the high watermark as far as the replicas allow, completes the
// appends that it passes, and wakes readers. p.mu is held and this node is the leader.
func (p *Partition) advanceHighWatermark(now time.Time) {
	mark, commits := p.lead.highWatermark(p.localEnd(), now, p.manager.cfg.ReplicaLagTimeMax, p.mayJoin)
	if !commits {
		p.confirmCopied(mark)
		return
	}
	if mark <= p.highWatermark || !p.require(p.verifyCommit(mark, now)) {
		return
	}
	p.setHighWatermark(mark)
	p.releaseCommitted(mark)
	p.readers.wake()
}

func (p *Partition) setHighWatermark(mark int64) {
	if mark != p.highWatermark {
		p.highWatermark = mark
		p.dataDir.checkpoint.markDirty()
	}
}

// start starts replication on the open log. p.mu is held.
func (p *Partition) start(recovered bool) {
	p.startAudit(recovered)
	mark := max(p.dataDir.checkpoint.take(p.name()), p.highWatermark)
	if p.log.EpochsUnconfirmed() && !p.isEligible() {
		mark = 0 // a damaged epoch that passed for committed could win an election
	}
	p.highWatermark = min(max(mark, p.log.StartOffset()), p.log.EndOffset())
	p.compactor.restore()
	p.log.SetConfig(p.settings.Log)
	p.compactor.enable()
	if recovered {
		p.leaderID, p.leaderEpoch = metadata.NoLeader, -1 // so that the next role counts as a change
		p.manager.cfg.Logger.Info("replica online again", "partition", p.String(), "logEndOffset", p.log.EndOffset())
		p.manager.losses.report(p, false)
	}
	p.mover.resumeMove()
	p.assumeRole(p.registration)
	p.reconcileTier(p.tier)
	if len(p.damage()) > 0 { // found while the log was opened, when no repair could run yet
		p.repairer.onDamage()
	}
}

// logOptions connects a log to this replica.
func (p *Partition) logOptions() commitlog.Options {
	m := p.manager
	return commitlog.Options{Owner: LogOwner(p.topicID, p.index), Logger: m.cfg.Logger, OnReadError: p.onReadError, OnDamage: p.repairer.onDamage, Files: m.cfg.OpenFiles, Recreated: p.recreated,
		ResumedEpoch: p.resumedEpoch(), Overtakes: p.overtakes, Background: p.dataDir.background}
}

// onReadError is the log's callback for a slice that can't be read. It handles the error in the
// background, because the reader may hold p.mu, as at the end of a move.
func (p *Partition) onReadError(log *commitlog.Log, err error) {
	p.manager.spawn(func() { p.readFailed(log, err) })
}

// retire ends the replica's life with lifecycle.Close or lifecycle.Delete.
func (p *Partition) retire(event lifecycle.Event) {
	p.update(func() {
		busy := p.life.Busy()
		if !p.life.Handle(event, nil) {
			return
		}
		p.manager.failedWrites.add(p)
		p.stop(kerr.NotLeaderForPartition)
		p.manager.cleaner.remove(&p.compactor)
		p.syncer.stopFlush()
		p.manager.kept.setClosing(&p.location, p.opener.keeps)
		if event == lifecycle.Delete && !busy { // otherwise tryOpen deletes the log
			p.dataDir.jobs.add(p.opener.deleteLog)
		}
	})
}

// stop ends the work of a replica that is no longer online, and fails its waiting requests with
// err. p.mu is held.
func (p *Partition) stop(err *kerr.Error) {
	p.tiering.stop()
	p.stepDown(err)
	p.readers.wakeAll()
	p.manager.fetchers.remove(p)
	p.compactor.interrupt()
	p.reporter.refresh()
	if p.life.State() != lifecycle.Closed { // otherwise the next start resumes the move
		p.mover.cancel()
	}
}
