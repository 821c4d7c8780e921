package replica

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"odradek/broker/base/invariant"
	"odradek/broker/base/pause"
	"odradek/broker/config"
	"odradek/broker/quota"
)

// throttles holds the node's replication quotas (KIP-73): for throttled replicas as leader and as
// follower, for moves between data directories, and for replicas that are copied to rebalance the
// cluster. A replica that is caught up is never throttled. A limit that is too low can therefore
// prevent a move from finishing, but it never shrinks an ISR.
type throttles struct{ leader, follower, move, rebalance *quota.Throttle }

func newThrottles(replication, moves config.Windows) throttles {
	return throttles{
		leader:    quota.NewThrottle(replication.Samples, replication.Length),
		follower:  quota.NewThrottle(replication.Samples, replication.Length),
		move:      quota.NewThrottle(moves.Samples, moves.Length),
		rebalance: quota.NewThrottle(replication.Samples, replication.Length),
	}
}

// throttleWaitStep limits how long a throttled copy waits before it checks again, because the limit
// may be raised.
const throttleWaitStep = time.Second

// SetLimits sets the replication quotas in bytes per second: for throttled replicas as leader and
// as follower, and for moves between data directories. math.MaxInt64 means no limit.
func (m *Manager) SetLimits(leader, follower, move int64) {
	m.throttles.leader.SetLimit(leader)
	m.throttles.follower.SetLimit(follower)
	m.throttles.move.SetLimit(move)
}

// SetEveningRate sets the quota, in bytes per second, for fetching replicas that are copied to
// rebalance the cluster.
func (m *Manager) SetEveningRate(bytes int64) { m.throttles.rebalance.SetLimit(bytes) }

// awaitMove waits until the quota for moves between data directories allows more copying.
func (t throttles) awaitMove(ctx context.Context) error {
	for {
		wait := t.move.Wait(time.Now())
		if wait == 0 {
			return nil
		}
		if !pause.For(ctx, min(wait, throttleWaitStep)) {
			return errMoveCancelled
		}
	}
}

// replicaQuotas applies the node's throttles to one replica.
type replicaQuotas struct {
	*replicaState
	// Each flag is set if the topic's corresponding ReplicaList includes this replica.
	leaderThrottled, followerThrottled, rebalancing bool
}

func (q *replicaQuotas) configure(settings *TopicSettings) {
	q.leaderThrottled = settings.LeaderThrottled.has(q.index, q.manager.cfg.NodeID)
	q.followerThrottled = settings.FollowerThrottled.has(q.index, q.manager.cfg.NodeID)
	q.rebalancing = settings.Moving.has(q.index, q.manager.cfg.NodeID)
}

// isThrottled reports whether the leader must withhold records from a follower for now. q.mu is
// held and this node is the leader.
func (q *replicaQuotas) isThrottled(f *progress) bool {
	return q.leaderThrottled && !slices.Contains(q.lead.isr.committed, f.id) && q.manager.throttles.leader.Wait(time.Now()) > 0
}

// fetchDelay returns how long this follower must wait before it fetches, or 0.
func (p *Partition) fetchDelay(now time.Time) time.Duration {
	p.mu.Lock()
	throttled, rebalancing := p.quotas.followerThrottled && !p.caughtUp, p.quotas.rebalancing && !p.caughtUp
	wait := time.Duration(0)
	if p.tiering.isRestarting() {
		wait = throttleWaitStep // the end of the attempt ends the wait
	}
	p.mu.Unlock()
	if throttled {
		wait = max(wait, p.manager.throttles.follower.Wait(now))
	}
	if rebalancing {
		wait = max(wait, p.manager.throttles.rebalance.Wait(now))
	}
	return wait
}

// recordFetched charges fetched bytes to the follower's quotas. q.mu is held.
func (q *replicaQuotas) recordFetched(bytes int) {
	if q.followerThrottled && bytes > 0 {
		q.manager.throttles.follower.Record(bytes, time.Now())
	}
	if q.rebalancing && bytes > 0 {
		q.manager.throttles.rebalance.Record(bytes, time.Now())
	}
}

// ReplicaList is the value of a topic's *.replication.throttled.replicas: comma-separated
// partition:node pairs, or "*" for all replicas.
type ReplicaList string

// has reports whether a node's replica of a partition is in the list.
func (l ReplicaList) has(index, node int32) bool {
	if l == "*" {
		return true
	}
	for pair := range strings.SplitSeq(string(l), ",") {
		p, n, _ := strings.Cut(pair, ":")
		partition, err := strconv.Atoi(p)
		broker, brokerErr := strconv.Atoi(n)
		if err == nil && brokerErr == nil && partition == int(index) && broker == int(node) {
			return true
		}
	}
	return false
}

// verify verifies the flags that are derived from the lists of throttled replicas.
func (q *replicaQuotas) verify() error {
	for _, each := range []struct {
		list    ReplicaList
		applies bool
	}{{q.settings.LeaderThrottled, q.leaderThrottled}, {q.settings.FollowerThrottled, q.followerThrottled}, {q.settings.Moving, q.rebalancing}} {
		// Only the plain notation is compared: an operator may also write 01 or +1.
		listed := each.list == "*" || strings.Contains(","+string(each.list)+",", fmt.Sprintf(",%d:%d,", q.index, q.manager.cfg.NodeID))
		if listed && !each.applies || each.list == "" && each.applies {
			return invariant.Violated("replica/throttles-match-settings", "%s: the list %q applies: %t", q, each.list, each.applies)
		}
	}
	return nil
}
