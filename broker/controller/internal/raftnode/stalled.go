package raftnode

import (
	"context"

	"github.com/hashicorp/raft"
)

// SetStalled records whether the disk with Raft's stores hangs, and reports whether that is a change.
//
// Raft's main loop waits for that disk, so a leader can't step down, while other goroutines keep sending
// its heartbeats. The transport therefore stops calling the followers, and one of them is told to start
// an election. Raft's own idea of the leader is outdated from then on.
func (n *Node) SetStalled(stalled bool) (changed bool) {
	if n.transport.stalled.Swap(stalled) == stalled {
		return false
	}
	if stalled && n.State() == raft.Leader {
		n.cfg.Logger.Warn("the disk with the metadata log does not respond: giving up leadership of the metadata quorum")
		go n.appointSuccessor()
	}
	return true
}

// Stalled returns the value from SetStalled.
func (n *Node) Stalled() bool { return n.transport.stalled.Load() }

// appointSuccessor only saves time: without it, the voters wait for their election timeout. It
// chooses the first voter that responds to a pre-vote request, which changes no state.
func (n *Node) appointSuccessor() {
	ctx, cancel := context.WithTimeout(context.Background(), n.cfg.electionTimeout(true))
	defer cancel()
	req := &raft.RequestPreVoteRequest{RPCHeader: n.header(), Term: n.CurrentTerm()}
	successor, found := firstVoter(ctx, n.OtherVoters(), func(_ context.Context, voter raft.Server) bool {
		return n.transport.NetworkTransport.RequestPreVote(voter.ID, memberAddress(voter.ID, voter.Address), req, &raft.RequestPreVoteResponse{}) == nil
	})
	if found {
		_ = n.startElectionOn(successor)
	}
}
