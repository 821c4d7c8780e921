package txn

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/base/aging"
	"odradek/broker/coord"
	"odradek/broker/env/sometimes"
)

// InitRequest is an InitProducerId request with a transactional ID.
type InitRequest struct {
	TransactionalID string
	TimeoutMs       int32
	// ProducerID and ProducerEpoch are -1 for a new producer. An existing producer that resumes
	// after an error sends its current values (KIP-360).
	ProducerID    int64
	ProducerEpoch int16
	// Fresh is an unused producer ID, or -1. If it is -1 and a new ID is needed, the response is
	// NeedsProducerID.
	Fresh int64
}

// Producing is the response to Init and End: the producer ID and epoch to use from now on.
type Producing struct {
	ProducerID    int64
	ProducerEpoch int16
	Err           *kerr.Error // nil on success
}

// NeedsProducerID is a response that asks the caller to retry with an unused producer ID.
type NeedsProducerID struct{}

func errorResponse(err *kerr.Error) Producing { return Producing{none, none, err} }

// ValidTimeout reports whether ms is an allowed transaction timeout.
func (c *Config) ValidTimeout(ms int32) bool { return ms > 0 && ms <= c.TimeoutMaxMs }

// Init assigns a transactional ID to a producer and fences its earlier producers. If a transaction
// is open, Init aborts it and returns a retriable error. The response is a Producing or
// NeedsProducerID.
func (m *Machine) Init(to coord.Caller, r InitRequest, now time.Time) coord.Effects {
	return m.checkedInit(m.initProducer(to, r, now), r)
}

func (m *Machine) initProducer(to coord.Caller, r InitRequest, now time.Time) coord.Effects {
	if !m.cfg.ValidTimeout(r.TimeoutMs) {
		return prompt(to, errorResponse(kerr.InvalidTransactionTimeout))
	}
	t := m.transactions[r.TransactionalID]
	if t == nil {
		if r.Fresh < 0 {
			return prompt(to, NeedsProducerID{})
		}
		t = newTransaction(r.TransactionalID)
		t.producer = r.Fresh
	}
	resuming := r.ProducerID >= 0
	switch {
	case resuming && !t.mayBeOwner(r.ProducerID, r.ProducerEpoch):
		return reply(to, errorResponse(kerr.ProducerFenced))
	case t.preparing():
		return reply(to, errorResponse(kerr.ConcurrentTransactions))
	case t.state == Ongoing:
		if resuming && (r.ProducerID != t.producer || r.ProducerEpoch != t.epoch) {
			// Reject the stale producer. Kafka lets it abort the newer producer's transaction here.
			return reply(to, errorResponse(kerr.ProducerFenced))
		}
		sometimes.Reached(sometimes.ProducerFenced)
		e := m.fence(t, now)
		e.Replies = append(e.Replies, coord.Reply{To: to, Response: errorResponse(kerr.ConcurrentTransactions)})
		return e
	}
	next := t.clone()
	next.state, next.timeoutMs, next.startMs, next.updatedMs = Empty, r.TimeoutMs, none, now.UnixMilli()
	current := !resuming || r.ProducerEpoch == t.epoch || t.epoch == none
	// A producer that missed the response to its last epoch bump retries with the old epoch.
	retry := !current && t.lastEpoch != none && r.ProducerEpoch == t.lastEpoch
	switch {
	case !current && !retry:
		return reply(to, errorResponse(kerr.ProducerFenced))
	case retry && t.epoch <= epochExhausted:
	case t.exhausted() && r.Fresh < 0:
		return prompt(to, NeedsProducerID{})
	case t.exhausted():
		next.rotate(r.Fresh, resuming)
	default:
		next.lastEpoch, next.epoch = none, t.epoch+1
		if t.epoch == none {
			next.epoch = int16(aging.ProducerEpoch.First())
		}
		if resuming {
			next.lastEpoch = t.epoch
		}
	}
	return m.persist(next, coord.Reply{To: to, Response: Producing{ProducerID: next.producer, ProducerEpoch: next.epoch}})
}

// mayBeOwner reports whether a producer ID may belong to the current owner of the transactional ID.
// The epoch is checked later. The previous ID is accepted too, because a retrying producer may not
// know that its ID was exhausted and replaced.
func (t *transaction) mayBeOwner(producer int64, epoch int16) bool {
	return t.epoch == none || producer == t.producer || producer == t.previous && epoch >= epochExhausted
}

// rotate assigns a new producer ID to the transactional ID.
func (t *transaction) rotate(fresh int64, resuming bool) {
	t.lastEpoch = none
	if resuming {
		t.lastEpoch = t.epoch
	}
	t.previous, t.producer, t.epoch = t.producer, fresh, 0
}

// persist returns the effects that write next to the log and then send replies.
func (m *Machine) persist(next *transaction, replies ...coord.Reply) coord.Effects {
	m.checkTransition(next)
	if t := m.transactions[next.id]; t != nil {
		aging.ProducerEpoch.ReachedIf(t.exhausted())
		t.pendingLastEpoch, t.pendingStartedAt = next.lastEpoch, next.startedAt
	}
	return coord.Effects{Records: []coord.Record{next.record()}, Replies: replies, Postcondition: m.expectInstalled(next)}
}
