package api

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/pattern"
	"odradek/broker/coord"
	"odradek/broker/protocol/paging"
	"odradek/broker/txn"
)

// ListTransactions, key 66, versions 0 to 2, returns the transactional IDs that this node
// coordinates (KIP-664).
//
//	v1  filter by how long a transaction has been open (KIP-994)
//	v2  filter by a pattern for the transactional ID (KIP-1152)
func (h *Handler) listTransactions(ctx context.Context, c call, req *kmsg.ListTransactionsRequest) {
	resp := kmsg.NewPtrListTransactionsResponse()
	filter, unknown, err := filterOf(c, req)
	resp.UnknownStateFilters = unknown
	if err != nil {
		resp.ErrorCode = err.Code
		c.reply(resp)
		return
	}
	if len(unknown) > 0 && len(filter.States) == 0 {
		c.reply(resp)
		return
	}
	var gathered *gather[[]kmsg.ListTransactionsResponseTransactionState]
	onError := func(_ int, err *kerr.Error) []kmsg.ListTransactionsResponseTransactionState {
		if err == kerr.CoordinatorLoadInProgress {
			gathered.mu.Lock()
			resp.ErrorCode = err.Code
			gathered.mu.Unlock()
		}
		return nil
	}
	listed := make(chan []kmsg.ListTransactionsResponseTransactionState, 1)
	done := func(parts [][]kmsg.ListTransactionsResponseTransactionState) { listed <- slices.Concat(parts...) }
	// The pattern can be slow, so it is matched here, where it does not hold up a coordinator.
	re := filter.Pattern
	filter.Pattern = nil
	h.Transactions.Each(func(n int) []coord.Caller {
		if gathered = newGather(n, onError, done); gathered == nil {
			return nil
		}
		return gathered.callers()
	}, func(m *txn.Machine, to coord.Caller, now time.Time) coord.Effects { return m.List(to, filter, now) })
	resume := c.meter.pause()
	var all []kmsg.ListTransactionsResponseTransactionState
	select {
	case all = <-listed:
	case <-ctx.Done():
	}
	resume()
	all = slices.DeleteFunc(all, func(t kmsg.ListTransactionsResponseTransactionState) bool {
		return ctx.Err() != nil || resp.ErrorCode != 0 || !h.canDescribe(c, ResourceTransactionalID, t.TransactionalID) ||
			re != nil && !re.MatchString(t.TransactionalID)
	})
	if ctx.Err() != nil {
		c.Disconnect(ctx.Err())
		return
	}
	resp.TransactionStates = paging.Cut(all, &req.UnknownTags, &resp.UnknownTags, func(t kmsg.ListTransactionsResponseTransactionState) (string, int) {
		return t.TransactionalID, 0
	})
	c.reply(resp)
}

// filterOf parses the request's filters. Unrecognized state names are returned in unknown.
func filterOf(c call, req *kmsg.ListTransactionsRequest) (filter txn.Filter, unknown []string, err *kerr.Error) {
	if len(req.StateFilters)+len(req.ProducerIDFilters) > filterValuesMax {
		return filter, nil, kerr.InvalidRequest
	}
	filter = txn.Filter{Producers: req.ProducerIDFilters, OlderThanMs: -1}
	names := kmsg.TransactionStateStrings()
	for _, name := range req.StateFilters {
		if i := slices.Index(names, name); i >= 0 {
			filter.States = append(filter.States, txn.State(i))
		} else {
			unknown = append(unknown, name)
		}
	}
	if c.Version >= 1 {
		filter.OlderThanMs = req.DurationFilterMillis
	}
	if c.Version >= 2 && req.TransactionalIDPattern != nil && *req.TransactionalIDPattern != "" {
		re, _, compileErr := pattern.CompileWhole(*req.TransactionalIDPattern)
		if compileErr != nil {
			return filter, unknown, kerr.InvalidRegularExpression
		}
		filter.Pattern = re
	}
	return filter, unknown, nil
}
