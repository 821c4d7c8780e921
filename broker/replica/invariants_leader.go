package replica

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/invariant"
	"odradek/broker/metadata"
)

// verifyLeader verifies a leader at the end of a critical section.
func (p *Partition) verifyLeader(before, now *snapshot) error {
	l := p.lead
	switch {
	case l.epoch != p.leaderEpoch || l.epoch != now.lastEpoch || l.epochStart > now.end || l != before.lead && l.epochStart+l.openingMarkers != now.end:
		return invariant.Violated("replica/leader-epoch-in-log", "%s: leads in epoch %d from offset %d; its role has epoch %d, and its log ends at %d in epoch %d",
			p, l.epoch, l.epochStart, p.leaderEpoch, now.end, now.lastEpoch)
	case l.minISR != p.settings.MinInsyncReplicas:
		return invariant.Violated("replica/leader-has-settings", "%s: min.insync.replicas %d, configured %d", p, l.minISR, p.settings.MinInsyncReplicas)
	case l.partitionEpoch < p.registration.PartitionEpoch || l == before.lead && l.partitionEpoch < before.partitionEpoch:
		return invariant.Violated("replica/epochs-monotonic", "%s: leads with partition epoch %d after %d; the metadata has %d", p, l.partitionEpoch, before.partitionEpoch, p.registration.PartitionEpoch)
	case now.highWatermark != before.highWatermark && !(p.settings.Mirror && now.highWatermark == now.start):
		// verifyCommit has already raised before.highWatermark. A mirror may skip deleted records.
		return invariant.Violated("replica/high-watermark-is-committed", "%s: high watermark %d, committed up to %d", p, now.highWatermark, before.highWatermark)
	}
	if l != before.lead || now.registration != before.registration {
		if err := p.verifyAdoption(before); err != nil {
			return err
		}
	}
	if change := l.isr.pending; change != nil && change != before.pending {
		if err := p.verifyProposal(change); err != nil {
			return err
		}
	}
	if err := p.verifyFollowers(now); err != nil {
		return err
	}
	if err := p.verifyWaiting(now); err != nil {
		return err
	}
	return p.syncer.verify(now)
}

// verifyAdoption compares the leader's state with metadata that it has just received.
func (p *Partition) verifyAdoption(before *snapshot) error {
	l, reg := p.lead, p.registration
	// An AlterPartition response may have overtaken the metadata.
	if reg.LeaderEpoch != l.epoch || l == before.lead && reg.PartitionEpoch <= before.partitionEpoch {
		return nil
	}
	ids := make([]int32, 0, len(l.followers))
	for _, f := range l.followers {
		ids = append(ids, f.id)
	}
	others := slices.DeleteFunc(slices.Clone(reg.Replicas), func(id int32) bool { return id == p.manager.cfg.NodeID })
	if !slices.Equal(l.isr.committed, reg.ISR) || !slices.Equal(l.replicas, reg.Replicas) || !slices.Equal(ids, others) ||
		l.isr.pending != nil && l.isr.pending == before.pending || l.partitionEpoch != reg.PartitionEpoch {
		return invariant.Violated("replica/leader-adopts-metadata", "%s: replicas %v, followers %v, ISR %v, pending %+v in partition epoch %d; the metadata has %+v",
			p, l.replicas, ids, l.isr.committed, l.isr.pending, l.partitionEpoch, *reg)
	}
	return nil
}

