package commitlog

import (
	"errors"
	"fmt"
	"time"

	"odradek/broker/record"
)

var errProducersDamaged = fmt.Errorf("%w: the producer state is unreliable until it is repaired", ErrDamaged)

// CheckProducers returns an error that wraps ErrDamaged if the producer state was replayed from
// damaged segments. The state and the transaction indexes may then be wrong. The log must not be
// compacted in that case, because correcting them requires a replay of the original batches.
func (l *Log) CheckProducers() error { return l.producers.checkIntact() }

func (ps *producerStore) checkIntact() error {
	ps.mu.RLock()
	defer ps.mu.RUnlock()
	if ps.damaged {
		return errProducersDamaged
	}
	return nil
}

// restoreProducers restores the producer state at offset end, where the log ends. Later snapshots
// are removed, because they may describe truncated records.
func (l *Log) restoreProducers(end int64) error {
	if err := l.producers.removeSnapshots(end); err != nil {
		return err
	}
	return l.reloadProducers(end)
}

// reloadProducers rebuilds the producer state at offset end. It also corrects aborted transactions
// that were derived from a damaged producer state. It checks them even if no damage is known,
// because a crash after a repair loses that knowledge. The caller holds writer and syncLock, or is
// opening the log.
func (l *Log) reloadProducers(end int64) error {
	r, err := l.producers.replayTo(end)
	if err != nil {
		return err
	}
	state := r.state
	if !state.damaged && !r.missing && (!r.partial || l.producers.damaged) {
		if err := l.correctAborted(r.from, end, r.aborted); err != nil {
			return err
		}
	}
	l.producers.expireReplayed(&state)
	l.producers.set(state)
	return nil
}

// expireReplayed removes the expired producers from a replayed state. The caller holds writer, or is
// opening the log.
func (ps *producerStore) expireReplayed(state *producerState) {
	nowMs, expirationMs := time.Now().UnixMilli(), ps.config.Load().ProducerIDExpirationMs
	ps.audit.noteExpiration(nowMs, expirationMs)
	state.expire(nowMs, expirationMs)
}

// The numbers of producers in a log from which a replay removes the expired ones, and logs a warning.
const (
	replayExpiryProducers  = 1 << 12
	replayWarningProducers = 1 << 17
)

// expireDuringReplay is expireReplayed whenever the number of producers has doubled. A log can hold
// the batches of far more producers than fit in memory.
func (ps *producerStore) expireDuringReplay(state *producerState) {
	if len(state.producers) < max(2*state.unexpired, replayExpiryProducers) {
		return
	}
	ps.expireReplayed(state)
	if state.unexpired = len(state.producers); state.unexpired >= replayWarningProducers {
		ps.logger.Warn("log has very many producers: if the node runs out of memory, start it with a lower producer.id.expiration.ms", "dir", ps.dir, "producers", state.unexpired)
	}
}

// reloadDamagedProducers derives the producer state again if it was replayed from damaged segments,
// which may have been repaired or deleted since. The caller holds writer and syncLock.
func (l *Log) reloadDamagedProducers() error {
	if !l.producers.damaged {
		return nil
	}
	if err := l.reloadProducers(l.active().nextOffset); err != nil {
		return l.failUnlessFull("reload producer state", err)
	}
	return nil
}

// restoreProducersAtOpen is restoreProducers for the recovery point, which lies in the last of the
// trusted segments.
func (o *opener) restoreProducersAtOpen(trusted int) error {
	o.audit.noteRecoveryPoint()
	if !o.syncer.recovery.noProducers && trusted > 0 {
		return o.restoreProducers(o.syncer.recovery.offset)
	}
	if trusted == 0 && len(o.segments) > 0 && o.producers.hasSnapshot(o.segments[0].base) {
		return o.producers.restoreHead()
	}
	o.producers.set(newProducerState())
	return o.producers.removeSnapshots(o.syncer.recovery.offset)
}

