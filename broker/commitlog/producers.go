package commitlog

import (
	"fmt"
	"maps"
	"math"
	"slices"

	"odradek/broker/base/aging"
	"odradek/broker/record"
)

// batchesKept is the number of batches per producer that are remembered for duplicate detection: as
// many as a producer may have in flight (Kafka's ProducerStateEntry.NUM_BATCHES_TO_RETAIN).
const batchesKept = 5

// producerPurgeMs is the default interval between checks for expired producers (Kafka's
// producer.id.expiration.check.interval.ms).
const producerPurgeMs = 600_000

// producerBatch is the metadata of a batch that duplicate detection needs.
type producerBatch struct {
	lastSequence int32
	offsetDelta  int32
	lastOffset   int64
	timestamp    int64
}

func (b producerBatch) firstSequence() int32 {
	return record.SubSequence(b.lastSequence, b.offsetDelta)
}
func (b producerBatch) firstOffset() int64 { return b.lastOffset - int64(b.offsetDelta) }

// producer is the state of one producer ID.
type producer struct {
	epoch            int16
	coordinatorEpoch int32
	lastTimestamp    int64
	firstSeenMs      int64 // when expire first saw its latest write; 0 until then
	txnFirstOffset   int64 // of the open transaction, -1 when there is none
	batches          [batchesKept]producerBatch
	count            int8 // Invariant: batches[:count] belong to epoch, oldest first
}

func unknownProducer() producer {
	return producer{epoch: record.NoProducerEpoch, coordinatorEpoch: -1, lastTimestamp: record.NoTimestamp, txnFirstOffset: -1}
}

func (p *producer) lastSequence() int32 {
	if p.count == 0 {
		return record.NoSequence
	}
	return p.batches[p.count-1].lastSequence
}

// pausedBefore reports whether the producer has batches, and all are before an offset.
func (p *producer) pausedBefore(offset int64) bool {
	return p.count > 0 && p.batches[p.count-1].lastOffset < offset
}

// duplicate returns the remembered batch with the same epoch and sequence numbers, if there is one.
func (p *producer) duplicate(batch record.Batch) (producerBatch, bool) {
	if batch.ProducerEpoch() != p.epoch {
		return producerBatch{}, false
	}
	for _, known := range p.batches[:p.count] {
		if known.firstSequence() == batch.BaseSequence() && known.lastSequence == batch.LastSequence() {
			return known, true
		}
	}
	return producerBatch{}, false
}

// add records a batch that was appended with the given last offset.
func (p *producer) add(batch record.Batch, lastOffset int64) {
	p.setEpoch(batch.ProducerEpoch())
	if p.count == batchesKept {
		copy(p.batches[:], p.batches[1:])
		p.count--
	}
	p.lastTimestamp, _ = batch.LatestTimestamp()
	p.batches[p.count] = producerBatch{batch.LastSequence(), batch.LastOffsetDelta(), lastOffset, p.lastTimestamp}
	p.count++
	p.firstSeenMs = 0
}

// setEpoch sets the producer's epoch. A new epoch starts without batches.
func (p *producer) setEpoch(epoch int16) {
	if epoch != p.epoch {
		p.epoch, p.count = epoch, 0
	}
}

// checkSequence validates a batch's sequence number, like Kafka's ProducerAppendInfo.checkSequence.
// known is the producer's state before this append, and p its state after the earlier batches of
// the append.
func (p *producer) checkSequence(batch record.Batch, known *producer) error {
	first := batch.BaseSequence()
	if batch.ProducerEpoch() != p.epoch {
		// An unknown producer may start with any sequence, because its records may have been
		// deleted (KIP-360).
		if first != 0 && p.epoch != record.NoProducerEpoch {
			return fmt.Errorf("%w: producer %d starts epoch %d, after %d, with sequence %d",
				ErrOutOfOrderSequence, batch.ProducerID(), batch.ProducerEpoch(), p.epoch, first)
		}
		return nil
	}
	last := p.lastSequence()
	aging.Sequence.Advanced(int64(first), int64(first)+int64(batch.NumRecords()))
	inSequence := int64(first) == int64(last)+1 || first == 0 && last == math.MaxInt32
	if known.epoch != record.NoProducerEpoch && !inSequence {
		return fmt.Errorf("%w: producer %d epoch %d sent %d after %d",
			ErrOutOfOrderSequence, batch.ProducerID(), p.epoch, first, last)
	}
	return nil
}

// producerState tracks idempotent producers and their transactions. It is derived from the records,
// so it can be restored from a snapshot and the records after it.
type producerState struct {
	producers map[int64]*producer
	ongoing   ongoingTxns
	completed completedTxns
	purgedMs  int64
	// unexpired is the number of producers that expireDuringReplay last kept.
	unexpired int
	// replayBytes is the size of the batches since the last snapshot, which a recovery would have
	// to replay.
	replayBytes int64
	// damaged means that the state was replayed from damaged segments and may be wrong. It is not
	// written to snapshots, and is derived again after a repair.
	damaged bool
}

func newProducerState() producerState { return producerState{producers: map[int64]*producer{}} }