// verifyProposal verifies an ISR change that has just been proposed.
func (p *Partition) verifyProposal(change *isrChange) error {
	l := p.lead
	ok := change.leaderEpoch == l.epoch && change.partitionEpoch == l.partitionEpoch && len(change.brokerEpochs) == len(change.isr) &&
		(slices.Contains(change.isr, l.self) || !slices.Contains(l.isr.committed, l.self))
	for i, id := range change.isr {
		f := l.follower(id)
		ok = ok && slices.Contains(l.isr.committed, id) == (id != change.added) && (f == nil || change.brokerEpochs[i] == f.brokerEpoch)
	}
	if change.added >= 0 {
		ok = ok && len(change.isr) == len(l.isr.committed)+1 && slices.Contains(change.isr, change.added)
	} else {
		ok = ok && len(change.isr) < len(l.isr.committed)
	}
	if !ok {
		return invariant.Violated("replica/proposal-matches-isr", "%s: proposed %+v for ISR %v in leader epoch %d, partition epoch %d", p, *change, l.isr.committed, l.epoch, l.partitionEpoch)
	}
	if f := l.follower(change.added); f != nil {
		img := p.stableImage()
		if f.logEndOffset < max(p.highWatermark, l.epochStart) || img != nil && !isEligible(img, f.id, f.brokerEpoch) {
			return invariant.Violated("replica/joining-follower-is-in-sync", "%s: follower %d joins at offset %d with broker epoch %d; high watermark %d, epoch from %d",
				p, f.id, f.logEndOffset, f.brokerEpoch, p.highWatermark, l.epochStart)
		}
	}
	// The alterSender must still be running, because it needs p.mu to finish sending the proposal.
	if invariant.Expensive() && !p.manager.alter.proposals.isRunning() && !p.manager.isClosed() {
		return invariant.Violated("replica/proposal-is-sent", "%s: ISR %v is pending, but no request is being sent", p, change.isr)
	}
	return nil
}

func (o *outbox[T]) isRunning() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.running
}

// verifyAlterOutcome is the postcondition of handleAlterResponse for the pending change.
func (p *Partition) verifyAlterOutcome(change *isrChange, resp *kmsg.AlterPartitionResponseTopicPartition, retry bool) error {
	l := p.lead
	pending, code := l.isr.pending == change, kerr.RequestTimedOut.Code
	if resp != nil {
		code = resp.ErrorCode
	}
	var ok bool
	switch {
	case code == 0 && resp.LeaderEpoch == change.leaderEpoch && resp.PartitionEpoch >= change.partitionEpoch:
		ok = !pending && slices.Equal(l.isr.committed, resp.ISR) && l.partitionEpoch == resp.PartitionEpoch
		p.audit.isr.commit(resp.ISR)
	case code == kerr.IneligibleReplica.Code || code == kerr.OperationNotAttempted.Code:
		ok = !pending
	default: // the controller may have applied the change
		ok = pending && (retry || resp != nil)
	}
	if !ok {
		return invariant.Violated("replica/proposal-pending-until-decided", "%s: after error code %d for ISR %v: pending %t, retry %t, ISR %v in partition epoch %d",
			p, code, change.isr, pending, retry, l.isr.committed, l.partitionEpoch)
	}
	return nil
}

// verifyFollowers checks that the followers' progress lies within the log, that a lag check is
// scheduled if a follower is behind, and that the high watermark has advanced as far as it can.
func (p *Partition) verifyFollowers(now *snapshot) error {
	behind := now.highWatermark < now.end
	for _, f := range p.lead.followers {
		if f.logEndOffset > now.end || f.leaderEndOffset > now.end {
			return invariant.Violated("replica/progress-in-log", "%s: follower %d fetched at %d of %d, but the log ends at %d", p, f.id, f.logEndOffset, f.leaderEndOffset, now.end)
		}
		behind = behind || f.logEndOffset < now.end && slices.Contains(p.lead.isr.committed, f.id)
	}
	if behind && !p.lagWatched {
		return invariant.Violated("replica/lag-is-checked", "%s: a follower is behind offset %d, but no check of its lag is scheduled", p, now.end)
	}
	// A follower outside the ISR may have been keeping up when the high watermark was last computed.
	return p.verifyNotHeldBack(now.end, func(f *progress) bool { return !f.caughtUpAt.IsZero() })
}

// committable returns the highest offset that a leader with records up to end may commit, or -1 if
// the ISR is too small. counts reports whether the high watermark must also wait for a follower
// outside the ISR.
func (l *leaderState) committable(end int64, counts func(*progress) bool) int64 {
	if inSync := len(l.isr.committed); inSync < l.minISR && inSync < len(l.replicas) {
		return -1
	}
	for _, f := range l.followers {
		joining := l.isr.pending != nil && slices.Contains(l.isr.pending.isr, f.id)
		if joining || slices.Contains(l.isr.committed, f.id) || counts(f) {
			end = min(end, f.logEndOffset)
		}
	}
	return end
}

