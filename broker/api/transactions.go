package api

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/acl"
	"odradek/broker/commitlog"
	"odradek/broker/coord"
	"odradek/broker/txn"
	"odradek/broker/txn/enlist"
)

// Transactions gives access to the transaction coordinator's shards on this node. coord.Runtime
// implements it.
type Transactions interface {
	// Do runs decide on the state machine of the transactional ID's shard. caller gets a response
	// or an error, possibly after Do returns.
	Do(id string, caller coord.Caller, decide func(m *txn.Machine, now time.Time) coord.Effects)
	// Each runs decide on the state machine of every shard. newCallers creates one caller per
	// shard.
	Each(newCallers func(n int) []coord.Caller, decide func(m *txn.Machine, caller coord.Caller, now time.Time) coord.Effects)
}

// Enlister asks a transaction's coordinator to verify or add partitions. enlist.Client implements
// it.
type Enlister interface {
	Ask(ctx context.Context, r enlist.Request) []*kerr.Error
}

// versionFenced is the first version of AddPartitionsToTxn, AddOffsetsToTxn and EndTxn that
// supports PRODUCER_FENCED. For InitProducerId, that is versionInitFenced.
const (
	versionFenced     = 2
	versionInitFenced = 4
)

// downgradeFenced replaces PRODUCER_FENCED with INVALID_PRODUCER_EPOCH for older request versions.
func downgradeFenced(err *kerr.Error, version, known int16) *kerr.Error {
	if err == kerr.ProducerFenced && version < known {
		return kerr.InvalidProducerEpoch
	}
	return err
}

func (h *Handler) authorizeTransactionalID(c call, operation Operation, id string) bool {
	return h.authorize(c, operation, ResourceTransactionalID, id, acl.Needed)
}

// producerCaller is the coord.Caller for InitProducerId and EndTxn, whose result is the producer ID
// and epoch to use next. If the coordinator asks for a new producer ID, producerCaller allocates
// one and resubmits the request.
type producerCaller struct {
	h      *Handler
	id     string
	decide func(to coord.Caller, m *txn.Machine, fresh int64, now time.Time) coord.Effects
	done   func(txn.Producing)
}

func (p producerCaller) submit(fresh int64) {
	p.h.Transactions.Do(p.id, p, func(m *txn.Machine, now time.Time) coord.Effects { return p.decide(p, m, fresh, now) })
}

// Answer implements coord.Caller.
func (p producerCaller) Answer(response any) {
	switch result := response.(type) {
	case txn.Producing:
		p.done(result)
	case txn.NeedsProducerID:
		started := p.h.spawn(func() {
			fresh, err := p.h.ids.next(p.h.ctx, p.h)
			if err != nil {
				p.Refuse(kerr.CoordinatorLoadInProgress) // makes the producer retry
				return
			}
			p.submit(fresh)
		})
		if !started {
			p.Refuse(kerr.CoordinatorNotAvailable)
		}
	}
}

// Refuse implements coord.Caller.
func (p producerCaller) Refuse(err *kerr.Error) {
	p.done(txn.Producing{ProducerID: -1, ProducerEpoch: -1, Err: err})
}

// errorCode returns the code of err, or 0 if err is nil.
func errorCode(err *kerr.Error) int16 {
	if err == nil {
		return 0
	}
	return err.Code
}

// verificationError converts the error of a failed transaction verification to the error that the
// client gets. The conversion is needed because clients retry only certain errors. knowsAbortable
// is set if the request version supports TRANSACTION_ABORTABLE, and adds if the request itself adds
// the partition to the transaction.
func verificationError(err *kerr.Error, knowsAbortable, adds bool) *kerr.Error {
	switch err {
	case kerr.ProducerFenced:
		return kerr.InvalidProducerEpoch
	case kerr.TransactionAbortable:
		if !knowsAbortable {
			return kerr.InvalidTxnState
		}
	case kerr.ConcurrentTransactions:
		if !adds {
			return kerr.NotEnoughReplicas
		}
	case kerr.CoordinatorLoadInProgress, kerr.CoordinatorNotAvailable, kerr.NotCoordinator:
		return kerr.NotEnoughReplicas
	}
	return err
}

// verification is the result of verifying that a partition is part of a transaction.
type verification struct {
	guard commitlog.Guard
	err   *kerr.Error
}
