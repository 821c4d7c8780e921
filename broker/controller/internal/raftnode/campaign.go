package raftnode

import (
	"time"

	"github.com/hashicorp/raft"
)

// Campaign starts an election immediately, by sending Raft's leadership transfer message
// (TimeoutNow) to this node itself.
func (n *Node) Campaign() {
	err := n.startElectionOn(raft.Server{ID: n.ID, Address: raft.ServerAddress(n.listener.Advertised)})
	if err != nil && !n.transport.IsShutdown() {
		n.cfg.Logger.Info("starting an election failed", "error", err)
	}
}

func (n *Node) startElectionOn(voter raft.Server) error {
	return n.transport.TimeoutNow(voter.ID, voter.Address, &raft.TimeoutNowRequest{RPCHeader: n.header()}, &raft.TimeoutNowResponse{})
}

// forgetSilentWinners makes a candidate forget a leader that it no longer hears from. It runs until
// the node stops, and observations receives Raft's changes of the leader.
//
// After TimeoutNow, a candidate in Raft (v1.7.3, appendEntries) accepts the winner of its term as its
// leader, but remains a candidate until its election times out. Only a follower ever forgets its
// leader. If the winner failed in that time, the candidate would reject all vote requests forever.
// Another TimeoutNow clears the leader, and has no other effect on a candidate.
func (n *Node) forgetSilentWinners(observations <-chan raft.Observation) {
	timeout := n.cfg.electionTimeout(true)
	var check <-chan time.Time
	for {
		select {
		case <-observations:
			check = time.After(timeout)
		case <-check:
			if _, leader := n.LeaderWithID(); leader == "" || n.State() != raft.Candidate {
				continue
			}
			left := timeout - time.Since(n.LastContact())
			if left <= 0 {
				n.Campaign()
				left = timeout
			}
			check = time.After(left)
		case <-n.cfg.Closing:
			return
		}
	}
}
