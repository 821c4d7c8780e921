package replica

import (
	"odradek/broker/commitlog"
)

// Fetches of many partitions and Manager.Apply acquire each partition's lock in turn, so a wait for the
// disk under that lock delays the other partitions too. These methods let the log do the slow part of a
// change without it. The partition may change meanwhile, so apply must validate the change again.

// startPlan is an intended log start offset. The zero value leaves the start unchanged.
type startPlan struct {
	log                 *commitlog.Log
	offset, truncations int64
}

// planStart plans to advance the log start offset. p.mu is held and the replica is online.
func (p *Partition) planStart(offset int64) startPlan {
	if offset <= p.log.StartOffset() || p.lead != nil && !p.require(p.verifyNewStart(offset)) {
		return startPlan{}
	}
	return startPlan{p.log, offset, p.log.Truncations()}
}

// prepare stores the offset, and then calls apply: see commitlog.Log.PrepareStart. p.mu is not held.
func (s startPlan) prepare(apply func()) {
	if s.log == nil {
		apply()
		return
	}
	s.log.PrepareStart(s.offset, s.truncations, apply)
}

// withPreparedTruncation calls apply, which handles the divergence that leader has reported for a fetch
// at position at: see commitlog.Log.PrepareTruncation.
func (p *Partition) withPreparedTruncation(leader int32, at position, epoch int32, endOffset int64, apply func()) {
	var log *commitlog.Log
	var to int64
	p.mu.Lock()
	if current, ok := p.positionLocked(leader); ok && current == at && !p.tiering.isRestarting() && !p.partialLog() {
		to = truncationPoint(p.log, epoch, endOffset)
		if !p.backup.isNeededBefore(to) || p.backup.copied != (truncation{}) {
			log = p.log
		}
	}
	p.mu.Unlock()
	if log == nil {
		apply()
		return
	}
	log.PrepareTruncation(to, apply)
}
