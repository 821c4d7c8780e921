package group

import (
	"fmt"
	"slices"
	"time"

	"odradek/broker/metadata"
)

// ticksPerGroupMax bounds how often one Tick may handle the same group before it reports an endless
// loop. A timeout of zero makes a group due again immediately, but each repetition moves the group
// to another rebalance phase.
const ticksPerGroupMax = 8

// earliest returns the earliest of the times that are not zero, or zero if there is none.
func earliest(times ...time.Time) time.Time {
	if times = slices.DeleteFunc(times, time.Time.IsZero); len(times) == 0 {
		return time.Time{}
	}
	return slices.MinFunc(times, time.Time.Compare)
}

// isDue reports whether a deadline is set and has passed.
func isDue(at, now time.Time) bool { return !at.IsZero() && !now.Before(at) }

// memberIDs returns the sorted IDs of the members, whatever the group's type.
func (g *group) memberIDs() []string {
	if h := g.heartbeatGroup(); h != nil {
		return h.memberIDs()
	}
	return sortedKeys(g.byID)
}

// mustRevoke reports whether a member is removed unless it confirms a revocation in time.
func (g *group) mustRevoke(id string) bool {
	switch {
	case g.consumer != nil:
		each := g.consumer.members[id]
		return each.state == memberUnrevoked && each.classic == nil && each.epoch != epochLeaveStatic
	case g.streams != nil:
		return g.streams.members[id].state == memberUnrevoked
	}
	return false
}

// checkSessions checks that every member of a heartbeat group has a session and a deadline, and
// that there are none for non-members.
func (g *group) checkSessions() error {
	var ids []string
	if g.isHeartbeatGroup() {
		ids = g.memberIDs()
	}
	if len(g.sessions) != len(ids) || g.deadlines.Len() != len(ids) {
		return fmt.Errorf("members %v, but sessions %v and %d deadlines", ids, sortedKeys(g.sessions), g.deadlines.Len())
	}
	revoking := 0
	for _, id := range ids {
		pending, has := g.revocations[id]
		if has {
			revoking++
		} else if g.mustRevoke(id) {
			return fmt.Errorf("member %s has no deadline for its revocation", id)
		}
		if at, _ := g.deadlines.Get(id); g.sessions[id].IsZero() || !at.Equal(earliest(g.sessions[id], pending.deadline)) {
			return fmt.Errorf("member %s is due at %v, but has session %v and revocation %v", id, at, g.sessions[id], pending.deadline)
		}
	}
	if revoking != len(g.revocations) {
		return fmt.Errorf("members %v, but revocations %v", ids, sortedKeys(g.revocations))
	}
	return nil
}

// checkTimer checks that g's timer fires no later than its earliest deadline.
func (m *Machine) checkTimer(g *group) error {
	times := []time.Time{g.joinDeadline, g.syncDeadline, g.deadlines.First()}
	for _, each := range g.members {
		switch parked := each.joining != nil || each.syncing != nil; {
		case parked && !each.isNew: // it does not expire
		case each.expires.IsZero():
			return fmt.Errorf("member %s never expires", each.id)
		default:
			times = append(times, each.expires)
		}
	}
	for _, expires := range g.pendingIDs {
		times = append(times, expires)
	}
	if due := earliest(times...); !due.IsZero() && (g.wakeAt.After(due) || !m.timers.Has(g.wakeAt, g.id)) {
		return fmt.Errorf("it is due at %v, but its timer at %v is late or missing", due, g.wakeAt)
	}
	return nil
}

// timeouts lists the members that a tick must keep (alive) and must remove (expired).
type timeouts struct{ alive, expired []string }

// expectTimeouts predicts the result of a tick.
func (m *Machine) expectTimeouts(g *group, now time.Time) (want timeouts) {
	if !m.audits(g.id) {
		return want
	}
	for _, id := range g.memberIDs() {
		var must, may bool
		if each := g.byID[id]; each != nil {
			parked := each.joining != nil || each.syncing != nil
			must = isDue(each.expires, now) && (each.isNew || !parked) || isDue(g.syncDeadline, now) && g.unsynced[id]
			late := each.joining == nil && each.instance == nil
			may = late && (isDue(g.joinDeadline, now) || each.rebalanceTimeout <= 0)
		} else if g.sessions[id].IsZero() {
			continue // an earlier tick has removed it, but the records have not been applied yet
		} else {
			overdue := isDue(g.revocations[id].deadline, now)
			must = isDue(g.sessions[id], now) || overdue && g.mustRevoke(id)
			may = overdue && g.consumer != nil && (g.consumer.members[id].classic != nil || g.consumer.members[id].state == memberUnrevoked)
		}
		if must {
			want.expired = append(want.expired, id)
		} else if !may {
			want.alive = append(want.alive, id)
		}
	}
	return want
}

// checkTimeouts checks that a tick kept and removed the members that expectTimeouts predicted. In a
// heartbeat group it checks the sessions, because a member loses its session before the records
// that remove it are applied.
func (m *Machine) checkTimeouts(g *group, want timeouts) {
	present := func(id string) bool { return g.byID[id] != nil || !g.sessions[id].IsZero() }
	if slices.ContainsFunc(want.expired, present) || slices.ContainsFunc(want.alive, func(id string) bool { return !present(id) }) {
		m.violate("group/timeouts", "group %q must lose %v and keep %v, but has %v %v", g.id, want.expired, want.alive, sortedKeys(g.byID), sortedKeys(g.sessions))
	}
}

// checkSessionExtended checks that a member's session expires at want after a heartbeat. The check
// is skipped if the metadata image is no longer img, because the timeout may have been
// reconfigured.
func (m *Machine) checkSessionExtended(g *group, id string, want time.Time, img *metadata.Image) error {
	if !g.sessions[id].Equal(want) && m.cfg.Image() == img {
		return fmt.Errorf("the session of member %s expires at %v, want %v", id, g.sessions[id], want)
	}
	return nil
}
