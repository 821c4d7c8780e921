package replica

import (
	"slices"
	"time"
)

// SetDemoted sets the nodes that the active controller has demoted. It does not block.
func (m *Manager) SetDemoted(nodes []int32) {
	m.demoted.Store(&nodes)
	m.spawn(func() {
		for _, p := range m.sortedPartitions() {
			p.update(func() {
				p.refreshDemoted()
				p.brokersChanged(time.Now())
			})
		}
	})
}

// AwaitsDisk reports whether a replica in a data directory has records that it can't acknowledge before
// an fsync. It blocks while any replica waits for a disk with its lock held.
func (m *Manager) AwaitsDisk(dir string) bool {
	return slices.ContainsFunc(m.sortedPartitions(), func(p *Partition) bool {
		p.mu.Lock()
		defer p.mu.Unlock()
		if !p.life.Online() || p.dataDir.path != dir {
			return false
		}
		return p.log.SyncedOffset() < p.log.EndOffset() && (p.settings.durable() || len(p.unsynced.waiting) > 0)
	})
}

// refreshDemoted copies the manager's list, so that it does not change during an update. p.mu is held.
func (p *Partition) refreshDemoted() {
	if nodes := p.manager.demoted.Load(); nodes != nil {
		p.demoted = *nodes
	}
}

// shuns reports whether a follower is demoted, and the partition can both commit and replace its leader
// without it. The leader then neither adds it to the ISR nor waits for it to join. p.mu is held and this
// node is the leader.
func (p *Partition) shuns(id int32) bool {
	return slices.Contains(p.demoted, id) && !p.lead.underMinISR() && len(p.lead.isr.committed) > 1
}

// mayJoin implements eligibility.
func (p *Partition) mayJoin(id int32, brokerEpoch int64) bool {
	return p.manager.eligible(id, brokerEpoch) && !p.shuns(id)
}