// keepsUp reports whether the high watermark waits for a follower outside the ISR.
func (p *Partition) keepsUp(f *progress, img *metadata.Image, now time.Time) bool {
	return !f.stalled && !f.caughtUpAt.IsZero() && now.Sub(f.caughtUpAt) <= p.manager.cfg.ReplicaLagTimeMax && isEligible(img, f.id, f.brokerEpoch) && !p.shuns(f.id)
}

func isEligible(img *metadata.Image, id int32, brokerEpoch int64) bool {
	b := img.Brokers[id]
	return b != nil && b.Epoch == brokerEpoch && !b.Fenced && !b.ShuttingDown
}

// verifyCommit is the precondition for advancing the leader's high watermark to mark.
func (p *Partition) verifyCommit(mark int64, now time.Time) error {
	end, img := p.log.EndOffset(), p.stableImage()
	if p.settings.Log.FlushMessages == 1 {
		end = min(end, p.log.SyncedOffset())
	}
	if limit := p.lead.committable(end, func(f *progress) bool { return img != nil && p.keepsUp(f, img, now) }); mark > limit {
		return invariant.Violated("replica/high-watermark-is-replicated", "%s: committing up to %d, but ISR %v allows only %d", p, mark, p.lead.isr.committed, limit)
	}
	p.audit.last.highWatermark = mark
	return nil
}

// verifyNotHeldBack verifies that the high watermark is as high as the replicas allow.
func (p *Partition) verifyNotHeldBack(end int64, counts func(*progress) bool) error {
	if p.highWatermark == end || p.syncer.running && p.settings.durable() {
		return nil
	}
	if limit := p.lead.committable(end, counts); p.highWatermark < limit {
		return invariant.Violated("replica/high-watermark-advances", "%s: high watermark %d, but ISR %v has reached %d", p, p.highWatermark, p.lead.isr.committed, limit)
	}
	return nil
}

// verifyLagCheck is the postcondition of checkLag.
func (p *Partition) verifyLagCheck(now time.Time) error {
	l, end, img := p.lead, p.log.EndOffset(), p.stableImage()
	if err := p.verifyNotHeldBack(end, func(f *progress) bool { return img == nil || p.keepsUp(f, img, now) }); err != nil {
		return err
	}
	model, earlier := p.audit.isr, p.audit.last.pending
	if earlier != nil && l.isr.pending != earlier {
		return invariant.Violated("replica/proposal-pending-until-decided", "%s: the lag check replaced the proposal of ISR %v", p, earlier.isr)
	}
	if model == nil || earlier != nil {
		return nil
	}
	for _, f := range l.followers {
		leaves := l.isr.pending != nil && slices.Contains(l.isr.committed, f.id) && !slices.Contains(l.isr.pending.isr, f.id)
		if must := model.mustLeave(f.id, end, now, p.manager.cfg.ReplicaLagTimeMax); leaves != must {
			return invariant.Violated("replica/isr-matches-model", "%s: follower %d leaves the ISR: %t, must leave: %t; it is at %d of %d, and caught up %v ago",
				p, f.id, leaves, must, f.logEndOffset, end, now.Sub(f.caughtUpAt))
		}
	}
	return nil
}

// verifyWaiting checks the waiting appends and deletions. None of them may be ready to complete,
// and none may wait for something that can't happen.
func (p *Partition) verifyWaiting(now *snapshot) error {
	if q := p.uncommitted.waiting; len(q) > 0 {
		first, last := q[0].result.LastOffset, q[len(q)-1].result.LastOffset
		if first < now.highWatermark || last >= now.end {
			return invariant.Violated("replica/append-waits-for-commit", "%s: appends wait for offsets %d to %d; high watermark %d, log end %d, ISR %v",
				p, first, last, now.highWatermark, now.end, p.lead.isr.committed)
		}
	}
	if q := p.deletions.waiting; len(q) > 0 {
		lowest := min(now.start, p.logStart())
		for _, f := range p.lead.followers {
			lowest = min(lowest, f.logStartOffset)
		}
		if first, last := q[0].required, q[len(q)-1].required; first <= lowest || last > now.start && !p.isTiered() {
			return invariant.Violated("replica/deletion-waits-for-replicas", "%s: deletions wait for offsets %d to %d; the log starts at %d, and all replicas' at %d or later",
				p, first, last, now.start, lowest)
		}
	}
	return nil
}

