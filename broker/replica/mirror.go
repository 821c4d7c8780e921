package replica

import (
	"cmp"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/commitlog"
	"odradek/broker/env/sometimes"
	"odradek/broker/record"
)

// MirrorSource places a mirror's batches in the log of a topic in another cluster.
type MirrorSource struct {
	// After is the offset at which the mirror's log must currently end. Without this check, a new
	// leader that lacks some earlier records would mistake the missing offsets for a compaction
	// gap.
	After int64
	// Start is the source's log start offset.
	Start int64
}

// appendMirrored implements Append for commitlog.OriginMirror. It appends the source's batches at
// their original offsets, and follows the source's log start offset. Without batches, it confirms
// that all records before r.Source.After are committed. p.mu is held.
//
// If the log doesn't end at that offset, the error is kerr.OffsetOutOfRange, and the result's
// LastOffset is the offset of the log's last record. If the topic is not a mirror
// (TopicSettings.Mirror), the error is kerr.InvalidRequest.
func (p *Partition) appendMirrored(a *PendingAppend, r *AppendRequest, admitted commitlog.Admitted) (kafkaErr *kerr.Error, waiting bool) {
	if kafkaErr := p.checkAppend(-1); kafkaErr != nil {
		return kafkaErr, false
	}
	if !p.settings.Mirror {
		a.result.Reason = "The topic is not a mirror: mirror.source is not set."
		return kerr.InvalidRequest, false
	}
	end := p.log.EndOffset()
	a.result.LastOffset = end - 1
	if r.Source.After != end {
		sometimes.Reached(sometimes.MirrorElsewhere)
		return kerr.OffsetOutOfRange, false
	}
	if err := p.followSourceStart(r.Source.Start, r.Batches, end); err != nil {
		return wrappedCode(err), false
	}
	if len(r.Batches) == 0 {
		return nil, p.afterAppend(a, -1, commitlog.AppendInfo{FirstOffset: p.log.EndOffset(), LastOffset: p.log.EndOffset() - 1, LogAppendTime: -1, Duplicate: true})
	}
	end = p.log.EndOffset()
	kafkaErr, waiting = p.write(a, r, admitted)
	if kafkaErr != nil && p.log.EndOffset() != end {
		// This happens to an empty log that starts inside the first batch. A leader's end offset
		// must not go back, so this epoch can't continue.
		p.fail(fmt.Errorf("a failed append moved the log end offset from %d to %d: %w", end, p.log.EndOffset(), kafkaErr))
	}
	return kafkaErr, waiting
}

// followSourceStart advances the log start offset to the source's, but not past the high watermark.
// If the source has deleted everything that this log has, the log is reset, as a follower's would
// be. p.mu is held and this node is the leader.
func (p *Partition) followSourceStart(sourceStart int64, batches []byte, end int64) error {
	at := sourceStart
	if first, _, err := record.Split(batches); err == nil {
		// The source may have deleted records of this batch since it was fetched. Append them
		// anyway; they are removed once they are committed.
		at = min(at, first.BaseOffset())
	}
	if at <= end {
		if start := min(sourceStart, p.highWatermark); start > p.logStart() {
			return p.requestStart(start)
		}
		return nil
	}
	if p.isTiered() {
		// skipToTier resets the log once the metadata has the new start. The writer retries.
		return cmp.Or(p.requestStart(at), error(kerr.OffsetNotAvailable))
	}
	p.manager.cfg.Logger.Info("the mirrored log starts after this one's end: starting there", "partition", p.String(), "logEndOffset", end, "sourceStartOffset", sourceStart)
	if err := p.resetLog(at); err != nil {
		return err
	}
	if err := p.log.AssignEpoch(p.lead.epoch, at); err != nil {
		return p.storageError(err)
	}
	p.releaseCommitted(at)
	p.watchLag()
	p.releaseDeletions()
	return nil
}
