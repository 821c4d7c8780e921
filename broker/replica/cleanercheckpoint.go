package replica

// cleanerFile stores, in Kafka's format, the offset up to which each log is compacted. An offset that
// is too high brings deleted keys back: the records before it never enter the offset map, so a
// tombstone among them expires without having removed its values.
//
// Each log has two entries, under its name and under idName, and the lower one counts. Release 0.7.0
// and earlier use only the first, and keep it when the topic is deleted. A log that lacks the second
// is therefore compacted from its start.
const cleanerFile = "cleaner-offset-checkpoint"

func appendCleanOffsets(entries []checkpointEntry, p *Partition) []checkpointEntry {
	c := &p.compactor
	if offset := max(c.firstDirty, c.assumedClean); offset > 0 {
		entries = append(entries, checkpointEntry{p.name(), offset}, checkpointEntry{idName(p.key()), c.firstDirty})
	}
	return entries
}

// restore loads the checkpoint of a log that has just been opened. c.mu is held.
func (c *compactor) restore() {
	checkpoint := c.dataDir.cleanerCheckpoint
	byName, byID := checkpoint.take(c.name()), checkpoint.take(idName(c.key()))
	c.firstDirty = max(c.firstDirty, min(byName, byID))
	if byName > 0 && c.log.PurgedOffset() == 0 {
		// The entry may be this log's, but then it does not reach into the active segment.
		segments := c.log.Segments()
		c.assumedClean = min(byName, segments[len(segments)-1].Base)
	}
	c.truncated(c.log.EndOffset())
	c.log.AssumePurgedOffset(max(c.firstDirty, c.assumedClean))
}

// truncated records that the records from end on were removed or replaced. The checkpoint is
// written immediately, before the log can grow past its old entry. c.mu is held.
func (c *compactor) truncated(end int64) {
	if end < max(c.firstDirty, c.assumedClean) {
		c.firstDirty, c.assumedClean = min(c.firstDirty, end), min(c.assumedClean, end)
		c.manager.spawn(c.dataDir.cleanerCheckpoint.tick)
	}
}
