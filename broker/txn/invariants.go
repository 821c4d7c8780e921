package txn

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"odradek/broker/base/aging"
	"odradek/broker/base/invariant"
	"odradek/broker/coord"
)

var _ coord.Checker = (*Machine)(nil)

// audit holds the state that only the expensive assertions need (see invariant.Expensive).
type audit struct {
	// changed lists the IDs that CheckState has yet to check.
	changed []string
	// delivering holds the transactional IDs whose markers the Sender is still writing.
	delivering map[string]bool
}

// newAudit returns nil unless the expensive assertions are enabled.
func newAudit() *audit {
	if !invariant.Expensive() {
		return nil
	}
	return &audit{delivering: map[string]bool{}}
}

func (a *audit) touch(id string) {
	if a != nil && (len(a.changed) == 0 || a.changed[len(a.changed)-1] != id) {
		a.changed = append(a.changed, id)
	}
}

// noteReport updates the audit state after the Sender has reported success or failure for the
// markers of e.
func (m *Machine) noteReport(e Ending) {
	if t := m.transactions[e.TransactionalID]; m.audit != nil && !e.Obsolete() && t != nil && t.producer == e.ProducerID && t.epoch == e.ProducerEpoch {
		delete(m.audit.delivering, t.id)
		m.audit.touch(t.id)
	}
}

// violate records the first invariant violation. The shard then goes offline before its next
// append.
func (m *Machine) violate(name, format string, args ...any) {
	if m.violation == nil {
		m.violation = invariant.Violated(name, format, args...)
	}
}

func (t *transaction) String() string {
	if t == nil {
		return "no transaction"
	}
	return fmt.Sprintf("%q %v producer %d/%d (previous %d, next %d) version %d timeout %d start %d partitions %v",
		t.id, t.state, t.producer, t.epoch, t.previous, t.next, t.version, t.timeoutMs, t.startMs, t.sortedPartitions())
}

// idle reports whether no transaction is in progress.
func (t *transaction) idle() bool {
	return t.state == Empty || t.state == CompleteCommit || t.state == CompleteAbort
}

// checkTransition checks that the change from a transactional ID's current state to next is legal.
// It takes constant time, and makes no assumption about the current state beyond what a log can
// contain.
func (m *Machine) checkTransition(next *transaction) {
	t := m.transactions[next.id]
	if t == nil {
		if next.state != Empty || next.producer < 0 || int64(next.epoch) != aging.ProducerEpoch.First() {
			m.violate("txn/transition", "the first record is %v", next)
		}
		return
	}
	same, bumped := next.producer == t.producer && next.epoch == t.epoch, next.producer == t.producer && next.epoch == t.epoch+1
	rotated := next.previous == t.producer && next.producer >= 0 && next.epoch == 0
	added := len(next.partitions) - len(t.partitions)
	legal := next.state == Empty || next.timeoutMs == t.timeoutMs && (t.idle() || next.startMs == t.startMs)
	switch next.state {
	case Empty:
		legal = t.idle() && added == 0 && next.epoch <= epochExhausted && (same || bumped || rotated && t.epoch >= epochExhausted)
	case Ongoing:
		legal = legal && (t.idle() || t.state == Ongoing) && same && added >= 0 && !next.startedAt.IsZero()
	case PrepareCommit:
		legal = legal && t.state == Ongoing && added == 0 && (same || bumped)
	case PrepareAbort:
		legal = legal && added == 0 && (t.state == Ongoing && (same || bumped) || t.idle() && bumped)
	default:
		prepared := next.state == CompleteCommit && t.state == PrepareCommit || next.state == CompleteAbort && t.state == PrepareAbort
		legal = legal && prepared && len(next.partitions) == 0 && next.next < 0 && (t.next < 0 && same || rotated && next.producer == t.next)
	}
	if !legal {
		m.violate("txn/transition", "from %v to %v", t, next)
	}
}

// sameRecord reports whether two states agree in all the fields that a record stores.
func sameRecord(a, b *transaction) bool {
	return a != nil && b != nil && a.id == b.id && a.producer == b.producer && a.epoch == b.epoch && a.previous == b.previous &&
		a.next == b.next && a.timeoutMs == b.timeoutMs && a.state == b.state && a.startMs == b.startMs &&
		a.updatedMs == b.updatedMs && a.version == b.version && maps.Equal(a.partitions, b.partitions)
}

// expectInstalled returns a postcondition for writing next. It checks that the state after the
// record is replayed equals next, including the in-memory fields that the record does not store.
func (m *Machine) expectInstalled(next *transaction) func() error {
	if m.audit == nil {
		return nil
	}
	waiting := 0
	if t := m.transactions[next.id]; t != nil {
		waiting = len(t.waiting)
	}
	return func() error {
		t := m.transactions[next.id]
		if !sameRecord(t, next) || t.lastEpoch != next.lastEpoch || !t.startedAt.Equal(next.startedAt) || len(t.waiting) != waiting {
			return invariant.Violated("txn/record-replayed", "wrote %v, but the state is now %v", next, t)
		}
		return nil
	}
}

