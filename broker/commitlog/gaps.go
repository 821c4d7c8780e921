package commitlog

import (
	"fmt"

	"odradek/broker/env"
	"odradek/broker/record"
)

// A follower or a mirror may append batches with unused offsets, which it has copied from a
// compacted log. Before a segment gets its first such gap, its base offset is stored in gapFile, in
// the format of the log start offset checkpoint. A gap in a later segment that recovery verifies has
// another cause:
//
//   - No checksum covers a batch's base offset. Recovery compares it with the next batch, but in the
//     last one a raised offset looks like a gap. The log would then claim records that it never had,
//     and could win an election.
//   - Compaction does not pass the recovery point. A compacted segment after it is newer than the
//     files before it, as after a backup was copied over the log. Those may have values whose
//     tombstones are gone.

// hasGap reports whether batch, which follows the offset next, leaves offsets unused.
func hasGap(batch record.Batch, next int64) bool {
	return batch.NextOffset()-next > int64(batch.NumRecords())
}

// permitGaps must succeed before a gap is appended to s. The caller holds writer.
func (l *Log) permitGaps(s *segment) error {
	if s.permitsGaps {
		return nil
	}
	err := env.WriteFileAtomic(l.disk, l.path(gapFile), encodeStart(s.base))
	s.permitsGaps = err == nil
	return err
}

// checkGap returns record.ErrCorrupt if batch has a gap that was not appended as one. Without a
// valid recovery point, s may have been compacted, and any gap is accepted. A compacted segment is
// intact, and is kept unless its records can be fetched again.
func (o *opener) checkGap(s *segment, scan *scanner, batch record.Batch) error {
	recovery := o.syncer.recovery
	switch {
	case !hasGap(batch, s.nextOffset), s.permitsGaps, o.anyGap, o.syncer.hasRecoveryFile && recovery == nothingTrusted:
		return nil
	case s.sealed:
		if recovery == nothingTrusted || s.base <= recovery.base || !o.rejectTorn && !o.fetchable {
			return nil
		}
	case batch.BaseOffset() == s.nextOffset:
		return nil
	default:
		next, err := scan.peek(scan.pos + int64(len(batch)))
		if err != nil || next != nil && next.Magic() == record.Magic && next.BaseOffset() >= batch.NextOffset() {
			return err
		}
	}
	content, ok, err := o.readCheckpoint(gapFile)
	if newest, damage := decodeStart(content); err != nil || ok && (damage != nil || s.base <= newest) {
		s.permitsGaps = err == nil && s.sealed // spares the next batches this read
		return err
	}
	return fmt.Errorf("%w: unexpected gap between offsets %d and %d", record.ErrCorrupt, s.nextOffset, batch.NextOffset())
}