// lookup returns a copy of a producer's state, or unknownProducer() if there is none.
func (s *producerState) lookup(id int64) producer {
	if p, ok := s.producers[id]; ok {
		return *p
	}
	return unknownProducer()
}

// applyBatch applies a batch that has its final offsets. ok reports whether it aborts a
// transaction.
func (s *producerState) applyBatch(batch record.Batch) (ended AbortedTxn, ok bool) {
	s.replayBytes += int64(batch.Size())
	id := batch.ProducerID()
	if id == record.NoProducerID {
		return AbortedTxn{}, false
	}
	var marker *record.Marker
	if batch.IsControl() {
		// Appends reject unreadable markers, and recovery truncates them.
		if marker, _ = markerOf(batch); marker == nil {
			return AbortedTxn{}, false
		}
	}
	p, ok := s.producers[id]
	if !ok {
		fresh := unknownProducer()
		p = &fresh
		s.producers[id] = p
	}
	if marker != nil {
		return s.endTxn(p, batch, *marker)
	}
	p.add(batch, batch.LastOffset())
	if batch.IsTransactional() && p.txnFirstOffset < 0 {
		p.txnFirstOffset = batch.BaseOffset()
		s.ongoing.begin(id, batch.BaseOffset())
	}
	return AbortedTxn{}, false
}

func (s *producerState) endTxn(p *producer, batch record.Batch, marker record.Marker) (ended AbortedTxn, ok bool) {
	p.setEpoch(batch.ProducerEpoch())
	p.coordinatorEpoch = marker.CoordinatorEpoch
	p.lastTimestamp, p.firstSeenMs = batch.MaxTimestamp(), 0
	if p.txnFirstOffset < 0 {
		return AbortedTxn{}, false
	}
	first := p.txnFirstOffset
	p.txnFirstOffset = -1
	s.ongoing.end(first, batch.BaseOffset())
	s.completed.add(txn{batch.ProducerID(), first, batch.BaseOffset()})
	stable := s.ongoing.firstOffset(batch.NextOffset())
	return AbortedTxn{batch.ProducerID(), first, batch.LastOffset(), stable}, marker.Type == record.ControlAbort
}

// firstUnstable returns the lowest first offset of the transactions that are open or whose marker
// is not below highWatermark.
func (s *producerState) firstUnstable(highWatermark int64) (offset int64, ok bool) {
	offset = s.ongoing.firstOffset(math.MaxInt64)
	if unreplicated := s.completed.from(highWatermark); len(unreplicated) > 0 {
		offset = min(offset, unreplicated[0].first)
	}
	return offset, offset != math.MaxInt64
}

// replicated forgets the transactions whose markers are below highWatermark.
func (s *producerState) replicated(highWatermark int64) {
	if s.completed = s.completed.from(highWatermark); len(s.completed) == 0 {
		s.completed = nil // frees what a follower has accumulated
	}
}

// expire removes the producers that have no open transaction and have been inactive for
// expirationMs. If a producer's records have no timestamps, its inactivity counts from the first
// call that sees them.
func (s *producerState) expire(nowMs, expirationMs int64) {
	for id, p := range s.producers {
		last := p.lastTimestamp
		if last <= 0 {
			if p.firstSeenMs == 0 {
				p.firstSeenMs = nowMs
			}
			last = p.firstSeenMs
		}
		if p.txnFirstOffset < 0 && nowMs-last >= expirationMs {
			aging.ProducerExpiry.Reached()
			delete(s.producers, id)
		}
	}
}

// ProducerCount returns the number of known producers.
func (l *Log) ProducerCount() int {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return len(l.producers.producers)
}

// HasProducer reports whether a producer is known.
func (l *Log) HasProducer(id int64) bool {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.producers.producers[id] != nil
}

// Producers returns the known producers, sorted by ID.
func (l *Log) Producers() []ProducerInfo {
	l.mu.RLock()
	defer l.mu.RUnlock()
	all := make([]ProducerInfo, 0, len(l.producers.producers))
	for _, id := range slices.Sorted(maps.Keys(l.producers.producers)) {
		p := l.producers.producers[id]
		all = append(all, ProducerInfo{
			ID: id, Epoch: p.epoch, LastSequence: p.lastSequence(), LastTimestamp: p.lastTimestamp,
			CoordinatorEpoch: p.coordinatorEpoch, TxnStartOffset: p.txnFirstOffset,
		})
	}
	return all
}

// KnownBatches lists the batches of a producer that are remembered for duplicate detection.
type KnownBatches struct {
	LastOffsets []int64 // increasing; empty if the producer has only markers
	Epoch       int16
}

// KnownBatches returns the remembered batches of each known producer, by producer ID.
func (l *Log) KnownBatches() map[int64]KnownBatches {
	l.mu.RLock()
	defer l.mu.RUnlock()
	all := make(map[int64]KnownBatches, len(l.producers.producers))
	for id, p := range l.producers.producers {
		known := KnownBatches{Epoch: p.epoch}
		for _, b := range p.batches[:p.count] {
			known.LastOffsets = append(known.LastOffsets, b.lastOffset)
		}
		all[id] = known
	}
	return all
}
