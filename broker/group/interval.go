package group

import "time"

// intervalMin and heartbeatRateMax limit how far heartbeatInterval shortens the configured
// interval. intervalMin is the shortest interval, and heartbeatRateMax is the maximum number of
// heartbeats per second from all members of a group.
const (
	intervalMin      = 200 * time.Millisecond
	heartbeatRateMax = 200
)

// heartbeatInterval returns the heartbeat interval for a response. A stable group uses its
// configured interval. The interval is shorter while changes are likely, because heartbeats are the
// only way for members to learn of them:
//
//   - A member that is waiting for an assignment, or for others to revoke partitions, gets the
//     shortest interval.
//   - A group that has just changed is likely to change again, for example when many members start.
//     The interval is therefore the time since the last assignment (assignedMs).
//
// Under KIP-848 and KIP-932, every response carries the interval and clients use the latest one.
func heartbeatInterval(configured time.Duration, members int, waiting bool, assignedMs int64, now time.Time) time.Duration {
	shortest := min(max(intervalMin, time.Duration(members)*time.Second/heartbeatRateMax), configured)
	if waiting {
		return shortest
	}
	elapsed := now.Sub(time.UnixMilli(assignedMs))
	if elapsed < 0 { // assignedMs came from a clock that was ahead
		return configured
	}
	return min(max(elapsed, shortest), configured)
}

// interval returns the heartbeat interval for the beat's response. blocked is set if the member
// waits for something other than a target assignment.
func (b *baseBeat) interval(configured time.Duration, blocked bool) time.Duration {
	waiting := blocked || b.epoch > b.assignmentEpoch || b.assignmentEpoch > b.stored.assignmentEpoch
	return heartbeatInterval(configured, b.size, waiting, b.stored.assignedMs, b.now)
}
