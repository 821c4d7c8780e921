package check

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"

	"odradek/chaos"
	"odradek/linearizability/history"
	"odradek/sim/clock"
	"odradek/sim/guest"
)

// foreignProducers is by how much the producer ID of a mirror's batch is greater than that of its source's.
const foreignProducers = 1 << 40

// unmirrored reports mirrors that differ from their sources when nobody writes any more, record by record with their offsets. What was written after the
// producers were about to stop may be missing.
func (c *Cluster) unmirrored(now clock.Time, table *history.Table) error {
	promises := c.Plan.Promises()
	for _, m := range c.Plan.Mirrors {
		if slices.Contains(promises.MayLoseAcksAll, m.From) {
			continue
		}
		for _, p := range c.View.order {
			if p.Topic != m.From {
				continue
			}
			source, err := c.leadersLog(p)
			if err != nil {
				return err
			}
			mirror, err := c.leadersLog(history.Partition{Topic: m.To, Index: p.Index})
			if err != nil {
				return err
			}
			words := ""
			if c.Plan.Compacts(m.From) {
				words = differentTables(source, mirror, c.Plan.Trims(m.From))
			} else {
				words = differentMirror(source, mirror, c.Plan.Trims(m.From))
			}
			if words == "" {
				words = missing(table, c.Plan.Phases, p, mirror, c.Plan.Trims(m.From))
			}
			if words != "" {
				c.violate(now, "mirror-differs", fmt.Sprintf("%s-%d, the mirror of %s: %s", m.To, p.Index, p, words))
			}
		}
	}
	return nil
}

// leadersLog is a partition's log as its leader has it; empty if nobody leads.
func (c *Cluster) leadersLog(p history.Partition) (replica, error) {
	leader := c.View.partitions[p].line.Leader
	if leader < 1 {
		return replica{}, nil
	}
	n := c.Brokers[leader-1]
	log, err := ReadLog(n.Disk(), c.Plan.AllLogDirs(guest.DataDir), p.String())
	if err != nil {
		return replica{}, fmt.Errorf("%s: %w", n.Name(), err)
	}
	return replica{n.Name(), log}, nil
}

// differentMirror compares batch by batch. The source may have more, and both may have lost their beginning.
func differentMirror(source, mirror replica, trimmed bool) string {
	if trimmed {
		both := fromCommonStart([]replica{source, mirror})
		source, mirror = both[0], both[1]
	}
	for theirs, ours := source.log, mirror.log; len(ours) > 0; {
		base, copied, rest, ok := cut(ours)
		original, one, left, some := cut(theirs)
		switch {
		case !ok:
			return fmt.Sprintf("its log on %s can't be read", mirror.node)
		case !some:
			return fmt.Sprintf("it has a batch at offset %d, and its source ends before", base)
		case !sameBatch(one, copied):
			return fmt.Sprintf("its batch at offset %d is not that of its source at %d", base, original)
		}
		theirs, ours = left, rest
	}
	return ""
}

// sameBatch says whether a mirror's batch is a copy of another. The leader's epoch, the CRC and the producer ID are its own.
func sameBatch(original, copied []byte) bool {
	if len(original) != len(copied) || len(copied) < headerBytes {
		return false
	}
	id := int64(binary.BigEndian.Uint64(original[producerAt:]))
	if id >= 0 {
		id += foreignProducers
	}
	return bytes.Equal(original[:epochAt], copied[:epochAt]) && bytes.Equal(original[attributesAt:producerAt], copied[attributesAt:producerAt]) &&
		int64(binary.BigEndian.Uint64(copied[producerAt:])) == id && bytes.Equal(original[producerEpochAt:], copied[producerEpochAt:])
}

// differentTables compares compacted logs: the newest value of each key up to where the mirror ends. Either may have a deleted key again, of which the
// other knows nothing any more.
func differentTables(source, mirror replica, trimmed bool) string {
	if trimmed && len(source.log) == 0 {
		return "" // all of it was deleted, and nothing tells where it ends
	}
	original, err := readContents(source.log)
	if err != nil {
		return err.Error()
	}
	copied, err := readContents(mirror.log)
	if err != nil {
		return err.Error()
	}
	if copied.end > original.end {
		return fmt.Sprintf("it ends at offset %d, and its source at %d", copied.end, original.end)
	}
	if start := max(original.start, copied.start); copied.end == original.end {
		if words := lacks(copied, original, start, true); words != "" {
			return "it has " + words + ", and its source does not"
		}
		if words := lacks(original, copied, start, true); words != "" {
			return "its source has " + words + ", and it does not"
		}
	}
	return ""
}

// missing names a record that a mirror lacks though it was acknowledged in time.
func missing(table *history.Table, phases chaos.Phases, p history.Partition, mirror replica, trimmed bool) string {
	end := int64(0)
	for base, batch := range batches(mirror.log) {
		end = lastOffset(base, batch) + 1
	}
	if len(mirror.log) == 0 && trimmed {
		return "" // all of it was deleted
	}
	for i := range table.Sends {
		s := &table.Sends[i]
		if at, ok := s.Place(); ok && at == p && s.Acknowledged() && s.Acks == history.AcksAll && s.Offset >= end && s.Done < int64(phases.HealEnd()) {
			return fmt.Sprintf("it ends at offset %d, and offset %d was acknowledged at %v", end, s.Offset, chaos.Duration(s.Done))
		}
	}
	return ""
}