// verifyAck is the precondition for reporting an append as successful.
func (p *replicaState) verifyAck(a *PendingAppend) error {
	last := a.result.LastOffset
	switch {
	case a.acks == -1 && (p.lead == nil || last >= p.highWatermark):
		return invariant.Violated("replica/acknowledged-is-committed", "%s: acknowledging offset %d at high watermark %d, with leader %d", p, last, p.highWatermark, p.leaderID)
	case a.acks == 1 && p.settings.Log.FlushMessages == 1 && last >= p.log.SyncedOffset():
		return invariant.Violated("replica/acknowledged-is-synced", "%s: acknowledging offset %d, but synced only up to %d", p, last, p.log.SyncedOffset())
	}
	return nil
}

// verifyNewStart is the precondition for advancing the leader's log start offset.
func (p *Partition) verifyNewStart(offset int64) error {
	if p.lead == nil || offset > p.highWatermark {
		return invariant.Violated("replica/deleted-is-committed", "%s: deleting up to %d at high watermark %d, with leader %d", p, offset, p.highWatermark, p.leaderID)
	}
	return p.tiering.verifyLocalStart(offset)
}

// verifyDeletion is the precondition for reporting a deletion as successful.
func (p *Partition) verifyDeletion(a *PendingAppend) error {
	lowest, img := min(p.log.StartOffset(), p.logStart()), p.stableImage()
	for _, f := range p.lead.followers {
		if slices.Contains(p.registration.ELR, f.id) || img != nil && img.Brokers[f.id] != nil && !img.Brokers[f.id].Fenced {
			lowest = min(lowest, f.logStartOffset)
		}
	}
	if mark := a.result.LogStartOffset; mark < a.required || mark > lowest {
		return invariant.Violated("replica/deleted-on-all-replicas", "%s: reporting low watermark %d for a deletion up to %d, but a replica starts at %d", p, mark, a.required, lowest)
	}
	return nil
}

// scanLeader runs the leader's expensive assertions.
func (p *Partition) scanLeader() error {
	for _, q := range [...]*pendingQueue{&p.uncommitted, &p.unsynced, &p.unconfirmed, &p.deletions} {
		for i, a := range q.waiting {
			if a.queue != q || a.done == nil || i > 0 && a.required < q.waiting[i-1].required || q != &p.deletions && a.required != a.result.LastOffset+1 {
				return invariant.Violated("replica/queue-is-ordered", "%s: request %d of %d waits for offset %d; last offset %d, in this queue: %t",
					p, i, len(q.waiting), a.required, a.result.LastOffset, a.queue == q)
			}
		}
	}
	if p.lagWatched && !p.manager.lag.isScheduled() {
		return invariant.Violated("replica/lag-is-checked", "%s: it waits for the lag checker, which is not scheduled", p)
	}
	if p.audit.isr == nil {
		return nil
	}
	if err := p.audit.isr.compare(p.lead); err != nil {
		return invariant.Violated("replica/isr-matches-model", "%s: %v", p, err)
	}
	return nil
}

// isScheduled reports whether a check is scheduled or running, or the checker has been stopped.
func (c *lagChecker) isScheduled() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.timer != nil || c.stopped
}

// startModel advances the ISR model to a new leader epoch, before p.lead is replaced.
func (p *Partition) startModel(reg *metadata.Partition, end int64, now time.Time) {
	a := &p.audit
	switch {
	case p.lead != nil && a.isr != nil:
		a.isr = newISRModel(reg, end, a.isr, now)
	case p.lead == nil && invariant.Expensive():
		a.isr = newISRModel(reg, end, nil, now)
	default:
		a.isr = nil
	}
}
