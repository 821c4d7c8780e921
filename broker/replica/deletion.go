package replica

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
)

// DeleteResult is the result of DeleteRecords.
type DeleteResult struct {
	// LowWatermark is the lowest log start offset among the live replicas, or -1 if it is unknown.
	LowWatermark int64
	// Err is nil or a *kerr.Error.
	Err error
}

// DeleteToHighWatermark is the offset that stands for the high watermark in DeleteRecords.
const DeleteToHighWatermark = -1

// DeleteRecords advances the log start offset to offset, as the partition's leader. done is called
// as for Append: immediately after an error, and otherwise when the start offset of every live
// replica has reached offset. [PendingAppend.Expire] ends the wait early.
//
// The possible errors are kerr.PolicyViolation if cleanup.policy does not include delete,
// kerr.OffsetOutOfRange for an offset above the high watermark, kerr.NotLeaderForPartition and
// kerr.KafkaStorageError.
func (p *Partition) DeleteRecords(offset int64, done func(DeleteResult)) *PendingAppend {
	// A deletion is queued like an append, but waits for the low watermark.
	report := func(r AppendResult) { done(DeleteResult{LowWatermark: r.LogStartOffset, Err: r.Err}) }
	var plan startPlan
	p.update(func() {
		if end, err := p.deletionEnd(offset); err == nil && !p.isTiered() {
			offset = end // the high watermark may advance meanwhile
			plan = p.planStart(end)
		}
	})
	var pending *PendingAppend
	plan.prepare(func() {
		pending = p.runAppend(report, func(a *PendingAppend) (*kerr.Error, bool) {
			a.result.LogStartOffset = -1
			err := p.deleteRecords(a, offset)
			return err, err == nil
		})
	})
	return pending
}

// deletionEnd validates a deletion, and resolves DeleteToHighWatermark. p.mu is held.
func (p *Partition) deletionEnd(offset int64) (int64, *kerr.Error) {
	if err := p.checkReadable(-1, true); err != nil {
		return 0, err
	}
	if !p.settings.Retention.Delete {
		return 0, kerr.PolicyViolation
	}
	if offset == DeleteToHighWatermark {
		offset = p.highWatermark
	}
	if offset < 0 || offset > p.highWatermark {
		return 0, kerr.OffsetOutOfRange
	}
	return offset, nil
}

func (p *Partition) deleteRecords(a *PendingAppend, requested int64) *kerr.Error {
	offset, err := p.deletionEnd(requested)
	if err != nil {
		return err
	}
	if start := p.logStart(); offset > start {
		if err := p.requestStart(offset); err != nil {
			return wrappedCode(err)
		}
		a.deleted = offset - start
	}
	a.required = offset
	a.result.LogStartOffset = p.lowWatermark()
	p.deletions.add(a)
	p.releaseDeletions()
	return nil
}

// Deleted returns the offsets [from, to) that the call of DeleteRecords which has returned a deletes.
func (a *PendingAppend) Deleted() (from, to int64) { return a.required - a.deleted, a.required }

// lowWatermark returns the lowest log start offset among this replica, the live followers and the
// eligible leader replicas (KIP-966). An eligible leader replica counts even if it is down, because
// it can be elected without fetching first. p.mu is held and this node is the leader.
func (p *Partition) lowWatermark() int64 {
	mark := min(p.log.StartOffset(), p.logStart())
	for _, f := range p.lead.followers {
		if p.manager.alive(f.id) || slices.Contains(p.registration.ELR, f.id) {
			mark = min(mark, f.logStartOffset)
		}
	}
	return mark
}

// releaseDeletions completes the deletions that the low watermark has reached. p.mu is held.
func (p *Partition) releaseDeletions() {
	if p.lead == nil || len(p.deletions.waiting) == 0 {
		return
	}
	mark := p.lowWatermark()
	p.deletions.release(mark, func(a *PendingAppend) {
		a.result.LogStartOffset = mark
		p.require(p.verifyDeletion(a))
		p.succeed(a)
	})
}

// alive reports whether a node is registered and not fenced.
func (m *Manager) alive(id int32) bool {
	b := m.image.Load().Brokers[id]
	return b != nil && !b.Fenced
}
