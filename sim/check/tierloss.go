package check

import (
	"slices"

	"odradek/broker/tier/format"
	"odradek/chaos"
	"odradek/sim/clock"
	"odradek/sim/host"
)

// RedundantTiers returns the key prefixes of the partitions whose objects a fault may destroy at
// the given time, because every replica has all of their records locally.
func (c *Cluster) RedundantTiers(at chaos.Duration) (prefixes []string) {
	for _, p := range c.View.order {
		t := c.tierOf(p)
		if t == nil || !c.Plan.MayDestroyObjects(p.Topic, at) {
			continue
		}
		lacksRecords := func(number int32) bool { return !c.hasLocally(c.Brokers[number-1], t, t.current().Start) }
		if !slices.ContainsFunc(c.View.partitions[p].line.Replicas, lacksRecords) {
			prefixes = append(prefixes, t.location.Prefix())
		}
	}
	return prefixes
}

// hasLocally reports whether a node's replica starts at or before an offset, and is not empty.
func (c *Cluster) hasLocally(n *host.Node, t *tieredPartition, offset int64) bool {
	segments := c.localSegments(n, t.Partition)
	return len(segments) > 0 && baseOffset(segments[0]) <= offset && len(segments[0].content) > 0
}

// ObjectDestroyed is called when a fault has lost or damaged an object.
func (c *Cluster) ObjectDestroyed(key string, lost bool) {
	if o := c.tiers.objects[key]; o != nil {
		o.destroyed, o.lost = true, lost
	}
}

// checkDestroyed checks the objects that a fault has destroyed but that a partition still needs.
// Some replica must have their records.
func (c *Cluster) checkDestroyed(now clock.Time, t *tieredPartition) {
	state := t.current()
	for _, name := range t.needs() {
		o := c.tiers.objects[t.location.Prefix()+name]
		if o == nil || !o.destroyed {
			continue
		}
		from := state.Start
		if parsed, _ := format.ParseName(name); parsed.Suffix != format.ManifestSuffix {
			from = max(from, parsed.Number)
		}
		if from < state.End && !slices.ContainsFunc(c.Brokers, func(n *host.Node) bool { return c.hasLocally(n, t, from) }) {
			c.violateTier(now, "last-copy-deleted", t.Partition, "no replica has offset %d any more, although a fault has destroyed %s", from, name)
		}
	}
}
