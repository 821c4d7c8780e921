package check

import (
	"maps"
	"math"
	"slices"

	"odradek/linearizability/history"
	"odradek/sim/clock"
	"odradek/sim/guest"
)

// Restore holds what clients have observed before a cluster was destroyed, and after it was
// restored (chaos.ClusterRestore).
type Restore struct {
	// Before is the history of the destroyed cluster. After is that of a client that has written to
	// every partition of the new cluster, and has then read it with both isolation levels.
	Before, After *history.Table
	// Covered holds the offsets that the backup has reported for each partition.
	Covered []guest.Coverage
	// Lost holds the keys of the objects that the store has lost (see Cluster.LoseObjects).
	Lost []string
	// KeepsOffsets is set if the restore was told not to move the groups back.
	KeepsOffsets bool
}

// mayRewind reports whether groups may resume before their offsets in the backup, because some of the
// records from before it may not be restored.
func (c *Cluster) mayRewind(r Restore) bool {
	unstable := slices.ContainsFunc(r.Covered, func(each guest.Coverage) bool { return each.Unstable > 0 })
	unreliable := slices.ContainsFunc(r.Covered, func(each guest.Coverage) bool { return !c.Plan.Uploads(each.Topic) || c.promises.MayForget(each.Topic) })
	return !r.KeepsOffsets && (unstable || unreliable || len(r.Lost)+len(c.Plan.Side.TopicChanges) > 0)
}

// committed returns a group's offset in the new cluster, or -1.
func (r Restore) committed(group string, p history.Partition) int64 {
	for _, fetched := range slices.Backward(r.After.Committed) {
		if fetched.Group == group {
			return fetched.Offset(p)
		}
	}
	return -1
}

// restoredPartition is a partition of the new cluster.
type restoredPartition struct {
	history.Partition
	// start is its log start offset, and end the offset of its first new record.
	start, end int64
	// values holds the restored records by offset. visible marks those that read_committed returns.
	values  map[int64]string
	visible map[string]bool
	// sends lists the acknowledged sends of the destroyed cluster with offsets in [start, end).
	sends []*history.SendOp
	// lost holds the offsets of the segments that the store has lost.
	lost offsetRanges
}

func (r Restore) partition(p history.Partition) *restoredPartition {
	found := &restoredPartition{Partition: p, start: r.After.Starts()[p], end: math.MaxInt64, values: map[int64]string{}, visible: map[string]bool{}}
	for i := range r.After.Sends {
		if at, ok := r.After.Sends[i].Place(); ok && at == p {
			found.end = min(found.end, r.After.Sends[i].Offset)
		}
	}
	for _, step := range r.After.Reads {
		for i, v := range step.Values {
			if offset := step.Offset + int64(i); step.Partition == p && !step.Committed && offset < found.end {
				found.values[offset] = r.After.Value(v)
			}
		}
	}
	for _, step := range r.After.Views {
		for _, v := range step.Values {
			if step.Partition == p {
				found.visible[r.After.Value(v)] = true
			}
		}
	}
	for i := range r.Before.Sends {
		s := &r.Before.Sends[i]
		if at, ok := s.Place(); ok && at == p && s.Acknowledged() && s.Acks == history.AcksAll && found.start <= s.Offset && s.Offset < found.end {
			found.sends = append(found.sends, s)
		}
	}
	return found
}

// Restored compares each tiered partition of a restored cluster with the destroyed one.
func (c *Cluster) Restored(now clock.Time, r Restore) {
	partitions := map[history.Partition]*restoredPartition{}
	for _, p := range c.View.order {
		if !c.Plan.Uploads(p.Topic) || c.promises.MayForget(p.Topic) {
			continue
		}
		restored := r.partition(p)
		// The restore's abort markers follow the last restored record, and reuse offsets that were not
		// uploaded.
		uploaded := int64(0)
		if t := c.tierOf(p); t != nil {
			uploaded = t.current().End
		}
		for _, offset := range slices.Sorted(maps.Keys(restored.values)) {
			uploaded = max(uploaded, offset+1)
		}
		restored.sends = slices.DeleteFunc(restored.sends, func(s *history.SendOp) bool { return s.Offset >= uploaded })
		c.checkStoredRecords(now, r, restored)
		c.checkCovered(now, r, restored)
		c.checkRestoredRecords(now, r.Before, restored)
		if !c.Plan.Compacts(p.Topic) {
			c.checkRestoredTransactions(now, r.Before, restored)
		}
		c.checkRestoredOffsets(now, r, restored)
		partitions[p] = restored
	}
	c.checkRestoredCopies(now, r, partitions)
}

