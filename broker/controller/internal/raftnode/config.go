package raftnode

import (
	"log/slog"
	"time"

	"github.com/hashicorp/raft"
)

const (
	// snapshotThreshold is the number of new entries that triggers a snapshot. trailingLogs is the
	// number of entries that are kept after a snapshot, for lagging followers.
	snapshotThreshold = 4096
	trailingLogs      = 1024
	snapshotInterval  = 2 * time.Minute
	// trailingLogsMin is the minimum number of entries kept after a snapshot. It exceeds the number
	// of uncommitted entries that an isolated leader can append, so that a deposed leader can catch
	// up without receiving a snapshot. That avoids a flaw in Raft: if a snapshot replaces a log
	// that extends beyond it, Raft keeps reporting entries that no longer exist.
	trailingLogsMin = 8
	// logCache is the number of recent entries that are cached in memory.
	logCache = 512
	// commitTimeout is how often the leader sends its commit index to an idle follower. Followers
	// normally learn of a commit immediately (see Announcer), so this matters only if that message
	// is lost. An unchanged commit index is not sent every time (see pacer).
	commitTimeout = 250 * time.Millisecond
	// connectionsPooled is the number of idle connections that Raft keeps per peer.
	connectionsPooled = 2
)

// Config configures a Node.
type Config struct {
	FSM       raft.FSM
	Log       Log
	Stable    raft.StableStore
	Snapshots raft.SnapshotStore
	// FetchTimeout and ElectionTimeout are Kafka's controller.quorum.* timeouts (see timeouts.go).
	FetchTimeout, ElectionTimeout time.Duration
	// RequestTimeout limits the silence during Raft's network calls. A connection that hangs in a
	// network partition is closed after this time.
	RequestTimeout time.Duration
	// SnapshotEntries replaces snapshotThreshold if it is not zero.
	SnapshotEntries uint64
	// Check filters incoming Raft calls, and rejects a call by returning an error. It may replace
	// the call's Reader.
	Check func(*raft.RPC) error
	// CheckCandidate filters this node's requests for votes, by the end of its log.
	CheckCandidate func(term, index uint64) error
	// Notify receives true when this node becomes the leader, and false when it steps down.
	Notify chan<- bool
	// Closing must be closed before Node.Stop is called.
	Closing chan struct{}
	Logger  *slog.Logger
}

func (c Config) raftConfig(id raft.ServerID) *raft.Config {
	config := raft.DefaultConfig()
	config.LocalID = id
	config.HeartbeatTimeout, config.ElectionTimeout = c.electionTimeout(false), c.electionTimeout(false)
	config.LeaderLeaseTimeout = c.lease()
	config.CommitTimeout = commitTimeout
	config.SnapshotInterval = snapshotInterval
	config.SnapshotThreshold = snapshotThreshold
	config.TrailingLogs = trailingLogs
	if n := c.SnapshotEntries; n > 0 {
		config.SnapshotInterval, config.SnapshotThreshold, config.TrailingLogs = time.Second, n, max(n/4, trailingLogsMin)
	}
	config.ShutdownOnRemove = false // a removed node may be added again
	config.NotifyCh = c.Notify
	config.NoLegacyTelemetry = true
	config.Logger = raftLogger(c.Logger)
	return config
}
