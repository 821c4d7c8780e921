package controller

import "slices"

// Ending the wait of a voter that may lack entries (logend.go), with the results of surveys.

// settleForBestLog is called with the result of a survey. If every voter has responded, entries that
// none of them has are permanently lost, and no longer required of a leader.
func (c *Controller) settleForBestLog(peers []peerState) {
	r := c.state.logEnd
	if !r.lacksEntries() {
		return
	}
	own := c.peerState()
	peers = append(slices.Clip(peers), own)
	voters := own.voters
	if newer, _ := newestOf(voters, peers); newer.logEnd > own.logEnd {
		voters = newer.voters
	}
	best, all := newestOf(voters, peers)
	if !all {
		return
	}
	_ = r.update(func() {
		if r.voters == c.votersSum() { // otherwise the entries may be on voters that this node doesn't know
			r.lost = r.lost || r.recorded > max(r.end, best.logEnd)
			r.recorded = max(r.end, min(r.recorded, best.logEnd))
		}
		r.clear(best.logEnd)
	})
}

// newestOf returns the voter with the newest log among peers, and whether all voters are among them.
func newestOf(voters []voterRun, peers []peerState) (newest peerState, all bool) {
	all = true
	for _, voter := range voters {
		if i := slices.IndexFunc(peers, func(p peerState) bool { return p.directoryID == voter.directory }); i < 0 {
			all = false
		} else if peers[i].logEnd > newest.logEnd {
			newest = peers[i]
		}
	}
	return newest, all
}

// clear ends the suspicion, given the newest log that the quorum has. r.mu is held.
func (r *logEndRecord) clear(newest logEnd) {
	if r.suspect {
		r.recorded, r.suspect, r.cleared = max(r.recorded, newest), false, true
	}
}

// settleForLeader is called with the results of two consecutive surveys. A peer that leads in both has a
// majority without this node, so a suspect log can follow it. One survey is not enough: a
// leader that was paused or cut off takes a moment to step down.
func (c *Controller) settleForLeader(before, peers []peerState) {
	r := c.state.logEnd
	for _, peer := range peers {
		leads := func(p peerState) bool {
			return p.incarnation == peer.incarnation && p.term == peer.term && p.leader == p.address
		}
		if r.lacksEntries() && leads(peer) && slices.ContainsFunc(before, leads) && c.sameCluster(peer) {
			_ = r.update(func() { r.clear(peer.logEnd) })
		}
	}
}
