package commitlog

import (
	"fmt"
	"slices"
	"strings"
)

// epochEntry records the first offset of a leader epoch.
type epochEntry struct {
	epoch int32
	start int64
}

// epochCache is the log's history of leader epochs (KIP-101, KIP-279), like Kafka's
// LeaderEpochFileCache.
//
// Invariant: both epochs and start offsets are strictly increasing.
type epochCache struct {
	entries []epochEntry
	dirty   bool // the checkpoint file is out of date
	// idle means that the latest epoch has no records yet and is missing from the checkpoint file.
	// That alone does not make the file dirty: such an epoch is not worth an fsync, because a
	// restarted leader starts a new one anyway.
	idle bool
	// written means that the checkpoint file exists.
	written bool
	// unchecked means that Open has loaded the entries from a file without a checksum.
	unchecked bool
	// unconfirmed means that Open has rebuilt the entries from the batches, without a checkpoint or an
	// epoch note to compare them with.
	unconfirmed bool
}

// last returns the latest epoch, or -1 if there is none.
func (c *epochCache) last() int32 {
	if len(c.entries) == 0 {
		return -1
	}
	return c.entries[len(c.entries)-1].epoch
}

// assign records that epoch starts at offset start. It does nothing if epoch is already the latest
// and starts at or before start. Otherwise it first removes conflicting entries: epochs that are
// not older than epoch, and epochs that start at or after start and so have no records.
func (c *epochCache) assign(epoch int32, start int64) {
	n := len(c.entries)
	if n > 0 && c.entries[n-1].epoch == epoch && c.entries[n-1].start <= start {
		return
	}
	for n > 0 && (c.entries[n-1].epoch >= epoch || c.entries[n-1].start >= start) {
		n--
	}
	onDisk := len(c.entries)
	if c.idle {
		onDisk--
	}
	c.dirty = c.dirty || n < onDisk
	c.entries = append(c.entries[:n], epochEntry{epoch, start})
	c.idle = true
}

// markUsed records that a record was appended in the latest epoch.
func (c *epochCache) markUsed() {
	if c.idle {
		c.idle, c.dirty = false, true
	}
}

// endOffset returns the largest known epoch that does not exceed the requested one, and its end
// offset. That is the start of the next epoch, or logEnd for the latest epoch. If the requested
// epoch is older than all known ones, endOffset returns it with the start of the oldest known
// epoch. If it is -1 or newer than all known ones, the result is -1, -1.
func (c *epochCache) endOffset(epoch int32, logEnd int64) (found int32, end int64) {
	if epoch < 0 || epoch > c.last() {
		return -1, -1
	}
	if epoch == c.last() {
		return epoch, logEnd
	}
	i := floor(len(c.entries), func(i int) bool { return c.entries[i].epoch <= epoch })
	if i < 0 {
		return epoch, c.entries[0].start
	}
	return c.entries[i].epoch, c.entries[i+1].start
}

// at returns the epoch that contains offset, or -1 if there is none.
func (c *epochCache) at(offset int64) int32 {
	i := floor(len(c.entries), func(i int) bool { return c.entries[i].start <= offset })
	if i < 0 {
		return -1
	}
	return c.entries[i].epoch
}

// between returns a copy of the history that covers the offsets from start up to end.
func (c *epochCache) between(start, end int64) epochCache {
	first := floor(len(c.entries), func(i int) bool { return c.entries[i].start <= start })
	last := floor(len(c.entries), func(i int) bool { return c.entries[i].start <= end })
	return epochCache{entries: slices.Clone(c.entries[max(first, 0) : last+1]), unchecked: c.unchecked}
}

// truncateFromEnd drops the epochs that start at end or later.
func (c *epochCache) truncateFromEnd(end int64) {
	n := len(c.entries)
	for n > 0 && c.entries[n-1].start >= end {
		n--
	}
	c.dirty = c.dirty || n < len(c.entries)
	c.entries = c.entries[:n]
}

// truncateFromStart removes the epochs that end at or before start. The epoch that contains start
// then begins there.
func (c *epochCache) truncateFromStart(start int64) {
	i := floor(len(c.entries), func(i int) bool { return c.entries[i].start <= start })
	if i < 0 || i == 0 && c.entries[0].start == start {
		return
	}
	c.entries = append([]epochEntry(nil), c.entries[i:]...)
	c.entries[0].start = start
	c.dirty = true
}

const epochFileVersion = 0

// encode writes Kafka's text format: the version, the number of entries, and a line "epoch start"
// for each.
func (c *epochCache) encode() []byte {
	out := fmt.Appendf(nil, "%d\n%d\n", epochFileVersion, len(c.entries))
	for _, e := range c.entries {
		out = fmt.Appendf(out, "%d %d\n", e.epoch, e.start)
	}
	return out
}

// decodeEpochs parses the format that encode writes.
func decodeEpochs(content []byte) ([]epochEntry, error) {
	lines := strings.Split(strings.TrimSuffix(string(content), "\n"), "\n")
	var version, count int
	if len(lines) < 2 || !scanLine(lines[0], "%d", &version) || !scanLine(lines[1], "%d", &count) {
		return nil, fmt.Errorf("%w: %s", errCheckpointDamaged, epochFile)
	}
	if version != epochFileVersion {
		return nil, fmt.Errorf("%w: %s has version %d", errCheckpointDamaged, epochFile, version)
	}
	lines = lines[2:]
	if count != len(lines) {
		return nil, fmt.Errorf("%w: %s has %d entries, but its header declares %d", errCheckpointDamaged, epochFile, len(lines), count)
	}
	entries := make([]epochEntry, 0, count)
	last := epochEntry{-1, -1}
	for _, line := range lines {
		var e epochEntry
		if !scanLine(line, "%d %d", &e.epoch, &e.start) || e.epoch <= last.epoch || e.start <= last.start {
			return nil, fmt.Errorf("%w: %s has invalid entry %q", errCheckpointDamaged, epochFile, line)
		}
		entries, last = append(entries, e), e
	}
	return entries, nil
}

// scanLine reports whether the entire line matches format, and stores the values.
func scanLine(line, format string, into ...any) bool {
	n, err := fmt.Sscanf(line+"\n", format+"\n", into...)
	return err == nil && n == len(into)
}
