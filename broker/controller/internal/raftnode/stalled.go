package raftnode

import "github.com/hashicorp/raft"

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

// appointSuccessor only saves time: without it, the voters wait for their election timeout.
func (n *Node) appointSuccessor() {
	for _, voter := range n.OtherVoters() {
		if n.startElectionOn(voter) == nil {
			return
		}
	}
}
