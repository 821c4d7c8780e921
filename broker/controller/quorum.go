package controller

import (
	"time"

	"github.com/hashicorp/raft"

	"odradek/broker/controller/internal/raftnode"
	"odradek/broker/metadata"
	"odradek/broker/metrics"
)

// Quorum is this node's view of the metadata quorum, for DescribeQuorum.
type Quorum struct {
	// LeaderID is the active controller's node ID, or -1 if none is known.
	LeaderID int32
	Term     uint64
	// LastIndex, CommitIndex and AppliedIndex describe this node's Raft log.
	LastIndex, CommitIndex, AppliedIndex uint64
	// MetadataVersion is the version of this node's image.
	MetadataVersion int64
	Members         []QuorumMember
}

// QuorumMember is a voter or an observer of the quorum.
type QuorumMember struct {
	// NodeID is -1 for a member that has not registered as a node.
	NodeID      int32
	DirectoryID string
	Address     string
	Voter       bool
	// MetadataVersion is the version that the member last reported to the active controller, or -1
	// if it is unknown. Only the active controller knows it. HeardAt is the time of that report.
	// CaughtUpAt is when the member last had the latest version. Each time is zero if the event has
	// not occurred.
	MetadataVersion     int64
	HeardAt, CaughtUpAt time.Time
}

// Quorum describes the metadata quorum as this node knows it.
func (c *Controller) Quorum() Quorum { return c.quorum(c.sessionSnapshot(), time.Now()) }

// CommitDurations returns the times that this process took to commit batches of metadata changes.
func (c *Controller) CommitDurations() *metrics.Histogram { return &c.commitDurations }

// quorum describes the quorum, with the members' progress taken from the given sessions.
func (c *Controller) quorum(sessions map[int32]*session, now time.Time) Quorum {
	q := Quorum{
		LeaderID: -1, Term: c.raft.CurrentTerm(),
		LastIndex: c.raft.LastIndex(), CommitIndex: c.raft.CommitIndex(), AppliedIndex: c.raft.AppliedIndex(),
	}
	if id, ok := c.Leader(); ok {
		q.LeaderID = id
	}
	image := c.Image()
	q.MetadataVersion = int64(image.Version)
	for _, server := range c.raft.Servers() {
		member := QuorumMember{
			NodeID: nodeOf(image, server.ID), DirectoryID: string(server.ID), Address: raftnode.Dialable(server.Address),
			Voter: server.Suffrage == raft.Voter, MetadataVersion: -1,
		}
		if known := sessions[member.NodeID]; known != nil {
			member.MetadataVersion, member.HeardAt, member.CaughtUpAt = known.version, known.heardAt, known.caughtUpAt
		}
		if member.NodeID == c.cfg.NodeID && q.LeaderID == c.cfg.NodeID {
			member.MetadataVersion, member.HeardAt, member.CaughtUpAt = q.MetadataVersion, now, now
		}
		q.Members = append(q.Members, member)
	}
	return q
}

// sessionSnapshot returns a copy of the active controller's sessions, or nil if this node is not
// the active controller.
func (c *Controller) sessionSnapshot() map[int32]*session {
	a := c.active.Load()
	if a == nil {
		return nil
	}
	result := make(chan map[int32]*session, 1)
	a.post(func() { result <- a.sessions.snapshot() })
	select {
	case sessions := <-result:
		return sessions
	case <-a.stopped:
		return nil
	}
}

// nodeOf returns the node ID of a Raft member, or -1 if it is not registered.
func nodeOf(image *metadata.Image, member raft.ServerID) int32 {
	for id, broker := range image.Brokers {
		if raftnode.ServerID(broker.DirectoryID) == member {
			return id
		}
	}
	return -1
}
