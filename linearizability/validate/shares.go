package validate

import (
	"fmt"
	"slices"

	"odradek/linearizability/history"
	"odradek/linearizability/verdict"
)

// ShareTopic is the internal topic that stores the state of share groups. If the promises allow it
// to lose records, that state may be lost.
const ShareTopic = "__share_group_state"

// shareRecord identifies a record within a share group.
type shareRecord struct {
	group     string
	partition history.Partition
	offset    int64
}

// checkShares checks the guarantees of share groups (KIP-932). Each record must be delivered to
// some member, and must match what other readers find at its offset. It must be redelivered until a
// member settles (accepts or rejects) it or it reaches the delivery limit, and never afterwards.
func (c *checker) checkShares() {
	taken := map[shareRecord]int{}
	for i := range c.table.Takes {
		step := &c.table.Takes[i]
		for k, v := range step.Values {
			offset := step.Offset + int64(k)
			taken[shareRecord{step.Group, step.Partition, offset}]++
			c.checkTake(step, offset, v)
		}
	}
	c.checkTakenAgain()
	all := c.indexShares()
	c.checkSettledUnheld(all)
	c.checkUntaken(taken)
}

// checkTake compares an acquired record with its send and with what other readers found at its
// offset.
func (c *checker) checkTake(step *history.TakeStep, offset int64, v history.ValueID) {
	l := c.log(step.Partition)
	c.checkOrigin(l, offset, v, step, step.Done)
	if slices.Contains(c.promises.Committed, step.Group) {
		c.checkCommitted(l, offset, v, step, step.Done)
	}
	switch found, seen := l.seen[offset]; {
	case c.table.SendOf(v) < 0, seen && found.value == v, !seen && !l.missedByFinalRead(offset, step.Done):
	case c.promises.MayForget(step.Partition.Topic):
		c.report.Except(verdict.InconsistentOffsets, Forgotten)
	case seen:
		c.violate(verdict.InconsistentOffsets, l, fmt.Sprintf("offset %d has %q, but a share group received %q",
			offset, c.table.Value(found.value), c.table.Value(v)), c.read(found.step, offset), step.Event(c.table, offset))
	default:
		c.checkRemoved(l, offset, v, step)
	}
}

// checkTakenAgain finds records that a share group delivered again after a member had settled them.
//
// A delivery by a leader that has been replaced is excused. A leader delivers records without
// consulting any other node (KIP-932), so until it learns of its replacement, it redelivers records
// that were settled with the new leader. Acknowledgements sent to the old leader are rejected.
func (c *checker) checkTakenAgain() {
	type settled struct {
		op *history.SettleOp
		at history.Position
	}
	first := map[shareRecord]settled{}
	for i := range c.table.Settles {
		op := &c.table.Settles[i]
		if op.Outcome != history.OK {
			continue
		}
		for _, at := range op.Positions {
			key := sharedAt(op.Group, at)
			if before, ok := first[key]; !ok || op.Done < before.op.Done {
				first[key] = settled{op, at}
			}
		}
	}
	for i := range c.table.Takes {
		step := &c.table.Takes[i]
		for k := range step.Values {
			offset := step.Offset + int64(k)
			s, ok := first[shareRecord{step.Group, step.Partition, offset}]
			if !ok || step.Invoked <= s.op.Done {
				continue
			}
			if step.LeaderEpoch < s.at.LeaderEpoch {
				c.report.Except(verdict.TakenAgain, Deposed)
				continue
			}
			if c.promises.MayForget(ShareTopic) || c.promises.MayForget(step.Partition.Topic) {
				c.report.Except(verdict.TakenAgain, Forgotten)
				continue
			}
			c.violate(verdict.TakenAgain, c.log(step.Partition), fmt.Sprintf("group %s: %s had settled offset %d, but %s received it later",
				step.Group, s.op.Process, offset, step.Process), append(s.op.Events(s.at), step.Event(c.table, offset))...)
			return
		}
	}
}