// checkCovered checks that the backup covered every record that was acknowledged before it started.
// It also checks that the restored partition has all offsets that the backup covered or that were
// tiered afterwards.
func (c *Cluster) checkCovered(now clock.Time, r Restore, p *restoredPartition) {
	i := slices.IndexFunc(r.Covered, func(each guest.Coverage) bool { return each.Topic == p.Topic && each.Partition == p.Index })
	if i < 0 {
		c.violateTier(now, "backup-incomplete", p.Partition, "the backup did not report it")
		return
	}
	covered := r.Covered[i]
	if !slices.ContainsFunc(r.Before.Sends, func(s history.SendOp) bool { return s.Txn >= 0 && s.Asked.Topic == p.Topic }) {
		covered.Unstable = 0 // only an open transaction may keep acknowledged records out of a backup
	}
	for i := range r.Before.Sends {
		s := &r.Before.Sends[i]
		if at, ok := s.Place(); ok && at == p.Partition && s.Acknowledged() && s.Acks == history.AcksAll &&
			s.Done < int64(c.Plan.Restore.BackupAt) && s.Offset >= covered.End+covered.Unstable {
			c.violateTier(now, "backup-incomplete", p.Partition, "offset %d was acknowledged before the backup, which reported the end %d and %d unstable offsets",
				s.Offset, covered.End, covered.Unstable)
		}
	}
	var last guest.Tier
	if t := c.tierOf(p.Partition); t != nil {
		last = t.current()
	}
	// Lost segments at either end of the tier are not expected. If the manifest is lost too, the
	// restore cannot detect that they existed.
	last.Start, last.End = p.lost.firstAfter(last.Start), p.lost.endBefore(last.End)
	if end := max(covered.End, last.End); p.end < end || p.start < covered.Start || p.start > last.Start && !c.Plan.Trims(p.Topic) {
		c.violateTier(now, "restore-loses-records", p.Partition, "the offsets %d to %d were restored, but the backup covered %d to %d, and the tier had %d to %d",
			p.start, p.end, covered.Start, covered.End, last.Start, last.End)
	}
}

// checkRestoredRecords checks that each acknowledged record has its old offset. Compaction may have
// removed aborted records, tombstones, and records with a successor among the restored offsets.
func (c *Cluster) checkRestoredRecords(now clock.Time, before *history.Table, p *restoredPartition) {
	for _, s := range p.sends {
		want := before.Value(s.Value)
		got, exists := p.values[s.Offset]
		if exists && got != want {
			c.violateTier(now, "restore-differs", p.Partition, "offset %d has %q, but %q was acknowledged there", s.Offset, got, want)
		}
		if !exists && !(c.Plan.Compacts(p.Topic) && mayBeCompacted(before, s, p)) {
			c.violateTier(now, "restore-loses-records", p.Partition, "%q was acknowledged at offset %d, which is missing from the restored offsets %d to %d", want, s.Offset, p.start, p.end)
		}
	}
}

func mayBeCompacted(before *history.Table, s *history.SendOp, p *restoredPartition) bool {
	if s.Tombstone || s.Txn >= 0 && (!before.Txns[s.Txn].Committed() || followsStray(before, s, false)) {
		return true
	}
	return slices.ContainsFunc(before.Sends, func(later history.SendOp) bool {
		return later.Asked.Topic == p.Topic && later.Key == s.Key && (!later.Acknowledged() || s.Offset < later.Offset && later.Offset < p.end)
	})
}

