package txn

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/coord"
	"odradek/broker/env/sometimes"
)

// EndRequest is an EndTxn request.
type EndRequest struct {
	Claim
	Commit bool
	// Version is the client's transaction version. Version 2 bumps the epoch.
	Version int16
	// Fresh is an unused producer ID, or -1. See InitRequest.
	Fresh int64
}

// End commits or aborts a transaction. The response is a Producing or NeedsProducerID. A Producing
// is sent once the Prepare record is committed, without waiting for the markers to be written.
//
// With transaction version 2, a request to end the next transaction may arrive while the previous
// one is still completing. The producer's epoch identifies such a request, and it waits.
func (m *Machine) End(to coord.Caller, r EndRequest, now time.Time) coord.Effects {
	return m.checkedEnd(m.end(to, r, true, now), r)
}

func (m *Machine) end(to coord.Caller, r EndRequest, mayWait bool, now time.Time) coord.Effects {
	t := m.transactions[r.TransactionalID]
	retry := t != nil && r.Version >= epochBumpVersion && t.version >= epochBumpVersion && t.state >= PrepareCommit && t.followsEpochOf(r.Claim)
	switch {
	case t == nil || r.ProducerID != t.producer && !retry:
		return reply(to, errorResponse(kerr.InvalidProducerIDMapping))
	case r.ProducerEpoch != t.epoch && !retry, t.epoch > epochExhausted && !t.preparing():
		return reply(to, errorResponse(kerr.ProducerFenced)) // the highest epoch is reserved for fencing
	}
	outcome := PrepareAbort
	if r.Commit {
		outcome = PrepareCommit
	}
	switch {
	case t.preparing() && r.Version >= epochBumpVersion && !retry && mayWait && len(t.waiting) < waitersMax:
		m.wait(t, waiter{
			to: to, deadline: now.Add(waitMax),
			retry:         func(now time.Time) coord.Effects { return m.end(to, r, false, now) },
			errorResponse: func(err *kerr.Error) any { return errorResponse(err) },
		}, now)
		return coord.Effects{}
	case t.preparing() && (t.state == outcome || r.Version >= epochBumpVersion && !retry):
		return reply(to, errorResponse(kerr.ConcurrentTransactions))
	case retry && r.Commit && (t.state == PrepareAbort || t.state == CompleteAbort):
		// The coordinator has aborted the transaction, for example at its timeout. Applications recover
		// from this error, but not from INVALID_TXN_STATE (KAFKA-20785).
		return reply(to, errorResponse(kerr.ProducerFenced))
	case t.preparing():
		return reply(to, errorResponse(kerr.InvalidTxnState))
	case t.state == Ongoing:
		return m.decide(to, t, outcome, r, now)
	case t.state == completeState(outcome) && (retry || r.Version < epochBumpVersion):
		return reply(to, Producing{ProducerID: t.producer, ProducerEpoch: t.epoch})
	case r.Version >= epochBumpVersion && !retry && !r.Commit:
		// With transaction version 2, a client may abort before any partition was added at the
		// coordinator.
		return m.decide(to, t, outcome, r, now)
	}
	return reply(to, errorResponse(kerr.InvalidTxnState))
}

// followsEpochOf reports whether the current epoch directly follows the epoch of c. This identifies
// a retry by a producer that missed the epoch bump at the end of its last transaction.
func (t *transaction) followsEpochOf(c Claim) bool {
	return c.ProducerID == t.producer && int32(c.ProducerEpoch)+1 == int32(t.epoch) ||
		c.ProducerID == t.previous && c.ProducerEpoch == epochExhausted && t.epoch == 0
}

func completeState(s State) State {
	if s == PrepareCommit {
		return CompleteCommit
	}
	return CompleteAbort
}

