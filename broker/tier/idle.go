package tier

import "time"

// rest is the state in which a round found nothing to do. Another round would find the same, until
// that state changes or one of the deadlines passes. The zero value matches no state.
type rest struct {
	status             Status
	logStart, logBytes int64
	until              time.Time
	expiryMs           int64
}

// startResting lets the node skip the periodic rounds, unless the leader waits for something that
// a rest does not describe.
func (l *Leader) startResting(st Status, logStart, logBytes int64) {
	r := rest{st, logStart, logBytes, l.schedule.sweepAt, l.schedule.expiryMs}
	if recopyAt := l.schedule.recopyAt; st.Policy.Compacted && recopyAt.After(l.schedule.steppedAt) && recopyAt.Before(r.until) {
		r.until = recopyAt
	}
	waits := st.hasBacklog()
	l.mu.Lock()
	defer l.mu.Unlock()
	awaitsLocalLimit := st.Policy.Compacted && st.Policy.limitsLocalLog() && logStart <= st.Tier.Start && !l.compactionUploaded
	if !waits && l.damage.isEmpty() && !awaitsLocalLimit {
		l.rest = r
	}
}

// isIdle reports whether a periodic round would have nothing to do. It allocates nothing.
func (l *Leader) isIdle() bool {
	l.mu.Lock()
	r := l.rest
	l.mu.Unlock()
	now := time.Now()
	return now.Before(r.until) && now.UnixMilli() <= r.expiryMs && l.status() == r.status &&
		r.status.Log.StartOffset() == r.logStart && r.status.Log.Size() == r.logBytes
}
