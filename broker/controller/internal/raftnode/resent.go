package raftnode

import (
	"errors"
	"slices"
	"strconv"

	"github.com/hashicorp/raft"
)

// Handling requests that the leader resends because a response was lost, or that arrive late.
//
// A follower in Raft (v1.7.3) has two flaws that such requests expose:
//
//   - Once its log extends beyond its snapshot, it looks up a request's previous entry only in the
//     log. It rejects the request if only the snapshot has that entry, and the leader falls back to
//     sending a snapshot.
//   - It deletes its whole log for any snapshot, even one that is older than its own, including later
//     entries that it has acknowledged and applied. It still reports the old end of the log, and so
//     rejects all entries until the leader has a newer snapshot.

// ErrRedundantSnapshot makes the transport acknowledge a snapshot without passing it to Raft.
var ErrRedundantSnapshot = errors.New("controller: the metadata log already extends beyond the snapshot")

// adaptCall modifies a call before Raft's main loop receives it.
func (n *Node) adaptCall(call raft.RPC) {
	identifyCandidate(call)
	n.judgeByLog(call)
	if req, ok := call.Command.(*raft.AppendEntriesRequest); ok {
		n.commit.update(req)
		n.matchSnapshot(req)
	}
}

// matchSnapshot rewrites a request whose previous entry is no longer in the log, so that it starts
// after this node's snapshot. The request must show that the leader has the snapshot's last entry.
func (n *Node) matchSnapshot(req *raft.AppendEntriesRequest) {
	if req.PrevLogEntry >= n.LastIndex() {
		return
	}
	index, term := n.lastSnapshot()
	if index == 0 || req.PrevLogEntry > index || n.hasEntry(max(req.PrevLogEntry, 1)) {
		return
	}
	covered := 1 + slices.IndexFunc(req.Entries, func(e *raft.Log) bool { return e.Index == index && e.Term == term })
	if covered == 0 && (req.PrevLogEntry != index || req.PrevLogTerm != term) {
		return
	}
	req.PrevLogEntry, req.PrevLogTerm, req.Entries = index, term, req.Entries[covered:]
	if !n.hasEntry(index) && n.hasEntry(index+1) {
		req.PrevLogEntry, req.PrevLogTerm = 0, 0 // Raft then skips its own lookup
	}
}

// ExtendsSnapshot reports whether this node's log or snapshot continues after the last entry of the
// current leader's snapshot. Both must then be kept (the Raft paper, figure 13, step 6).
func (n *Node) ExtendsSnapshot(req *raft.InstallSnapshotRequest) bool {
	if req.Term < n.CurrentTerm() {
		return false
	}
	var last raft.Log
	if n.log.GetLog(req.LastLogIndex, &last) != nil {
		last.Index, last.Term = n.lastSnapshot()
	}
	return last.Index > req.LastLogIndex ||
		last.Index == req.LastLogIndex && last.Term == req.LastLogTerm && n.hasEntry(last.Index+1)
}

func (n *Node) hasEntry(index uint64) bool { return n.log.GetLog(index, &raft.Log{}) == nil }

// lastSnapshot returns the last entry of Raft's current snapshot, or zeros if there is none.
func (n *Node) lastSnapshot() (index, term uint64) {
	stats := n.Stats()
	index, _ = strconv.ParseUint(stats["last_snapshot_index"], 10, 64) // always a number
	term, _ = strconv.ParseUint(stats["last_snapshot_term"], 10, 64)   // always a number
	return index, term
}
