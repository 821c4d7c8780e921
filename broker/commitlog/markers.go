package commitlog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"

	"odradek/broker/record"
)

// ErrMarkerUnknown means that a repair would leave out offsets that may have held a transaction's
// marker, and that the marker can't be recreated.
var ErrMarkerUnknown = errors.New("the offsets can't be dropped, because they may hold a transaction marker")

// gap is a range of offsets, [start, end), that a repair leaves without records.
type gap struct{ start, end int64 }

func inGaps(gaps []gap, offset int64) bool {
	return slices.ContainsFunc(gaps, func(g gap) bool { return g.start <= offset && offset < g.end })
}

// lostMarker is a marker that a repair recreates.
type lostMarker struct {
	kind       record.ControlType
	producerID int64
	epoch      int16
}

// markerSearch determines which transaction markers were in the gaps of a repaired segment, so that
// the repair can recreate them. This log does not need them, but a replica that copies it does.
// Without its marker, a transaction would appear to be open, or to be part of the producer's next
// transaction.
//
// Abort markers are known from the transaction index. Any other transaction that has ended
// according to the producer state was committed. To find the missing commit markers, the search
// replays the batches as a copying replica would. A committed transaction needs a marker if it is
// still open at the end of the log, or when its producer starts a transaction that is aborted or
// still open. It needs none if the producer's next transaction was committed too.
type markerSearch struct {
	aborted map[int64][]AbortedTxn // by producer, in order
	ongoing map[int64]int64        // the first offsets of the log's open transactions, by producer
	end     int64                  // the log's end offset when aborted and ongoing were collected
	open    txnTracker
	gaps    []gap
	markers map[int64]lostMarker // by offset
	commits []unmarkedCommit
	doubts  *markerDoubts // nil unless the producer state is damaged
}

// unmarkedCommit is a committed transaction whose marker is missing. The marker must be placed
// after the transaction's last batch and before offset end.
type unmarkedCommit struct {
	openTxn
	producerID, end int64
}

// findLostMarkers does a dry run of the repair of s with the copies from supply. It returns the
// offset ranges that would stay empty, and the markers to recreate in them, by offset.
func (l *Log) findLostMarkers(ctx context.Context, s *pinnedSegment, supply CopyFunc) ([]gap, map[int64]lostMarker, error) {
	from := l.producers.replayStart(s.base)
	m, err := l.newMarkerSearch(from)
	if err != nil {
		return nil, nil, err
	}
	observe := func(batch record.Batch) error {
		m.observe(batch)
		return ctx.Err()
	}
	// Damage in other segments may hide the marker of a transaction. It is then recreated needlessly.
	skip := func(Damage) error { return nil }
	if err := l.replay(from, s.base, observe, skip); err != nil {
		return nil, nil, err
	}
	examine := func(d Damage, add func(record.Batch) error) error {
		if m.doubts != nil {
			m.doubts.examine(s, d)
		}
		return supply(d, add)
	}
	if m.gaps, err = l.damage.eachRepaired(ctx, s, examine, observe); err != nil || len(m.gaps) == 0 {
		return nil, nil, err
	}
	end := m.gaps[len(m.gaps)-1].end
	err = l.replay(s.next, m.end, func(batch record.Batch) error {
		if m.open.firstOpen(end) == end || batch.BaseOffset() >= m.end {
			return errVerified
		}
		return observe(batch)
	}, skip)
	if err == nil {
		err = m.finish(end)
	}
	return m.gaps, m.markers, err
}

// newMarkerSearch returns a search that starts at an offset.
func (l *Log) newMarkerSearch(from int64) (*markerSearch, error) {
	m := &markerSearch{aborted: map[int64][]AbortedTxn{}, ongoing: map[int64]int64{}, open: txnTracker{}, markers: map[int64]lostMarker{}}
	l.mu.RLock()
	m.end = l.active().nextOffset
	if l.producers.damaged {
		m.doubts = &markerDoubts{commits: map[int64]int64{}}
	}
	for t := range l.producers.ongoing.all() {
		m.ongoing[t.producerID] = t.first
	}
	l.mu.RUnlock()
	aborted, err := l.indexedAborted(from, math.MaxInt64)
	for _, a := range aborted {
		m.aborted[a.ProducerID] = append(m.aborted[a.ProducerID], a)
	}
	return m, err
}

