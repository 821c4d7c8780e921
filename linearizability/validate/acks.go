package validate

import (
	"fmt"
	"slices"

	"odradek/linearizability/history"
	"odradek/linearizability/verdict"
)

// findFinalEnds records, for each partition, whether a final read reached the end offset that its
// process had looked up.
func (c *checker) findFinalEnds() {
	for i := range c.table.Ends {
		end := &c.table.Ends[i]
		l := c.log(end.Partition)
		at := c.cursors[end.Process][end.Partition]
		if at == nil || !at.final {
			continue
		}
		if earlier := l.endLookup; l.end == nil && earlier != nil && earlier.Process == end.Process && end.Start >= earlier.End {
			// Cleanup has removed all that was left to read. The log may have grown since.
			passed := *end
			passed.Invoked, passed.End = earlier.Invoked, earlier.End
			l.end, l.finalTo = &passed, max(l.finalTo, passed.End)
		}
		l.endLookup = end
		// An empty partition is at its end before anything is read.
		if max(at.position, end.Start) >= end.End && (l.end == nil || end.Invoked >= l.end.Invoked) {
			l.end = end
			l.finalTo = max(l.finalTo, end.End)
		}
	}
}

// checkAcks compares each acknowledgement with the reads and the other acknowledgements.
func (c *checker) checkAcks() {
	for i := range c.table.Sends {
		s := &c.table.Sends[i]
		if !s.Acknowledged() {
			continue
		}
		p, _ := s.Place()
		l := c.log(p)
		l.lastAcked = i
		if s.Asked.Index >= 0 && s.Asked != p {
			c.violate(verdict.WrongAck, l, fmt.Sprintf("%q was sent to %s and acknowledged in %s", c.table.Value(s.Value), s.Asked, p),
				s.Events(c.table)...)
			continue
		}
		if s.Offset < 0 {
			c.ackWithoutOffset(l, s)
			continue
		}
		c.ackAgainstAck(l, i, s)
		c.ackAgainstReads(l, s)
	}
}

// ackAgainstAck reports a violation if another record was acknowledged at the same offset as s.
func (c *checker) ackAgainstAck(l *log, i int, s *history.SendOp) {
	first, taken := l.acked[s.Offset]
	if !taken {
		l.acked[s.Offset] = i
		return
	}
	other := &c.table.Sends[first]
	for _, one := range []*history.SendOp{other, s} {
		if name, ok := c.lossName(one); ok {
			c.report.Except(verdict.InconsistentOffsets, name)
			return
		}
	}
	c.violate(verdict.InconsistentOffsets, l, fmt.Sprintf("offset %d was given to %q of %s and to %q of %s", s.Offset,
		c.table.Value(other.Value), other.Process, c.table.Value(s.Value), s.Process), c.lastEvent(other), c.lastEvent(s))
}

