package check

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"odradek/internal/tier/format"
	"odradek/linearizability/history"
	"odradek/sim/clock"
	"odradek/sim/guest"
	"odradek/sim/host"
)

// localSegments returns the segments of a node's replica, from the first directory that has any.
func (c *Cluster) localSegments(n *host.Node, p history.Partition) []namedFile {
	for _, dir := range c.Plan.AllLogDirs(guest.DataDir) {
		if segments, _ := readSegments(n.Disk(), dir+"/"+p.String()); len(segments) > 0 { // fails if the log is elsewhere
			return segments
		}
	}
	return nil
}

// baseOffset returns the offset in a segment's name.
func baseOffset(segment namedFile) int64 {
	base, _ := strconv.ParseInt(strings.TrimSuffix(segment.name, ".log"), 10, 64)
	return base
}

func (c *Cluster) readWholeLog(n *host.Node, p history.Partition) (replica, error) {
	log, err := c.WholeLog(n, p)
	return replica{n.Name(), log}, err
}

// WholeLog returns a partition's log as a node would serve it: the tiered batches that precede the
// node's local log, followed by the local log.
func (c *Cluster) WholeLog(n *host.Node, p history.Partition) ([]byte, error) {
	log, err := ReadLog(n.Disk(), c.Plan.AllLogDirs(guest.DataDir), p.String())
	if err != nil {
		return nil, fmt.Errorf("%s: %w", n.Name(), err)
	}
	if t := c.tierOf(p); t != nil {
		if segments := c.localSegments(n, p); len(segments) > 0 {
			// A segment may still have records that were deleted before they were uploaded.
			start := max(baseOffset(segments[0]), t.current().Start)
			_, tiered := splitAt(t.log, t.current().Start)
			tiered, _ = splitAt(tiered, start)
			_, local := splitAt(log, start)
			log = append(tiered, local...)
		}
	}
	return log, nil
}

// withTier appends the object store as one more replica of a tiered partition, so that it is
// compared with the others. Its log consists of all tiered batches, followed by the first replica's
// batches after the end of the tier.
func (c *Cluster) withTier(p history.Partition, replicas []replica) []replica {
	t := c.tierOf(p)
	if t == nil || len(replicas) == 0 || t.current().Start >= t.current().End {
		return replicas
	}
	_, tiered := splitAt(t.log, t.current().Start)
	_, rest := splitAt(replicas[0].log, t.current().End)
	return append(replicas, replica{storeName, slices.Concat(tiered, rest)})
}

// checkTiers checks the tiered partitions and the object store at the end of a run.
func (c *Cluster) checkTiers(now clock.Time) {
	for _, p := range c.View.order {
		line := c.View.partitions[p].line
		if !c.Plan.Tiers(p.Topic) || line.Leader < 1 {
			continue
		}
		t := c.tierOf(p)
		if t == nil {
			t = &tieredPartition{Partition: p, states: []tierState{{}}, manifest: &format.Manifest{}}
		}
		leader := c.localSegments(c.Brokers[line.Leader-1], p)
		c.checkUploaded(now, t, leader)
		c.checkTierRetention(now, t)
		c.checkDestroyed(now, t)
		for _, number := range line.ISR {
			c.checkLocalLog(now, t, c.Brokers[number-1], number == line.Leader, leader)
		}
	}
	c.checkOrphans(now)
}

// checkUploaded reports records from before the middle of the heal phase that are not tiered.
func (c *Cluster) checkUploaded(now clock.Time, t *tieredPartition, leader []namedFile) {
	if !c.Plan.Uploads(t.Topic) {
		return
	}
	due := min((c.Plan.Phases.FaultsEnd() + c.Plan.Phases.Heal/2).D(), now.Sub(0)-c.TransactionMax()-transactionAbortTime-deletionTime)
	state := t.current()
	for _, s := range leader {
		_, untiered := splitAt(s.content, max(state.Start, state.End))
		for base, batch := range batches(untiered) {
			if written := newestRecord(batch); written >= 0 && written < due {
				c.violateTier(now, "not-uploaded", t.Partition, "the tier ends at offset %d, although the batch at offset %d was written at %v", state.End, base, written)
			}
			return
		}
	}
}