// restoreHead loads the snapshot at the start of the first segment, and removes all others.
// It is valid even without a recovery point: it depends on no record in the log, and nothing else
// has the state that it holds.
func (ps *producerStore) restoreHead() error {
	base := ps.segments[0].base
	_, state, ok, err := ps.newestSnapshot(base, base)
	if err != nil {
		return err
	}
	if !ok {
		state = newProducerState()
	}
	ps.expireReplayed(&state)
	ps.set(state)
	return ps.removeSnapshotsIf(func(offset int64) bool { return !ok || offset != base })
}

func (ps *producerStore) set(s producerState) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	s.purgedMs = ps.purgedMs
	ps.producerState, ps.audit.stableFrom = s, noOffset
}

// stateAt returns the producer state at offset end, which must be the end of a segment. It
// loads the newest snapshot at or before end and replays the batches after it. A snapshot from
// before the first segment is not used, because the batches in between are deleted. If the replay
// meets damage, it records the damage and marks the state as damaged.
func (ps *producerStore) stateAt(end int64) (producerState, error) {
	r, err := ps.replayTo(end)
	return r.state, err
}

// producerReplay is the result of a replay from a snapshot.
type producerReplay struct {
	state   producerState
	from    int64        // where the replay started
	aborted []AbortedTxn // whose markers were replayed
	partial bool         // retention or compaction has removed batches that the state depends on
	missing bool         // segment files are missing
}

// replayTo is stateAt with the details of the replay.
func (ps *producerStore) replayTo(end int64) (r producerReplay, err error) {
	ps.mu.RLock()
	start := ps.segments[0].base
	ps.mu.RUnlock()
	from, state, ok, err := ps.newestSnapshot(start, end)
	if err != nil {
		return r, err
	}
	if !ok {
		from, state = start, newProducerState()
	}
	next, compacted := from, false
	err = ps.replay(from, end, func(batch record.Batch) error {
		compacted = compacted || batch.BaseOffset() > next || batch.NumRecords() == 0
		next = batch.NextOffset()
		if a, ok := state.applyBatch(batch); ok {
			r.aborted = append(r.aborted, a)
		}
		return nil
	}, func(d Damage) error {
		r.missing = r.missing || d.Length == 0
		if d.Length == 0 || d.EndOffset <= from { // segment files are missing, or the snapshot covers it
			return nil
		}
		state.damaged, next = true, d.EndOffset
		return ps.salvage(d, &state)
	})
	if err == nil && (compacted || next < end) && state.ongoing.firstOffset(from) < from {
		err = ps.recheckOngoing(&state, end)
	}
	r.state, r.from, r.partial = state, from, compacted || next < end || !ok && from > 0
	return r, err
}

// salvage records damage that a replay has found. If the damaged range is a single data batch whose
// header still matches the range's size and offsets, salvage applies that header to state. Most
// damage is in the records, so the header is probably correct.
func (ps *producerStore) salvage(d Damage, state *producerState) error {
	s, err := ps.pinSegment(d.Segment)
	if s == nil {
		return err
	}
	defer s.file.release()
	ps.damage.note(s, d)
	scan := lookupScanner(s.file, d.Position, s.size)
	defer scan.release()
	header, err := scan.header()
	if err == nil && int64(header.Size()) == d.Length && !header.IsControl() &&
		header.BaseOffset() >= d.StartOffset && header.NextOffset() == d.EndOffset {
		state.applyBatch(header)
	}
	return nil
}

// recheckOngoing corrects the open transactions in state, which was replayed up to offset end
// across compacted segments. Compaction removes a marker once no batch of its transaction is left.
// Without this correction, a transaction that was open in the snapshot would stay open forever.
func (ps *producerStore) recheckOngoing(state *producerState, end int64) error {
	open := txnTracker{}
	err := ps.replay(state.ongoing.firstOffset(end), end, func(batch record.Batch) error {
		open.observe(batch)
		return nil
	}, func(d Damage) error {
		if d.Length == 0 {
			return nil
		}
		return d.err()
	})
	if errors.Is(err, ErrDamaged) {
		state.damaged = true
		return nil
	}
	if err != nil {
		return err
	}
	for t := range state.ongoing.all() {
		p := state.producers[t.producerID]
		p.txnFirstOffset = -1
		if still, ok := open[t.producerID]; ok {
			p.txnFirstOffset = still.first
		}
	}
	state.ongoing = ongoingOf(state.producers)
	return nil
}
