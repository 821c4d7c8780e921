package check

import (
	"slices"

	"odradek/chaos"
	"odradek/linearizability/history"
	"odradek/sim/clock"
)

// checkRestoredCopies checks that the copiers' group resumes before every restored record whose
// committed copy is not restored. Otherwise that record would never be copied again.
func (c *Cluster) checkRestoredCopies(now clock.Time, r Restore, partitions map[history.Partition]*restoredPartition) {
	// An operator who restores from a damaged store accepts the loss of its segments.
	copiesAreKnown := func(topic string) bool {
		return !c.Plan.Trims(topic) && !c.Plan.Compacts(topic) && !slices.ContainsFunc(c.View.order, func(p history.Partition) bool {
			return p.Topic == topic && (partitions[p] == nil || len(partitions[p].lost) > 0 || partitions[p].start > 0)
		})
	}
	copied, returned := map[history.ValueID]bool{}, map[history.ValueID]bool{}
	for i := range r.Before.Sends {
		s := &r.Before.Sends[i]
		if at, ok := s.Place(); ok && s.Copies >= 0 && s.Txn >= 0 && partitions[at] != nil && copiesAreKnown(at.Topic) {
			copied[s.Copies] = copied[s.Copies] || r.Before.Txns[s.Txn].Committed() && !followsStray(r.Before, s, false)
			returned[s.Copies] = returned[s.Copies] || partitions[at].visible[r.Before.Value(s.Value)]
		}
	}
	for _, at := range c.View.order {
		if partitions[at] == nil {
			continue
		}
		resume := r.committed(chaos.CopierGroup, at)
		for _, s := range partitions[at].sends {
			if s.Offset < resume && copied[s.Value] && !returned[s.Value] {
				c.violateTier(now, "restore-skips-input", at, "the copiers resume at offset %d, but the copy of offset %d is not restored", resume, s.Offset)
				break
			}
		}
	}
}
