package replica

import (
	"cmp"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/env/sometimes"
	"odradek/broker/metadata"
)

// register applies newer metadata to the partition. While the log is still being opened, it only
// stores the metadata, and start applies it later.
func (p *Partition) register(reg *metadata.Partition, settings TopicSettings) {
	p.mu.Lock()
	defer p.unlock()
	if p.registration != nil && reg.PartitionEpoch < p.registration.PartitionEpoch {
		return
	}
	p.registration = reg
	if reg.Leader == metadata.NoLeader {
		p.leaderlessEpoch = reg.LeaderEpoch
	}
	before := p.loadTier()
	p.configure(settings)
	if p.state == online {
		p.assumeRole(reg)
	}
	p.reconcileTier(before)
	if p.state == offline && p.awaitsLeader && p.hasOtherLeaderLocked() {
		p.awaitsLeader = false
		p.dataDir.jobs.add(func() { p.reopen(reopenBackoffMin) })
	}
}

// setSettings applies changed topic settings.
func (p *Partition) setSettings(settings TopicSettings) {
	p.mu.Lock()
	defer p.unlock()
	before := p.loadTier()
	p.configure(settings)
	p.reconcileTier(before)
}

// configure applies changed topic settings. p.mu is held.
func (p *Partition) configure(settings TopicSettings) {
	changed := p.settings != settings
	p.settings = settings
	p.leaderThrottled = settings.LeaderThrottled.has(p.index, p.manager.cfg.NodeID)
	p.followerThrottled = settings.FollowerThrottled.has(p.index, p.manager.cfg.NodeID)
	p.rebalancing = settings.Moving.has(p.index, p.manager.cfg.NodeID)
	if !changed || p.state != online {
		return
	}
	p.log.SetConfig(settings.Log)
	p.enableCleaning()
	p.scheduleSync()
	if p.lead != nil {
		p.lead.minISR = settings.MinInsyncReplicas
		p.isrChanged()
	}
}

// assumeRole makes the replica the leader or a follower, according to reg. p.mu is held and the log
// is open.
func (p *Partition) assumeRole(reg *metadata.Partition) {
	defer p.updateReport()
	// Unpark the subscriptions first, because that updates the followers' progress, which applying
	// reg may reset.
	p.unparkAll()
	if reg.LeaderEpoch >= p.minLeaderEpoch && slices.Contains(reg.ISR, p.manager.cfg.NodeID) {
		p.wasInSync = true
	}
	switch {
	case reg.LeaderEpoch < p.leaderEpoch:
		// This is only a safeguard. The leader epoch comes from the metadata alone, never from an
		// AlterPartition response, so reg can't be behind.
		return
	case reg.Leader != p.manager.cfg.NodeID:
		p.becomeFollower(reg)
	case reg.LeaderEpoch < p.minLeaderEpoch:
		return // the metadata is from before the replica was lost
	case p.lead == nil || reg.LeaderEpoch > p.leaderEpoch:
		p.becomeLeader(reg)
	case reg.PartitionEpoch > p.lead.partitionEpoch:
		p.lead.adopt(reg)
		p.audit.isr.adopt(reg)
		if len(reg.Adding) > 0 {
			sometimes.Reached(sometimes.ReassignmentUnderWay)
		}
		p.isrChanged()
		p.releaseDeletions()
	}
}

// becomeLeader starts reg's leader epoch at the end of the log. The high watermark is unchanged, so
// it may be lower than what the previous leader committed. Readers wait until the followers have
// confirmed the rest. p.mu is held.
func (p *Partition) becomeLeader(reg *metadata.Partition) {
	p.manager.fetchers.remove(p)
	if p.delayLeadership(reg) {
		return
	}
	if err := cmp.Or(p.skipToTier(), p.acceptMissingTiered()); err != nil {
		p.fail(err)
		return
	}
	if p.partialLog() {
		if err := p.leadWithMissing(); err != nil {
			p.fail(err) // otherwise the partition would wait for a leader that never starts
			return
		}
	}
	end := p.log.EndOffset()
	if err := p.log.AssignEpoch(reg.LeaderEpoch, end); err != nil {
		p.leaderID, p.leaderEpoch = reg.Leader, reg.LeaderEpoch
		p.fail(err)
		return
	}
	now := time.Now()
	if reg.LeaderEpoch > p.leaderEpoch {
		p.failPending(kerr.NotLeaderForPartition)
	}
	p.startModel(reg, end, now)
	p.lead = newLeaderState(p.manager.cfg.NodeID, reg, end, p.settings.MinInsyncReplicas, p.lead, now)
	p.leaderID, p.leaderEpoch = reg.Leader, reg.LeaderEpoch
	p.manager.cfg.Logger.Debug("leading", "partition", p.String(), "leaderEpoch", reg.LeaderEpoch, "logEndOffset", end, "highWatermark", p.highWatermark, "isr", reg.ISR)
	if end > 0 {
		sometimes.Reached(sometimes.LeaderBegan)
	}
	p.scheduleSync()
	p.watchLag()
	p.advanceHighWatermark(now)
	p.wakeAll()
}

