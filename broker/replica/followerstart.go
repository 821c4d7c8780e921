package replica

// Storing a log start offset takes several fsyncs, and retention moves that offset in every partition.
// A follower therefore stores its leader's in the background, and keeps fetching meanwhile. Otherwise
// each deletion would delay all requests with acks=-1 that include the partition.
//
// Fetch requests report only the stored offset. DeleteRecords waits for that, and so does the entry
// into the ISR. A replica can therefore discard an offset that it has not stored when its leader changes.

// followerStart is the last log start offset that a follower has accepted from its leader. Its fields
// are guarded by Partition.mu.
type followerStart struct {
	startPlan
	leaderEpoch int32
	// storing is set while storeStart is queued or running.
	storing bool
	// err is the result of the last attempt to store an offset.
	err error
}

// followStart accepts the leader's log start offset if all records before it are committed here. It
// returns the error of the last attempt to store one, so that the fetcher backs off. p.mu is held.
func (p *Partition) followStart(offset int64) error {
	s, accepted := &p.followerStart, p.acceptedStart()
	offset = p.tiering.followedStart(offset, accepted)
	if offset <= accepted || offset > p.highWatermark {
		return nil
	}
	s.startPlan, s.leaderEpoch = p.planStart(offset), p.leaderEpoch
	if !s.storing {
		s.storing = true
		p.manager.starts.add(p.storeStart)
	}
	return s.err
}

// acceptedStart returns the offset at which the log starts once storeStart has finished. p.mu is held
// and the replica is online.
func (p *Partition) acceptedStart() int64 {
	s, start := &p.followerStart, p.log.StartOffset()
	if s.offset > start && s.leaderEpoch == p.leaderEpoch && p.isCurrent(s.startPlan) {
		return s.offset
	}
	return start
}

// isCurrent reports whether the log has been neither replaced nor truncated since plan was made. p.mu
// is held.
func (p *Partition) isCurrent(plan startPlan) bool {
	return plan.log == p.log && plan.truncations == p.log.Truncations()
}

// isStoringStart reports whether the follower's position is going to change without a response.
func (p *Partition) isStoringStart() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.followerStart.storing
}

// storeStart advances the log start offset until it is the accepted one.
func (p *Partition) storeStart() {
	s := &p.followerStart
	for {
		var plan startPlan
		p.update(func() {
			s.storing = p.life.Online() && p.acceptedStart() > p.log.StartOffset()
			if s.storing {
				plan = s.startPlan
			}
		})
		if plan.log == nil {
			return
		}
		plan.prepare(func() { p.update(func() { p.applyStoredStart(plan) }) })
	}
}

// applyStoredStart advances the log start offset to that of a prepared plan, unless the plan has become
// obsolete. p.mu is held.
func (p *Partition) applyStoredStart(plan startPlan) {
	if !p.life.Online() || !p.isCurrent(plan) || plan.offset > p.acceptedStart() {
		return
	}
	if err := p.log.AdvanceStart(plan.offset); err != nil {
		p.followerStart.startPlan, p.followerStart.err = startPlan{}, p.storageError(err)
		return
	}
	p.followerStart.err = nil
	p.readers.unparkAll()
	p.tiering.scheduleTrim()
}

// hasStoredStart reports whether a follower has stored the leader's log start offset, without which it
// must not join the ISR. If it was away during a DeleteRecords, its election would otherwise bring the
// records back. The start of a tiered partition is in the metadata instead. p.mu is held.
func (p *Partition) hasStoredStart(f *progress) bool {
	return p.isTiered() || max(f.logStartOffset, 0) >= p.log.StartOffset()
}
