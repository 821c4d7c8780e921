package share

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/base/invariant"
	"odradek/broker/share/state"
)

// This file has the assertions of a Window. The expensive ones compute the expected effect of an
// operation on a single offset, and compare it with the window after the operation. All offsets in
// a range behave alike, so only the offsets at range boundaries are compared.

// violate records the first invariant violation. The share-partition is then closed before it
// stores any further change.
func (w *Window) violate(name, format string, args ...any) {
	if w.violation == nil {
		w.violation = invariant.Violated(name, format, args...)
	}
}

// hasValidBounds reports whether the first and the last span match the window's start and end.
func (w *Window) hasValidBounds() bool {
	if len(w.spans) == 0 {
		return w.start == w.end
	}
	first, last := &w.spans[0], &w.spans[len(w.spans)-1]
	return first.first == w.start && last.last == w.end-1 && w.start < w.end && !first.complete()
}

// hasValidSpans reports whether the spans are contiguous, adjacent spans differ, and exactly the
// acquired spans have an acquisition lock.
func (w *Window) hasValidSpans() bool {
	for i, s := range w.spans {
		held := s.state == acquired
		if s.last < s.first || held == s.lockExpiry.IsZero() || !held && s.member != "" ||
			i > 0 && (s.first != w.spans[i-1].last+1 || s.withoutRange() == w.spans[i-1].withoutRange()) {
			return false
		}
	}
	return w.hasValidBounds()
}

func (s span) complete() bool { return s.state == acknowledged || s.state == archived }

func (s span) storedState() int8 {
	if s.state == delayed {
		return available
	}
	return s.state
}

func (s span) heldBy(member string) bool { return s.state == acquired && s.member == member }

func (s span) withoutRange() span {
	s.first, s.last = 0, 0
	return s
}

// at returns the state of one offset at or after the start.
func (w *Window) at(offset int64) span {
	i, _ := slices.BinarySearchFunc(w.spans, offset, func(s span, offset int64) int { return cmp.Compare(s.last, offset) })
	if i == len(w.spans) {
		return span{state: available}
	}
	return w.spans[i].withoutRange()
}

// snapshot returns a copy of the window if the expensive assertions apply to it, and nil otherwise.
func (w *Window) snapshot() *Window {
	if !invariant.Expensive() || w.malformed {
		return nil
	}
	copied := *w
	copied.spans = slices.Clone(w.spans)
	return &copied
}

// boundaries returns the offsets at which the record state can change: the start, and the offset
// after the end, of each span of w and after, and of each of ranges. The result is sorted and omits
// offsets before w.start.
func (w *Window) boundaries(after *Window, ranges []Range) []int64 {
	offsets := []int64{w.start, after.start, after.start - 1}
	for _, s := range slices.Concat(w.spans, after.spans) {
		offsets = append(offsets, s.first, s.last+1)
	}
	for _, r := range ranges {
		offsets = append(offsets, r.First, r.Last+1)
	}
	slices.Sort(offsets)
	return slices.DeleteFunc(slices.Compact(offsets), func(offset int64) bool { return offset < w.start })
}

func (r Range) contains(offset int64) bool { return r.First <= offset && offset <= r.Last }

// checkChange checks an operation that turned the window before into w. want returns the expected
// new state of an offset, given its old state. ranges must include every boundary at which the
// result of want can change. changes must list exactly the records that the operation moved out of
// the acquired state.
func (w *Window) checkChange(operation string, before *Window, changes []state.Batch, ranges []Range, want func(offset int64, s span) span) {
	if !w.hasValidSpans() || w.start < before.start || w.end < before.end {
		w.violate("share/window-spans", "%s changed %v to %v", operation, before, w)
		return
	}
	for _, c := range changes {
		ranges = append(ranges, Range{c.First, c.Last})
	}
	for _, offset := range before.boundaries(w, ranges) {
		old := before.at(offset)
		next := want(offset, old)
		if offset < w.start && !next.complete() || offset >= w.start && w.at(offset) != next {
			w.violate("share/record-state", "%s changed %v to %v, but offset %d must become %+v", operation, before, w, offset, next)
		}
		i := slices.IndexFunc(changes, func(c state.Batch) bool { return Range{c.First, c.Last}.contains(offset) })
		if unlocked := old.state == acquired && next.state != acquired; unlocked != (i >= 0) ||
			i >= 0 && (changes[i].State != next.storedState() || changes[i].DeliveryCount != next.deliveries) {
			w.violate("share/changes-stored", "%s changed offset %d from %+v to %+v, but stores %v", operation, offset, old, next, changes)
		}
	}
}

