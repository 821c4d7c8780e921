package replica

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// A node that has lost the controller can't change an ISR, so a partition that needs an unreachable follower
// can't commit. A write that waits there holds up all responses on its connection, and keeps its producer
// from looking for a new leader. Such a partition therefore fails its waiting writes, and rejects new ones
// before it appends them. However long that lasts, retries add only one copy of each write that had waited.
// Writes with acks=1 need no commit, and depend only on the lease (unconfirmed.go).

// cutOff describes a node that reaches neither a controller nor the given brokers.
type cutOff struct {
	brokers []int32
	// patience is how long one of them may go without a fetch. A link may fail in one direction only.
	patience time.Duration
}

// SetCutOff sets the brokers that this node can't reach while it has no controller, or none. Call it
// periodically. It does not block.
func (m *Manager) SetCutOff(brokers []int32, patience time.Duration) {
	if len(brokers) == 0 {
		m.cutOff.Store(nil)
		return
	}
	m.cutOff.Store(&cutOff{brokers, patience})
	if m.failingWrites.Swap(true) {
		return
	}
	m.spawn(func() {
		defer m.failingWrites.Store(false)
		for _, p := range m.sortedPartitions() {
			p.update(p.failStuckWrites)
		}
	})
}

// failStuckWrites ends the appends with acks=-1 that wait in vain. p.mu is held.
func (p *Partition) failStuckWrites() {
	if p.lead != nil && p.isStuck() {
		p.uncommitted.releaseAll(func(a *PendingAppend) { p.complete(a, kerr.NotEnoughReplicasAfterAppend) })
	}
}

// CanCommit reports whether this node leads the partition, and is not cut off from a replica that it needs.
func (p *Partition) CanCommit() (ok bool) {
	p.update(func() { ok = p.lead != nil && !p.isStuck() })
	return ok
}

// isStuck reports whether the high watermark is stuck for as long as the node is cut off. p.mu is
// held and this node is the leader.
func (p *Partition) isStuck() bool {
	cut := p.manager.cutOff.Load()
	return cut != nil && p.isHeldUpBy(*cut)
}

// isHeldUpBy reports whether the ISR is too small, or has a silent one of some brokers. p.mu is held and
// this node is the leader.
func (p *Partition) isHeldUpBy(cut cutOff) bool {
	return p.lead.underMinISR() || slices.ContainsFunc(p.lead.followers, func(f *progress) bool {
		if !p.lead.isr.inMaximal(f.id) || !slices.Contains(cut.brokers, f.id) {
			return false
		}
		p.readers.unparkFollower(f) // updates fetchedAt
		return time.Since(f.fetchedAt) > cut.patience
	})
}
