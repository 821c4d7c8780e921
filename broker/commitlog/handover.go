package commitlog

import (
	"fmt"
	"time"
)

// A log that does not copy another from its first record still needs the producer state that the
// earlier records built up: to detect duplicates, and to end the transactions that are open there.
// ProducerSnapshot exports that state, and RestartWithProducers starts a log with it.

// ProducerSnapshot returns the encoded producer state at offset, which must be between the base of
// the first segment and the log's end. The state reflects every batch that starts before offset.
// Inside a compacted segment, it reflects only the batches that compaction has kept.
//
// It may read the log from the previous snapshot up to offset, and does not block appends. Errors:
// ErrOffsetOutOfRange, ErrDamaged, ErrChanged if the log was truncated meanwhile, ErrClosed, and
// disk errors.
func (l *Log) ProducerSnapshot(offset int64) ([]byte, error) {
	for {
		truncations := l.Truncations()
		if content, err := l.producers.currentSnapshot(offset); content != nil || err != nil {
			return content, err
		}
		r, err := l.producers.replayTo(offset)
		l.mu.RLock()
		closed, first := l.closed, l.segments[0].base
		l.mu.RUnlock()
		switch {
		case closed:
			return nil, l.errClosed()
		case l.Truncations() != truncations:
			return nil, fmt.Errorf("%w: truncated while reading the producer state at %d", ErrChanged, offset)
		case err != nil:
			return nil, err
		case r.from < first:
			continue // retention deleted segments that the replay needed, and left a later snapshot
		case r.state.damaged:
			return nil, errProducersDamaged
		}
		r.state.expire(time.Now().UnixMilli(), l.config.Load().ProducerIDExpirationMs)
		return r.state.snapshot(offset), nil
	}
}

// currentSnapshot checks that offset is in the log. If the log ends there, it returns the snapshot
// of the state in memory, and otherwise nil.
func (ps *producerStore) currentSnapshot(offset int64) ([]byte, error) {
	ps.mu.RLock()
	defer ps.mu.RUnlock()
	switch first, end := ps.segments[0].base, ps.active().nextOffset; {
	case ps.closed:
		return nil, ps.errClosed()
	case offset < first || offset > end:
		return nil, fmt.Errorf("%w: %d is not between %d and %d", ErrOffsetOutOfRange, offset, first, end)
	case offset < end:
		return nil, nil
	case ps.damaged:
		return nil, errProducersDamaged
	}
	return ps.snapshot(offset), nil
}

// RestartWithProducers is like TruncateAndStartAt, but the empty log has the producer state in
// snapshot, which another log's ProducerSnapshot returned for the same offset. An invalid snapshot
// is rejected before anything changes.
//
// A crash or an error leaves a prefix of the old log, or an empty log for which LacksProducerState
// is true. No old record ever remains in a log that starts at offset.
func (l *Log) RestartWithProducers(offset int64, snapshot []byte) error {
	at, state, err := decodeSnapshot(snapshot)
	if err != nil {
		return err
	}
	if at != offset {
		return fmt.Errorf("%w: it is for offset %d, want %d", errSnapshotDamaged, at, offset)
	}
	l.writer.Lock()
	defer l.writer.Unlock()
	if err := l.usable(); err != nil {
		return err
	}
	if offset > l.startOffset && offset <= l.active().nextOffset {
		// restart would store the new start offset first, and a crash would then keep the records
		// after it.
		if err := l.restart(l.startOffset); err != nil {
			return err
		}
	}
	if err := l.restart(offset); err != nil {
		return err
	}
	l.syncer.lock()
	defer l.syncer.unlock()
	l.producers.expireReplayed(&state)
	err = l.producers.saveSnapshot(offset, state)
	if l.producers.hasSnapshot(offset) {
		l.producers.set(state)
	}
	if err != nil {
		return l.failUnlessFull("store producer state", err)
	}
	return l.audit.checkInvariants()
}

// LacksProducerState reports whether the log is empty and knows nothing about the producers of the
// records before it. TruncateAndStartAt and an interrupted RestartWithProducers leave it so.
func (l *Log) LacksProducerState() bool {
	l.mu.RLock()
	defer l.mu.RUnlock()
	base := l.segments[0].base
	return base > 0 && base == l.active().nextOffset && !l.producers.hasSnapshot(base) && len(l.producers.producers) == 0
}

// EmptySnapshot returns the encoded state of a log that knows no producers at offset.
func EmptySnapshot(offset int64) []byte {
	state := newProducerState()
	return state.snapshot(offset)
}

// ForgetProducers returns a snapshot at offset that has only the open transactions of the given one that
// began before end, and no batch that a later one could be taken to repeat.
func ForgetProducers(snapshot []byte, end, offset int64) ([]byte, error) {
	_, state, err := decodeSnapshot(snapshot)
	if err != nil {
		return nil, err
	}
	for id, p := range state.producers {
		if p.count = 0; p.txnFirstOffset < 0 || p.txnFirstOffset >= end {
			delete(state.producers, id)
		}
	}
	return state.snapshot(offset), nil
}
