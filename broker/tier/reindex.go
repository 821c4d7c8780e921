package tier

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"odradek/broker/record"
	"odradek/broker/tier/format"
	"odradek/broker/tier/store"
)

// errIndexIntact means that a segment's damage is in its records, which no new index repairs.
var errIndexIntact = errors.New("the index is intact")

// rebuildSegments replaces segments of m that have lost only their index or deleted records, and whose
// records the log lacks. It reports whether it did. A failure leaves the damage reported, and delays
// no upload.
func (l *Leader) rebuildSegments(st Status, m *format.Manifest) bool {
	l.mu.Lock()
	damaged := slices.Clone(l.damage.segments)
	l.mu.Unlock()
	var rest []format.Segment // from the first replaced one on
	var count int
	var bytes int64
	for _, d := range damaged {
		i := indexOf(m, d.segment)
		if st.Policy.CopyDisabled || i < 0 || d.chunk != nil && d.segment.Base >= m.Start || max(d.segment.Base, m.Start) >= st.Log.StartOffset() {
			continue
		}
		rebuild := func() (format.Segment, error) { return l.rebuildIndex(st, m, i) }
		if d.chunk != nil {
			rebuild = func() (format.Segment, error) { return l.dropDeleted(m, i) }
		}
		var replacement format.Segment
		if l.unlessFailed(d.segment, func() (err error) { replacement, err = rebuild(); return err }) != nil {
			continue
		}
		if rest == nil {
			rest = slices.Clone(m.Segments[i:])
		}
		rest[len(rest)-(len(m.Segments)-i)] = replacement
		if count, bytes = count+1, bytes+replacement.Size; count == commitSegments || bytes >= commitBytes {
			break
		}
	}
	if rest != nil {
		m.ReplaceFrom(len(m.Segments)-len(rest), rest)
	}
	return rest != nil
}

// rebuildIndex stores a copy of m's segment i with a new index. Names are never reused, so the index
// can't be written next to the original.
func (l *Leader) rebuildIndex(st Status, m *format.Manifest, i int) (copied format.Segment, err error) {
	n, s := l.node, m.Segments[i]
	if err := n.uploaders.acquire(l.ctx); err != nil {
		return copied, err
	}
	defer n.uploaders.release()
	if _, err := format.LoadIndex(l.ctx, n.store, l.partition, s); !format.IsDamage(err) {
		return copied, cmp.Or(err, errIndexIntact)
	}
	found, err := l.scanSegment(s)
	if errors.Is(err, store.ErrNotFound) {
		return copied, err
	}
	defer func() {
		if err != nil {
			n.cfg.Logger.Warn("rebuilding a lost index failed", "partition", l.String(), "segment", s.Stem, "error", err)
		}
	}()
	if err != nil {
		return copied, err
	}
	if found.Index.Aborted, err = l.abortedIn(st, found.events, m.Segments[i+1:], m.End); err != nil {
		return copied, err
	}
	copied = s
	copied.Stem = found.Segment.Stem
	original := l.partition.Prefix() + s.Stem + format.LogSuffix
	if err := l.saveReplacement(copied, &found.Index, func(key string) error { return n.store.Copy(l.ctx, original, key) }); err != nil {
		return copied, err
	}
	n.cfg.Logger.Warn("rebuilt an index that the object store has lost", "partition", l.String(), "from", s.Base, "to", s.Next)
	return copied, nil
}

// saveReplacement stores a segment, whose .log object put creates. It reads the segment back, because
// the commit deletes the original.
func (l *Leader) saveReplacement(s format.Segment, index *format.Index, put func(key string) error) error {
	l.schedule.sweepAt = time.Time{} // the objects are garbage unless they are committed
	key := l.partition.Prefix() + s.Stem + format.LogSuffix
	if err := put(key); err != nil {
		return fmt.Errorf("copy a segment to %s: %w", key, err)
	}
	if err := format.SaveIndex(l.ctx, l.node.store, l.partition, s, index); err != nil {
		return err
	}
	return l.node.verifySegment(l.ctx, l.partition, s, s.Base).err
}

// abortedIn returns the aborted transactions that have records in a segment with the given events.
// It finds their markers in the later segments, and in the log from the offset tierEnd on.
func (l *Leader) abortedIn(st Status, events []txnEvent, later []format.Segment, tierEnd int64) (aborted []format.AbortedTxn, err error) {
	open := openTxns{}
	for _, e := range events {
		aborted = open.apply(e, aborted)
	}
	for ; len(open) > 0 && len(later) > 0; later = later[1:] {
		found, err := l.scanSegment(later[0])
		if err != nil {
			return nil, fmt.Errorf("find the outcomes of its transactions: %w", err)
		}
		for _, e := range found.events {
			if e.marker {
				aborted = open.apply(e, aborted)
			}
		}
	}
	if len(open) > 0 {
		err = st.Log.EachBatch(tierEnd, func(batch record.Batch) bool {
			if e, ok := eventOf(batch); ok && e.marker && e.offset < st.HighWatermark {
				aborted = open.apply(e, aborted)
			}
			return len(open) > 0
		})
	}
	if len(open) > 0 {
		return nil, errors.Join(fmt.Errorf("%d of its transactions have no marker yet", len(open)), err)
	}
	slices.SortFunc(aborted, byFirstOffset)
	return aborted, nil
}

func byFirstOffset(a, b format.AbortedTxn) int { return cmp.Compare(a.FirstOffset, b.FirstOffset) }
