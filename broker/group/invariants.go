package group

import (
	"maps"
	"slices"
	"time"

	"odradek/broker/base/aging"
	"odradek/broker/base/invariant"
	"odradek/broker/coord"
)

var _ coord.Checker = (*Machine)(nil)

// checkedMembersMax is the size of the largest group whose invariants are checked after each
// change. Larger groups are checked only when CheckState checks all groups.
const checkedMembersMax = 50

// audit holds the state that only the expensive assertions need (see invariant.Expensive).
type audit struct {
	// changed holds the groups that CheckState has yet to check.
	changed map[string]bool
	// damaged holds the groups whose records contradicted each other when they were loaded. This
	// can happen without a bug if the log has lost records. Assertions that compare a group's
	// records with each other therefore skip these groups.
	damaged map[string]bool
	// notified holds the latest notification for the groups that have had no heartbeat since.
	notified map[string]notification
}

// newAudit returns nil unless the expensive assertions are enabled.
func newAudit() *audit {
	if !invariant.Expensive() {
		return nil
	}
	return &audit{changed: map[string]bool{}, damaged: map[string]bool{}, notified: map[string]notification{}}
}

// audits reports whether the expensive assertions apply to a group.
func (m *Machine) audits(id string) bool { return m.audit != nil && !m.audit.damaged[id] }

// violate records the first invariant violation. The shard then goes offline before its next
// append.
func (m *Machine) violate(name, format string, args ...any) {
	if m.violation == nil {
		m.violation = invariant.Violated(name, format, args...)
	}
}

// require reports a violation if problem is not nil.
func (m *Machine) require(name string, g *group, problem error) {
	if problem != nil {
		m.violate(name, "group %q: %v", g.id, problem)
	}
}

// postcondition returns a coord.Effects.Postcondition that runs check.
func (m *Machine) postcondition(check func()) func() error {
	return func() error {
		check()
		return m.violation
	}
}

// noteLoaded marks a newly loaded group as damaged if its records contradict each other.
func (m *Machine) noteLoaded(g *group) {
	if m.audit != nil && g.checkMembers() != nil {
		m.audit.damaged[g.id] = true
	}
}

// checkChange checks a group at the end of an operation, whose effects are e.
func (m *Machine) checkChange(g *group, e coord.Effects) {
	classic := !g.isHeartbeatGroup()
	if classic {
		m.require("group/classic-transition", g, g.illegalTransition)
		m.require("group/classic-state", g, g.checkClassicState())
	}
	if m.audit != nil && (classic || len(e.Records) > 0 || len(e.Prompt) > 0) {
		m.audit.changed[g.id] = true
	}
	if classic && m.audits(g.id) && len(g.members) <= checkedMembersMax {
		m.checkAdmission(g, 1, g.joining(), m.cfg.SizeMax) // the first member is always admitted
		m.require("group/parked-requests", g, g.checkParked(e))
		m.require("group/classic-responses", g, g.checkResponses(e))
	} else {
		g.parked = nil
	}
}

// checkAdmission checks that a group grows only within its size limit. It may already be larger if
// the limit was lowered.
func (m *Machine) checkAdmission(g *group, before, after, limit int) {
	if after > before && after > limit {
		m.violate("group/size-limit", "group %q grew from %d to %d members with a limit of %d", g.id, before, after, limit)
	}
}

// CheckEffects implements coord.Checker.
func (m *Machine) CheckEffects(coord.Effects) error { return m.violation }

// CheckState implements coord.Checker.
func (m *Machine) CheckState(all bool, _ time.Time) error {
	if m.audit == nil || !all && len(m.audit.changed) == 0 {
		return m.violation
	}
	ids := sortedKeys(m.audit.changed)
	clear(m.audit.changed)
	if all {
		ids = m.ids()
		m.checkOffsetIndexes()
		m.checkChangeLog()
	}
	for _, id := range ids {
		if g := m.groups[id]; g != nil && (all || len(g.members)+len(g.sessions) <= checkedMembersMax) {
			m.checkGroup(g)
		}
	}
	if next, first := m.Next(), m.timers.First(); !next.Equal(earliest(earliest(first, m.keptDue), m.expiry)) {
		m.violate("group/timer-set", "the next tick is at %v, the first timer at %v, and the expiry check at %v", next, first, m.expiry)
	}
	return m.violation
}

func (m *Machine) checkGroup(g *group) {
	m.require("group/offset-indexes", g, m.checkOffsetsOf(g))
	if !m.audits(g.id) {
		return
	}
	m.require("group/members", g, g.checkMembers())
	m.require("group/indexes", g, g.checkIndexes())
	m.require("group/sessions", g, g.checkSessions())
	m.require("group/timer-set", g, m.checkTimer(g))
}

// checkMembers checks that a group's members, epochs and assignments are consistent with each
// other.
func (g *group) checkMembers() error {
	if h := g.heartbeatGroup(); h != nil {
		return h.checkMembers()
	}
	return g.checkClassicMembers()
}

// checkIndexes compares the state that is maintained incrementally with a computation from scratch.
func (g *group) checkIndexes() error {
	if h := g.heartbeatGroup(); h != nil {
		return h.checkIndexes()
	}
	return g.checkClassicIndexes()
}

func (m *Machine) checkChangeLog() {
	l, names := &m.changes, 0
	for _, batch := range l.batches {
		names += len(batch)
	}
	if names != l.names || names > changeNamesMax || len(l.batches) > aging.TopicChangesMax.Value() || l.version <= uint64(len(l.batches)) {
		m.violate("group/change-log", "version %d has %d batches with %d names, counted as %d", l.version, len(l.batches), names, l.names)
	}
}

// CheckReplayed implements coord.Checker.
func (m *Machine) CheckReplayed(replayed coord.Machine) error {
	stored := replayed.(*Machine)
	if !equivalent(m.pending.byProducer, stored.pending.byProducer) {
		m.violate("group/state-matches-log", "pending offsets are %v, but the log has %v", m.pending.byProducer, stored.pending.byProducer)
	}
	for _, id := range sortedTopics(slices.Concat(m.ids(), stored.ids())) {
		// A group without records may exist in only one of the machines.
		g, want := m.groups[id], stored.groups[id]
		if g == nil {
			g = newGroup(id)
		}
		if want == nil {
			want = newGroup(id)
		}
		switch {
		case !maps.EqualFunc(g.offsets, want.offsets, maps.Equal):
			m.violate("group/state-matches-log", "group %q has the offsets %v, but the log has %v", id, g.offsets, want.offsets)
		case !m.audits(id):
		case !g.isHeartbeatGroup() && !want.isHeartbeatGroup():
			m.require("group/state-matches-log", g, g.compareClassic(want))
		case !equivalent(g.durableState(), want.durableState()):
			m.violate("group/state-matches-log", "group %q is %+v, but the log has %+v", id, g.durableState(), want.durableState())
		}
	}
	return m.violation
}

// durableState returns the fields of a heartbeat group that are derived from its records.
func (g *group) durableState() []any {
	switch c, s, t := g.consumer, g.share, g.streams; {
	case c != nil:
		return []any{TypeConsumer, c.baseGroup, c.regexes}
	case s != nil:
		return []any{TypeShare, s.baseGroup, s.initialized}
	case t != nil:
		return []any{TypeStreams, t.baseGroup, t.validated, t.standbys, t.topology}
	}
	return nil
}