// abortedAround returns the aborted transaction of a producer that includes an offset.
func (m *markerSearch) abortedAround(id, offset int64) (AbortedTxn, bool) {
	all := m.aborted[id]
	i, _ := slices.BinarySearchFunc(all, offset, func(a AbortedTxn, offset int64) int { return cmp.Compare(a.LastOffset, offset) })
	if i == len(all) || all[i].FirstOffset > offset {
		return AbortedTxn{}, false
	}
	return all[i], true
}

// isOngoing reports whether an offset is in the transaction that a producer has open.
func (m *markerSearch) isOngoing(id, offset int64) bool {
	first, ok := m.ongoing[id]
	return ok && first <= offset
}

// observe processes the next batch of the repaired log.
func (m *markerSearch) observe(batch record.Batch) {
	id, offset := batch.ProducerID(), batch.BaseOffset()
	marker, before, wasOpen := m.open.observe(batch)
	if !wasOpen || marker == nil && batch.IsControl() {
		return
	}
	_, aborts := m.abortedAround(id, offset)
	aborts = aborts || marker != nil && marker.Type == record.ControlAbort
	if a, ok := m.abortedAround(id, before.last); ok {
		if a.LastOffset >= offset {
			if m.doubts != nil && offset > before.last+1 {
				m.doubts.spans = append(m.doubts.spans, unmarkedCommit{before, id, offset})
			}
			return
		}
		m.markers[a.LastOffset] = lostMarker{record.ControlAbort, id, before.epoch}
	} else if !m.isOngoing(id, before.last) && (aborts || m.isOngoing(id, offset)) {
		m.commits = append(m.commits, unmarkedCommit{before, id, offset})
	} else {
		return
	}
	if now, ok := m.open[id]; ok {
		now.first = offset
		m.open[id] = now
	}
}

// finish determines the missing markers of the transactions that began before offset end and are
// still open after the replay. It then assigns offsets to the commit markers.
func (m *markerSearch) finish(end int64) error {
	for _, id := range slices.Sorted(maps.Keys(m.open)) {
		txn := m.open[id]
		a, aborted := m.abortedAround(id, txn.last)
		switch {
		case txn.last >= end:
		case aborted:
			m.markers[a.LastOffset] = lostMarker{record.ControlAbort, id, txn.epoch}
		case m.isOngoing(id, txn.last):
			// The producer state may itself have been replayed from the damaged bytes.
			return fmt.Errorf("%w: the transaction of producer %d from offset %d has not ended", ErrMarkerUnknown, id, txn.first)
		default:
			m.commits = append(m.commits, unmarkedCommit{txn, id, m.end})
		}
	}
	for id, all := range m.aborted {
		for _, a := range all {
			if _, known := m.markers[a.LastOffset]; !known { // none of its batches is left
				m.markers[a.LastOffset] = lostMarker{record.ControlAbort, id, 0}
			}
		}
	}
	maps.DeleteFunc(m.markers, func(offset int64, _ lostMarker) bool { return !inGaps(m.gaps, offset) })
	if err := m.resolveDoubts(); err != nil {
		return err
	}
	// Place the markers with the lowest upper bound first. This greedy order finds a free offset
	// for every marker whenever that is possible.
	slices.SortStableFunc(m.commits, func(a, b unmarkedCommit) int { return cmp.Compare(a.end, b.end) })
	for _, c := range m.commits {
		if err := m.place(c); err != nil {
			return err
		}
	}
	return nil
}

// place assigns a commit marker to the first free gap offset between the transaction's last batch
// and c.end. It fails if all those offsets are taken. If no gap overlaps that range, the marker was
// lost in another segment's damage, and place does nothing.
func (m *markerSearch) place(c unmarkedCommit) (err error) {
	for _, g := range m.gaps {
		for offset := max(g.start, c.last+1); offset < min(g.end, c.end); offset++ {
			if _, taken := m.markers[offset]; !taken {
				m.markers[offset] = lostMarker{record.ControlCommit, c.producerID, c.epoch}
				return nil
			}
			err = fmt.Errorf("%w: more transactions lack a marker than offsets are lost, among them that of producer %d from offset %d",
				ErrMarkerUnknown, c.producerID, c.first)
		}
	}
	return err
}
