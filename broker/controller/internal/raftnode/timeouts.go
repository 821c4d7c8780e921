package raftnode

import "time"

// electionTimeoutMin is the shortest timeout that Raft is configured with.
const electionTimeoutMin = 10 * time.Millisecond

// electionTimeout returns how long a voter waits without contact from a leader before it starts an
// election. As in Kafka, that is FetchTimeout while the voter has a leader. Without a leader
// it is ElectionTimeout, which is usually shorter.
func (c Config) electionTimeout(hasLeader bool) time.Duration {
	if hasLeader {
		return max(c.FetchTimeout, electionTimeoutMin)
	}
	return max(c.ElectionTimeout, electionTimeoutMin)
}

// electionMax returns the longest time for which a candidate waits for votes. Raft chooses a random
// time between the election timeout and this one.
func (c Config) electionMax() time.Duration { return 2 * c.electionTimeout(false) }

// lease returns how long a leader continues without contact from a majority. It is short enough for
// the leader to step down before the others elect a new one. Heartbeats are a tenth to a fifth of
// FetchTimeout apart, so the lease tolerates a few late ones.
func (c Config) lease() time.Duration {
	return max(min(c.FetchTimeout*6/10, c.ElectionTimeout), electionTimeoutMin)
}

// nonVoterPause returns the extra delay before each Raft heartbeat to a non-voter. With it, those
// heartbeats are three to four tenths of FetchTimeout apart.
func (c Config) nonVoterPause() time.Duration { return c.electionTimeout(true) / 5 }

// updateElectionTimeout is called when this node gains or loses a leader. Kafka uses a different
// timeout in each of these states, but Raft has only one, so it is reconfigured. A Raft leader
// derives its heartbeat interval from the same value.
func (n *Node) updateElectionTimeout(hasLeader bool) {
	config := n.ReloadableConfig()
	config.HeartbeatTimeout, config.ElectionTimeout = n.cfg.electionTimeout(hasLeader), n.cfg.electionTimeout(hasLeader)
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
