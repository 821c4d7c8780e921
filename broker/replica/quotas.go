package replica

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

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
		timer := time.NewTimer(min(wait, throttleWaitStep))
		select {
		case <-timer.C:
		case <-ctx.Done():
			timer.Stop()
			return errMoveCancelled
		}
	}
}

// isThrottled reports whether the leader must withhold records from a follower for now. p.mu is
// held and this node is the leader.
func (p *Partition) isThrottled(f *progress) bool {
	return p.leaderThrottled && !slices.Contains(p.lead.isr.committed, f.id) && p.manager.throttles.leader.Wait(time.Now()) > 0
}

// fetchDelay returns how long this follower must wait before it fetches, or 0.
func (p *Partition) fetchDelay(now time.Time) time.Duration {
	p.mu.Lock()
	throttled, rebalancing := p.followerThrottled && !p.caughtUp, p.rebalancing && !p.caughtUp
	wait := time.Duration(0)
	if p.isRestarting() {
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

// recordFetched charges fetched bytes to the follower's quotas. p.mu is held.
func (p *Partition) recordFetched(bytes int) {
	if p.followerThrottled && bytes > 0 {
		p.manager.throttles.follower.Record(bytes, time.Now())
	}
	if p.rebalancing && bytes > 0 {
		p.manager.throttles.rebalance.Record(bytes, time.Now())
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
