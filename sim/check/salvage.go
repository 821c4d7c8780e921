package check

import (
	"encoding/binary"
	"maps"
	"slices"
	"strings"

	"odradek/broker/tier/format"
	"odradek/chaos"
	"odradek/linearizability/history"
	"odradek/sim/clock"
)

// LoseObjects chooses the objects that the store loses before a restore (chaos.ClusterRestore), and
// returns their keys. Their deletion is then no violation.
func (c *Cluster) LoseObjects() (keys []string) {
	percent, topics := c.Plan.Restore.LostPercent, c.Plan.Cluster.Topics
	if percent == 0 || len(topics) == 0 {
		return nil
	}
	random := chaos.Stream(c.Plan.Seed, "lost objects")
	topic := topics[random.IntN(len(topics))].Name
	for _, p := range c.View.order {
		t := c.tierOf(p)
		if t == nil || p.Topic != topic {
			continue
		}
		losesManifests := random.IntN(2) == 0
		for _, key := range slices.Sorted(maps.Keys(c.tiers.objects)) {
			o := c.tiers.objects[key]
			if o.deleted || !strings.HasPrefix(key, t.location.Prefix()) {
				continue
			}
			lost := random.IntN(100) < percent
			if strings.HasSuffix(key, format.ManifestSuffix) {
				lost = losesManifests
			}
			if lost {
				o.deleted, keys = true, append(keys, key)
			}
		}
	}
	return keys
}

// offsetRange is the offsets in [from, end).
type offsetRange struct{ from, end int64 }

// offsetRanges is a sorted list of disjoint ranges.
type offsetRanges []offsetRange

func (rs offsetRanges) overlaps(from, end int64) bool {
	return slices.ContainsFunc(rs, func(r offsetRange) bool { return r.from < end && from < r.end })
}

// firstAfter returns the lowest offset at or after the given one that is in no range.
func (rs offsetRanges) firstAfter(offset int64) int64 {
	for _, r := range rs {
		if r.from <= offset && offset < r.end {
			offset = r.end
		}
	}
	return offset
}

// endBefore returns the highest end offset at or before end whose preceding offset is in no range.
func (rs offsetRanges) endBefore(end int64) int64 {
	for _, r := range slices.Backward(rs) {
		if r.from < end && end <= r.end {
			end = r.from
		}
	}
	return end
}

// checkStoredRecords checks that a restored partition has the records of all committed segments that
// the store still has. It sets p.lost, and removes the sends that were lost from p.
func (c *Cluster) checkStoredRecords(now clock.Time, r Restore, p *restoredPartition) {
	t := c.tierOf(p.Partition)
	if t == nil {
		return
	}
	start := t.current().Start
	if c.Plan.Trims(p.Topic) {
		start = max(start, p.start) // a deletion may not have been reported yet
	}
	isDamaged := slices.ContainsFunc(r.Lost, func(key string) bool { return strings.HasPrefix(key, t.location.Prefix()) })
	for _, s := range t.manifest.Segments {
		key := t.location.Prefix() + s.Stem + format.LogSuffix
		o := c.tiers.objects[key]
		if slices.Contains(r.Lost, key) {
			p.lost = append(p.lost, offsetRange{s.Base, s.Next})
			continue
		}
		if !isDamaged || o == nil || o.deleted {
			continue
		}
		for base, batch := range batches(o.content) {
			count, last := int(binary.BigEndian.Uint32(batch[countAt:])), lastOffset(base, batch)
			if binary.BigEndian.Uint16(batch[attributesAt:])&controlFlag != 0 || base < start {
				continue
			}
			restored := 0
			for offset := base; offset <= last; offset++ {
				if _, exists := p.values[offset]; exists {
					restored++
				}
			}
			// A newer upload of a compacted partition may lack records that were replaced.
			if outside := base < p.start || last >= p.end; restored < count && (outside || !c.Plan.Compacts(p.Topic)) {
				c.violateTier(now, "restore-omits-stored", p.Partition, "the store still has the segment %s, but only %d of the %d records at the offsets %d to %d were restored",
					s.Stem, restored, count, base, last)
			}
		}
	}
	p.sends = slices.DeleteFunc(p.sends, func(s *history.SendOp) bool { return p.lost.overlaps(s.Offset, s.Offset+1) })
}