func (w *Window) String() string { return fmt.Sprintf("[%d, %d) %+v", w.start, w.end, w.spans) }

// released returns the state of an acquired record after its lock has ended.
func (w *Window) released(s span) span {
	switch {
	case s.deliveries >= w.limits.DeliveriesMax:
		return span{state: w.failedState(), deliveries: s.deliveries}
	case s.deliveries >= firstDelayed && w.limits.Backoff > 0:
		return span{state: delayed, deliveries: s.deliveries, deliveredAt: s.deliveredAt}
	}
	return span{state: available, deliveries: s.deliveries}
}

// checkResumed checks that a record stays delayed exactly as long as its backoff lasts.
func (w *Window) checkResumed(before *Window, now time.Time) {
	if before == nil {
		return
	}
	w.checkChange("Resume", before, nil, nil, func(_ int64, s span) span {
		if s.state != delayed || now.Sub(s.deliveredAt) < w.backoff(s.deliveries) {
			return s
		}
		return span{state: available, deliveries: s.deliveries}
	})
}

func (w *Window) checkReleased(before *Window, member string, changes []state.Batch) {
	w.checkUnlocked(before, changes, func(s span) bool { return s.member == member })
}

func (w *Window) checkExpired(before *Window, now time.Time, changes []state.Batch) {
	w.checkUnlocked(before, changes, func(s span) bool { return !now.Before(s.lockExpiry) })
}

// checkUnlocked checks an operation that releases the acquired records for which affected is true.
func (w *Window) checkUnlocked(before *Window, changes []state.Batch, affected func(span) bool) {
	if before == nil {
		return
	}
	w.checkChange("a release", before, changes, nil, func(_ int64, s span) span {
		if s.state == acquired && affected(s) {
			return w.released(s)
		}
		return s
	})
}

func (w *Window) checkTakenBack(before *Window, member string, r Range, changes []state.Batch) {
	if before == nil {
		return
	}
	w.checkChange("TakeBack", before, changes, []Range{r}, func(offset int64, s span) span {
		if r.contains(offset) && s.heldBy(member) {
			return span{state: available, deliveries: s.deliveries - 1}
		}
		return s
	})
}

func (w *Window) checkTrimmed(before *Window, logStart int64) {
	if before == nil {
		return
	}
	for i := range before.spans {
		before.spans[i].first = max(before.spans[i].first, logStart)
	}
	before.spans = slices.DeleteFunc(before.spans, func(s span) bool { return s.last < s.first })
	before.start, before.end = max(before.start, logStart), max(before.end, logStart)
	w.checkChange("TrimTo", before, nil, nil, func(_ int64, s span) span { return s })
}

// checkLoaded compares a new window with the stored state from which it was built. If the stored
// batches overlap or are out of order, it marks the window as malformed instead.
func (w *Window) checkLoaded(start int64, batches []state.Batch) {
	stored := &Window{start: start, end: start}
	for _, b := range batches {
		if w.malformed = b.First < stored.end || b.Last < b.First || b.Last+1 < b.Last; w.malformed {
			return
		}
		if b.First > stored.end {
			stored.spans = append(stored.spans, span{first: stored.end, last: b.First - 1, state: available})
		}
		if b.State == acquired {
			b.State = available
		}
		stored.spans, stored.end = append(stored.spans, span{first: b.First, last: b.Last, state: b.State, deliveries: b.DeliveryCount}), b.Last+1
	}
	if invariant.Expensive() {
		w.checkChange("loading", stored, nil, nil, func(_ int64, s span) span { return s })
	}
}

