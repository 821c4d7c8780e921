package check

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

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

// checkTiers checks that no record is missing from both the tier and the replicas.
func (c *Cluster) checkTiers(now clock.Time) {
	for _, p := range c.View.order {
		t, line := c.tierOf(p), c.View.partitions[p].line
		if t == nil || !c.Plan.Tiers(p.Topic) || line.Leader < 1 {
			continue
		}
		c.checkDestroyed(now, t)
		for _, number := range line.ISR {
			n, state := c.Brokers[number-1], t.current()
			if segments := c.localSegments(n, p); len(segments) > 0 && state.Active && baseOffset(segments[0]) > max(state.Start, state.End) {
				c.violateTier(now, "tier-gap", p, "the log of %s starts at offset %d, but the tier has only %d to %d", n.Name(), baseOffset(segments[0]), state.Start, state.End)
			}
		}
	}
}
