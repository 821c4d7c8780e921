package replica

import "time"

// A leader acknowledges an append with acks=1 on its own only while the node's session shows that it
// can't have been replaced. After a pause, or while it is cut off, it might otherwise acknowledge records
// that it has to truncate as soon as it learns of its successor.
//
// Without a session, the append completes when the high watermark passes it, so writes continue while
// the metadata quorum is unavailable. It also completes when the session resumes: the metadata is
// current then, and the append would have failed if the replica had stopped leading.

// sessionCheckInterval is how often a partition with unconfirmed appends checks the session.
const sessionCheckInterval = 50 * time.Millisecond

// awaitConfirmation queues an append with acks=1, unless it may be acknowledged now. It reports whether
// the append waits. p.mu is held and this node is the leader.
func (p *replicaState) awaitConfirmation(a *PendingAppend) bool {
	if a.required <= p.highWatermark || p.manager.cfg.Controller.InSession() {
		return false
	}
	p.unconfirmed.add(a)
	p.watchSession()
	return true
}

// watchSession schedules checks of the session for as long as appends wait for it. p.mu is held.
func (p *replicaState) watchSession() {
	if p.sessionWatched || len(p.unconfirmed.waiting) == 0 {
		return
	}
	p.sessionWatched = true
	time.AfterFunc(sessionCheckInterval, func() {
		p.update(func() {
			p.sessionWatched = false
			if p.manager.cfg.Controller.InSession() {
				p.unconfirmed.releaseAll(p.succeed)
			}
			p.watchSession()
		})
	})
}