// followsStray reports whether a late commit or abort of transaction version 1 may have ended the
// first part of the transaction of a send.
func followsStray(t *history.Table, s *history.SendOp, commit bool) bool {
	return slices.ContainsFunc(t.Txns[:s.Txn], func(x history.TxnOp) bool { return x.Process == s.Process && slices.Contains(x.Strays, commit) })
}

// checkRestoredTransactions checks that read_committed returns all or none of a transaction's
// records in a partition, and none of an aborted one. It must return a committed one if the same
// producer's next transaction was restored too, because the marker lies between them.
func (c *Cluster) checkRestoredTransactions(now clock.Time, before *history.Table, p *restoredPartition) {
	shown := func(s *history.SendOp) bool { return p.visible[before.Value(s.Value)] }
	for _, s := range p.sends {
		if s.Txn < 0 {
			if !shown(s) {
				c.violateTier(now, "restore-loses-records", p.Partition, "read_committed does not return offset %d, which is not transactional", s.Offset)
			}
			continue
		}
		txn := &before.Txns[s.Txn]
		followed := slices.ContainsFunc(p.sends, func(later *history.SendOp) bool {
			return later.Process == s.Process && later.Txn != s.Txn && later.Offset > s.Offset
		})
		// Lost segments before the producer's next transaction may have held this transaction's records
		// or its marker.
		first, next := s.Offset, p.end
		for _, other := range p.sends {
			if other.Txn == s.Txn {
				first = min(first, other.Offset)
			} else if other.Process == s.Process && other.Offset > s.Offset {
				next = min(next, other.Offset)
			}
		}
		if txn.Committed() && followed && !shown(s) && !p.lost.overlaps(first, next) && !followsStray(before, s, false) {
			c.violateTier(now, "restore-loses-records", p.Partition, "read_committed does not return offset %d of the committed transaction %s", s.Offset, txn.Name)
		}
		if !shown(s) {
			continue
		}
		if txn.Aborted() && !followsStray(before, s, true) {
			c.violateTier(now, "restore-tears-transaction", p.Partition, "read_committed returns offset %d of the transaction %s, which did not commit", s.Offset, txn.Name)
		}
		for _, i := range txn.Sends {
			other := &before.Sends[i]
			if at, ok := other.Place(); ok && at == p.Partition && other.Offset >= p.start && !shown(other) &&
				!p.lost.overlaps(min(s.Offset, other.Offset), max(s.Offset, other.Offset)+1) && !followsStray(before, s, other.Offset > s.Offset) {
				c.violateTier(now, "restore-tears-transaction", p.Partition, "read_committed returns offset %d of the transaction %s, but not offset %d", s.Offset, txn.Name, other.Offset)
			}
		}
	}
}

// checkRestoredOffsets checks each group's restored offset. It must be at least the last offset
// committed before the backup, and at most the highest offset that the group ever tried to commit.
// Both bounds are limited to the restored records. If groups may rewind, any offset is high enough.
func (c *Cluster) checkRestoredOffsets(now clock.Time, r Restore, p *restoredPartition) {
	tiered := int64(0)
	if t := c.tierOf(p.Partition); t != nil {
		tiered = p.lost.endBefore(t.current().End)
	}
	for _, group := range c.Plan.GroupNames() {
		least, most, got := int64(-1), int64(-1), r.committed(group, p.Partition)
		for _, commit := range r.Before.Commits {
			if offset := commit.Offset(p.Partition); commit.Group == group && offset >= 0 {
				if most = max(most, offset); commit.Outcome == history.OK && commit.Done < int64(c.Plan.Restore.BackupAt) {
					least = offset
				}
			}
		}
		if c.mayRewind(r) {
			least = min(least, 0)
		}
		if least, most = min(least, tiered), min(most, p.end); got < least || got > most {
			c.violateTier(now, "restore-moves-group", p.Partition, "group %s has offset %d, want %d to %d", group, got, least, most)
		}
	}
}
