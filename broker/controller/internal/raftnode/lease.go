package raftnode

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// contacts holds, for each member, when this node sent the last call that the member accepted as a
// leader's.
type contacts struct {
	mu     sync.Mutex
	sentAt map[raft.ServerID]time.Time
}

func (c *contacts) record(id raft.ServerID, sentAt time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.sentAt == nil {
		c.sentAt = map[raft.ServerID]time.Time{}
	}
	if sentAt.After(c.sentAt[id]) {
		c.sentAt[id] = sentAt
	}
}

// HasLease reports whether a majority of the voters has followed this leader so recently that none of
// them has started an election. Raft's state does not show that: after a pause of the process, Raft
// remains the leader until its main loop gets to run.
func (n *Node) HasLease() bool {
	voters, c := n.Voters(), &n.transport.contacts
	c.mu.Lock()
	defer c.mu.Unlock()
	following := 0
	for _, voter := range voters {
		if voter.ID == n.ID || time.Since(c.sentAt[voter.ID]) < n.cfg.electionTimeout(true) {
			following++
		}
	}
	return 2*following > len(voters)
}
