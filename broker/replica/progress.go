package replica

import "time"

// progress is the leader's view of one follower. It does not survive a change of leader, because
// the follower may have truncated its log since.
type progress struct {
	id int32
	// logEndOffset is the follower's last fetch offset. Its log matches the leader's up to there.
	// It is -1 until the first fetch. Invariant: logEndOffset <= the leader's log end offset.
	logEndOffset int64
	// logStartOffset is the follower's log start offset, or -1 if unknown.
	logStartOffset int64
	// leaderEndOffset is the leader's log end offset at the follower's last fetch. Invariant: it
	// never decreases within an epoch.
	leaderEndOffset int64
	// fetchedAt is the time of the last fetch. It and caughtUpAt are not updated while the follower
	// is parked; see subscription.go.
	fetchedAt time.Time
	// advancedAt is the time of the last fetch that changed logEndOffset.
	advancedAt time.Time
	// stalled is set if the last fetch repeated an offset although the leader has records there, as
	// on a full disk.
	stalled bool
	// caughtUpAt is the latest time at which the follower is known to have had the leader's whole
	// log. Invariant: caughtUpAt <= fetchedAt, except that ISR members start with the time at which
	// the epoch began.
	caughtUpAt time.Time
	// brokerEpoch is the broker epoch in the follower's last fetch, or -1 if unknown (KIP-903).
	brokerEpoch int64
}

func newProgress(id int32) *progress {
	return &progress{id: id, logEndOffset: -1, logStartOffset: -1, leaderEndOffset: -1, brokerEpoch: -1}
}

// startEpoch resets the progress for a new leader epoch. A re-elected leader keeps the follower's
// offsets, and a new leader discards them. An ISR member counts as caught up now, which gives it
// replica.lag.time.max.ms to fetch.
func (p *progress) startEpoch(now time.Time, leaderEndOffset int64, newLeader, inSync bool) {
	p.caughtUpAt, p.fetchedAt = time.Time{}, time.Time{}
	if inSync {
		p.caughtUpAt = now
	}
	if newLeader {
		p.logEndOffset, p.logStartOffset, p.leaderEndOffset = -1, -1, -1
		return
	}
	p.leaderEndOffset = leaderEndOffset
	if inSync {
		p.fetchedAt = now
	}
}

// fetched records a fetch at offset while the leader's log ended at leaderEndOffset.
//
// A follower that fetches at the leader's end offset is caught up now. If it has only reached the
// end offset that the leader had at its previous fetch, it counts as caught up at the time of that
// fetch. This rule keeps a follower in the ISR even if it is always one fetch behind a busy leader.
func (p *progress) fetched(offset, startOffset, leaderEndOffset, brokerEpoch int64, now time.Time) {
	switch {
	case offset >= leaderEndOffset:
		p.caughtUpAt = later(p.caughtUpAt, now)
	case p.leaderEndOffset >= 0 && offset >= p.leaderEndOffset:
		p.caughtUpAt = later(p.caughtUpAt, p.fetchedAt)
	}
	if offset != p.logEndOffset {
		p.logEndOffset, p.advancedAt = offset, now
	}
	p.logStartOffset = startOffset
	p.leaderEndOffset = max(p.leaderEndOffset, leaderEndOffset)
	p.fetchedAt = now
	p.brokerEpoch = brokerEpoch
}

// fetchedIdle records that the follower was caught up at the given time. It is called for a fetch
// session request that skipped this partition, because the follower's subscription was parked at
// the leader's end offset.
func (p *progress) fetchedIdle(at time.Time) {
	p.fetchedAt, p.caughtUpAt = later(p.fetchedAt, at), later(p.caughtUpAt, at)
}

// reflects reports whether the progress already has the offsets and the broker epoch of req, so
// that recording req would only update the timestamps.
func (p *progress) reflects(req *FetchRequest) bool {
	return p.logEndOffset == req.Offset && p.logStartOffset == req.LogStartOffset && p.brokerEpoch == req.ReplicaEpoch
}

// caughtUp reports whether the follower has reached the leader's end offset, or last did so at most
// lagMax ago. The follower of an idle partition thus stays caught up without fetching. It leaves
// the ISR only if the controller fences it.
func (p *progress) caughtUp(leaderEndOffset int64, now time.Time, lagMax time.Duration) bool {
	return p.logEndOffset == leaderEndOffset || !p.caughtUpAt.IsZero() && now.Sub(p.caughtUpAt) <= lagMax
}

func later(a, b time.Time) time.Time {
	if a.Before(b) {
		return b
	}
	return a
}
