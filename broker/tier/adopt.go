package tier

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"odradek/broker/commitlog"
	"odradek/broker/record"
	"odradek/broker/tier/format"
	"odradek/broker/tier/store"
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
	return l.adopt(&format.Manifest{}, newest)
}

// adoptContinuation is adopt for a manifest that ends after the log. If the store lacks some of its
// segments, those of the committed manifest must be able to replace them.
//
// A lost index is rebuilt after the adoption. It matters only in a segment that starts before the
// partition's end, because the histories can't be compared without it.
func (l *Leader) adoptContinuation(st Status, stored listing, committed, m *format.Manifest) (adopted bool, err error) {
	isLost := func(s format.Segment) bool {
		return !stored.has(s.Stem+format.LogSuffix) || !stored.has(s.Stem+format.IndexSuffix) && s.Base < partitionEnd(st)
	}
	if slices.ContainsFunc(m.Segments, isLost) {
		later := m.Segments[m.SegmentAt(committed.End):]
		if slices.ContainsFunc(later, isLost) || later[0].Base != committed.End {
			return false, nil
		}
		// Once the committed segments are part of m, adopt would compare them with themselves.
		outcome, err := l.compareAt(st, committed, m, committed.End-1)
		if err != nil || outcome != format.Equal && !continues(m, committed) {
			return false, err
		}
		if differs, err := l.differsWithin(st, committed, m, 0, committed.End); err != nil || differs {
			return false, err
		}
		name := m.Name
		m = m.Successor(m.Version, m.LeaderEpoch)
		m.ReplaceFrom(0, slices.Concat(committed.Segments, later))
		m.AdvanceStart(committed.Start)
		m.Name = name
	}
	return l.adopt(committed, m)
}

// adopt commits a copy of m, unless that may replace records of the log by others. It reports whether
// it did. committed is empty if the committed manifest is not available.
func (l *Leader) adopt(committed, m *format.Manifest) (adopted bool, err error) {
	if keeps, err := l.keepsLogReadable(m); !keeps {
		return false, err
	}
	defer l.adopting.Store(false)
	var st Status
	for _, final := range []bool{false, true} { // appends are rejected only from the second pass on
		compared := st.HighWatermark
		l.adopting.Store(final && m.End > st.Log.EndOffset())
		if st, err = l.currentStatus(); err != nil {
			return false, err
		}
		if same, err := l.isSameHistory(st, committed, m); !same {
			return false, err
		}
		if differs, err := l.differsWithin(st, committed, m, compared, m.End); err != nil || differs {
			return false, err
		}
	}
	if was := m.Retention; was != nil && was.Exceeds(*st.Policy.retention()) {
		return false, fmt.Errorf("%s%s continues the partition, as after a rollback of the cluster's disks, but the topic's retention is now shorter and could delete its records. "+
			"To adopt it, set retention.ms=%d and retention.bytes=%d again", l.partition.Prefix(), m.Name, was.Ms, was.Bytes)
	}
	l.node.cfg.Logger.Warn("adopting a manifest that is newer than the metadata", "partition", l.String(), "manifest", m.Name, "committedVersion", st.Tier.Version)
	mayBeGarbage := m.Version <= st.Tier.Version+1 && m.End > st.Log.EndOffset()
	m = m.Successor(max(m.Version, st.Tier.Version)+1, l.epoch)
	if mayBeGarbage {
		if err := l.copySegments(m, st.Tier.End); err != nil {
			return false, err
		}
	}
	if end := st.Log.EndOffset(); m.End > end {
		if err := l.endProducers(m, end); err != nil {
			return false, fmt.Errorf("the producers of the adopted manifest: %w", err)
		}
	}
	if err := m.Save(l.ctx, l.node.store, l.partition); err != nil {
		return false, err
	}
	err = l.commitManifest(st.Tier, m)
	return err == nil, err
}

// copySegments replaces the segments of m from an offset on by copies in this leader's epoch. The former
// leader may still delete the originals if they were never committed, as after an unclean election.
// A lost index is rebuilt after the adoption.
func (l *Leader) copySegments(m *format.Manifest, from int64) error {
	at := m.SegmentAt(from)
	copies := slices.Clone(m.Segments[at:])
	for i, s := range m.Segments[at:] {
		index, err := format.UnlessDamaged(func() (*format.Index, error) { return format.LoadIndex(l.ctx, l.node.store, l.partition, s) })
		if err != nil {
			return err
		}
		l.schedule.sweepAt = time.Time{} // the copies are garbage unless they are committed
		copies[i].Stem = format.NewStem(s.Base, l.epoch)
		prefix := l.partition.Prefix()
		err = l.node.store.Copy(l.ctx, prefix+s.Stem+format.LogSuffix, prefix+copies[i].Stem+format.LogSuffix)
		if err == nil && index != nil {
			err = format.SaveIndex(l.ctx, l.node.store, l.partition, copies[i], index)
		}
		if err != nil {
			return fmt.Errorf("copy the segment %s: %w", s.Stem, err)
		}
	}
	if len(copies) > 0 {
		m.ReplaceFrom(at, copies)
	}
	m.DetachPages()
	return nil
}

