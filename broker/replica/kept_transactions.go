package replica

import (
	"time"

	"odradek/broker/commitlog"
	"odradek/broker/protocol/kept"
	"odradek/broker/record"
)

// endKeptTransactions ends the transactions that were open when a restored topic was deleted. Their
// coordinators have completed them without a marker here. One that is not known to have committed
// is aborted. The markers are the first records of the leader epoch, so that a producer's next
// transaction can't absorb the old one. p.mu is held and this node has just become the leader.
func (p *Partition) endKeptTransactions(now time.Time) error {
	topic := kept.Find(p.manager.image.Load(), p.topicID)
	if p.index >= topic.Partitions() {
		return nil
	}
	lastEpoch, end := topic.Partition(p.index).LeaderEpoch, p.log.EndOffset()
	for _, producer := range p.log.Producers() {
		mirrored := p.settings.Mirror && producer.ID >= commitlog.ForeignProducers // its marker is copied
		if producer.TxnStartOffset < 0 || mirrored {
			continue
		}
		startEpoch := p.epochFrom(producer.TxnStartOffset, end)
		if startEpoch > lastEpoch {
			continue
		}
		marker := record.Marker{Type: record.ControlAbort, CoordinatorEpoch: max(producer.CoordinatorEpoch, 0)}
		committed := topic.Committed(p.index, startEpoch, producer.ID, producer.Epoch)
		if committed {
			marker.Type = record.ControlCommit
		}
		batch, err := record.MarkerBatch(marker, producer.ID, producer.Epoch, now.UnixMilli())
		if err == nil {
			_, err = p.log.Append(p.log.Admit(batch, commitlog.OriginCoordinator), p.lead.epoch, 0)
		}
		if err != nil {
			return err
		}
		p.lead.openingMarkers++
		p.manager.cfg.Logger.Info("ended a transaction that was open when the topic was deleted", "partition", p.String(),
			"producerID", producer.ID, "fromOffset", producer.TxnStartOffset, "committed", committed)
	}
	return nil
}

// epochFrom returns the leader epoch of the first local record in [offset, end), or else that of the
// last tiered record. p.mu is held.
func (p *Partition) epochFrom(offset, end int64) int32 {
	if offset = max(offset, p.log.StartOffset()); offset < end {
		return p.log.EpochAt(offset)
	}
	return p.tier.LastEpoch
}
