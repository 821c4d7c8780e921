package tier

import (
	"errors"
	"fmt"

	"odradek/broker/record"
	"odradek/internal/tier/format"
	"odradek/internal/tier/store"
)

// hasGap reports whether the local log starts after the offset from which uploads continue. That is
// normal before a partition's first upload. Otherwise the cluster's metadata was restored from an
// older copy, or local segments were lost.
func hasGap(st Status) bool { return st.Policy.Tiered && st.Log.StartOffset() > st.Tier.Next() }

// adoptNewest commits the store's latest manifest if that is newer than the metadata's, and reports
// whether it did. This recovers the commits that a restore of the metadata has undone. Without it,
// their segments would be deleted as garbage, although no replica has those records any more.
func (l *Leader) adoptNewest(st Status) (adopted bool, err error) {
	if err := l.node.readers.acquire(l.ctx); err != nil {
		return false, err
	}
	newest, err := format.Newest(l.ctx, l.node.store, l.partition)
	l.node.readers.release()
	if errors.Is(err, store.ErrNotFound) {
		return false, nil
	}
	if err != nil || newest.Version <= st.Tier.Version || newest.End < st.Tier.End || newest.LeaderEpoch > l.epoch {
		return false, err
	}
	l.adopting.Store(true)
	defer l.adopting.Store(false)
	if err := l.checkSameHistory(newest); err != nil {
		return false, err
	}
	l.node.cfg.Logger.Warn("adopting a manifest that is newer than the metadata", "partition", l.String(), "manifest", newest.Name, "committedVersion", st.Tier.Version)
	m := newest.Successor(newest.Version+1, l.epoch)
	if err := m.Save(l.ctx, l.node.store, l.partition); err != nil {
		return false, err
	}
	err = l.commitManifest(st.Tier, m)
	return err == nil, err
}

// Adopting reports whether the leader is adopting a manifest. The replica must then append nothing,
// because the manifest may have other records at the same offsets.
func (l *Leader) Adopting() bool { return l.adopting.Load() }

// checkSameHistory returns an error if m has other records than the log at the last committed offset
// that both have. That happens if the disks were rolled back, and producers wrote before the leader
// found m. The leader epochs may then be equal too.
func (l *Leader) checkSameHistory(m *format.Manifest) error {
	st, err := l.currentStatus()
	if err != nil {
		return err
	}
	// Uncommitted records count if they are this leader's, because they may be acknowledged any time.
	offset := min(st.Log.EndOffset(), m.End) - 1
	if st.Log.EpochAt(offset) != l.epoch {
		offset = min(offset, st.HighWatermark-1)
	}
	if offset < max(st.Tier.End, st.Log.StartOffset()) {
		return nil
	}
	var local record.Batch
	err = st.Log.EachBatch(offset, func(batch record.Batch) bool {
		local = append(local, batch[:record.HeaderSize]...)
		return false
	})
	if err != nil || local == nil {
		return err
	}
	stored, err := l.batchAt(m, offset)
	switch {
	case err != nil && !format.IsDamage(err):
		return err
	case stored == nil, stored.BaseOffset() > offset, local.BaseOffset() > offset:
		return nil // one of them has lost or deleted that offset
	case stored.BaseOffset() == local.BaseOffset() && stored.CRC() == local.CRC():
		return nil
	case st.Policy.Compacted && stored.BaseOffset() == local.BaseOffset() && stored.ProducerID() == local.ProducerID() && isRewritten(stored, local):
		return nil
	}
	return fmt.Errorf("%s%s has other records at offset %d than the log, so the cluster's disks may have been rolled back. Uploads have stopped, and no record is deleted. "+
		"Save that manifest's records with `odradek restore --topic %s --as NAME`, and then delete it", l.partition.Prefix(), m.Name, offset, l.topic)
}

// isRewritten reports whether compaction can explain that two batches differ.
func isRewritten(a, b record.Batch) bool {
	_, horizonA := a.DeleteHorizonMs()
	_, horizonB := b.DeleteHorizonMs()
	return a.LastOffsetDelta() == b.LastOffsetDelta() && (horizonA || horizonB || min(a.NumRecords(), b.NumRecords()) <= a.LastOffsetDelta())
}

// batchAt returns the first batch of m that ends after offset, or nil if its segment has none.
func (l *Leader) batchAt(m *format.Manifest, offset int64) (record.Batch, error) {
	i := m.SegmentAt(offset)
	if i == len(m.Segments) {
		return nil, nil
	}
	return await(l.ctx, func() (record.Batch, error) {
		x, err := l.node.indexes.get(l.indexDownload(m.Segments[i]))
		if err != nil || x.ChunkAt(offset) == len(x.Chunks) {
			return nil, err
		}
		chunk, err := l.node.chunks.get(l.chunkDownload(m.Segments[i], x.Chunks[x.ChunkAt(offset)]))
		if err != nil {
			return nil, err
		}
		records, err := selectBatches(chunk, ReadRequest{Offset: offset, End: m.End, AtLeastOne: true})
		if err != nil || len(records.Batches) == 0 {
			return nil, err
		}
		return records.Batches, nil
	})
}