// checkAcquired checks that Acquire gave a member the first available records of batches, and
// archived only offsets that have no record. It does nothing if batches are out of order or outside
// read, which a faulty disk read can cause.
func (w *Window) checkAcquired(before *Window, member string, read Range, batches []Range, portion Portion, now time.Time, got []Acquired) {
	if before == nil || len(batches) > 0 && batches[0].Last < read.First {
		return
	}
	for i, b := range batches {
		if b.Last < b.First || b.Last > read.Last || i > 0 && b.First <= batches[i-1].Last {
			return
		}
	}
	ranges, count, reached := append([]Range{read}, batches...), int64(0), int64(-1)
	for _, a := range got {
		ranges, count, reached = append(ranges, a.Range), count+a.Last-a.First+1, max(reached, a.Last)
	}
	if count < int64(portion.Records) {
		reached = read.Last
	}
	if portion.Strict && count > int64(max(portion.Records, 0)) {
		w.violate("share/acquire-limit", "acquired %v with a limit of %d records", got, portion.Records)
	}
	w.checkChange("Acquire", before, nil, ranges, func(offset int64, s span) span {
		hasRecord := slices.ContainsFunc(batches, func(b Range) bool { return b.contains(offset) })
		i := slices.IndexFunc(got, func(a Acquired) bool { return a.contains(offset) })
		if due := hasRecord && s.state == available && offset <= reached; due != (i >= 0) || i >= 0 && got[i].Deliveries != s.deliveries+1 {
			w.violate("share/acquired-records", "acquired %v of the batches %v in %v, which is wrong at offset %d", got, batches, before, offset)
		}
		switch {
		case i >= 0:
			return span{state: acquired, deliveries: s.deliveries + 1, member: member, lockExpiry: now.Add(w.limits.LockDuration), deliveredAt: now}
		case hasRecord || s.state != available || !read.contains(offset):
			return s
		case offset <= reached || offset < w.start || w.at(offset).state == archived: // later gaps may be left for the next fetch
			return span{state: archived, deliveries: s.deliveries}
		}
		return s
	})
}

// checkIsolated checks that a record in its last delivery was acquired alone. With a delivery limit
// below 3, records are not isolated.
func (w *Window) checkIsolated(got []Acquired) {
	if !invariant.Expensive() || w.malformed || w.limits.DeliveriesMax < 3 {
		return
	}
	for _, a := range got {
		if a.Deliveries >= w.limits.DeliveriesMax && (len(got) > 1 || a.First != a.Last) {
			w.violate("share/last-delivery-alone", "acquired %v with a limit of %d deliveries", got, w.limits.DeliveriesMax)
		}
	}
}

// checkAcknowledged checks that valid acknowledgements were applied, and that invalid ones were
// rejected without any change.
func (w *Window) checkAcknowledged(before *Window, member string, acks []Ack, now time.Time, changes []state.Batch, err *kerr.Error) {
	if before == nil {
		return
	}
	var ranges []Range
	valid := true
	for _, ack := range acks {
		n := ack.Last - ack.First + 1
		valid = valid && n > 0 && ack.Last < before.end && (len(ack.Types) == 1 || int64(len(ack.Types)) == n)
		ranges = append(ranges, ack.Range)
		for i := 1; i < len(ack.Types); i++ {
			if ack.Types[i] != ack.Types[i-1] {
				ranges = append(ranges, Range{ack.First + int64(i), ack.Last})
			}
		}
	}
	apply := func(offset int64, s span) span {
		for _, ack := range acks {
			if !valid || !ack.contains(offset) {
				continue
			}
			kind := ack.Types[min(offset-ack.First, int64(len(ack.Types)-1))]
			switch valid = s.heldBy(member) && kind >= AckGap && kind <= AckRenew; kind {
			case AckRenew:
				s.lockExpiry = now.Add(w.limits.LockDuration)
			case AckRelease:
				s = w.released(s)
			case AckReject:
				s = span{state: w.failedState(), deliveries: s.deliveries, rejected: w.limits.DeadLetters}
			case AckAccept:
				s = span{state: acknowledged, deliveries: s.deliveries}
			default:
				s = span{state: archived, deliveries: s.deliveries}
			}
		}
		return s
	}
	for _, offset := range before.boundaries(before, ranges) {
		apply(offset, before.at(offset))
	}
	if valid != (err == nil) {
		w.violate("share/acknowledgement-valid", "member %s acknowledged %v in %v, and got error %v", member, acks, before, err)
	}
	if !valid {
		apply = func(_ int64, s span) span { return s }
	}
	w.checkChange("Acknowledge", before, changes, ranges, apply)
}
