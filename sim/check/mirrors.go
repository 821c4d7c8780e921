package check

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"

	"odradek/chaos"
	"odradek/chaos/oracle"
	"odradek/linearizability/history"
	"odradek/sim/clock"
)

// mirrorProducerOffset is added to a batch's producer ID when it is mirrored.
const mirrorProducerOffset = 1 << 40

// checkMirrors compares each mirror with its source, including offsets, after all writes have
// stopped.
func (c *Cluster) checkMirrors(now clock.Time) error {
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
			detail := ""
			if c.Plan.Compacts(m.From) {
				detail = differentTables(source, mirror, c.Plan.Trims(m.From))
			} else {
				detail = differentMirror(source, mirror, c.Plan.Trims(m.From))
			}
			c.View.Ledger.Examined("mirror-differs")
			if detail != "" {
				c.violate(now, "mirror-differs", fmt.Sprintf("%s-%d, the mirror of %s: %s", m.To, p.Index, p, detail))
			}
		}
	}
	return nil
}

// leadersLog returns the leader's log of a partition, which is empty if there is no leader.
func (c *Cluster) leadersLog(p history.Partition) (replica, error) {
	leader := c.View.partitions[p].line.Leader
	if leader < 1 {
		return replica{}, nil
	}
	return c.readWholeLog(c.Brokers[leader-1], p)
}

// differentMirror compares the logs batch by batch. The source may be longer, and both may be
// trimmed.
func differentMirror(source, mirror replica, trimmed bool) string {
	if trimmed {
		both := fromCommonStart([]replica{source, mirror})
		source, mirror = both[0], both[1]
	}
	for theirs, ours := source.log, mirror.log; len(ours) > 0; {
		base, copied, rest, ok := splitBatch(ours)
		original, one, left, some := splitBatch(theirs)
		switch {
		case !ok:
			return fmt.Sprintf("its log on %s can't be read", mirror.node)
		case !some:
			return fmt.Sprintf("it has a batch at offset %d, beyond the end of its source", base)
		case !sameBatch(one, copied):
			return fmt.Sprintf("its batch at offset %d differs from its source's batch at %d", base, original)
		}
		theirs, ours = left, rest
	}
	return ""
}

// sameBatch reports whether a mirror's batch is a copy of the original. The leader epoch, the CRC
// and the producer ID differ.
func sameBatch(original, copied []byte) bool {
	if len(original) != len(copied) || len(copied) < headerBytes {
		return false
	}
	id := int64(binary.BigEndian.Uint64(original[producerAt:]))
	if id >= 0 {
		id += mirrorProducerOffset
	}
	return bytes.Equal(original[:epochAt], copied[:epochAt]) && bytes.Equal(original[attributesAt:producerAt], copied[attributesAt:producerAt]) &&
		int64(binary.BigEndian.Uint64(copied[producerAt:])) == id && bytes.Equal(original[producerEpochAt:], copied[producerEpochAt:])
}

// differentTables compares compacted logs by the latest value of each key, if both end at the same
// offset. A deleted key may have reappeared in either log.
func differentTables(source, mirror replica, trimmed bool) string {
	if trimmed && len(source.log) == 0 {
		return "" // all records were deleted, so the end offset is unknown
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
		if detail := missingKey(copied, original, start, true); detail != "" {
			return "it has " + detail + ", and its source does not"
		}
		if detail := missingKey(original, copied, start, true); detail != "" {
			return "its source has " + detail + ", and it does not"
		}
	}
	return ""
}

// PendingMirrors lists the partitions whose mirror lacks a record that was acknowledged in the heal phase
// or earlier.
func (c *Cluster) PendingMirrors(table *history.Table) (items []oracle.Item) {
	for _, m := range c.Plan.Mirrors {
		for _, p := range c.View.order {
			if p.Topic != m.From || c.promises.MayForget(m.From) {
				continue
			}
			mirror, end := history.Partition{Topic: m.To, Index: p.Index}, int64(0)
			if leader, known := c.View.Leader(m.To, int(p.Index)); known {
				end = logEnd(c.localSegments(c.Brokers[leader-1], mirror))
			}
			start := max(end, c.LogStart(p))
			if i := slices.IndexFunc(table.Sends, func(s history.SendOp) bool {
				at, _ := s.Place()
				return at == p && s.Acknowledged() && s.Acks == history.AcksAll && s.Offset >= start && s.Done < int64(c.Plan.Phases.HealEnd())
			}); i >= 0 {
				items = append(items, oracle.Item{Check: "mirror-differs", Partition: mirror, Progress: end, Detail: fmt.Sprintf(
					"%s, the mirror of %s, ends at offset %d, and offset %d was acknowledged at %v", mirror, p, end, table.Sends[i].Offset, chaos.Duration(table.Sends[i].Done))})
			}
		}
	}
	return items
}
