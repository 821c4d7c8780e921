package group

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/aging"
	"odradek/broker/coord"
	"odradek/broker/env/sometimes"
)

// rebalance starts a join phase, or completes the current one if all members have joined.
func (m *Machine) rebalance(g *group, e *coord.Effects, now time.Time, reason string) {
	if g.state != PreparingRebalance {
		m.prepareRebalance(g, e, now, reason)
		return
	}
	m.maybeCompleteJoin(g, e, now)
}

// prepareRebalance starts a join phase. For a group that was empty, the phase lasts for the initial
// rebalance delay, so that members that start together share one rebalance. Otherwise it completes
// when all members have rejoined.
func (m *Machine) prepareRebalance(g *group, e *coord.Effects, now time.Time, reason string) {
	m.report(g, "group is rebalancing", "generation", g.generation, "reason", reason)
	if g.state == CompletingRebalance {
		m.resetAssignments(g, e, kerr.RebalanceInProgress, now)
	}
	g.syncDeadline = time.Time{}
	g.initial = g.state == Empty
	g.transitionTo(PreparingRebalance, now)
	if g.initial {
		g.newMemberAdded = false
		g.initialRemaining = max(g.rebalanceTimeout()-m.cfg.InitialRebalanceDelay, 0)
		g.joinDeadline = now.Add(m.cfg.InitialRebalanceDelay)
		if m.cfg.InitialRebalanceDelay <= 0 {
			m.completeJoin(g, e, now)
		}
		return
	}
	g.joinDeadline = now.Add(g.rebalanceTimeout())
	sometimes.Reached(sometimes.GroupRebalancing)
	m.maybeCompleteJoin(g, e, now)
}

// maybeCompleteJoin completes the join phase if all members have joined. An initial join phase
// always lasts until its deadline.
func (m *Machine) maybeCompleteJoin(g *group, e *coord.Effects, now time.Time) {
	if g.state == PreparingRebalance && !g.initial && g.allJoined() {
		m.completeJoin(g, e, now)
	}
}

// onJoinDeadline extends an initial join phase if new members have arrived, and completes the join
// phase otherwise.
func (m *Machine) onJoinDeadline(g *group, e *coord.Effects, now time.Time) {
	if g.initial && g.newMemberAdded && g.initialRemaining > 0 {
		g.newMemberAdded = false
		delay := min(m.cfg.InitialRebalanceDelay, g.initialRemaining)
		g.initialRemaining -= delay
		g.joinDeadline = now.Add(delay)
		return
	}
	m.completeJoin(g, e, now)
}

// joinExtensionMin is the minimum time by which a join phase is extended while it waits for absent
// static members. It is needed because their rebalance timeout may be zero.
const joinExtensionMin = 100 * time.Millisecond

// completeJoin completes the join phase. It removes the dynamic members that did not rejoin, and
// sends the new generation to the others.
func (m *Machine) completeJoin(g *group, e *coord.Effects, now time.Time) {
	for _, each := range append([]*member(nil), g.members...) {
		if each.joining == nil && each.instance == nil {
			m.removeMember(g, each, e, "it did not rejoin within the rebalance timeout")
		}
	}
	if len(g.members) > 0 && !g.electJoined() {
		// Only static members are left and none has rejoined. Keep waiting until their sessions
		// expire.
		g.initial = false
		g.joinDeadline = now.Add(max(g.rebalanceTimeout(), joinExtensionMin))
		return
	}
	g.joinDeadline, g.initial = time.Time{}, false
	g.generation++
	clear(g.unsynced)
	if len(g.members) == 0 {
		g.protocol, g.subscribed, g.leader = nil, nil, ""
		g.transitionTo(Empty, now)
		g.persisted, g.departed, g.unrecorded = true, nil, 0
		e.Records, e.Applied = append(e.Records, g.persist()), true
		return
	}
	chosen := g.selectProtocol()
	g.protocol = &chosen
	g.readSubscriptions()
	g.transitionTo(CompletingRebalance, now)
	for _, each := range g.members {
		if each.joining != nil {
			e.Prompt = append(e.Prompt, coord.Reply{To: each.joining, Response: g.joinResponse(each, true)})
		}
		each.joining, each.isNew = nil, false
		g.setExpiry(each, now.Add(each.sessionTimeout))
		g.unsynced[each.id] = true
	}
	g.syncDeadline = now.Add(g.rebalanceTimeout())
	sometimes.Reached(sometimes.GroupAwaitsAssignment)
}

// electJoined ensures that the leader is a member that has rejoined. It returns false if there is
// none.
func (g *group) electJoined() bool {
	if leader := g.member(g.leader); leader != nil && leader.joining != nil {
		return true
	}
	for _, each := range g.members {
		if each.joining != nil {
			g.leader = each.id
			return true
		}
	}
	return false
}

