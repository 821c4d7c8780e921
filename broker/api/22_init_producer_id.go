package api

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/acl"
	"odradek/broker/coord"
	"odradek/broker/internal/budget"
	"odradek/broker/txn"
)

// InitProducerID, key 22, versions 0 to 5, assigns a producer ID to an idempotent or transactional
// producer. It fences earlier producers with the same transactional ID. IDs come from blocks that
// the active controller allocates to nodes.
//
//	v3  a producer can resume with its previous ID and epoch (KIP-360)
//	v4  PRODUCER_FENCED
func (h *Handler) initProducerID(ctx context.Context, c call, req *kmsg.InitProducerIDRequest) {
	done := func(p txn.Producing) {
		resp := kmsg.NewPtrInitProducerIDResponse()
		resp.ProducerID, resp.ProducerEpoch = p.ProducerID, p.ProducerEpoch
		resp.ErrorCode = errorCode(downgradeFenced(p.Err, c.Version, versionInitFenced))
		c.reply(resp)
	}
	reject := func(err *kerr.Error) { done(txn.Producing{ProducerID: -1, ProducerEpoch: -1, Err: err}) }
	switch {
	case req.TransactionalID != nil && !h.authorizeTransactionalID(c, OpWrite, *req.TransactionalID):
		reject(kerr.TransactionalIDAuthorizationFailed)
	case req.TransactionalID == nil && !h.authorizeProducerID(c):
		reject(kerr.ClusterAuthorizationFailed)
	case req.TransactionalID != nil && *req.TransactionalID == "",
		c.Version >= 3 && (req.ProducerID < 0) != (req.ProducerEpoch < 0):
		reject(kerr.InvalidRequest)
	case req.TransactionalID == nil:
		id, err := h.ids.next(ctx, h)
		if err != nil {
			reject(kerr.CoordinatorLoadInProgress) // makes the producer retry
			return
		}
		done(txn.Producing{ProducerID: id})
	default:
		h.initTransactional(c, req, done)
	}
}

// authorizeProducerID reports whether the client may obtain a producer ID. Permission to write to
// any topic is sufficient (KIP-679).
func (h *Handler) authorizeProducerID(c call) bool {
	if h.authorize(c, OpIdempotentWrite, ResourceCluster, clusterName, acl.Tried) {
		return true
	}
	return h.ACLs != nil && h.ACLs.AllowsAny(c.action(OpWrite, ResourceTopic, ""), acl.Request{Key: c.Key})
}

func (h *Handler) initTransactional(c call, req *kmsg.InitProducerIDRequest, done func(txn.Producing)) {
	r := txn.InitRequest{TransactionalID: *req.TransactionalID, TimeoutMs: req.TransactionTimeoutMillis, ProducerID: -1, ProducerEpoch: -1}
	if c.Version >= 3 {
		r.ProducerID, r.ProducerEpoch = req.ProducerID, req.ProducerEpoch
	}
	producerCaller{h, r.TransactionalID, func(to coord.Caller, m *txn.Machine, fresh int64, now time.Time) coord.Effects {
		if fresh < 0 && !m.Has(r.TransactionalID) && h.admit(c, budget.Usage{budget.TransactionalIDs: {Count: 1, DataBytes: len(r.TransactionalID)}}) != nil {
			to.Refuse(errOverBudget)
			return coord.Effects{}
		}
		r.Fresh = fresh
		return m.Init(to, r, now)
	}, done}.submit(-1)
}

// producerIDs is the unused remainder of this node's current block of producer IDs.
type producerIDs struct {
	// turn is a lock that is held during a request to the controller. Waiting for a sync.Mutex can't
	// be canceled, and stops the clock of a testing/synctest bubble.
	turn      chan struct{}
	from, end int64
}

// next returns an unused producer ID. If the block is exhausted it requests a new one from the
// controller, and concurrent callers wait for that.
func (p *producerIDs) next(ctx context.Context, h *Handler) (int64, error) {
	select {
	case p.turn <- struct{}{}:
		defer func() { <-p.turn }()
	case <-ctx.Done():
		return 0, ctx.Err()
	}
	if p.from == p.end {
		req := kmsg.NewPtrAllocateProducerIDsRequest()
		req.BrokerID, req.BrokerEpoch = h.NodeID, h.Controller.BrokerEpoch()
		block, err := callController[*kmsg.AllocateProducerIDsResponse](ctx, h, call{}, 0, req)
		if err == nil {
			err = kerr.ErrorForCode(block.ErrorCode)
		}
		if err == nil && (block.ProducerIDStart < 0 || block.ProducerIDLen <= 0) {
			err = kerr.UnknownServerError
		}
		if err != nil {
			h.Logger.Warn("getting producer ids from the controller failed", "error", err)
			return 0, err
		}
		p.from, p.end = block.ProducerIDStart, block.ProducerIDStart+int64(block.ProducerIDLen)
	}
	id := p.from
	p.from++
	return id, nil
}