// checkTierRetention reports a tiered segment that retention should have removed.
func (c *Cluster) checkTierRetention(now clock.Time, t *tieredPartition) {
	limits, ok := c.Plan.Retains(t.Topic)
	state := t.current()
	first := t.manifest.SegmentAt(state.Start)
	if !ok || !c.Plan.Uploads(t.Topic) || first == len(t.manifest.Segments) {
		return
	}
	s := t.manifest.Segments[first]
	oldest, rest := splitAt(t.log, s.Next)
	// Retention may not have accounted for recently written records yet, such as markers.
	settled := now.Sub(0) - c.Plan.TierDelay() - deletionTime
	size := int64(0)
	for _, batch := range batches(rest) {
		if newestRecord(batch) < settled {
			size += int64(len(batch))
		}
	}
	if limits.Bytes >= 0 && size > limits.Bytes {
		c.violateTier(now, "not-deleted", t.Partition, "the tier still has the segment %s: without it, there are %d bytes, and retention.bytes is %d", s.Stem, size, limits.Bytes)
	}
	if newest := newestRecord(oldest); limits.Age >= 0 && newest >= 0 && newest+limits.Age < settled {
		c.violateTier(now, "not-deleted", t.Partition, "the tier still has the segment %s: its newest record is %v old, and retention.ms is %v", s.Stem, now.Sub(0)-newest, limits.Age)
	}
}

// checkLocalLog checks that there is no gap between the tier and a replica's local log, and that
// the replica has deleted the tiered segments that exceed local retention. As in checkRetention,
// the limits are checked only on the leader. A follower must delete a segment once its leader has
// deleted the same offsets.
func (c *Cluster) checkLocalLog(now clock.Time, t *tieredPartition, n *host.Node, leads bool, leader []namedFile) {
	segments, state := c.localSegments(n, t.Partition), t.current()
	if len(segments) == 0 {
		return
	}
	if start := baseOffset(segments[0]); state.Active && start > max(state.Start, state.End) {
		c.violateTier(now, "tier-gap", t.Partition, "the log of %s starts at offset %d, but the tier has only %d to %d", n.Name(), start, state.Start, state.End)
	}
	limits, ok := c.Plan.RetainsLocally(t.Topic)
	if !ok || len(segments) < 2 || len(leader) == 0 {
		return
	}
	settled := now.Sub(0) - limits.Interval - deletionTime
	next := baseOffset(segments[1])
	_, tiered := c.TieredRange(t.location.TopicID, t.Index, clock.Time(settled), now)
	_, closer, _, _ := splitBatch(segments[1].content)
	if next > tiered || closer == nil || newestRecord(closer) > settled {
		return
	}
	size := int64(0)
	for _, s := range segments[1:] {
		for _, batch := range batches(s.content) {
			if newestRecord(batch) < settled {
				size += int64(len(batch))
			}
		}
	}
	newest := newestRecord(segments[0].content)
	expired := limits.Age >= 0 && newest >= 0 && newest+limits.Age < settled || limits.Bytes >= 0 && size > limits.Bytes
	if expired && (leads || next <= baseOffset(leader[0]) && c.View.partitions[t.Partition].at.Sub(0) < settled) {
		c.violateTier(now, "not-deleted", t.Partition, "%s still has the segment %s, which is tiered: its newest record is %v old, and %d bytes follow it",
			n.Name(), segments[0].name, now.Sub(0)-newest, size)
	}
}

// checkOrphans reports objects that have been unused for longer than a sweep takes.
func (c *Cluster) checkOrphans(now clock.Time) {
	for _, key := range slices.Sorted(maps.Keys(c.tiers.objects)) {
		o := c.tiers.objects[key]
		t, name := c.ownerOf(key)
		if _, ours := format.ParseName(name); o.deleted || o.lost || !ours || t == nil || slices.Contains(t.needs(), name) {
			continue
		}
		since := max(o.unusedSince, clock.Time(c.Plan.Phases.FaultsEnd()).Add(recoveryTime))
		if slices.Contains(t.manifest.Objects(), name) { // the log start offset has passed it
			since = max(since, t.states[len(t.states)-1].at)
		}
		if unused := now.Sub(since); unused > c.Plan.SweepDelay(t.current().Deleted)+deletionTime && !c.keepsLostRecords(t) {
			c.violateTier(now, "object-orphaned", t.Partition, "%s still exists, but has been unused since %v", name, time.Duration(o.unusedSince))
		}
	}
}

// keepsLostRecords reports whether a leader has marked objects as the last copy of records that the
// plan allows the partition to lose. It then deletes no object until an operator has saved them.
func (c *Cluster) keepsLostRecords(t *tieredPartition) bool {
	if t.current().Deleted || !slices.Contains(c.Plan.Promises().MayLoseAcksAll, t.Topic) {
		return false
	}
	return slices.ContainsFunc(slices.Sorted(maps.Keys(c.tiers.objects)), func(key string) bool {
		_, isMark := format.ParseAbandoned(strings.TrimPrefix(key, t.location.Prefix()))
		return isMark && !c.tiers.objects[key].deleted && !c.tiers.objects[key].lost
	})
}
