package replica

import "slices"

// Status describes a replica for metrics.
type Status struct {
	Topic string
	Index int32
	// Offline is set if the replica's log can't be used.
	Offline bool
	Bytes   int64 // size of the log
	// StartOffset and EndOffset are the bounds of the log. Both are -1 while the log is not open.
	StartOffset, EndOffset int64
	// Lag is the number of offsets by which a follower is behind its leader's high watermark.
	Lag int64
	// Leads is set if this node leads the partition. The following fields are valid only then.
	Leads       bool
	OutOfSync   int // replicas outside the ISR, excluding those that a reassignment is adding
	UnderMinISR bool
	AtMinISR    bool
	Replicas    int // assigned replicas, including this one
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
	s := Status{Topic: p.topic, Index: p.index, Offline: p.life.Offline(), StartOffset: -1, EndOffset: -1}
	if !p.life.Online() {
		return s
	}
	s.Bytes, s.Leads = p.log.Size(), p.lead != nil
	s.StartOffset, s.EndOffset, _ = p.log.Bounds()
	if !s.Leads {
		s.Lag = max(p.leaderHighWatermark-s.EndOffset, 0)
		return s
	}
	s.Replicas, s.UnderMinISR = len(p.lead.replicas), p.lead.underMinISR()
	s.AtMinISR = len(p.lead.isr.committed) == minISR(p.lead.minISR, p.lead.replicas)
	for _, id := range p.lead.replicas {
		if !slices.Contains(p.lead.isr.committed, id) && !slices.Contains(p.registration.Adding, id) {
			s.OutOfSync++
		}
	}
	return s
}

// FollowerLags returns, by node ID, how many offsets each follower has yet to fetch from the
// partitions that this node leads. Until a follower's first fetch, only the records of the current
// leader epoch count, because it certainly lacks those.
func (m *Manager) FollowerLags() map[int32]int64 {
	lags := map[int32]int64{}
	for _, p := range m.sortedPartitions() {
		p.addFollowerLags(lags)
	}
	return lags
}

func (p *Partition) addFollowerLags(lags map[int32]int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.life.Online() || p.lead == nil {
		return
	}
	end := p.log.EndOffset()
	for _, f := range p.lead.followers {
		position := f.logEndOffset
		if position < 0 {
			position = p.lead.epochStart
		}
		lags[f.id] += end - position
	}
}

// FailedDirs returns the number of data directories that are offline. Unlike Dirs, it does no I/O.
func (m *Manager) FailedDirs() (failed int) {
	for _, d := range m.dirs {
		if d.failed() != nil {
			failed++
		}
	}
	return failed
}
