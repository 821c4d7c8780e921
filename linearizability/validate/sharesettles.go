package validate

import (
	"fmt"
	"iter"
	"slices"

	"odradek/linearizability/history"
	"odradek/linearizability/verdict"
)

// shareDeliveries is the default of share.delivery.count.limit. No simulation or chaos plan changes
// that setting.
const shareDeliveries = 5

// checkSettledUnheld finds acknowledgements that the leader accepted from a member that no longer
// held the record, because the record had meanwhile been delivered to another member. It skips a
// record if:
//   - the group may already have been done with it (see mayBeFinished);
//   - retention or compaction may have removed it; or
//   - the member may have acquired it again in a request whose response was lost.
func (c *checker) checkSettledUnheld(all shareIndex) {
	for i := range c.table.Settles {
		op := &c.table.Settles[i]
		for _, at := range op.Positions {
			key := sharedAt(op.Group, at)
			unheard := c.table.TakesUnheard[history.Taker{Group: op.Group, Process: op.Process}]
			if op.Outcome != history.OK || len(unheard) > 0 && unheard[0] < op.Done || c.mayBeTrimmed(key.partition) || c.mayBeFinished(all, key, op) {
				continue
			}
			var own, other *history.TakeStep
			for _, step := range all.takes[key] {
				switch {
				case step.Process == op.Process && step.Done <= op.Invoked:
					own, other = step, nil
				case step.LeaderEpoch < at.LeaderEpoch: // delivered by a deposed leader
				case step.Process != op.Process && own != nil && own.Done < step.Invoked && step.Done < op.Invoked:
					other = step
				}
			}
			if other == nil {
				continue
			}
			l := c.log(key.partition)
			if _, gone := c.vanished(l, own.Values[at.Offset-own.Offset], at.Offset, op.Done); !gone {
				c.violate(verdict.SettledUnheld, l, fmt.Sprintf("group %s: offset %d, acquired by %s, was delivered to %s before %s settled it",
					op.Group, at.Offset, own.Process, other.Process, op.Process),
					append([]history.Event{own.Event(c.table, at.Offset), other.Event(c.table, at.Offset)}, op.Events(at)...)...)
				return
			}
		}
	}
}

// givenUp reports whether a record may have reached the delivery limit by the time by. taken is the
// number of known deliveries. Every take of the group that got no response counts as one more
// possible delivery.
func (c *checker) givenUp(group string, taken int, by int64) bool {
	for taker, times := range c.table.TakesUnheard {
		if taker.Group == group {
			before, _ := slices.BinarySearch(times, by)
			taken += before
		}
	}
	return taken >= shareDeliveries
}

func sharedAt(group string, at history.Position) shareRecord {
	return shareRecord{group, history.Partition{Topic: at.Topic, Index: at.Partition}, at.Offset}
}

// checkUntaken finds records that a share group skipped. These are acknowledged records below the
// group's final start offset that no member received, or that no member settled.
func (c *checker) checkUntaken(taken map[shareRecord]int) {
	var groups []string
	for i := range c.table.Takes {
		if group := c.table.Takes[i].Group; !slices.Contains(groups, group) {
			groups = append(groups, group)
		}
	}
	ends := map[string]*history.CommitOp{}
	for i := range c.table.Committed {
		if fetch := &c.table.Committed[i]; slices.Contains(groups, fetch.Group) {
			ends[fetch.Group] = fetch
		}
	}
	settled := c.settledRecords(func(history.Position) bool { return true })
	for _, group := range groups {
		if fetch := ends[group]; fetch != nil {
			c.checkUntakenBy(group, fetch, taken, settled)
			c.checkDeadLetters(fetch)
		}
	}
}

// settledRecords returns the records with a matching acknowledgement that may have taken effect.
func (c *checker) settledRecords(matches func(history.Position) bool) map[shareRecord]bool {
	settled := map[shareRecord]bool{}
	for i := range c.table.Settles {
		op := &c.table.Settles[i]
		for _, at := range op.Positions {
			if op.Outcome != history.Fail && matches(at) {
				settled[sharedAt(op.Group, at)] = true
			}
		}
	}
	return settled
}

// passedRecords yields the acknowledged sends before a share group's start offsets, except for those
// that its isolation level may hide.
func (c *checker) passedRecords(fetch *history.CommitOp) iter.Seq2[*history.SendOp, shareRecord] {
	return func(yield func(*history.SendOp, shareRecord) bool) {
		for i := range c.table.Sends {
			s := &c.table.Sends[i]
			p, _ := s.Place()
			if !s.Acknowledged() || s.Offset < 0 || s.Offset >= fetch.Offset(p) {
				continue
			}
			hidden := slices.Contains(c.promises.Committed, fetch.Group) && c.mayBeAborted(s) && c.log(p).seen[s.Offset].view == nil
			if !hidden && !yield(s, shareRecord{fetch.Group, p, s.Offset}) {
				return
			}
		}
	}
}

// excuseMissing reports whether a record may have left the log before fetch, and counts it if so.
func (c *checker) excuseMissing(s *history.SendOp, p history.Partition, fetch *history.CommitOp) bool {
	name, excused := c.lossName(s)
	if !excused {
		name, excused = c.vanished(c.log(p), s.Value, s.Offset, fetch.Done)
	}
	if excused {
		c.report.Except(verdict.Undelivered, name)
	}
	return excused
}

func (c *checker) checkUntakenBy(group string, fetch *history.CommitOp, taken map[shareRecord]int, settled map[shareRecord]bool) {
	for s, key := range c.passedRecords(fetch) {
		if settled[key] {
			continue
		}
		p, times := key.partition, taken[key]
		if times > 0 && c.givenUp(group, times, fetch.Done) {
			c.report.Except(verdict.PassedOver, GivenUp)
			continue
		}
		if c.excuseMissing(s, p, fetch) {
			continue
		}
		kind, did := verdict.Undelivered, "got"
		if times > 0 {
			kind, did = verdict.PassedOver, "settled"
		}
		c.violate(kind, c.log(p), fmt.Sprintf("share group %s starts at offset %d, but none of its members %s %q at offset %d",
			group, fetch.Offset(p), did, c.table.Value(s.Value), s.Offset), append(s.Events(c.table), fetch.Events(p)...)...)
		return
	}
}
