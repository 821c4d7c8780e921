package check

import (
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"odradek/chaos"
	"odradek/linearizability/history"
	"odradek/sim/clock"
	"odradek/sim/guest"
)

// startMove is an advance of a tiered partition's log start offset that retention does not allow.
type startMove struct {
	history.Partition
	at     clock.Time
	start  int64
	detail string
}

// checkStartMove checks that retention allows a partition's new log start offset: either at least
// retention.bytes remain, or the last deleted batch is older than retention.ms. The checks of the
// history cover the age of earlier batches. previous is the tier's log before the change.
func (c *Cluster) checkStartMove(at clock.Time, t *tieredPartition, previous []byte) error {
	age, limit, ok := c.Plan.KeepsAtLeast(t.Topic)
	if !ok {
		return nil
	}
	state := t.current()
	if slices.ContainsFunc(c.Plan.Cluster.Topics, func(each chaos.Topic) bool { return each.Name == t.Topic && state.Start <= each.FirstOffset }) {
		return nil // The topic never had earlier records.
	}
	_, kept := splitAt(t.log, state.Start)
	logs, tail := [][]byte{previous, t.log}, 0
	for _, n := range c.Brokers { // any of them may be the leader that decided
		log, err := ReadLog(n.Disk(), c.Plan.AllLogDirs(guest.DataDir), t.String())
		if err != nil {
			return fmt.Errorf("%s: %w", n.Name(), err)
		}
		_, untiered := splitAt(log, max(state.Start, state.End))
		logs, tail = append(logs, log), max(tail, len(untiered))
	}
	size := int64(len(kept) + tail)
	if size >= limit || c.Plan.Compacts(t.Topic) && limit < unlimited { // compaction may have shrunk the log since
		return nil
	}
	if c.Plan.Compacts(t.Topic) && state.Start <= state.End {
		logs = logs[:2] // A replica may still have newer records that compaction has removed from the tier.
	}
	deletedAge := time.Duration(-1)
	for _, log := range logs {
		for base, batch := range batches(log) {
			// A batch that compaction has emptied keeps the timestamp of records that are already gone.
			isEmpty := binary.BigEndian.Uint32(batch[countAt:]) == 0
			if base < state.Start && state.Start <= lastOffset(base, batch)+1 && !isEmpty {
				deletedAge = max(deletedAge, at.Sub(0)-newestRecord(batch))
			}
		}
	}
	if deletedAge < 0 && age < unlimited || deletedAge >= age { // without the batch, its age is unknown
		return nil
	}
	c.tiers.unexplained = append(c.tiers.unexplained, startMove{t.Partition, at, state.Start, fmt.Sprintf(
		"%d bytes remain, and the last deleted batch was %v old", size, deletedAge)})
	return nil
}

// unlimited is a retention limit that is not set.
const unlimited = 1<<63 - 1

// StartMoves reports log start offsets of tiered partitions that advanced further than retention
// and the history's DeleteRecords requests allow.
func (c *Cluster) StartMoves(table *history.Table) {
	for _, m := range c.tiers.unexplained {
		requested := func(d history.DeleteOp) bool {
			return d.Partition == m.Partition && d.Invoked <= int64(m.at) && d.Offset >= m.start
		}
		if !slices.ContainsFunc(table.Deletes, requested) {
			c.violateTier(m.at, "deleted-early", m.Partition, "the log start offset advanced to %d, which neither retention nor DeleteRecords allows: %s", m.start, m.detail)
		}
	}
}

// splitAt splits a log before the first batch that has an offset at or after the given one.
func splitAt(log []byte, offset int64) (before, after []byte) {
	size := 0
	for base, batch := range batches(log) {
		if lastOffset(base, batch) >= offset {
			break
		}
		size += len(batch)
	}
	return log[:size:size], log[size:]
}
