package replica

import (
	"errors"
	"time"
)

// Purged tombstones
//
// Compaction removes ("purges") a tombstone or a transaction marker after delete.retention.ms. A
// follower that has the older value but has not fetched the tombstone by then would keep the value
// forever. Each log therefore stores a purged offset, for which two invariants hold:
//
//  1. No tombstone or marker at or after the offset has been purged.
//  2. The log has no value that a tombstone before the offset deletes. So only the clean part of a
//     log is purged.
//
// A leader sends its offset to a follower that fetches below it. The follower can continue if the
// second invariant holds for its own log too: it is empty, or was copied under an offset that is at
// least as high. Otherwise it fetches the whole log again. The offset is not above the high
// watermark, so this does not affect the ISR.
//
// A leader keeps the tombstones that an advancing follower has yet to fetch, so that a slow copy
// finishes. It keeps none for a follower that is fenced or stalled.

// nothingPurged is the purged offset that a log gets before its first compaction. If a compacted log
// has none, it is from an earlier release or has lost the file, and its whole clean part counts as
// purged.
const nothingPurged = 1

// errMissedDeletes means that a follower may have values that were deleted.
var errMissedDeletes = errors.New("the leader has removed tombstones or transaction markers that this replica has not fetched")

// beforePurge implements cleaner.Options.BeforePurge.
func (c *compactor) beforePurge(end int64) error {
	return c.updateErr(func() error { return c.log.SetPurgedOffset(max(end, c.log.PurgedOffset())) })
}

// limitPurged lowers the purged offset of an incomplete copy to its end, because the next records
// come from another source. c.mu is held.
func (c *compactor) limitPurged() error {
	return c.log.SetPurgedOffset(min(c.log.PurgedOffset(), c.log.EndOffset()))
}

// followPurged must succeed before a follower appends fetched records. purged and leaderStart are
// from the same response. c.mu is held.
func (c *compactor) followPurged(purged, leaderStart int64) error {
	start, end, _ := c.log.Bounds()
	switch {
	case purged <= end:
		return c.limitPurged()
	case purged > c.log.PurgedOffset() && max(start, leaderStart) < end:
		c.fetchAgain(errMissedDeletes)
		return errMissedDeletes
	}
	return c.log.SetPurgedOffset(purged)
}

// purgeableEnd returns the offset from which a round must keep tombstones and markers. c.mu is held.
func (c *compactor) purgeableEnd(firstDirty int64, now time.Time) int64 {
	end := firstDirty
	if c.isTiered() {
		end = min(end, c.tiering.keepDeletesFrom())
	}
	if c.lead == nil {
		return end
	}
	for _, f := range c.lead.followers {
		if f.logEndOffset >= 0 && now.Sub(f.advancedAt) <= c.manager.cfg.ReplicaLagTimeMax && c.manager.alive(f.id) {
			end = min(end, f.logEndOffset)
		}
	}
	return end
}
