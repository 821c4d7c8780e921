package replica

import (
	"time"

	"odradek/broker/protocol/health"
)

// A leader acknowledges an append with acks=1 on its own only while the node has a lease, which shows that
// it can't have been replaced, and won't be any sooner than in Kafka. After a pause, or while it is cut off
// or demoted, it might otherwise acknowledge records that it has to truncate when it learns of its successor.
//
// Without the lease, the append completes when the in-sync followers have it. It also completes when the
// lease is granted: the metadata is current then, and the append would have failed if the replica had
// stopped leading. A lease lasts for a session. If no controller has responded by then, and no peer says
// that the node was fenced, it takes the lease itself, because Kafka accepts such writes too.
//
// While the lease is ending, appends wait too, so that followers can copy the tail and take over. That is
// of no use if they are stuck and the controller does not move the partition. The leader then withdraws
// the partition from the handover, and uses the lease again until they advance.

// handoverWait is how long a stuck partition stays in the handover.
const handoverWait = 2 * health.ReviewInterval

// leaseCheckInterval is how often a partition with unconfirmed appends checks the lease.
const leaseCheckInterval = 50 * time.Millisecond

// awaitConfirmation queues an append with acks=1, unless it may be acknowledged now. It reports whether
// the append waits. p.mu is held and this node is the leader.
func (p *replicaState) awaitConfirmation(a *PendingAppend) bool {
	if a.required <= p.highWatermark || p.extendTail(a.required) {
		return false
	}
	p.unconfirmed.add(a)
	p.watchLease()
	return true
}

// confirmCopied completes the appends before end, which the in-sync followers have although they are too
// few to commit them. These remain part of the tail, because another follower needs only the committed
// records to join the ISR. p.mu is held and this node is the leader.
func (p *replicaState) confirmCopied(end int64) {
	if len(p.lead.isr.committed) == 1 || end <= max(p.highWatermark, p.lead.copiedEnd) {
		return
	}
	p.lead.copiedEnd = end
	p.endWithdrawal()
	p.unconfirmed.release(end, func(a *PendingAppend) {
		p.tailEnd.Store(max(p.tailEnd.Load(), a.required))
		p.succeed(a)
	})
}

// watchLease schedules checks of the lease for as long as appends wait for it. p.mu is held.
func (p *replicaState) watchLease() {
	if p.leaseWatched || len(p.unconfirmed.waiting) == 0 {
		return
	}
	p.leaseWatched = true
	time.AfterFunc(leaseCheckInterval, func() {
		p.update(func() {
			p.leaseWatched = false
			if waiting := p.unconfirmed.waiting; len(waiting) > 0 && p.extendTail(waiting[len(waiting)-1].required) {
				p.unconfirmed.releaseAll(p.succeed)
			}
			p.watchLease()
		})
	})
}

// extendTail reports whether the leader may acknowledge the records before end on its own. p.mu is held.
func (p *replicaState) extendTail(end int64) bool {
	before := p.tailEnd.Load()
	p.tailEnd.Store(max(before, end)) // first, so that Tails can't miss it if the lease is just ending
	if lease := p.manager.lease(); lease == health.Held || lease == health.Ending && p.withdraw() {
		return true
	}
	p.tailEnd.Store(before)
	return false
}

// withdraw takes the next step in withdrawing a partition from the handover. It reports whether that is
// complete: the controller has received a heartbeat that names no successor, and this node has applied
// everything that it decided before. p.mu is held.
func (p *replicaState) withdraw() bool {
	switch upToDate := p.manager.cfg.UpToDate(); {
	case p.withdrawn.Load():
		return upToDate.After(p.withdrawalStepAt)
	case p.withdrawalStepAt.IsZero():
		p.withdrawalStepAt = time.Now()
	case upToDate.Sub(p.withdrawalStepAt) > handoverWait:
		p.withdrawn.Store(true) // first, so that every heartbeat after withdrawalStepAt reports it
		p.withdrawalStepAt = time.Now()
	}
	return false
}

// endWithdrawal includes the partition in handovers again.
func (r *replication) endWithdrawal() {
	if !r.withdrawalStepAt.IsZero() {
		r.withdrawalStepAt = time.Time{}
		r.withdrawn.Store(false)
	}
}

func (m *Manager) lease() health.Lease {
	switch {
	case m.cfg.Lease != nil:
		return m.cfg.Lease()
	case m.cfg.Controller.InSession():
		return health.Held
	}
	return health.NoLease
}

func (m *Manager) isStopping() bool { return m.cfg.Stopping != nil && m.cfg.Stopping() }

// Tails lists the partitions in which this node has acknowledged records above the high watermark. It does
// not wait for the disk: no follower counts as having copied the tail of a partition that is locked
// or withdrawn.
func (m *Manager) Tails() (tails []health.Tail) {
	for _, p := range m.sortedPartitions() {
		if !p.withdrawn.Load() && p.tailEnd.Load() == 0 {
			continue
		}
		tail := health.Tail{Topic: p.topic, Index: p.index}
		if p.mu.TryLock() {
			if p.lead != nil && !p.withdrawn.Load() {
				for _, f := range p.lead.followers {
					if f.logEndOffset >= p.tailEnd.Load() {
						tail.CopiedBy = append(tail.CopiedBy, f.id)
					}
				}
			}
			p.mu.Unlock()
		}
		tails = append(tails, tail)
	}
	return tails
}
