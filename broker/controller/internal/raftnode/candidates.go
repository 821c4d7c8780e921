package raftnode

import (
	"bytes"
	"slices"

	"github.com/hashicorp/raft"
)

// judgeByLog rewrites vote requests so that Raft judges a candidate only by its term and its log,
// as section 4.1 of the Raft dissertation requires.
//
// hashicorp/raft (v1.7.3) rejects a candidate that is not a voter in the recipient's latest
// configuration. That can block elections permanently. Suppose that a lagging voter is needed for a
// majority, and that only recently added voters have the latest entries. The lagging voter doesn't
// know these voters, so it rejects them. Without a leader, it never learns of them either.
//
// The rejection exists to keep non-voters from disrupting the quorum. Pre-votes achieve that too,
// because a voter that has a live leader grants no pre-vote.
//
// To bypass the rejection, judgeByLog removes the candidate's ID from a vote request, which Raft
// then treats as coming from a voter. A pre-vote request must have an ID, so it gets the ID of an
// arbitrary voter.
func (n *Node) judgeByLog(call raft.RPC) {
	switch req := call.Command.(type) {
	case *raft.RequestVoteRequest:
		req.ID = nil
	case *raft.RequestPreVoteRequest:
		servers := n.Servers()
		if i := slices.IndexFunc(servers, func(s raft.Server) bool { return s.Suffrage == raft.Voter }); i >= 0 {
			req.ID = []byte(servers[i].ID)
		}
	}
}

// identifyCandidate adds the candidate's ID to the address in a vote request. Raft remembers its vote
// by that address, so it would vote twice in one term if another node had taken the address over.
func identifyCandidate(call raft.RPC) {
	if req, ok := call.Command.(*raft.RequestVoteRequest); ok {
		req.Addr = []byte(memberAddress(raft.ServerID(req.ID), raft.ServerAddress(req.Addr)))
	}
}

// DecodePeer implements raft.Transport. It removes the ID that identifyCandidate has added.
func (t *transport) DecodePeer(encoded []byte) raft.ServerAddress {
	return raft.ServerAddress(encoded[bytes.IndexByte(encoded, '@')+1:])
}