// stateAfter returns the state of an ID once e has been performed, or nil if it has none.
func (m *Machine) stateAfter(id string, e coord.Effects) *transaction {
	for _, r := range e.Records {
		if slices.Equal(r.Key, keyOf(id)) {
			t, _ := decode(id, r.Value) // nil for a tombstone
			return t
		}
	}
	return m.transactions[id]
}

// CheckEffects implements coord.Checker. Markers must match the transaction that they end.
func (m *Machine) CheckEffects(e coord.Effects) error {
	if m.audit == nil {
		return m.violation
	}
	for _, reply := range e.Replies {
		d, ok := reply.To.(delivery)
		if !ok {
			continue
		}
		id, markers := d.ending.TransactionalID, d.ending
		before, t := m.transactions[id], m.stateAfter(id, e)
		valid := before != nil && t != nil && markers.ProducerID == t.producer && markers.ProducerEpoch == t.epoch &&
			markers.CoordinatorEpoch == m.epoch && len(markers.Partitions) == len(t.partitions) && t.hasAll(markers.Partitions) &&
			(markers.Committed && t.state == PrepareCommit || !markers.Committed && t.state == PrepareAbort) &&
			markers.Bumped == (t.epoch != before.epoch || t == before && t.version >= epochBumpVersion)
		if !valid {
			m.violate("txn/markers-match", "markers %+v for %v", markers, t)
		}
		m.audit.delivering[id] = true
	}
	return m.violation
}

func (t *transaction) hasAll(partitions []Partition) bool {
	return !slices.ContainsFunc(partitions, func(p Partition) bool { return !t.partitions[p] })
}

// CheckState implements coord.Checker.
func (m *Machine) CheckState(all bool, now time.Time) error {
	if m.audit == nil {
		return m.violation
	}
	ids := m.audit.changed
	m.audit.changed = ids[:0]
	if all {
		ids = m.ids()
	}
	for _, id := range ids {
		if t := m.transactions[id]; t != nil {
			m.checkTransaction(t, now)
		}
	}
	if m.updated.Len() != len(m.transactions) {
		m.violate("txn/expiry-index", "%d IDs, but %d in the index", len(m.transactions), m.updated.Len())
	}
	if next, first := m.Next(), m.timers.First(); m.expiry.IsZero() || next.After(m.expiry) || !first.IsZero() && next.After(first) {
		m.violate("txn/timer-set", "the next tick is at %v, the first timer at %v, and the expiry check at %v", next, first, m.expiry)
	}
	return m.violation
}

// checkTransaction checks that t cannot get stuck. A transaction that is in progress or has waiting
// requests must have a timer set or markers in flight.
func (m *Machine) checkTransaction(t *transaction, now time.Time) {
	if at, ok := m.updated.Get(t.id); !ok || at.UnixMilli() != t.updatedMs {
		m.violate("txn/expiry-index", "%v was updated at %d, but is indexed at %v", t, t.updatedMs, at)
	}
	if !t.idle() && t.state != Ongoing && !m.audit.delivering[t.id] && t.retryAt.IsZero() {
		m.violate("txn/markers-pending", "%v has no markers in flight and no retry", t)
	}
	if len(t.waiting) > waitersMax {
		m.violate("txn/waiters-limited", "%v has %d waiting requests", t, len(t.waiting))
	}
	var deadlines []time.Time
	switch {
	case !t.retryAt.IsZero():
		deadlines = append(deadlines, t.retryAt)
	case t.state == Ongoing:
		deadlines = append(deadlines, t.startedAt.Add(time.Duration(t.timeoutMs)*time.Millisecond))
	}
	for _, w := range t.waiting {
		deadlines = append(deadlines, w.deadline)
		if t.idle() || t.state == Ongoing {
			deadlines = append(deadlines, now)
		}
	}
	for _, at := range deadlines {
		late := t.wakeAt.After(at) && t.wakeAt.After(now.Add(time.Millisecond))
		if late || !m.timers.Has(t.wakeAt, t.id) {
			m.violate("txn/timer-set", "%v is due at %v, but its timer at %v is late or missing", t, at, t.wakeAt)
		}
	}
}

// CheckReplayed implements coord.Checker.
func (m *Machine) CheckReplayed(replayed coord.Machine) error {
	stored := replayed.(*Machine)
	if stored.audit != nil {
		// CheckState never runs on the replayed machine, so nothing else clears this list.
		stored.audit.changed = nil
	}
	for _, id := range slices.Concat(m.ids(), stored.ids()) {
		if t, want := m.transactions[id], stored.transactions[id]; !sameRecord(t, want) {
			m.violate("txn/state-matches-log", "the state is %v, but the log has %v", t, want)
		}
	}
	return m.violation
}
