package commitlog

import (
	"fmt"
	"math"

	"odradek/broker/record"
)

// Guard is a token that permits appending the first batch of a producer's transaction. The broker
// obtains it from BeginVerification, and then asks the transaction coordinator whether the
// partition is part of the transaction. If a marker is appended in the meantime, the Guard becomes
// invalid: the verified transaction has ended, and the batch would start a hanging transaction
// (KIP-890). The zero Guard permits nothing.
type Guard uint64

// Unverified is the Guard that BeginVerification returns when
// transaction.partition.verification.enable is false. The log then requires no verification, but a
// request that adds the partition to its transaction must still contact the coordinator.
const Unverified Guard = math.MaxUint64

// verification is a pending verification of a transaction that has no records in this log yet.
type verification struct {
	guard     Guard
	epoch     int16
	lowest    int32 // the lowest sequence passed to ExpectSequence
	startedMs int64
}

// BeginVerification returns a guard for a producer's transactional batches, or Unverified. needed
// is false if the transaction already has records in this log.
func (l *Log) BeginVerification(producerID int64, epoch int16, nowMs int64) (guard Guard, needed bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.producers.inTransaction(producerID, epoch) {
		return 0, false
	}
	if !l.config.Load().VerifyTransactions {
		return Unverified, true
	}
	if begun, ok := l.producers.verifying[producerID]; ok && begun.epoch == epoch {
		return begun.guard, true
	}
	if l.producers.verifying == nil {
		l.producers.verifying = map[int64]verification{}
	}
	l.producers.guards++
	l.producers.verifying[producerID] = verification{l.producers.guards, epoch, math.MaxInt32, nowMs}
	return l.producers.guards, true
}

// ExpectSequence makes the log reject the producer's batches with higher sequence numbers until the
// batch with this sequence has arrived. A producer has several batches in flight, and the
// verification of the first may fail. The log accepts any sequence from an unknown producer.
// Without this call it would accept the second batch, and the retry of the first would then be out
// of order.
func (l *Log) ExpectSequence(producerID int64, epoch int16, sequence int32) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if v, ok := l.producers.verifying[producerID]; ok && v.epoch == epoch && sequence < v.lowest {
		v.lowest = sequence
		l.producers.verifying[producerID] = v
	}
}

// checkVerification returns an error if the batch starts a transaction that has not been verified.
// The caller holds writer.
func (ps *producerStore) checkVerification(batch record.Batch, after *producer, guard Guard) error {
	if !batch.IsTransactional() || batch.IsControl() || !ps.config.Load().VerifyTransactions {
		return nil
	}
	if after.txnFirstOffset >= 0 && after.epoch == batch.ProducerEpoch() {
		return nil
	}
	ps.mu.RLock()
	begun, ok := ps.verifying[batch.ProducerID()]
	ps.mu.RUnlock()
	if ok && begun.guard == guard && begun.epoch == batch.ProducerEpoch() {
		if batch.BaseSequence() > begun.lowest {
			return fmt.Errorf("%w: producer %d epoch %d sent %d before %d", ErrOutOfOrderSequence, batch.ProducerID(), begun.epoch, batch.BaseSequence(), begun.lowest)
		}
		return nil
	}
	return fmt.Errorf("%w: producer %d epoch %d has no transaction here", ErrInvalidTxnState, batch.ProducerID(), batch.ProducerEpoch())
}

// endVerification removes a producer's pending verification when batch starts its transaction in
// this log, or is a marker that ends it. The caller holds mu.
func (ps *producerStore) endVerification(batch record.Batch) {
	if len(ps.verifying) > 0 && batch.IsTransactional() {
		delete(ps.verifying, batch.ProducerID())
	}
}

// expireVerifications removes the pending verifications that began at least expirationMs ago. The
// caller holds mu.
func (ps *producerStore) expireVerifications(nowMs, expirationMs int64) {
	for id, v := range ps.verifying {
		if nowMs-v.startedMs >= expirationMs {
			delete(ps.verifying, id)
		}
	}
}

// inTransaction reports whether a producer has an open transaction with this epoch.
func (s *producerState) inTransaction(id int64, epoch int16) bool {
	p, ok := s.producers[id]
	return ok && p.txnFirstOffset >= 0 && p.epoch == epoch
}

// ProducerInfo describes a producer's state in the log.
type ProducerInfo struct {
	ID               int64
	Epoch            int16
	LastSequence     int32 // -1 when it has only markers
	LastTimestamp    int64 // milliseconds since 1970
	CoordinatorEpoch int32 // of its last marker, -1 without one
	TxnStartOffset   int64 // of the open transaction, -1 when there is none
}