// keepsLogReadable reports whether the local records stay readable if m is adopted. The replica sets its
// log aside if m is longer, and can't repair a segment from there while uploads are disabled.
func (l *Leader) keepsLogReadable(m *format.Manifest) (bool, error) {
	st, err := l.currentStatus()
	if err != nil || !st.Policy.CopyDisabled || m.End <= st.Log.EndOffset() {
		return err == nil, err
	}
	start, end, _ := st.Log.Bounds()
	for _, s := range m.Segments[m.SegmentAt(start):] {
		if max(s.Base, start) >= end {
			break
		}
		intact, err := format.UnlessDamaged(func() (bool, error) {
			err := l.node.verifySegment(l.ctx, l.partition, s, start).err
			return err == nil, err
		})
		if !intact {
			return false, err
		}
	}
	return true, nil
}

// endProducers adapts m to coordinators that were rolled back with a log that ends at logEnd. They issue
// the same producer IDs and epochs again, so a new batch could be taken for a duplicate. They also never
// end a transaction that began later, so it is aborted, as in a restore.
func (l *Leader) endProducers(m *format.Manifest, logEnd int64) error {
	_, open, err := commitlog.DecodeSnapshot(m.Producers)
	if err != nil {
		return err
	}
	if open = slices.DeleteFunc(open, func(p commitlog.SnapshotProducer) bool { return p.TxnFirstOffset < logEnd }); len(open) > 0 {
		b, epoch := format.NewBuilder(m.End, m.End+int64(len(open)), l.epoch, int64(l.node.cfg.ChunkBytes)), m.Epochs.At(m.End)
		var content []byte
		for _, p := range open {
			m.Aborted = append(m.Aborted, format.AbortedTxn{ProducerID: p.ID, FirstOffset: p.TxnFirstOffset, LastOffset: b.Next})
			if content, err = b.AddMarker(content, record.ControlAbort, p, b.Next, epoch); err != nil {
				return err
			}
		}
		if err := l.saveReplacement(b.Segment, &b.Index, func(key string) error { return store.PutBytes(l.ctx, l.node.store, key, content) }); err != nil {
			return err
		}
		slices.SortFunc(m.Aborted, byFirstOffset)
		m.ReplaceFrom(len(m.Segments), []format.Segment{b.Segment})
		m.LastEpoch = epoch
	}
	m.Producers, err = commitlog.ForgetProducers(m.Producers, logEnd, m.End)
	return err
}

// Adopting reports whether the leader is adopting a manifest that ends after the log. The replica must
// then append nothing, because the manifest has other records at the same offsets.
func (l *Leader) Adopting() bool { return l.adopting.Load() }

// isSameHistory reports whether m has the partition's record at the last offset that both reach. It
// does not if the disks were rolled back, and producers wrote before the leader found m. The leader
// epochs may be equal even then.
func (l *Leader) isSameHistory(st Status, committed, m *format.Manifest) (bool, error) {
	// Uncommitted records count if they are this leader's, because they may be acknowledged any time.
	offset := min(max(st.Log.EndOffset(), committed.End), m.End) - 1
	if st.Log.EpochAt(offset) != l.epoch && m.End <= st.Log.EndOffset() {
		offset = min(offset, st.HighWatermark-1)
	}
	switch outcome, err := l.compareAt(st, committed, m, offset); {
	case err != nil || outcome == format.Differs:
		return false, err
	case outcome == format.Equal || offset < st.Tier.Start:
		return true, nil
	case offset < st.Tier.End:
		return continues(m, committed), nil // the log has no records of its own
	default:
		// A replica deletes and compacts only records whose upload it has seen committed.
		return outcome == format.FirstLacks || hasGap(st) && m.End <= st.Log.EndOffset(), nil
	}
}

// continues reports whether m has the last segment of committed, if that has any.
func continues(m, committed *format.Manifest) bool {
	n := len(committed.Segments)
	return n == 0 || indexOf(m, committed.Segments[n-1]) >= 0
}
