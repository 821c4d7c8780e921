package validate

import (
	"fmt"

	"odradek/linearizability/history"
	"odradek/linearizability/verdict"
)

// timeSlack is the allowed difference between a record's timestamp and the history time of its
// send, in nanoseconds.
const timeSlack = 50e6

// checkTimestampLookups compares the result of each lookup by timestamp with the known records.
func (c *checker) checkTimestampLookups() {
	type reader struct {
		process   string
		partition history.Partition
	}
	lookups := map[reader]*history.ReadStep{}
	for i := range c.table.Reads {
		step := &c.table.Reads[i]
		key := reader{step.Process, step.Partition}
		if step.Assign && step.Since != 0 {
			lookups[key] = step
			continue
		}
		if assign := lookups[key]; assign != nil && !step.Assign && !c.promises.MayForget(step.Partition.Topic) {
			c.checkLookup(assign, i)
		}
		delete(lookups, key)
	}
}

// checkLookup checks the first read after an assign that looked up its offset by timestamp. The
// read must not start at a record older than the timestamp, or skip a newer one.
//
// It allows for two cases. Retention or compaction may remove the record that the lookup found
// before it is fetched. If the lookup found no record, the reader waits at the end of the log, and
// the next record may be older than the timestamp. That record may even have been acknowledged
// before the lookup, if a deposed leader served it. A reader that had to wait may therefore start
// at any old record.
func (c *checker) checkLookup(assign *history.ReadStep, i int) {
	step := &c.table.Reads[i]
	l := c.log(step.Partition)
	waited := step.Done-assign.Invoked > timeSlack
	for _, offset := range l.offsets {
		found := l.seen[offset]
		n := c.table.SendOf(found.value)
		if n < 0 || offset > step.Offset {
			continue
		}
		s := &c.table.Sends[n]
		before := s.Acknowledged() && s.Done < assign.Invoked
		if step.Committed { // its lookup only finds records below the last stable offset
			before = found.view != nil && found.view.Done < assign.Invoked
		}
		older := before && !waited && offset == step.Offset && len(step.Values) > 0 && s.Invoked < assign.Since-timeSlack && !c.mayBeTrimmed(l.name) && !c.promises.Vanish(l.name.Topic).Compacted
		newer := offset < step.Offset && s.Invoked > assign.Since+timeSlack && before
		if !older && !newer {
			continue
		}
		if name, gone := c.vanished(l, found.value, offset, step.Done); gone {
			c.report.Except(verdict.WrongTime, name)
			continue
		}
		// Not every poll reports where the log starts, and the final reader may have found no leader.
		// Each replica applies retention by itself, so the final leader's log may start earlier.
		beforeStart := l.endLookup == nil || offset < step.LogStart
		if promise := c.promises.Vanish(l.name.Topic); newer && beforeStart && promise.Head && step.Done-s.Invoked >= promise.HeadAfter {
			c.report.Except(verdict.WrongTime, Retained)
			continue
		}
		c.violate(verdict.WrongTime, l, fmt.Sprintf("%s asked for the first record since %d and started at offset %d, but %q at offset %d is from %d",
			step.Process, assign.Since, step.Offset, c.table.Value(found.value), offset, s.Invoked), c.read(i, step.Offset), s.Events(c.table)[0])
		return
	}
}
