package controller

import (
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"
)

// Recovering a quorum from one node (recover.go) takes the votes from the other voters without
// their consent. If they return, they are still a majority of their own configuration, and Raft
// would let them elect a leader that overwrites the recovered log.
//
// Every recovery therefore starts a new generation of terms, and generations don't mix. A node
// rejects Raft calls of earlier generations without revealing its term, so old voters can't enter
// the new generation by an election. A voter that learns of a later generation stops, and returns
// without its log and its vote. Members without a vote simply follow the later generation.

// generationBits is the number of low bits of a term that count elections. Terms only grow when a
// majority is ready to elect, so a generation's 16 million are not used up.
const generationBits = 24

func generation(term uint64) uint64 { return term >> generationBits }

var errOtherGeneration = errors.New("controller: one side belongs to a quorum that has since been recovered")

// checkGeneration returns an error for a Raft call that must not reach Raft.
func (c *Controller) checkGeneration(call *raft.RPC) error {
	var term uint64
	switch req := call.Command.(type) {
	case *raft.AppendEntriesRequest:
		term = req.Term
	case *raft.InstallSnapshotRequest:
		term = req.Term
	case *raft.RequestVoteRequest:
		term = req.Term
	case *raft.RequestPreVoteRequest:
		term = req.Term
	default:
		return nil
	}
	switch theirs, own := generation(term), generation(c.raft.CurrentTerm()); {
	case theirs < own, theirs > own && c.leaveOldQuorum():
		return errOtherGeneration
	case theirs > own && c.raft.LastIndex() > 0 && c.notices.due("recovered", time.Now()):
		c.cfg.Logger.Warn("the metadata quorum was recovered from another node: following it")
	}
	return nil
}

// leaveOldQuorum stops this node if it is a voter, and reports whether it is. It is called when a
// later generation is known to exist.
func (c *Controller) leaveOldQuorum() bool {
	if c.turn("") < 0 {
		return false
	}
	c.supersede(fmt.Errorf("%w: the metadata quorum was recovered without this voter (odradek quorum recover). Start the node again: "+
		"it then sets its metadata aside and joins the recovered quorum", ErrSuperseded))
	return true
}
