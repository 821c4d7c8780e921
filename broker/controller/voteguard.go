package controller

import (
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/hashicorp/raft"

	"odradek/broker/metadata"
)

// logEnd identifies the last entry of a metadata log. A greater value is more up to date in Raft's
// sense. It is empty if the end is unknown.
type logEnd string

func logEndAt(term, index uint64) logEnd { return logEnd(fmt.Sprintf("%016x %016x", term, index)) }

// errOlderLog rejects a vote or a leader while this voter may lack entries that it had.
var errOlderLog = errors.New("a voter's metadata log was restored from a backup, and no leader may have an older log than it had")

// voteGuard keeps a restored voter from electing an outdated controller. It does no I/O.
//
// Raft assumes that a voter keeps the entries that it has acknowledged. One that has lost them can
// form a majority with another that missed them. That majority has outdated ISRs, and elects leaders
// that lack committed records. So a restored voter takes no part in the quorum until surveys have
// shown which entries exist: all voters have responded, or the others have a leader without it. It
// then supports only candidates that have these entries.
type voteGuard struct {
	mu    sync.Mutex
	state voteStatus
}

// voteStatus is the state of a voteGuard. Only end is set on a node that was not restored.
type voteStatus struct {
	end      logEnd // of this node's log
	required logEnd // of the newest log that the surveys have found
	restored bool
	waiting  bool // required is not known yet
	// rolledBack means that a majority of the voters was restored, so that committed entries may
	// be lost, and that this node has not responded to that as the active controller.
	rolledBack bool
}

// lacksEntries reports whether the log may still be shorter than before a restore.
func (s voteStatus) lacksEntries() bool { return s.waiting || s.required > s.end }

func (g *voteGuard) status() voteStatus {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.state
}

func (g *voteGuard) update(change func(*voteStatus)) {
	g.mu.Lock()
	defer g.mu.Unlock()
	change(&g.state)
}

// stored records the end of this node's log.
func (g *voteGuard) stored(end logEnd) { g.update(func(s *voteStatus) { s.end = end }) }

// begin marks the node as restored. sharesQuorum is set if it may be one of several voters.
func (g *voteGuard) begin(sharesQuorum, onlyVoter bool) {
	g.update(func(s *voteStatus) { s.restored, s.waiting, s.rolledBack = true, sharesQuorum, onlyVoter })
}

// rollbackHandled is called when this node has committed its response to a rollback.
func (g *voteGuard) rollbackHandled() { g.update(func(s *voteStatus) { s.rolledBack = false }) }

// finish lifts all restrictions.
func (g *voteGuard) finish() { g.update(func(s *voteStatus) { *s = voteStatus{end: s.end} }) }

// observeSurvey ends the wait if the responses to a survey, or to that and the previous one, show
// which entries the quorum has.
func (g *voteGuard) observeSurvey(own peerState, previous, peers []peerState) {
	g.update(func(s *voteStatus) {
		if !s.lacksEntries() {
			return
		}
		nodes, voters := append(slices.Clip(peers), own), own.voters
		if newer, _, _ := tallyVoters(voters, nodes); newer.logEnd > own.logEnd {
			voters = newer.voters // they may have changed since the backup
		}
		if newest, responded, restored := tallyVoters(voters, nodes); responded == len(voters) {
			s.waiting, s.required, s.rolledBack = false, newest.logEnd, restored > len(voters)/2
			return
		}
		// A peer that leads in both surveys has a majority without this node. One survey is not
		// enough: a leader that was paused or cut off takes a moment to step down.
		for _, peer := range peers {
			leads := func(p peerState) bool {
				return p.incarnation == peer.incarnation && p.term == peer.term && p.leader == p.address
			}
			if s.waiting && leads(peer) && slices.ContainsFunc(previous, leads) && mayShareCluster(own.clusterID, peer.clusterID) {
				s.waiting, s.required = false, peer.logEnd
			}
		}
	})
}

// tallyVoters returns the voter with the newest log among nodes, how many voters are among them,
// and how many of those were restored.
func tallyVoters(voters []metadata.UUID, nodes []peerState) (newest peerState, responded, restored int) {
	for _, voter := range voters {
		i := slices.IndexFunc(nodes, func(p peerState) bool { return p.directoryID == voter })
		if i < 0 {
			continue
		}
		responded++
		if nodes[i].restored {
			restored++
		}
		if nodes[i].logEnd > newest.logEnd {
			newest = nodes[i]
		}
	}
	return newest, responded, restored
}

// checkCandidate returns an error if this node must not help to elect a candidate, or itself.
func (g *voteGuard) checkCandidate(term, index uint64) error {
	if s := g.status(); s.waiting || s.required > s.end && s.required > logEndAt(term, index) {
		return errOlderLog
	}
	return nil
}

// checkCall returns an error if a Raft call comes from a candidate or leader that may lack the entries
// that this node has lost.
func (g *voteGuard) checkCall(call *raft.RPC) error {
	switch req := call.Command.(type) {
	case *raft.RequestPreVoteRequest:
		return g.checkCandidate(req.LastLogTerm, req.LastLogIndex)
	case *raft.RequestVoteRequest:
		return g.checkCandidate(req.LastLogTerm, req.LastLogIndex)
	case *raft.AppendEntriesRequest:
		return g.checkCandidate(req.Term+1, 0) // the leader of that term or a later one has them
	case *raft.InstallSnapshotRequest:
		return g.checkCandidate(req.Term+1, 0)
	}
	return nil
}
