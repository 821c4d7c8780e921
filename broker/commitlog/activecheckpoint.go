package commitlog

import (
	"fmt"

	"odradek/broker/base/aging"
)

// Checkpoints
//
// A full checkpoint moves the recovery point into the active segment, so that a recovery or a truncation
// reads only the batches after it, and so that the index entries before it can leave memory. It copies
// the segment's state, and then performs these steps while appends continue:
//
//  1. Sync the records.
//  2. Add the new entries to the offset and time index files, and write the transaction index and
//     the producer snapshot.
//  3. Write the leader epochs, and add a mark to DigestFile (indexmark.go).
//  4. Move the recovery point.
//
// No step before the last changes what the previous recovery point depends on. Earlier releases accept
// such a recovery point, because a truncation leaves one too. They rebuild the segment's indexes.
//
// A light checkpoint replaces the steps after the first (lightcheckpoint.go).

// checkpoint is the state of the active segment at one moment.
type checkpoint struct {
	segment     *segment
	truncations int64
	mark        indexMark
	index       index
	snapshot    []byte           // nil if none is due
	light       *lightCheckpoint // nil for a full checkpoint; otherwise it replaces index and snapshot
}

// checkpointActive makes a checkpoint at the log's end, which is full if the log has grown by tailMax
// bytes since the last full one. It stores nothing if the log is rolled, truncated or closed first.
func (l *Log) checkpointActive(tailMax int64) (stored bool, err error) {
	c := l.startCheckpoint(tailMax)
	if c == nil {
		return false, nil
	}
	if stored, err = l.syncer.storeCheckpoint(c); stored {
		l.finishCheckpoint(c)
	}
	return stored, err
}

// startCheckpoint returns nil if the log needs no checkpoint, or can't have one.
func (l *Log) startCheckpoint(tailMax int64) *checkpoint {
	l.writer.Lock()
	defer l.writer.Unlock()
	s := l.active()
	if l.usable() != nil || l.producers.damaged || s.omitsIndexFiles(s.size) || s.size == s.checkpointedSize {
		return nil
	}
	l.mu.Lock()
	s.completeTimeIndex()
	c := &checkpoint{segment: s, truncations: l.Truncations(), mark: s.mark(), index: *s.index}
	isLight, abortedConfirmed := l.allowsLight(s, tailMax), s.inherited.abortedConfirmed()
	l.mu.Unlock()
	if isLight {
		c.light = l.newLight(c, abortedConfirmed)
	} else {
		aging.UncheckpointedBytesMax.Reached()
		c.snapshot = l.producers.snapshotIfDue(s.nextOffset)
	}
	return c
}

// storeCheckpoint makes c durable, unless it is obsolete.
func (sy *syncer) storeCheckpoint(c *checkpoint) (stored bool, err error) {
	sy.lock()
	defer sy.unlock()
	s, r := c.segment, c.mark.point
	sy.mu.RLock()
	obsolete := sy.usable() != nil || sy.truncations.Load() != c.truncations
	sy.mu.RUnlock()
	if obsolete {
		return false, nil
	}
	if err := sy.seal(); err != nil {
		return false, err
	}
	sy.mu.RLock()
	obsolete = s.sealed || r.offset < sy.recovery.offset
	sy.mu.RUnlock()
	if obsolete {
		return false, nil
	}
	if err := sy.syncSegments(); err != nil {
		return false, err
	}
	if err := sy.audit.checkSynced(s, r.position); err != nil {
		return false, err
	}
	if c.light != nil {
		err := sy.writeLight(s, c.light)
		return err == nil, err
	}
	if err := sy.writeCheckpoint(c); err != nil {
		return false, sy.failUnlessFull("checkpoint", err)
	}
	return true, sy.producers.pruneSnapshots(r.offset)
}

// writeCheckpoint performs the steps after the sync of the records. The caller holds syncLock.
func (sy *syncer) writeCheckpoint(c *checkpoint) error {
	s, r := c.segment, c.mark.point
	s.hasIndexFiles = true
	if err := sy.writeIndex(s.base, &c.index); err != nil {
		return err
	}
	if c.snapshot != nil {
		if err := sy.producers.writeSnapshot(r.offset, c.snapshot, sy.writeAtomic); err != nil {
			return err
		}
	}
	if _, err := sy.writeEpochs(); err != nil {
		return fmt.Errorf("epochs: %w", err)
	}
	sy.addMark(c.mark)
	sy.storedDigests = nil // the write must not be skipped, because it also syncs the directory
	if err := sy.writeDigests(s.base); err != nil {
		return fmt.Errorf("digests: %w", err)
	}
	if err := sy.audit.checkEpochFile(r.offset); err != nil {
		return err
	}
	return sy.writeRecoveryPoint(r)
}

// finishCheckpoint shortens the tail, and drops the index entries that a full checkpoint has stored from
// memory.
func (l *Log) finishCheckpoint(c *checkpoint) {
	l.writer.Lock()
	defer l.writer.Unlock()
	s := c.segment
	if l.closed || s != l.active() || l.Truncations() != c.truncations {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if c.light != nil {
		s.lightSize, l.lightsLeft = c.mark.point.position, l.lightsLeft-1
		return
	}
	s.index.unload(c.index.counts())
	s.checkpointedSize, l.lightsLeft = c.mark.point.position, lightsPerFull
}

// tail returns the size of the part after the last checkpoint. The caller holds mu or writer.
func (s *segment) tail() int64 { return s.size - max(s.checkpointedSize, s.lightSize) }

// isLarge reports whether the segment's state is worth restoring from its index files instead of its
// batches. The caller holds mu or writer.
func (s *segment) isLarge() bool {
	return s.size > fullScanBytesMax || s.checkpointedSize > 0 && s.size > indexlessBytesMax
}
