package commitlog

import (
	"fmt"

	"odradek/broker/env"
	"odradek/broker/record"
)

// No checksum covers a batch's base offset. Recovery compares it with the next batch, but in the
// last one a raised offset looks like a gap that a follower or a mirror has copied from a compacted
// log. The log would then claim records that it never had, and could win an election.
//
// So before a segment gets its first gap, its base offset is stored in gapFile, in the format of
// the log start offset checkpoint. In a later segment, a gap before the last batch is damage.

// permitGaps must succeed before a gap is appended to s. The caller holds writer.
func (l *Log) permitGaps(s *segment) error {
	if s.permitsGaps {
		return nil
	}
	err := env.WriteFileAtomic(l.disk, l.path(gapFile), encodeStart(s.base))
	s.permitsGaps = err == nil
	return err
}

// checkLastGap returns record.ErrCorrupt if batch is the last one of the log, and follows a gap that
// was not appended as one. Without a valid recovery point, s may have been compacted, and any gap is
// accepted.
func (o *opener) checkLastGap(s *segment, scan *scanner, batch record.Batch) error {
	if batch.BaseOffset() == s.nextOffset || s.sealed || o.syncer.hasRecoveryFile && o.syncer.recovery == nothingTrusted {
		return nil
	}
	next, err := scan.peek(scan.pos + int64(len(batch)))
	if err != nil || next != nil && next.Magic() == record.Magic && next.BaseOffset() >= batch.NextOffset() {
		return err
	}
	content, ok, err := o.readCheckpoint(gapFile)
	if newest, damage := decodeStart(content); err != nil || ok && (damage != nil || s.base <= newest) {
		return err
	}
	return fmt.Errorf("%w: the last batch starts at offset %d, not %d", record.ErrCorrupt, batch.BaseOffset(), s.nextOffset)
}
