package validate

import (
	"fmt"
	"slices"

	"odradek/linearizability/history"
	"odradek/linearizability/verdict"
)

// checkReads replays the consumers' assigns and polls in order.
func (c *checker) checkReads() {
	for i := range c.table.Reads {
		step := &c.table.Reads[i]
		if step.Assign {
			c.assign(i, step)
		} else {
			c.run(i, step)
		}
	}
}

func (c *checker) assign(i int, step *history.ReadStep) {
	if step.First || c.cursors[step.Process] == nil {
		c.cursors[step.Process] = map[history.Partition]*cursor{}
	}
	position := step.Offset
	switch position {
	case history.PositionEarliest:
		position = c.earliest(step.Partition)
	case history.PositionLatest:
		position = -1
	}
	c.cursors[step.Process][step.Partition] = &cursor{position: position, final: step.Final, step: i}
	l := c.log(step.Partition)
	if step.Final {
		if !l.finalAssigned || position < l.finalFrom {
			l.finalFrom = max(position, 0)
		}
		l.finalAssigned = true
	}
}

// earliest returns the position of a consumer that starts at the beginning, or -1 if it is unknown.
func (c *checker) earliest(p history.Partition) int64 {
	if c.mayBeTrimmed(p) {
		return -1
	}
	return 0
}

// mayBeTrimmed reports whether a partition's log may start after offset 0.
func (c *checker) mayBeTrimmed(p history.Partition) bool {
	return c.promises.Vanish(p.Topic).Head || slices.ContainsFunc(c.table.Deletes, func(d history.DeleteOp) bool { return d.Partition == p })
}

// cursorOf returns the position of the consumer that received a run. Each final view starts at the
// beginning.
func (c *checker) cursorOf(l *log, i int, step *history.ReadStep) *cursor {
	if step.Final {
		if at := l.finalView; at == nil || c.table.Reads[at.step].Process != step.Process || c.table.Reads[at.step].ID != step.ID {
			l.finalView = &cursor{position: c.earliest(l.name), step: i}
		}
		return l.finalView
	}
	at := c.cursors[step.Process][step.Partition]
	if at == nil { // polled without a recorded assign, so the position is unknown
		at = &cursor{position: -1, step: i}
		if c.cursors[step.Process] == nil {
			c.cursors[step.Process] = map[history.Partition]*cursor{}
		}
		c.cursors[step.Process][step.Partition] = at
	}
	return at
}

// staleWatermark is the exception for Promises.StaleWatermarks.
const staleWatermark = "stale-watermark"

func (c *checker) run(i int, step *history.ReadStep) {
	l := c.log(step.Partition)
	at := c.cursorOf(l, i, step)
	c.checkPosition(l, at, i, step)
	if past := step.HighWatermark > 0 && step.After > step.HighWatermark; past && c.promises.StaleWatermarks {
		c.report.Except(verdict.UncommittedRead, staleWatermark)
	} else if past {
		c.violate(verdict.UncommittedRead, l, fmt.Sprintf("%s received records up to offset %d, not included, but the high watermark was %d",
			step.Process, step.After, step.HighWatermark), c.read(i, step.After-1))
	}
	for k, v := range step.Values {
		c.observe(l, step.Offset+int64(k), v, i, at.final)
	}
	at.position, at.step = step.After, i
	if at.final && step.After > l.finalTo {
		l.finalTo, l.finalStep = step.After, i
	}
}

// checkPosition compares a run's start with the consumer's previous position.
func (c *checker) checkPosition(l *log, at *cursor, i int, step *history.ReadStep) {
	switch {
	case at.position < 0:
	case step.Offset < at.position:
		if c.promises.MayForget(l.name.Topic) {
			c.report.Except(verdict.NonMonotonicPoll, Forgotten)
			break
		}
		c.violate(verdict.NonMonotonicPoll, l,
			fmt.Sprintf("%s was at offset %d and then read offset %d", step.Process, at.position, step.Offset),
			c.read(at.step, at.position-1), c.read(i, step.Offset))
	case step.Offset > at.position:
		l.gaps = append(l.gaps, gap{at.position, step.Offset, i})
	}
	if end := step.Offset + int64(len(step.Values)); step.After > end {
		l.gaps = append(l.gaps, gap{end, step.After, i})
	}
}

