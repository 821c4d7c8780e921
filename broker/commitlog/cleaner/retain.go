package cleaner

import (
	"fmt"
	"math"
	"slices"

	"odradek/broker/record"
)

// filterBatch returns what remains of a batch after this round: the batch itself, a rebuilt one, or
// nil. last means that it is the last batch of the segment being written.
func (r *round) filterBatch(batch record.Batch, last bool) (record.Batch, error) {
	newEpoch := batch.PartitionLeaderEpoch() != r.epoch
	r.epoch = batch.PartitionLeaderEpoch()
	if batch.BaseOffset() > r.keys.latest {
		return batch, nil
	}
	keepHeader := last || newEpoch || r.neededForProducerState(batch)
	discard, err := r.canDiscard(batch)
	if err != nil {
		return nil, err
	}
	if batch.IsControl() {
		return r.filterControl(batch, discard, keepHeader)
	}
	kept, tombstones := selection{}, false
	if !discard {
		if kept, tombstones, err = r.survivors(batch); err != nil {
			return nil, err
		}
	}
	r.result.RecordsGone += int64(batch.NumRecords()) - int64(kept.count)
	return r.rebuildBatch(batch, kept, tombstones, keepHeader)
}

// rebuildBatch returns the batch with only the kept records, and adds a delete horizon if it needs
// one.
func (r *round) rebuildBatch(batch record.Batch, kept selection, needsHorizon, keepHeader bool) (record.Batch, error) {
	horizon, has := batch.DeleteHorizonMs()
	switch {
	case kept.count == 0 && !keepHeader:
		return nil, nil
	case kept.count == int(batch.NumRecords()) && (has || !needsHorizon):
		return batch, nil
	case needsHorizon && !has:
		horizon = r.options.NowMs + min(r.policy.DeleteRetentionMs, math.MaxInt64-r.options.NowMs)
	}
	left, err := batch.CompactedSeq(kept.records, horizon)
	if err != nil {
		return nil, fmt.Errorf("batch at %d: %w", batch.BaseOffset(), err)
	}
	return left, nil
}

// survivors returns the records to keep: the last record of each key, except for tombstones whose
// batch is past its delete horizon.
func (r *round) survivors(batch record.Batch) (kept selection, tombstones bool, err error) {
	horizon, has := batch.DeleteHorizonMs()
	expired := has && horizon <= r.options.NowMs
	kept, err = selectRecords(batch, func(each record.Record) bool {
		stays := each.Offset > r.keys.latest
		if !stays && each.Key != nil {
			stays = r.keys.get(each.Key) <= each.Offset && (each.Value != nil || !expired || r.keepsDeletes(batch))
			if !stays && each.Value == nil && r.keys.get(each.Key) <= each.Offset {
				r.purged = batch.NextOffset()
			}
		}
		tombstones = tombstones || stays && each.Value == nil
		return stays
	})
	return kept, tombstones, err
}

// filterControl keeps a marker as long as records of its transaction remain, and then for
// delete.retention.ms.
func (r *round) filterControl(batch record.Batch, discard, keepHeader bool) (record.Batch, error) {
	horizon, has := batch.DeleteHorizonMs()
	var kept selection
	if r.keepsDeletes(batch) || !discard || !has || horizon > r.options.NowMs {
		var err error
		if kept, err = selectRecords(batch, func(record.Record) bool { return true }); err != nil {
			return nil, err
		}
	} else if batch.NumRecords() > 0 {
		r.purged = batch.NextOffset()
	}
	return r.rebuildBatch(batch, kept, discard && kept.count > 0, keepHeader)
}

// keepsDeletes reports whether the batch's tombstones or marker must outlive their delete horizon.
func (r *round) keepsDeletes(batch record.Batch) bool {
	return r.plan.KeepDeletes && batch.LastOffset() >= r.plan.KeepDeletesFrom
}

// neededForProducerState reports whether the batch is needed to restore its producer's sequence or
// to detect its retries.
func (r *round) neededForProducerState(batch record.Batch) bool {
	known, ok := r.producers[batch.ProducerID()]
	switch {
	case !ok || batch.ProducerID() == record.NoProducerID:
		return false
	case len(known.LastOffsets) > 0:
		return slices.Contains(known.LastOffsets, batch.LastOffset())
	}
	return batch.IsControl() && batch.ProducerEpoch() == known.Epoch
}
