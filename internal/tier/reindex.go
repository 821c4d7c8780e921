package tier

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"odradek/broker/record"
	"odradek/internal/tier/format"
	"odradek/internal/tier/store"
)

// errIndexIntact means that a segment's damage is in its records, which no new index repairs.
var errIndexIntact = errors.New("the index is intact")

// rebuildIndexes replaces segments of m that have lost only their index, and whose records the log
// lacks. It reports whether it did. A failure leaves the damage reported, and delays no upload.
func (l *Leader) rebuildIndexes(st Status, m *format.Manifest) bool {
	l.mu.Lock()
	damaged := slices.Clone(l.damage.segments)
	l.mu.Unlock()
	var rest []format.Segment // from the first replaced one on
	var count int
	var bytes int64
	for _, d := range damaged {
		i := indexOf(m, d.segment)
		if st.Policy.CopyDisabled || i < 0 || d.chunk != nil || max(d.segment.Base, m.Start) >= st.Log.StartOffset() {
			continue
		}
		var replacement format.Segment
		if l.unlessFailed(d.segment, func() (err error) { replacement, err = l.rebuildIndex(st, m, i); return err }) != nil {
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
	l.schedule.sweepAt = time.Time{} // the copy is garbage unless it is committed
	prefix := l.partition.Prefix()
	if err := n.store.Copy(l.ctx, prefix+s.Stem+format.LogSuffix, prefix+copied.Stem+format.LogSuffix); err != nil {
		return copied, fmt.Errorf("copy %s%s%s: %w", prefix, s.Stem, format.LogSuffix, err)
	}
	if err := format.SaveIndex(l.ctx, n.store, l.partition, copied, &found.Index); err != nil {
		return copied, err
	}
	if d := n.verifySegment(l.ctx, l.partition, copied, s.Base); d.err != nil { // the commit deletes the original
		return copied, d.err
	}
	n.cfg.Logger.Warn("rebuilt an index that the object store has lost", "partition", l.String(), "from", s.Base, "to", s.Next)
	return copied, nil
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