// observe records that a reader found a value at an offset.
func (c *checker) observe(l *log, offset int64, v history.ValueID, i int, final bool) {
	found, known := l.seen[offset]
	switch {
	case !known:
		found = sighting{value: v, step: i, final: -1}
		l.offsets = append(l.offsets, offset)
	case found.value != v:
		if !c.promises.MayForget(l.name.Topic) || (final && found.final >= 0) {
			c.violate(verdict.InconsistentOffsets, l, fmt.Sprintf("offset %d has %q according to %s and %q according to %s", offset,
				c.table.Value(found.value), c.table.Reads[found.step].Process, c.table.Value(v), c.table.Reads[i].Process),
				c.read(found.step, offset), c.read(i, offset))
		} else {
			c.report.Except(verdict.InconsistentOffsets, Forgotten)
		}
		if !final {
			return // the first sighting stands, unless the final read contradicts it
		}
		found = sighting{value: v, step: i, final: -1}
	}
	if final && found.final < 0 {
		found.final = i
	}
	if step := &c.table.Reads[i]; step.Committed && found.view == nil {
		found.view = step
	}
	l.seen[offset] = found
	c.checkDuplicate(l, offset, v, i)
	if !known {
		c.checkOrigin(l, offset, v, &c.table.Reads[i], c.table.Reads[i].Done)
	}
}

// checkDuplicate reports a duplicate if the value that was just read was first read at another
// offset, unless an exception applies.
func (c *checker) checkDuplicate(l *log, offset int64, v history.ValueID, i int) {
	at := &c.places[v]
	if at.log == nil {
		*at = place{log: l, offset: offset, step: i}
		return
	}
	if at.twice || (at.log == l && at.offset == offset) {
		return
	}
	at.twice = true
	n := c.table.SendOf(v)
	switch {
	case n < 0: // a phantom, which checkOrigin reports
	case !c.table.Sends[n].Idempotent:
		c.report.Except(verdict.Duplicate, Retried)
	case at.log == l && min(offset, at.offset) < l.start && c.mayBeTrimmed(l.name):
		// A replica that was created after the first copy was deleted can't detect the duplicate.
		c.report.Except(verdict.Duplicate, Retained)
	case c.promises.MayForget(l.name.Topic):
		c.report.Except(verdict.Duplicate, Forgotten)
	default:
		s := &c.table.Sends[n]
		c.violate(verdict.Duplicate, l, fmt.Sprintf("%q, sent once by idempotent producer %s, is at offset %d of %s and at offset %d of %s",
			c.table.Value(v), s.Process, at.offset, at.log.name, offset, l.name),
			s.Events(c.table)[0], c.read(at.step, at.offset), c.read(i, offset))
	}
}

// delivery is a run of records that a consumer or a member of a share group received.
type delivery interface {
	Event(t *history.Table, offset int64) history.Event
}

// checkOrigin checks a record that was read against its send. The record must have been sent to
// this partition before the read was done, and the send must not have failed.
func (c *checker) checkOrigin(l *log, offset int64, v history.ValueID, read delivery, done int64) {
	n := c.table.SendOf(v)
	if n < 0 {
		c.violate(verdict.Phantom, l, fmt.Sprintf("%q at offset %d was never sent", c.table.Value(v), offset), read.Event(c.table, offset))
		return
	}
	s := &c.table.Sends[n]
	switch {
	case s.Asked.Topic != l.name.Topic || (s.Asked.Index >= 0 && s.Asked != l.name):
		c.violate(verdict.Phantom, l, fmt.Sprintf("%q at offset %d was sent to another partition, %s", c.table.Value(v), offset, s.Asked),
			s.Events(c.table)[0], read.Event(c.table, offset))
	case done < s.Invoked:
		c.violate(verdict.Phantom, l, fmt.Sprintf("%q at offset %d was read before it was sent", c.table.Value(v), offset),
			read.Event(c.table, offset), s.Events(c.table)[0])
	}
	if s.Outcome == history.Fail {
		c.violate(verdict.AbortedRead, l, fmt.Sprintf("%q at offset %d was read although its send failed: %s", c.table.Value(v), offset, s.Error),
			append(s.Events(c.table), read.Event(c.table, offset))...)
	}
}
