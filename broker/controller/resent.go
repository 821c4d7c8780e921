package controller

import (
	"errors"
	"slices"
	"strconv"

	"github.com/hashicorp/raft"
)

// Handling requests that the leader resends because a response was lost.
//
// A follower in Raft (v1.7.3) has two flaws that such requests expose:
//
//   - Once its log extends beyond its snapshot, it looks up a request's previous entry only in the
//     log. It rejects the request if only the snapshot has that entry, and the leader falls back to
//     sending a snapshot.
//   - It deletes its whole log for any snapshot, including later entries that it has acknowledged
//     and applied. It still reports the old end of the log, and so rejects all entries until the
//     leader has a newer snapshot.

// errRedundantSnapshot makes the transport acknowledge a snapshot without passing it to Raft.
var errRedundantSnapshot = errors.New("controller: the metadata log already extends beyond the snapshot")

// adaptCall modifies a call before Raft's main loop receives it.
func (c *Controller) adaptCall(call raft.RPC) {
	c.judgeByLog(call)
	if req, ok := call.Command.(*raft.AppendEntriesRequest); ok {
		c.matchSnapshot(req)
	}
}

// matchSnapshot rewrites a request whose previous entry is no longer in the log, so that it starts
// after this node's snapshot. The request must show that the leader has the snapshot's last entry.
func (c *Controller) matchSnapshot(req *raft.AppendEntriesRequest) {
	if req.PrevLogEntry >= c.raft.LastIndex() {
		return
	}
	index, term := c.lastSnapshot()
	if index == 0 || req.PrevLogEntry > index || c.hasEntry(max(req.PrevLogEntry, 1)) {
		return
	}
	covered := 1 + slices.IndexFunc(req.Entries, func(e *raft.Log) bool { return e.Index == index && e.Term == term })
	if covered == 0 && (req.PrevLogEntry != index || req.PrevLogTerm != term) {
		return
	}
	req.PrevLogEntry, req.PrevLogTerm, req.Entries = index, term, req.Entries[covered:]
	if !c.hasEntry(index) && c.hasEntry(index+1) {
		req.PrevLogEntry, req.PrevLogTerm = 0, 0 // Raft then skips its own lookup
	}
}

// extendsSnapshot reports whether this node's log continues after the last entry of the current
// leader's snapshot. The log must then be kept (the Raft paper, figure 13, step 6).
func (c *Controller) extendsSnapshot(req *raft.InstallSnapshotRequest) bool {
	if req.Term < c.raft.CurrentTerm() || !c.hasEntry(req.LastLogIndex+1) {
		return false
	}
	var last raft.Log
	if c.log.GetLog(req.LastLogIndex, &last) != nil {
		last.Index, last.Term = c.lastSnapshot()
	}
	return last.Index == req.LastLogIndex && last.Term == req.LastLogTerm
}

func (c *Controller) hasEntry(index uint64) bool { return c.log.GetLog(index, &raft.Log{}) == nil }

// lastSnapshot returns the last entry of Raft's current snapshot, or zeros if there is none.
func (c *Controller) lastSnapshot() (index, term uint64) {
	stats := c.raft.Stats()
	index, _ = strconv.ParseUint(stats["last_snapshot_index"], 10, 64) // always a number
	term, _ = strconv.ParseUint(stats["last_snapshot_term"], 10, 64)   // always a number
	return index, term
}
