package raftnode

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

const (
	// electionTimeoutMin is the shortest timeout that Raft is configured with.
	electionTimeoutMin = 10 * time.Millisecond
	// electionDoublingsMax limits extendElections, and with it the delay after a fault has ended.
	electionDoublingsMax = 2
)

// electionTimeout returns how long a voter waits without contact from a leader before it starts an
// election. As in Kafka, that is FetchTimeout while the voter has a leader. Without a leader
// it is ElectionTimeout, which is usually shorter.
func (c Config) electionTimeout(hasLeader bool) time.Duration {
	if hasLeader {
		return max(c.FetchTimeout, electionTimeoutMin)
	}
	return max(c.ElectionTimeout, electionTimeoutMin)
}

// lease returns how long a leader continues without contact from a majority. It is short enough for
// the leader to step down before the others elect a new one. Heartbeats are a tenth to a fifth of
// FetchTimeout apart, so the lease tolerates a few late ones.
func (c Config) lease() time.Duration {
	return max(min(c.FetchTimeout*6/10, c.ElectionTimeout), electionTimeoutMin)
}

// nonVoterPause returns the extra delay before each Raft heartbeat to a non-voter. With it, those
// heartbeats are three to four tenths of FetchTimeout apart.
func (c Config) nonVoterPause() time.Duration { return c.electionTimeout(true) / 5 }

// elections is the state from which Raft's timeouts are derived.
type elections struct {
	mu        sync.Mutex
	hasLeader bool
	term      uint64 // of the last election that extendElections has counted
	doublings int    // of a candidate's timeout, since the last leader
}

// updateElectionTimeout is called when this node gains or loses a leader. Kafka uses a different
// timeout in each of these states, but Raft has only one, so it is reconfigured. A Raft leader
// derives its heartbeat interval from the same value.
func (n *Node) updateElectionTimeout(hasLeader bool) {
	n.elections.mu.Lock()
	defer n.elections.mu.Unlock()
	n.elections.hasLeader, n.elections.doublings = hasLeader, 0
	n.reloadTimeouts()
}

// extendElections is called for each vote request of this node, and returns a time that its election
// does not outlast. Raft chooses a random duration between the timeout and twice that.
//
// An election takes up to six fsyncs in a row. With slow disks, each would time out like the one
// before. So an election that follows a successful pre-vote doubles the timeout of the next, until
// there is a leader. An unreachable majority grants no pre-vote, and so extends nothing.
func (n *Node) extendElections(req *raft.RequestVoteRequest) time.Duration {
	e := &n.elections
	e.mu.Lock()
	defer e.mu.Unlock()
	if !n.started.Load() {
		return 0
	}
	if !req.LeadershipTransfer && !e.hasLeader && req.Term > e.term {
		e.term, e.doublings = req.Term, min(e.doublings+1, electionDoublingsMax)
		n.reloadTimeouts()
	}
	return 2 * n.ReloadableConfig().ElectionTimeout
}

// reloadTimeouts passes the current timeouts to Raft. n.elections.mu is held.
func (n *Node) reloadTimeouts() {
	config := n.ReloadableConfig()
	config.HeartbeatTimeout = n.cfg.electionTimeout(n.elections.hasLeader)
	config.ElectionTimeout = config.HeartbeatTimeout << n.elections.doublings
	if err := n.ReloadConfig(config); err != nil {
		n.cfg.Logger.Error("changing the quorum's timeout failed", "error", err)
	}
}

// repeatInterval returns how long the leader may skip redundant AppendEntries requests (see pacer).
// These requests also renew the leader's lease. So the interval is shortened if the configured
// heartbeats are too far apart to keep the lease on their own.
func (c Config) repeatInterval() time.Duration {
	if c.FetchTimeout/5 > c.lease()/2 {
		return min(repeatIntervalMax, c.lease()/4)
	}
	return repeatIntervalMax
}
