package coord

import "time"

// After an invariant violation, a shard stays offline for a delay between these bounds. The delay
// doubles with each violation, so that a request that always triggers a bug cannot make the node
// reload the shard continuously. It returns to the minimum after twice offlineDelayMax has passed
// without a violation.
const (
	offlineDelayMin = 250 * time.Millisecond
	offlineDelayMax = 30 * time.Second
)

// offlinePeriod is the time for which a shard stays offline after its latest violation.
type offlinePeriod struct {
	start time.Time
	delay time.Duration
}

// next returns the offline period for a new violation at now.
func (p offlinePeriod) next(now time.Time) offlinePeriod {
	if now.Sub(p.start) > 2*offlineDelayMax {
		return offlinePeriod{now, offlineDelayMin}
	}
	return offlinePeriod{now, min(2*p.delay, offlineDelayMax)}
}

// wait returns when the period is over or done is closed.
func (p offlinePeriod) wait(done <-chan struct{}) {
	if p.delay == 0 {
		return
	}
	select {
	case <-time.After(time.Until(p.start.Add(p.delay))):
	case <-done:
	}
}

// yielder is an optional interface of a Partition through which the shard asks for another leader.
// *replica.Partition implements it.
type yielder interface {
	YieldLeadership()
}

// takeOfflineOn stops using the machine if violation is not nil, and loads the shard again from its
// log after a delay. If reloading has not helped before, it also asks for another leader, because
// the cause may be local to this node. s.mu must be held.
func (s *shard[M]) takeOfflineOn(violation error) {
	if violation == nil || s.state != active {
		return
	}
	s.state, s.offline = violated, s.offline.next(time.Now())
	s.runtime.cfg.Logger.Error("coordinator's partition is offline until it is reloaded", "topic", s.runtime.cfg.Topic,
		"partition", s.index, "delay", s.offline.delay, "error", violation)
	if partition, ok := s.partition.(yielder); ok && s.offline.delay > offlineDelayMin {
		partition.YieldLeadership()
	}
	s.fail()
}
