package answers

import (
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/sim/clock"
	"odradek/sim/requests"
)

const transactionsTopic = "__transaction_state"

// ownerships checks that the latest producer of a transactional ID keeps it. It may be fenced only
// if another producer requests the ID, or if its transaction times out. An earlier request that got
// no response may still take effect, and also justifies fencing.
type ownerships struct {
	*Answers
	of map[string]*ownership // by transactional ID
}

// ownership is the period in which one producer ID and epoch own a transactional ID.
type ownership struct {
	producer int64
	epoch    int16
	by       *requests.Exchange // the request that started it, or ended its last transaction
	timeout  time.Duration
	begun    bool // a broker has accepted offsets or partitions for its transaction
	// claims holds the requests that may have bumped the ID's epoch.
	claims []*requests.Exchange
}

func newOwnerships(a *Answers) ownerships { return ownerships{a, map[string]*ownership{}} }

// onInitRequest records an InitProducerId request as a claim on the transactional ID, which
// justifies fencing its owner. A request that tries to resume with an older epoch is not a claim,
// because the coordinator must reject it.
func (t *ownerships) onInitRequest(e *requests.Exchange, req *kmsg.InitProducerIDRequest) {
	if req.TransactionalID == nil {
		return
	}
	t.unstable.ends(*req.TransactionalID)
	one := t.of[*req.TransactionalID]
	if one == nil {
		one = &ownership{producer: -1}
		t.of[*req.TransactionalID] = one
	}
	if req.ProducerID != one.producer || req.ProducerEpoch >= one.epoch {
		one.claims = append(one.claims, e)
	}
}

// onEndRequest records a request to end a transaction, which may bump the producer's epoch.
func (t *ownerships) onEndRequest(e *requests.Exchange, req *kmsg.EndTxnRequest) {
	if req.Commit {
		t.unstable.startCommit(req.TransactionalID)
	} else {
		t.unstable.ends(req.TransactionalID)
	}
	if one := t.of[req.TransactionalID]; one != nil && req.ProducerID == one.producer && req.ProducerEpoch == one.epoch {
		one.claims = append(one.claims, e)
	}
}

// grant records that the response in e made a producer ID and epoch the owner of a transactional
// ID. The owner has no open transaction at this point.
func (t *ownerships) grant(e *requests.Exchange, id string, producer int64, epoch int16) {
	one := t.of[id]
	if one == nil {
		return
	}
	if one.producer >= 0 && producer != one.producer && t.keepProducerIDs() {
		t.violate("taken-over", e.Answered, "%s gave %s producer ID %d for transactional ID %s, which had producer ID %d. Only the second tenant can have replaced it",
			e.Server.Host, e.Client.Host, producer, id, one.producer)
	}
	one.producer, one.epoch = producer, epoch
	if req, ok := e.Kept.(*kmsg.InitProducerIDRequest); ok {
		one.timeout = time.Duration(req.TransactionTimeoutMillis) * time.Millisecond
	}
	one.by, one.begun = e, false
	one.claims = slices.DeleteFunc(one.claims, func(claim *requests.Exchange) bool {
		return claim == e || claim.Answered > 0 && claim.Answered < e.Sent
	})
}

// keepProducerIDs reports whether the plan has a second tenant, and its transactional IDs can neither
// expire nor be lost. By default, they expire after a week.
func (t *ownerships) keepProducerIDs() bool {
	return t.Plan.Tenant != nil && !t.producers.mayLose && !strings.Contains(brokerKeys(t.Plan), "transactional.id.expiration.ms") &&
		t.Calm.ClockError(0) < 24*time.Hour
}

// onAddPartitionsResponse checks the error code of each partition added to a transaction.
func (t *ownerships) onAddPartitionsResponse(e *requests.Exchange, resp *kmsg.AddPartitionsToTxnResponse) {
	req := e.Kept.(*kmsg.AddPartitionsToTxnRequest)
	for _, topic := range resp.Topics {
		for _, part := range topic.Partitions {
			t.onResponse(e, req.TransactionalID, req.ProducerID, req.ProducerEpoch, part.ErrorCode)
		}
	}
}

// onResponse checks a coordinator's response to a current or former owner of a transactional ID.
func (t *ownerships) onResponse(e *requests.Exchange, id string, producer int64, epoch, code int16) {
	one := t.of[id]
	if one == nil || one.by == nil || producer != one.producer || epoch != one.epoch {
		return
	}
	if one.begun = one.begun || code == 0 && e.Key != int16(kmsg.InitProducerID); !one.fenced(e, code) {
		return
	}
	claimed := slices.ContainsFunc(one.claims, func(claim *requests.Exchange) bool { return claim != e })
	if e.Sent < one.by.Answered || claimed || t.mayHaveTimedOut(one, e.Answered) || t.producers.mayLose ||
		!t.coordinates(e.Server.Host, transactionsTopic, id, e.Sent) {
		return
	}
	t.violate("fenced-by-nobody", e.Answered, "%s rejected the %s request of %s, which has owned transactional ID %s with epoch %d of producer ID %d since %v: %v. No other producer has requested the ID since",
		e.Server.Host, kmsg.NameForKey(e.Key), e.Client.Host, id, epoch, producer, sinceStart(one.by.Answered), kerr.ErrorForCode(code))
	one.by = nil // reported once
}

// mayHaveTimedOut reports whether the coordinator may have aborted the owner's transaction because of
// its timeout. As in Kafka, a new coordinator knows the transaction's start only as wall-clock time.
func (t *ownerships) mayHaveTimedOut(one *ownership, now int64) bool {
	return time.Duration(now-one.by.Sent)+t.Calm.ClockError(clock.Time(one.by.Sent)) >= one.timeout
}

// fenced reports whether an error code tells the producer that it is fenced. INVALID_TXN_STATE also
// counts if it is the response to the commit of a started transaction. In that case the coordinator
// has aborted the transaction, and treats a request with the previous epoch as a retry (KIP-890).
func (one *ownership) fenced(e *requests.Exchange, code int16) bool {
	if end, ok := e.Kept.(*kmsg.EndTxnRequest); ok && end.Commit && one.begun && code == kerr.InvalidTxnState.Code {
		return true
	}
	return code == kerr.ProducerFenced.Code || code == kerr.InvalidProducerEpoch.Code
}
