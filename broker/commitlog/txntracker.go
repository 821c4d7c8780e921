package commitlog

import (
	"errors"
	"fmt"

	"odradek/broker/record"
)

// openTxn is a transaction for which a txnTracker has seen batches but no marker yet.
type openTxn struct {
	first, last int64 // offsets
	epoch       int16 // of the producer
}

// txnTracker follows the open transactions through a run of batches, by producer ID. Unlike
// producerState, it keeps nothing about other producers.
type txnTracker map[int64]openTxn

// observe processes the next batch. It returns the batch's marker, if it has one, and the
// transaction that its producer had open before it, if any.
func (t txnTracker) observe(batch record.Batch) (marker *record.Marker, before openTxn, wasOpen bool) {
	if !batch.IsTransactional() && !batch.IsControl() {
		return nil, before, false
	}
	id := batch.ProducerID()
	before, wasOpen = t[id]
	if batch.IsControl() {
		if marker, _ = markerOf(batch); marker != nil { // an append rejects unreadable markers
			delete(t, id)
		}
		return marker, before, wasOpen
	}
	now := openTxn{batch.BaseOffset(), batch.LastOffset(), batch.ProducerEpoch()}
	if wasOpen {
		now.first = before.first
	}
	t[id] = now
	return nil, before, wasOpen
}

// firstOpen returns the first offset of the oldest open transaction, or limit if that is lower.
func (t txnTracker) firstOpen(limit int64) int64 {
	for _, open := range t {
		limit = min(limit, open.first)
	}
	return limit
}

// openAt reads the producer snapshot at a segment's base offset and returns the transactions that
// were open there. Compaction may have removed their batches since. ok is false if there is no
// usable snapshot at that offset.
func (ps *producerStore) openAt(base int64) (open txnTracker, ok bool) {
	open = txnTracker{}
	_, state, ok, _ := ps.newestSnapshot(base, base)
	for t := range state.ongoing.all() {
		open[t.producerID] = openTxn{first: t.first}
	}
	return open, ok || base == 0
}

// replayStart returns the offset at which a replay must start to see every batch of the
// transactions that are open at base, a segment's base offset. Each such transaction either was
// open in the last snapshot up to base, or began after that snapshot.
func (ps *producerStore) replayStart(base int64) int64 {
	offset, state, _, _ := ps.newestSnapshot(0, base)
	return state.ongoing.firstOffset(offset)
}

// replay scans the offsets [from, end). It calls visit for each intact batch and damaged for each
// damaged range. end must be the base offset of a segment or lie beyond the log. visit may return
// errVerified to stop early.
func (l *segmentList) replay(from, end int64, visit func(record.Batch) error, damaged func(Damage) error) error {
	for from < end {
		s, err := l.pinFirst(from, func(s *segment) bool { return s.base < end })
		if s == nil {
			return err
		}
		at := s.start()
		if from > s.base {
			at = l.intactBoundary(s, from)
		}
		v := newVerifier(s, s.file)
		_, err = v.walk(at, s.size, func(batch record.Batch) error {
			if batch.LastOffset() < from {
				return nil
			}
			if batch.BaseOffset() >= end { // compaction has merged the segment at end into this one
				return errVerified
			}
			return visit(batch)
		}, damaged)
		v.release()
		s.file.release()
		if errors.Is(err, errVerified) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("replay segment %d: %w", s.base, err)
		}
		from = s.next
	}
	return nil
}