// ackAgainstReads reports a violation if the reads show that the record of s is not at its
// acknowledged offset.
func (c *checker) ackAgainstReads(l *log, s *history.SendOp) {
	found, seen := l.seen[s.Offset]
	if seen && found.value == s.Value {
		return // checkRereads verifies that the final read found it too
	}
	name, mayBeLost := c.lossName(s)
	elsewhere := c.places[s.Value]
	skip, skipped := l.polledGaps.find(s.Offset)
	if !skipped && !c.mayBeAborted(s) {
		skip, skipped = l.viewedGaps.find(s.Offset)
	}
	// Check whether deletion, retention or compaction may have removed the record. That does not
	// apply to an idempotent record that was read at another offset, because it was then never at
	// this one. Without idempotence, a retry may have appended the record at both.
	if !seen && (elsewhere.log == nil || !s.Idempotent) {
		if gone, ok := c.vanished(l, s.Value, s.Offset, c.passedAt(l, s.Offset, skip, skipped)); ok {
			c.report.Except(verdict.LostWrite, gone)
			return
		}
	}
	what := fmt.Sprintf("%q of %s was acknowledged at offset %d (acks=%s)", c.table.Value(s.Value), s.Process, s.Offset, formatAcks(s.Acks))
	switch {
	case !seen && !l.passed(s.Offset) && !skipped:
		c.checkUnreadAck(l, s, what, name, mayBeLost)
	case mayBeLost:
		c.report.Except(verdict.LostWrite, name)
	case elsewhere.log != nil:
		c.violate(verdict.WrongAck, l, fmt.Sprintf("%s and is at offset %d of %s", what, elsewhere.offset, elsewhere.log.name),
			append(s.Events(c.table), c.read(elsewhere.step, elsewhere.offset))...)
	case seen:
		c.violate(verdict.LostWrite, l, fmt.Sprintf("%s, but %s read %q there, and the record is missing from the log", what,
			c.table.Reads[found.step].Process, c.table.Value(found.value)), append(s.Events(c.table), c.read(found.step, s.Offset))...)
	case l.passed(s.Offset):
		events := s.Events(c.table)
		by := "the final read"
		if l.finalStep >= 0 {
			events = append(events, c.read(l.finalStep, -1))
			by = "the final read of " + c.table.Reads[l.finalStep].Process
		}
		c.violate(verdict.LostWrite, l, fmt.Sprintf("%s, but %s went past that offset without finding a record", what, by), events...)
	default:
		c.violate(verdict.LostWrite, l, fmt.Sprintf("%s, but %s went past that offset without finding a record", what, c.table.Reads[skip.step].Process),
			append(s.Events(c.table), c.read(skip.step, -1))...)
	}
}

// passedAt returns the time at which a reader moved past an offset without finding a record there.
// It uses the final read if that covered the offset, and otherwise the read that skipped it.
func (c *checker) passedAt(l *log, offset int64, skip gap, skipped bool) int64 {
	switch {
	case l.finalStep >= 0 && l.passed(offset):
		return c.table.Reads[l.finalStep].Done
	case skipped:
		return c.table.Reads[skip.step].Done
	case l.end != nil:
		return l.end.Done
	}
	return 0
}

// checkUnreadAck checks an acknowledged offset that no reader reached. The record is lost if the
// log is known to end before it.
func (c *checker) checkUnreadAck(l *log, s *history.SendOp, what, name string, mayBeLost bool) {
	switch {
	case l.end == nil: // checkProgress reports this once per partition
	case s.Done >= l.end.Invoked:
		c.report.Except(verdict.LostWrite, AckAfterFinal)
	case mayBeLost:
		c.report.Except(verdict.LostWrite, name)
	case s.Offset < l.finalFrom:
		c.violate(verdict.LostWrite, l, fmt.Sprintf("%s, but the final read started only at offset %d", what, l.finalFrom), s.Events(c.table)...)
	default:
		c.violate(verdict.LostWrite, l, fmt.Sprintf("%s, but %s found the end of the log at offset %d", what, l.end.Process, l.end.End),
			append(s.Events(c.table), l.end.Event())...)
	}
}

// ackWithoutOffset checks that the record of an acknowledgement without an offset is somewhere in
// the log. The broker returns no offset when it recognizes a record as a duplicate.
func (c *checker) ackWithoutOffset(l *log, s *history.SendOp) {
	if c.places[s.Value].log != nil || l.end == nil {
		return
	}
	if s.Done >= l.end.Invoked {
		c.report.Except(verdict.LostWrite, AckAfterFinal)
	} else if name, ok := c.lossName(s); ok {
		c.report.Except(verdict.LostWrite, name)
	} else if name, ok := c.vanished(l, s.Value, 0, l.end.Done); ok {
		c.report.Except(verdict.LostWrite, name) // its offset is unknown
	} else {
		c.violate(verdict.LostWrite, l, fmt.Sprintf("%q of %s was acknowledged (acks=%s), but is missing from the log", c.table.Value(s.Value), s.Process,
			formatAcks(s.Acks)), append(s.Events(c.table), l.end.Event())...)
	}
}

