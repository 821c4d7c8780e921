package controller

import (
	"slices"
	"time"

	"github.com/hashicorp/raft"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/metadata"
)

const (
	// fullExpiry is how long a disk-full report stays valid. Nodes repeat the report every two
	// seconds.
	fullExpiry = 10 * time.Second
	// damageExpiry is how long a damage report stays valid. It is shorter, because most damage is
	// repaired within seconds.
	damageExpiry = 5 * time.Second
	// verifiedExpiry is how long a replica counts as verified. Nodes repeat the report twice a second.
	verifiedExpiry = 2 * time.Second
	// yieldInterval is how long the quorum leader's disk must be full before the leader tries to
	// transfer its leadership. It is also the time between two attempts.
	yieldInterval = time.Second
	// fullTag is an empty tagged field of BrokerHeartbeat. It means that the disk with the metadata
	// log is full.
	fullTag = 1 << 20
)

// Room reports whether a disk is full.
type Room interface {
	Full() bool
	// Changed returns a channel that is closed when the result of Full changes.
	Changed() <-chan struct{}
}

// replicaKey is one node's replica of a partition.
type replicaKey struct {
	node  int32
	topic metadata.UUID
	index int32
}

// reportedReplicas holds the replicas that nodes have reported as full, damaged or verified, and when
// each report expires. It is soft state: nodes repeat their reports.
type reportedReplicas map[replicaKey]time.Time

// record marks the replicas that req assigns to directory as reported until the given time.
// directory is one of the special IDs of package decide.
func (f reportedReplicas) record(req *kmsg.AssignReplicasToDirsRequest, directory metadata.UUID, until time.Time) {
	for _, d := range req.Directories {
		if d.ID != directory {
			continue
		}
		for _, t := range d.Topics {
			for _, p := range t.Partitions {
				f[replicaKey{req.BrokerID, t.TopicID, p.Partition}] = until
			}
		}
	}
}

// at removes the reports that have expired by now. It returns a function that tests whether a
// replica is still reported, or nil if no reports remain.
func (f reportedReplicas) at(now time.Time) func(node int32, topic metadata.UUID, index int32) bool {
	for key, until := range f {
		if !until.After(now) {
			delete(f, key)
		}
	}
	if len(f) == 0 {
		return nil
	}
	return func(node int32, topic metadata.UUID, index int32) bool {
		_, full := f[replicaKey{node, topic, index}]
		return full
	}
}

// fullReplicas returns a function that tests whether a replica is out of disk space, or nil if no
// replica was reported as full.
//
// A replica also counts as full if its node's heartbeat reports a full disk. Reports of individual
// replicas are not enough: while a leader accepts no records, its followers have no failed write to
// report. Leadership would then keep rotating when all disks are full.
func (a *active) fullReplicas(now time.Time) func(node int32, topic metadata.UUID, index int32) bool {
	reported, full := a.full.at(now), map[int32]bool{}
	for id, session := range a.sessions.nodes {
		if session.full {
			full[id] = true
		}
	}
	if reported == nil || len(full) == 0 {
		return reported
	}
	return func(node int32, topic metadata.UUID, index int32) bool {
		return full[node] || reported(node, topic, index)
	}
}

// avoidedLeaders returns a function that tests whether a replica should lead only as a last resort,
// because its disk is full or its data is damaged. It returns nil if there are no such replicas. If
// a member of a partition's ISR is full, damaged replicas of that partition are not avoided,
// because a damaged leader can still accept records.
func (a *active) avoidedLeaders(image *metadata.Image, now time.Time) func(node int32, topic metadata.UUID, index int32) bool {
	full, damaged := a.fullReplicas(now), a.damaged.at(now)
	switch {
	case damaged == nil:
		return full
	case full == nil:
		return damaged
	}
	return func(node int32, topic metadata.UUID, index int32) bool {
		isFull := func(node int32) bool { return full(node, topic, index) }
		if t := image.TopicByID(topic); t != nil && t.Partition(index) != nil && slices.ContainsFunc(t.Partition(index).ISR, isFull) {
			return isFull(node)
		}
		return isFull(node) || damaged(node, topic, index)
	}
}

// watchDiskSpace tries to transfer the quorum's leadership while this node's disk is full. The
// metadata log can still grow into the disk's reserved space, but that reserve should not be used
// up while other voters have free space.
func (a *active) watchDiskSpace() {
	disk := a.c.cfg.Room
	if disk == nil {
		return
	}
	for a.ctx.Err() == nil {
		changed := disk.Changed()
		var due <-chan time.Time
		if disk.Full() {
			due = time.After(yieldInterval)
		}
		select {
		case <-changed:
		case <-due:
			a.post(a.yieldLeadership)
		case <-a.ctx.Done():
		}
	}
}

// yieldLeadership transfers the leadership to a live voter with free disk space. If there is none,
// this node remains the leader.
func (a *active) yieldLeadership() {
	image, now := a.c.Image(), time.Now()
	voters := slices.DeleteFunc(a.c.raft.OtherVoters(), func(voter raft.Server) bool {
		node := nodeOf(image, voter.ID)
		session := a.sessions.nodes[node]
		return !image.Alive(node) || session == nil || session.full || !session.deadline.After(now)
	})
	if len(voters) > 0 {
		a.c.cfg.Logger.Warn("disk full: handing over leadership of the metadata quorum")
		go a.c.transferLeadership(voters...)
	}
}

// reportsFullDisk reports whether a heartbeat carries fullTag.
func reportsFullDisk(req *kmsg.BrokerHeartbeatRequest) bool {
	full := false
	req.UnknownTags.Each(func(tag uint32, _ []byte) { full = full || tag == fullTag })
	return full
}

// isFull reports whether the disk with this node's metadata log is full.
func (c *Controller) isFull() bool { return c.cfg.Room != nil && c.cfg.Room.Full() }