// resetAssignments clears all assignments and fails the parked SyncGroup requests with err.
func (m *Machine) resetAssignments(g *group, e *coord.Effects, err *kerr.Error, now time.Time) {
	for _, each := range g.members {
		each.assignment = nil
		if each.syncing != nil {
			e.Prompt = append(e.Prompt, coord.Reply{To: each.syncing, Response: syncError(err)})
			each.syncing = nil
			g.setExpiry(each, now.Add(each.sessionTimeout))
		}
	}
}

// removeMember removes a member and fails its parked requests.
func (m *Machine) removeMember(g *group, each *member, e *coord.Effects, reason string) {
	m.reportRemoval(g, each.id, each.client, reason)
	if each.joining != nil {
		e.Prompt = append(e.Prompt, coord.Reply{To: each.joining, Response: joinError("", kerr.UnknownMemberID)})
	}
	if each.syncing != nil {
		e.Prompt = append(e.Prompt, coord.Reply{To: each.syncing, Response: syncError(kerr.UnknownMemberID)})
	}
	each.joining, each.syncing = nil, nil
	g.remove(each)
	if each.recorded {
		g.departed = append(g.departed, each)
		g.unrecorded++
	}
}

// onMembersRemoved starts or advances a rebalance after members were removed, and records their
// departure.
func (m *Machine) onMembersRemoved(g *group, e *coord.Effects, now time.Time) {
	switch g.state {
	case CompletingRebalance, Stable:
		m.prepareRebalance(g, e, now, "a member was removed")
	case PreparingRebalance:
		m.maybeCompleteJoin(g, e, now)
	}
	m.recordDepartures(g, e)
}

// departedFraction is the fraction of a group's members that must have left before recordDepartures
// writes a record. Each record lists all members, so one record per departure would make the bytes
// written during a shutdown quadratic in the group's size. With this threshold, they are linear.
const departedFraction = 1.0 / 16

// recordDepartures writes a group record that marks the members that have left, without waiting for
// the next generation. After a failover, the new coordinator knows only the last recorded
// generation. Without this record it would restore the departed members, and their partitions would
// not be consumed until their sessions expired.
//
// The record lists departed members with a session timeout of zero. A coordinator that loads it
// therefore expires them immediately and starts a rebalance.
func (m *Machine) recordDepartures(g *group, e *coord.Effects) {
	if len(e.Records) > 0 || g.unrecorded == 0 || len(g.members) == 0 || float64(g.unrecorded) < departedFraction*float64(len(g.members)) {
		return
	}
	g.unrecorded = 0
	e.Records, e.Applied = []coord.Record{g.persist()}, true
	// If the append fails, the members stay removed in memory for as long as this node is the
	// coordinator.
	e.Refused = func(err *kerr.Error, _ time.Time) coord.Effects {
		for _, reply := range e.Replies {
			// Fail the request so that the client retries and the next coordinator also removes the
			// member.
			if resp, ok := reply.Response.(*kmsg.LeaveGroupResponse); ok {
				resp.ErrorCode, resp.Members = err.Code, nil
			}
		}
		return coord.Effects{Prompt: append(e.Prompt, e.Replies...)}
	}
}

// tick handles a group's expired timers.
func (m *Machine) tick(g *group, now time.Time) coord.Effects {
	if g.isHeartbeatGroup() {
		return m.tickHeartbeatGroup(g, now)
	}
	var e coord.Effects
	due := func(t time.Time) bool { return !t.IsZero() && !t.After(now) }
	removed := false
	for id, expires := range g.pendingIDs {
		if due(expires) {
			delete(g.pendingIDs, id)
			removed = true
		}
	}
	for _, each := range append([]*member(nil), g.members...) {
		switch {
		case !due(each.expires):
		case !each.isNew && (each.joining != nil || each.syncing != nil):
			each.expires = time.Time{} // its request is parked, so it is alive
		default:
			aging.NewMemberTimeout.ReachedIf(each.isNew)
			m.removeMember(g, each, &e, reasonExpired)
			removed = true
		}
	}
	if due(g.syncDeadline) {
		removed = m.dropUnsynced(g, &e) || removed
	}
	if removed {
		sometimes.Reached(sometimes.MemberTimedOut)
		m.onMembersRemoved(g, &e, now)
	}
	if due(g.joinDeadline) {
		m.onJoinDeadline(g, &e, now)
	}
	return e
}

// dropUnsynced removes the members that did not send SyncGroup.
func (m *Machine) dropUnsynced(g *group, e *coord.Effects) (dropped bool) {
	g.syncDeadline = time.Time{}
	for _, each := range append([]*member(nil), g.members...) {
		if g.unsynced[each.id] {
			m.removeMember(g, each, e, "it sent no SyncGroup within the rebalance timeout")
			dropped = true
		}
	}
	return dropped
}
