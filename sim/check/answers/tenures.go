package answers

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/sim/requests"
)

const transactionsTopic = "__transaction_state"

// tenures checks that the producer that got a transactional id last keeps it: it is fenced only if somebody else asks for the id, or its transaction
// takes too long. A request that had no answer before it was given the id may still come, and is a reason, too.
type tenures struct {
	*Answers
	of map[string]*tenure // by transactional id
}

// tenure is that of one producer id and epoch.
type tenure struct {
	producer int64
	epoch    int16
	by       *requests.Exchange // that began it, or ended its last transaction
	timeout  time.Duration
	begun    bool // a broker has accepted offsets or partitions for its transaction
	// claims are requests that may have given the id another epoch.
	claims []*requests.Exchange
}

func newTenures(a *Answers) tenures { return tenures{a, map[string]*tenure{}} }

// asks takes a request for a transactional id. One of a predecessor that wants to go on is no claim: it has to be refused.
func (t *tenures) asks(e *requests.Exchange, req *kmsg.InitProducerIDRequest) {
	if req.TransactionalID == nil {
		return
	}
	t.unstable.ends(*req.TransactionalID)
	one := t.of[*req.TransactionalID]
	if one == nil {
		one = &tenure{producer: -1}
		t.of[*req.TransactionalID] = one
	}
	if req.ProducerID != one.producer || req.ProducerEpoch >= one.epoch {
		one.claims = append(one.claims, e)
	}
}

// ends takes a request to end a transaction, after which its producer may have another epoch.
func (t *tenures) ends(e *requests.Exchange, req *kmsg.EndTxnRequest) {
	if req.Commit {
		t.unstable.decides(req.TransactionalID)
	} else {
		t.unstable.ends(req.TransactionalID)
	}
	if one := t.of[req.TransactionalID]; one != nil && req.ProducerID == one.producer && req.ProducerEpoch == one.epoch {
		one.claims = append(one.claims, e)
	}
}

// begins takes an answer by which a producer has a transactional id, with no transaction open.
func (t *tenures) begins(e *requests.Exchange, id string, producer int64, epoch int16) {
	one := t.of[id]
	if one == nil {
		return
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

// added takes the answer to partitions that a producer adds to its transaction.
func (t *tenures) added(e *requests.Exchange, resp *kmsg.AddPartitionsToTxnResponse) {
	req := e.Kept.(*kmsg.AddPartitionsToTxnRequest)
	for _, topic := range resp.Topics {
		for _, part := range topic.Partitions {
			t.answered(e, req.TransactionalID, req.ProducerID, req.ProducerEpoch, part.ErrorCode)
		}
	}
}

// answered takes what a coordinator answered to a producer that has, or had, a transactional id.
func (t *tenures) answered(e *requests.Exchange, id string, producer int64, epoch, code int16) {
	one := t.of[id]
	if one == nil || one.by == nil || producer != one.producer || epoch != one.epoch {
		return
	}
	if one.begun = one.begun || code == 0 && e.Key != int16(kmsg.InitProducerID); !one.fenced(e, code) {
		return
	}
	claimed := slices.ContainsFunc(one.claims, func(claim *requests.Exchange) bool { return claim != e })
	if e.Sent < one.by.Answered || claimed || time.Duration(e.Answered-one.by.Sent) >= one.timeout || t.producers.mayLose ||
		!t.coordinates(e.Server.Host, transactionsTopic, id, e.Sent) {
		return
	}
	t.violate("fenced-by-nobody", e.Answered, "%s refused the %s request of %s, which has had transactional id %s, with epoch %d of producer id %d, since %v: %v. Nobody else has asked for the id since",
		e.Server.Host, kmsg.NameForKey(e.Key), e.Client.Host, id, epoch, producer, moment(one.by.Answered), kerr.ErrorForCode(code))
	one.by = nil // reported once
}

// fenced says whether an answer tells a producer that its epoch is over. To the commit of a transaction that has begun, that may come as INVALID_TXN_STATE:
// the coordinator takes the epoch before the present one for that of a retry, and has aborted the transaction (KIP-890).
func (one *tenure) fenced(e *requests.Exchange, code int16) bool {
	if end, ok := e.Kept.(*kmsg.EndTxnRequest); ok && end.Commit && one.begun && code == kerr.InvalidTxnState.Code {
		return true
	}
	return code == kerr.ProducerFenced.Code || code == kerr.InvalidProducerEpoch.Code
}
