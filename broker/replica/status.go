package replica

import "slices"

// Status describes a replica for metrics.
type Status struct {
	Topic string
	Index int32
	// Offline is set if the replica's log can't be used.
	Offline bool
	Bytes   int64 // size of the log
	// Leads is set if this node leads the partition. The following fields are valid only then.
	Leads       bool
	OutOfSync   int // replicas outside the ISR, excluding those that a reassignment is adding
	UnderMinISR bool
}

// EachStatus calls visit for each replica on this node, in order of topic and index.
func (m *Manager) EachStatus(visit func(Status)) {
	for _, p := range m.sortedPartitions() {
		visit(p.status())
	}
}

func (p *Partition) status() Status {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := Status{Topic: p.topic, Index: p.index, Offline: p.life.Offline()}
	if !p.life.Online() {
		return s
	}
	s.Bytes, s.Leads = p.log.Size(), p.lead != nil
	if s.Leads {
		s.UnderMinISR = p.lead.underMinISR()
		for _, id := range p.lead.replicas {
			if !slices.Contains(p.lead.isr.committed, id) && !slices.Contains(p.registration.Adding, id) {
				s.OutOfSync++
			}
		}
	}
	return s
}
