package replica

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/env/sometimes"
	"odradek/broker/metadata"
)

// replication is the replication core: a replica's role, epochs, ISR, high watermark and pending
// writes. It does no I/O, holds no lock and reads no clock.
type replication struct {
	// leaderID is the leader in leaderEpoch as far as this node knows, or metadata.NoLeader.
	// leaderEpoch is -1 before the first role.
	leaderID, leaderEpoch int32
	// minLeaderEpoch is the earliest leader epoch in which this replica may lead: see resign.
	minLeaderEpoch int32
	// leaderlessEpoch is the last leader epoch in which the partition is known to have had no leader.
	// A later leader may lack committed records of earlier epochs. priorLeaderlessEpoch is its previous
	// value, which noteElection restores if the leader is known to have them.
	leaderlessEpoch, priorLeaderlessEpoch int32
	// emptyELRVersion is a metadata version at which the ELR was empty.
	emptyELRVersion uint64
	// lead is set if and only if the replica is online and leaderID is this node.
	lead *leaderState
	// lagWatched is set while the partition is on the lagChecker's list.
	lagWatched bool
	// wasInSync is set if the replica has been in the ISR since this process started, and has lost
	// no records since then.
	wasInSync bool
	// unknownHistory is set if the replica is older than the node's metadata, until it is in sync, or
	// starts to copy a leader's log into an empty one.
	unknownHistory bool
	// caughtUp is set if this follower had all committed records after the leader's last response,
	// and outOfSpace if its disk was too full for the last fetched records.
	caughtUp, outOfSpace bool
	// highWatermark lies within the log. It decreases only if a follower truncates below it.
	highWatermark int64

	// The requests that wait for the high watermark, for an fsync only, and for the low watermark.
	uncommitted, unsynced, deletions pendingQueue
	// unconfirmed holds the appends with acks=1 that wait for the in-sync followers or for the node's
	// lease. leaseWatched is set while a check of the lease is scheduled.
	unconfirmed  pendingQueue
	leaseWatched bool
	// tailEnd is the end of the records that this leader has acknowledged above the high watermark, or 0.
	// It may be read without the lock.
	tailEnd atomic.Int64
	// withdrawn is set while no follower is offered as the successor, and may be read without the lock.
	// withdrawalStepAt is when it was set, or else when an ending lease first made an append wait. The
	// in-sync followers have not advanced since.
	withdrawn        atomic.Bool
	withdrawalStepAt time.Time
	completions      completions
	// onAck lets the assertions check each request that succeeds.
	onAck func(*PendingAppend)
}

// roleChange is what new metadata requires of a replica.
type roleChange int8

const (
	keepRole roleChange = iota
	startFollowing
	startLeading
	adoptISR
)

// observe returns what reg requires of the online replica on node self.
func (r *replication) observe(reg *metadata.Partition, self int32) roleChange {
	if reg.LeaderEpoch >= r.minLeaderEpoch && slices.Contains(reg.ISR, self) {
		r.wasInSync = true
	}
	switch {
	case reg.LeaderEpoch < r.leaderEpoch: // a safeguard: leader epochs come from the metadata alone
	case reg.Leader != self:
		if r.lead != nil || reg.LeaderEpoch != r.leaderEpoch || reg.Leader != r.leaderID {
			return startFollowing
		}
	case reg.LeaderEpoch < r.minLeaderEpoch: // the metadata is from before the replica was lost
	case r.lead == nil || reg.LeaderEpoch > r.leaderEpoch:
		return startLeading
	case reg.PartitionEpoch > r.lead.partitionEpoch:
		return adoptISR
	}
	return keepRole
}