// decide starts to commit or abort a transaction at the client's request.
func (m *Machine) decide(to coord.Caller, t *transaction, outcome State, r EndRequest, now time.Time) coord.Effects {
	next := t.clone()
	next.version = r.Version
	response := Producing{ProducerID: t.producer, ProducerEpoch: t.epoch}
	if r.Version >= epochBumpVersion {
		if t.exhausted() && r.Fresh < 0 {
			return prompt(to, NeedsProducerID{})
		}
		next.epoch, next.lastEpoch = t.epoch+1, t.epoch
		response.ProducerEpoch = next.epoch
		if t.exhausted() {
			next.next = r.Fresh
			response = Producing{ProducerID: r.Fresh, ProducerEpoch: 0}
		}
	}
	return m.prepare(next, outcome, now, coord.Reply{To: to, Response: response})
}

// fence bumps the epoch and aborts the transaction, because it has timed out or a new producer has
// taken over the transactional ID.
func (m *Machine) fence(t *transaction, now time.Time) coord.Effects {
	next := t.clone()
	next.epoch, next.lastEpoch = t.epoch+1, t.epoch
	return m.prepare(next, PrepareAbort, now)
}

// prepare writes the Prepare record of a transaction. The markers are sent once that record is
// committed.
func (m *Machine) prepare(next *transaction, outcome State, now time.Time, replies ...coord.Reply) coord.Effects {
	if next.state != Ongoing {
		next.startMs = now.UnixMilli()
	}
	bumped := next.epoch != m.transactions[next.id].epoch
	next.state, next.updatedMs = outcome, now.UnixMilli()
	return m.persist(next, append(replies, coord.Reply{To: delivery{m.cfg.Sender, m.ending(next, bumped)}})...)
}

// ending returns the contents of a transaction's markers.
func (m *Machine) ending(t *transaction, bumped bool) Ending {
	return Ending{
		TransactionalID: t.id, ProducerID: t.producer, ProducerEpoch: t.epoch, Committed: t.state == PrepareCommit, Bumped: bumped,
		CoordinatorEpoch: m.epoch, Partitions: t.sortedPartitions(), StartMs: t.startMs,
		unloaded: &m.unloaded,
	}
}

// deliver resends the markers of a prepared transaction once all applied records are committed. It
// assumes that the epoch was bumped exactly if the transaction version is 2 or later. Fencing also
// bumps the epoch of a version 1 transaction, but the record does not show that.
func (m *Machine) deliver(t *transaction) coord.Effects {
	t.retryAt = time.Time{}
	return reply(delivery{m.cfg.Sender, m.ending(t, t.version >= epochBumpVersion)}, nil)
}

// delivery is a coord.Caller that sends the markers when the Prepare record is committed.
type delivery struct {
	sender Sender
	ending Ending
}

func (d delivery) Answer(any) {
	sometimes.Reached(sometimes.TransactionDecided)
	d.sender.Send(d.ending)
}

func (d delivery) Refuse(*kerr.Error) { d.sender.Unsure(d.ending) }

// Ended completes a transaction after all its markers have been written, so that the next
// transaction can start.
func (m *Machine) Ended(e Ending, now time.Time) coord.Effects {
	m.noteReport(e)
	t := m.prepared(e)
	if t == nil {
		return coord.Effects{}
	}
	sometimes.Reached(sometimes.TransactionUnrecorded)
	t.retryAt = now.Add(retryBackoff) // retry if the append fails
	m.schedule(t, now)
	next := t.clone()
	next.state, next.updatedMs, next.partitions = completeState(t.state), now.UnixMilli(), map[Partition]bool{}
	if t.next >= 0 {
		next.previous, next.producer, next.epoch, next.next = t.producer, t.next, 0, none
	}
	return m.persist(next)
}

// Undelivered schedules a retry after the Sender has stopped without writing all markers.
func (m *Machine) Undelivered(e Ending, now time.Time) coord.Effects {
	m.noteReport(e)
	if t := m.prepared(e); t != nil {
		t.retryAt = now.Add(retryBackoff)
		m.schedule(t, now)
	}
	return coord.Effects{}
}

// prepared returns the transaction that e belongs to, or nil if it has completed or e is obsolete.
func (m *Machine) prepared(e Ending) *transaction {
	t := m.transactions[e.TransactionalID]
	if e.Obsolete() || t == nil || !t.preparing() || t.producer != e.ProducerID || t.epoch != e.ProducerEpoch {
		return nil
	}
	return t
}
