package state

import (
	"maps"
	"math"
	"slices"
	"time"

	"odradek/broker/base/invariant"
	"odradek/broker/coord"
)

var _ coord.Checker = (*Machine)(nil)

// violate records the first invariant violation. The shard then goes offline before its next
// append.
func (m *Machine) violate(name, format string, args ...any) {
	if m.violation == nil {
		m.violation = invariant.Violated(name, format, args...)
	}
}

// sameEntry reports whether two entries are equal. Either may be nil.
func sameEntry(a, b *entry) bool {
	if a == nil || b == nil {
		return a == b
	}
	return a.snapshotEpoch == b.snapshotEpoch && a.stateEpoch == b.stateEpoch && a.leaderEpoch == b.leaderEpoch && a.startOffset == b.startOffset &&
		a.deliveryComplete == b.deliveryComplete && a.createdMs == b.createdMs && slices.Equal(a.batches, b.batches)
}

// checkWrite checks that next has the following snapshot epoch, and no lower state or leader epoch
// than the key's current entry. It returns a postcondition that checks that replaying the record
// yields next.
func (m *Machine) checkWrite(key Key, next *entry) func() error {
	if e := m.entries[key]; e != nil && (e == next || next.snapshotEpoch != e.snapshotEpoch+1 || next.stateEpoch < e.stateEpoch || next.leaderEpoch < e.leaderEpoch) {
		m.violate("share/state-epochs", "%+v changes from %+v to %+v", key, *e, *next)
	}
	if !invariant.Expensive() {
		return nil
	}
	return func() error {
		if got := m.entries[key]; !sameEntry(got, next) {
			m.violate("share/state-replayed", "wrote %+v for %+v, but the state is now %+v", *next, key, got)
		}
		return m.violation
	}
}

// wellFormed reports whether every batch has a valid offset range. If ascending is set, the batches
// must also be sorted and must not overlap.
func wellFormed(batches []Batch, ascending bool) bool {
	for i, b := range batches {
		if b.First < 0 || b.Last < b.First || b.Last == math.MaxInt64 || ascending && i > 0 && b.First <= batches[i-1].Last {
			return false
		}
	}
	return true
}

// winner returns the delivery count and state that an offset must have after overlapping batches
// are merged: the highest delivery count wins, and then the highest state. It returns -1 for both
// if no batch contains the offset.
func winner(batches []Batch, offset int64) (count int16, state int8) {
	count, state = -1, -1
	found := false
	for _, b := range batches {
		if b.First <= offset && offset <= b.Last && (!found || b.DeliveryCount > count || b.DeliveryCount == count && b.State > state) {
			count, state, found = b.DeliveryCount, b.State, true
		}
	}
	return count, state
}

// checkUpdate checks that next is the correct result of applying the leader's write s to before. It
// compares the merged batches only at offsets where a batch starts or ends.
func (m *Machine) checkUpdate(before *entry, s State, next *entry) {
	if s.StateEpoch < before.stateEpoch || next.leaderEpoch != s.LeaderEpoch || next.stateEpoch != before.stateEpoch ||
		next.startOffset != max(before.startOffset, s.StartOffset) || next.deliveryComplete != s.DeliveryComplete {
		m.violate("share/state-update", "%+v changes %+v to %+v", s, *before, *next)
	}
	if !invariant.Expensive() || !wellFormed(before.batches, true) || !wellFormed(s.Batches, false) {
		return
	}
	all, valid := slices.Concat(before.batches, s.Batches), wellFormed(next.batches, true)
	offsets := []int64{next.startOffset}
	for _, b := range slices.Concat(all, next.batches) {
		offsets = append(offsets, b.First, b.Last+1)
	}
	slices.Sort(offsets)
	for _, offset := range slices.Compact(offsets) {
		wantCount, wantState := winner(all, offset)
		if offset < next.startOffset {
			wantCount, wantState = winner(nil, offset)
		}
		count, state := winner(next.batches, offset)
		valid = valid && count == wantCount && state == wantState
	}
	if !valid {
		m.violate("share/state-merge", "merging %v into %v from offset %d gave %v", s.Batches, before.batches, next.startOffset, next.batches)
	}
}

// CheckEffects implements coord.Checker.
func (m *Machine) CheckEffects(coord.Effects) error { return m.violation }

// CheckState implements coord.Checker. It does nothing more unless all is set, because the
// postcondition of each write has already checked the changed entry.
func (m *Machine) CheckState(all bool, _ time.Time) error {
	if !all {
		return m.violation
	}
	indexed, valid := 0, true
	for topic, keys := range m.byTopic {
		for key := range keys {
			indexed++
			valid = valid && key.Topic == topic && m.entries[key] != nil
		}
	}
	if !valid || indexed != len(m.entries) {
		m.violate("share/state-index", "%d entries, but the index is %v", len(m.entries), m.byTopic)
	}
	return m.violation
}

// CheckReplayed implements coord.Checker.
func (m *Machine) CheckReplayed(replayed coord.Machine) error {
	if stored := replayed.(*Machine); !maps.EqualFunc(m.entries, stored.entries, sameEntry) {
		m.violate("share/state-matches-log", "the %d entries differ from the %d in the log", len(m.entries), len(stored.entries))
	}
	return m.violation
}
