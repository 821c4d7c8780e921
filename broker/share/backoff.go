package share

import (
	"slices"
	"time"
)

// This file delays the redeliveries of records that keep failing, as they do while a worker's database
// is down. Without a delay, every record would use up its deliveries within a second.
//
// A record that is released for the second time is delayed. The success of other records does not end
// the delay, because those may not need the database. New records pass the delayed ones, until these
// alone fill the window. That also limits how many records a long outage can cost.

const (
	// firstDelayed is the first delivery after which records are delayed. A single release, as by a
	// worker that closes, costs no time.
	firstDelayed = 2
	// doublingsMax limits the growth of the delay in groups with a high delivery limit.
	doublingsMax = 2
)

// backoff returns the time from a record's failed delivery to its next one.
func (w *Window) backoff(deliveries int16) time.Duration {
	if deliveries < firstDelayed {
		return 0
	}
	return w.limits.Backoff << min(deliveries-firstDelayed, doublingsMax)
}

// deadline returns when the lock or the delay of records expires, or the zero time if they have neither.
func (w *Window) deadline(s span) time.Time {
	if s.state == delayed {
		return s.deliveredAt.Add(w.backoff(s.deliveries))
	}
	return s.lockExpiry
}

// Resume makes the records available whose delay has ended, and reports whether there are any. The
// caller must call it after each operation that acknowledges or releases records.
func (w *Window) Resume(now time.Time) (resumed bool) {
	before := w.snapshot()
	for i := range w.spans {
		if s := &w.spans[i]; s.state == delayed && !now.Before(w.deadline(*s)) {
			s.setState(available)
			resumed = true
		}
	}
	if resumed {
		w.advance()
	}
	w.checkResumed(before, now)
	return resumed
}

// delays returns the delayed records.
func (w *Window) delays() []span {
	return slices.DeleteFunc(slices.Clone(w.spans), func(s span) bool { return s.state != delayed })
}

// restoreDelays applies the delays of an earlier window to the records whose stored state has not
// changed since. A worker that exits at each failure, and is restarted, would escape them otherwise.
func (w *Window) restoreDelays(delays []span) {
	for _, d := range delays {
		for at := range w.within(Range{d.first, d.last}) {
			if s := &w.spans[at]; s.state == available && s.deliveries == d.deliveries {
				s.state, s.deliveredAt = delayed, d.deliveredAt
			}
		}
	}
	w.advance()
}

// resume ends the delays that are due, and sets the timer. p.mu must be held.
func (p *Partition) resume(now time.Time) {
	if p.window.Resume(now) {
		p.wake()
	}
	p.resetTimer(now)
}

// delays returns the delayed records, for the share-partition that replaces p.
func (p *Partition) delays() []span {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.window == nil {
		return p.inherited
	}
	return p.window.delays()
}
