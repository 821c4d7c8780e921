package share

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/base/invariant"
	"odradek/broker/share/state"
)

// checkWindow checks the window's bounds in constant time, and returns the first violation that any
// check of the window has found. p.mu must be held and the share-partition must be ready.
func (p *Partition) checkWindow() error {
	w := p.window
	if !w.malformed && (!w.hasValidBounds() || w.start < p.persisted) {
		w.violate("share/window-bounds", "window %v with stored start offset %d", w, p.persisted)
	}
	return w.violation
}

// checkIdle runs when a fetch finishes. It checks that every lock and delay has a timer, that the
// window's summaries are correct, and that queued changes are being written. p.mu must be held.
func (p *Partition) checkIdle() {
	if !invariant.Expensive() || p.status != ready {
		return
	}
	w, complete, next := p.window, int32(0), p.window.end
	for _, s := range slices.Backward(w.spans) {
		switch {
		case (s.state == acquired || s.state == delayed) && (p.timer == nil || p.wakeAt.IsZero() || p.wakeAt.After(w.deadline(s))):
			w.violate("share/timer-set", "the lock or delay of %+v has no timer in time; it is set to %v", s, p.wakeAt)
		case s.state == available:
			next = s.first
		case s.complete():
			complete += int32(s.last - s.first + 1)
		}
	}
	inFlight := w.end - w.start
	if w.at(w.start).state == delayed {
		inFlight -= int64(complete)
	}
	if offset, ok := w.Next(); offset != next || ok != (next < w.end || inFlight < int64(w.limits.InFlightMax)) || w.Complete() != complete {
		w.violate("share/window-summary", "window %v has next offset %d (%t) and %d complete records", w, offset, ok, w.Complete())
	}
	if len(p.changes)+len(p.callbacks) > 0 && !p.writing && !p.manager.isClosed() {
		w.violate("share/write-in-flight", "%d changes and %d callbacks are queued, but nothing is writing them", len(p.changes), len(p.callbacks))
	}
	p.closeIfViolated()
}

// expectStored wraps the callback done in an assertion: success may be reported only after a write
// to the share coordinator that included changes.
func (p *Partition) expectStored(changes []state.Batch, done func(*kerr.Error)) func(*kerr.Error) {
	if !invariant.Expensive() || len(changes) == 0 {
		return done
	}
	return func(err *kerr.Error) {
		p.mu.Lock()
		if at := slices.Index(p.lastWritten, changes[0]); err == nil && (at < 0 || len(p.lastWritten)-at < len(changes)) {
			p.window.violate("share/acknowledgement-stored", "confirmed %v after writing %v", changes, p.lastWritten)
			p.closeIfViolated()
			err = kerr.NotLeaderForPartition
		}
		p.mu.Unlock()
		done(err)
	}
}

func (m *Manager) isClosed() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.closed
}

// checkIndexed checks that a key is in all secondary indexes if its share-partition exists, and in
// none otherwise. The indexes only speed up lookups, so a violation is logged but does not close
// the share-partition. m.mu must be held.
func (m *Manager) checkIndexed(key state.Key) {
	_, byGroup := m.byGroup[key.Group][key]
	_, byTopic := m.byTopic[key.Topic][key]
	_, byPartition := m.byPartition[topicPartition{key.Topic, key.Partition}][key]
	if want := m.partitions[key] != nil; byGroup != want || byTopic != want || byPartition != want {
		err := invariant.Violated("share/indexes", "%+v exists: %t; indexed: %t, %t, %t", key, want, byGroup, byTopic, byPartition)
		m.cfg.Logger.Error("share-partition is not indexed correctly", "error", err)
	}
}