// checkOrder checks that each idempotent producer's acknowledged records are in send order.
func (c *checker) checkOrder() {
	type stream struct {
		process   string
		partition history.Partition
	}
	last := map[stream]int{}
	for i := range c.table.Sends {
		s := &c.table.Sends[i]
		if !s.Idempotent || !s.Acknowledged() || s.Offset < 0 {
			continue
		}
		p, _ := s.Place()
		key := stream{s.Process, p}
		before, ok := last[key]
		if !ok || c.table.Sends[before].Offset < s.Offset {
			last[key] = i
			continue
		}
		if c.promises.MayForget(p.Topic) {
			c.report.Except(verdict.Reordered, Forgotten)
			last[key] = i
			continue
		}
		b := &c.table.Sends[before]
		if b.Done > s.Done && s.Offset < c.log(p).start && c.mayBeTrimmed(p) {
			// The retry was stored again, as in checkDuplicate.
			c.report.Except(verdict.Reordered, Retained)
			last[key] = i
			continue
		}
		c.violate(verdict.Reordered, c.log(p), fmt.Sprintf("idempotent producer %s sent %q before %q, but they are at offsets %d and %d", s.Process,
			c.table.Value(b.Value), c.table.Value(s.Value), b.Offset, s.Offset), append(b.Events(c.table), s.Events(c.table)...)...)
	}
}

// checkRereads finds records that a consumer read, but that the final read did not find.
func (c *checker) checkRereads() {
	for _, name := range c.names {
		l := c.logs[name]
		for _, offset := range l.offsets {
			switch found := l.seen[offset]; {
			case found.final >= 0 || !l.missedByFinalRead(offset, c.table.Reads[found.step].Done):
			case c.promises.MayForget(name.Topic):
				c.report.Except(verdict.LostWrite, Forgotten)
			default:
				c.checkRemoved(l, offset, found.value, &c.table.Reads[found.step])
			}
		}
	}
}

// missedByFinalRead reports whether the final read should have found a record that was read at an
// offset at time done.
func (l *log) missedByFinalRead(offset, done int64) bool {
	return l.finalAssigned && (l.passed(offset) || offset < l.finalFrom || l.end != nil && offset >= l.end.End && done < l.end.Invoked)
}

// checkRemoved reports the loss of a record that was read, unless cleanup may have removed it before
// the final read.
func (c *checker) checkRemoved(l *log, offset int64, v history.ValueID, read delivery) {
	if name, ok := c.vanished(l, v, offset, c.passedAt(l, offset, gap{}, false)); ok {
		c.report.Except(verdict.LostWrite, name)
		return
	}
	event := read.Event(c.table, offset)
	c.violate(verdict.LostWrite, l, fmt.Sprintf("%q at offset %d was read by %s, but the final read did not find it", c.table.Value(v), offset, event.Process), event)
}

// checkProgress checks that a final read reached the end of each partition. It ignores a partition
// that has no acknowledged records and was not assigned to a final reader, and one whose topic was deleted.
func (c *checker) checkProgress() {
	if !c.promises.Progress {
		return
	}
	for _, name := range c.names {
		l := c.logs[name]
		if l.end != nil || (l.lastAcked < 0 && !l.finalAssigned) || slices.Contains(c.table.DeletedTopics, name.Topic) {
			continue
		}
		var message string
		switch {
		case !l.finalAssigned:
			message = "no final read of the partition was started"
		case l.endLookup == nil:
			message = "the final reader did not learn the end of the partition"
		default:
			message = fmt.Sprintf("the final read reached offset %d of %d", l.finalTo, l.endLookup.End)
		}
		var events []history.Event
		if l.lastAcked >= 0 {
			s := &c.table.Sends[l.lastAcked]
			message += fmt.Sprintf("; %q was acknowledged at offset %d", c.table.Value(s.Value), s.Offset)
			events = s.Events(c.table)
		}
		c.violate(verdict.Unseen, l, message, events...)
	}
}

func formatAcks(a history.Acks) string {
	if a == history.AcksAll {
		return "all"
	}
	return fmt.Sprint(int(a))
}