// becomeFollower makes this replica a follower of reg's leader, if there is one. It does not
// truncate: the first fetch reveals where the logs diverge (KIP-101). p.mu is held.
func (p *Partition) becomeFollower(reg *metadata.Partition) {
	if p.lead == nil && reg.LeaderEpoch == p.leaderEpoch && reg.Leader == p.leaderID {
		return
	}
	p.stopTiering()
	p.lead = nil
	p.caughtUp = false
	p.leaderID, p.leaderEpoch = reg.Leader, reg.LeaderEpoch
	p.manager.cfg.Logger.Debug("following", "partition", p.String(), "leader", reg.Leader, "leaderEpoch", reg.LeaderEpoch, "logEndOffset", p.log.EndOffset())
	p.failPending(kerr.NotLeaderForPartition)
	p.wakeAll()
	if reg.Leader == metadata.NoLeader {
		p.manager.fetchers.remove(p)
		return
	}
	p.manager.fetchers.assign(p, reg.Leader)
}

// isrChanged handles a newly committed ISR or a changed min.insync.replicas. If the ISR is now too
// small, it fails the waiting appends, which would otherwise time out because the high watermark
// can't advance (KIP-966). p.mu is held.
func (p *Partition) isrChanged() {
	p.unparkAll()
	p.recheckFollowers(time.Now())
	if p.lead.underMinISR() {
		p.failUncommitted()
	}
	p.watchLag()
}

// failUncommitted fails the appends that wait for the high watermark with
// NOT_ENOUGH_REPLICAS_AFTER_APPEND. The records stay in the log and may still be committed. p.mu is
// held.
func (p *Partition) failUncommitted() {
	p.uncommitted.releaseAll(func(a *PendingAppend) {
		sometimes.Reached(sometimes.AppendOutlivedISR)
		p.complete(a, kerr.NotEnoughReplicasAfterAppend)
	})
}

// recheckFollowers re-evaluates the high watermark and the ISR after the followers' status in the
// cluster has changed, so that a caught-up follower can join without another fetch. p.mu is held
// and this node is the leader.
func (p *Partition) recheckFollowers(now time.Time) {
	p.advanceHighWatermark(now)
	for _, f := range p.lead.followers {
		if now.Sub(f.fetchedAt) > 2*p.manager.cfg.idleWaitMax() || !f.caughtUp(p.log.EndOffset(), now, p.manager.cfg.ReplicaLagTimeMax) {
			continue
		}
		if change := p.lead.proposeExpand(f, p.highWatermark, p.manager.eligible); change != nil {
			p.manager.alter.propose(p, change)
			return
		}
	}
}

// watchLag adds the partition to the lag checker if a follower is behind. p.mu is held and this
// node is the leader.
func (p *Partition) watchLag() {
	if !p.lagWatched && p.followersBehind() {
		p.lagWatched = true
		p.manager.lag.watch(p)
	}
}

// followersBehind reports whether a follower is behind the leader, so that the ISR may change
// merely as time passes. p.mu is held and this node is the leader.
func (p *Partition) followersBehind() bool {
	end := p.log.EndOffset()
	return p.highWatermark < end || p.lead.lagging(end)
}

// brokersChanged re-evaluates the partition after a change of a replica's broker registration.
func (p *Partition) brokersChanged(now time.Time) {
	p.mu.Lock()
	defer p.unlock()
	if p.lead != nil {
		// A follower's broker epoch may be stale now, or another replica may be nearer to a
		// consumer.
		p.unparkAll()
		p.recheckFollowers(now)
		p.releaseDeletions()
	}
}

// checkLag proposes to remove lagging followers from the ISR, and reports whether to check again.
func (p *Partition) checkLag(now time.Time) (again bool) {
	p.mu.Lock()
	defer p.unlock()
	if p.lead == nil || !p.followersBehind() {
		p.lagWatched = false
		return false
	}
	// The high watermark may be waiting for a follower outside the ISR that has fallen behind.
	p.advanceHighWatermark(now)
	if change := p.lead.proposeShrink(p.log.EndOffset(), now, p.manager.cfg.ReplicaLagTimeMax); change != nil {
		p.manager.alter.propose(p, change)
	}
	p.require(p.verifyLagCheck(now))
	return true
}