// startEpoch makes the replica, whose log ends at offset end, the leader in reg's epoch. If it was
// the leader before, its log is unchanged, so appends keep waiting: failing them would make producers
// repeat records that then commit. A deletion can be repeated safely.
func (r *replication) startEpoch(reg *metadata.Partition, end int64, minISR int, now time.Time) {
	r.deletions.releaseAll(func(a *PendingAppend) { r.complete(a, kerr.NotLeaderForPartition) })
	r.lead = newLeaderState(reg.Leader, reg, end, minISR, r.lead, now)
	r.leaderID, r.leaderEpoch = reg.Leader, reg.LeaderEpoch
	r.noteStalled()
}

// follow makes the replica a follower of leader, which may be metadata.NoLeader.
func (r *replication) follow(leader, epoch int32) {
	r.leaderID, r.leaderEpoch, r.caughtUp = leader, epoch, false
	r.stepDown(kerr.NotLeaderForPartition)
}

// stepDown ends any leadership, and fails the waiting requests with err.
func (r *replication) stepDown(err *kerr.Error) {
	r.lead = nil
	r.tailEnd.Store(0)
	r.endWithdrawal()
	r.failPending(err)
}

// pendingRequests returns the number of waiting appends and deletions.
func (r *replication) pendingRequests() int {
	return len(r.uncommitted.waiting) + len(r.unsynced.waiting) + len(r.unconfirmed.waiting) + len(r.deletions.waiting)
}

// resign prevents the replica from leading in any epoch known so far. The controller does the same
// when it learns of the loss, but its response may arrive before the resulting metadata. If the
// replica led again under the old metadata, alone in its ISR, it would acknowledge records that no
// other replica has.
func (r *replication) resign(newest *metadata.Partition) { r.minLeaderEpoch = newest.LeaderEpoch + 1 }

// followersBehind reports whether a follower is behind this leader, whose log ends at offset end, so
// that the ISR may change merely as time passes.
func (r *replication) followersBehind(end int64) bool {
	return r.highWatermark < end || r.lead.lagging(end)
}

// leaderHint returns the current leader and epoch if err indicates that the client's metadata is
// stale, and otherwise -1 and -1.
func (r *replication) leaderHint(err *kerr.Error) (leader, epoch int32) {
	if err == kerr.NotLeaderForPartition || err == kerr.FencedLeaderEpoch {
		return r.leaderID, r.leaderEpoch
	}
	return -1, -1
}

// setResult sets the error and the leader hint in a.result. A nil err means success.
func (r *replication) setResult(a *PendingAppend, err *kerr.Error) {
	a.result.CurrentLeaderID, a.result.CurrentLeaderEpoch = r.leaderHint(err)
	if err == nil {
		r.onAck(a)
		return
	}
	a.result.Err = err
}

// complete sets the result of an append that has left its queue. update delivers it.
func (r *replication) complete(a *PendingAppend, err *kerr.Error) {
	r.setResult(a, err)
	r.completions.ready = append(r.completions.ready, a)
}

// succeed completes an append without an error.
func (r *replication) succeed(a *PendingAppend) { r.complete(a, nil) }

// releaseCommitted completes the appends that wait for the high watermark, which has reached mark.
func (r *replication) releaseCommitted(mark int64) {
	r.uncommitted.release(mark, r.succeed)
	r.unconfirmed.release(mark, r.succeed)
	r.endWithdrawal()
	if end := r.tailEnd.Load(); end != 0 && end <= mark {
		r.tailEnd.Store(0)
	}
}

// failPending fails every waiting append and deletion with err.
func (r *replication) failPending(err *kerr.Error) {
	fail := func(a *PendingAppend) { r.complete(a, err) }
	r.uncommitted.releaseAll(fail)
	r.unsynced.releaseAll(fail)
	r.unconfirmed.releaseAll(fail)
	r.deletions.releaseAll(fail)
}

// noteStalled tells a simulation if appends wait while the ISR is too small to commit them. As in
// Kafka, they wait until their requests time out: they commit if a follower returns, and a producer
// would repeat them after an error.
func (r *replication) noteStalled() {
	if r.lead.underMinISR() && len(r.uncommitted.waiting) > 0 {
		sometimes.Reached(sometimes.AppendOutlivedISR)
	}
}
