package raftnode

import (
	"sync"

	"github.com/hashicorp/raft"
)

// Announcer notifies the quorum's members as soon as an entry is committed.
//
// Raft's leader sends its commit index only with the next entries, or after CommitTimeout. Until
// then, followers store the entry but don't apply it. During that delay, a node would not learn
// that it leads a partition, and its requests to the controller would wait for its local image to
// catch up.
//
// The announcement is an ordinary AppendEntries request without entries. It carries only the
// committed entry's index and term, and the commit index. A follower ignores the announcement if it
// knows a newer term. If it lacks the entry, see knownCommit.
type Announcer struct {
	transport *transport
	self      raft.RPCHeader
	term      uint64

	mu   sync.Mutex
	next map[raft.ServerID]uint64 // index to send after the announcement in flight; 0 for none
}

// NewAnnouncer returns the Announcer for a term in which this node leads.
func (n *Node) NewAnnouncer(term uint64) *Announcer {
	return &Announcer{transport: n.transport, self: n.header(), term: term, next: map[raft.ServerID]uint64{}}
}

// Announce notifies a member that the entry at index is committed. The entry must be from the
// current term. At most one announcement per member is in flight. While one is, only the newest
// index is kept to be sent next.
func (a *Announcer) Announce(member raft.Server, index uint64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if _, busy := a.next[member.ID]; busy {
		a.next[member.ID] = index
		return
	}
	a.next[member.ID] = 0
	go a.run(member, index)
}

func (a *Announcer) run(member raft.Server, index uint64) {
	for index != 0 {
		a.send(member, index)
		a.mu.Lock()
		index = a.next[member.ID]
		if index == 0 {
			delete(a.next, member.ID)
		} else {
			a.next[member.ID] = 0
		}
		a.mu.Unlock()
	}
}

func (a *Announcer) send(member raft.Server, index uint64) {
	req := &raft.AppendEntriesRequest{
		RPCHeader: a.self, Term: a.term, PrevLogEntry: index, PrevLogTerm: a.term, LeaderCommitIndex: index,
	}
	var resp raft.AppendEntriesResponse
	if err := a.transport.appendNow(member.ID, member.Address, req, &resp); err == nil {
		a.transport.release(member.ID)
	}
}

// knownCommit is the highest commit index that a follower has received from the newest leader.
//
// An announcement has its own connection, so it can overtake its entry on the way to a member that
// the commit did not wait for. Raft rejects it, and the member would apply the entry up to twice
// commitTimeout later than the others.
type knownCommit struct{ term, index uint64 }

// update records a request's commit index, and raises it to the highest one of the same term. The
// raised index never exceeds the request's last entry: the follower's log may differ from the
// leader's after it.
func (k *knownCommit) update(req *raft.AppendEntriesRequest) {
	if req.Term > k.term {
		*k = knownCommit{term: req.Term}
	}
	if req.Term < k.term {
		return
	}
	k.index = max(k.index, req.LeaderCommitIndex)
	if n := len(req.Entries); n > 0 {
		req.LeaderCommitIndex = max(req.LeaderCommitIndex, min(k.index, req.Entries[n-1].Index))
	}
}
