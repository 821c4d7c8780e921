package api

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/protocol/finished"
	"odradek/broker/share"
	"odradek/broker/share/state"
)

// The delivery states of finished records, as in state.Batch.
const (
	deliveryAcknowledged = 2
	deliveryArchived     = 4
)

// readFinished returns a share-partition's finished records after the start offset of summary, or
// nil if the ShareStore can't read them. It uses the stored leader epoch, which fences no leader.
func (h *Handler) readFinished(ctx context.Context, key state.Key, summary state.State) (finished.Ranges, error) {
	store, ok := h.ShareStore.(share.Persister)
	if !ok {
		return nil, nil
	}
	ranges := finished.Ranges{}
	if summary.StartOffset < 0 || summary.DeliveryComplete == 0 {
		return ranges, nil
	}
	stored, err := store.Read(ctx, key, summary.LeaderEpoch)
	for _, b := range stored.Batches {
		switch last := len(ranges) - 1; {
		case b.State != deliveryAcknowledged && b.State != deliveryArchived:
		case last >= 0 && ranges[last].Last+1 == b.First:
			ranges[last].Last = b.Last
		default:
			ranges = append(ranges, finished.Range{First: b.First, Last: b.Last})
		}
	}
	if !ranges.ValidFrom(summary.StartOffset) {
		return nil, err
	}
	return ranges, err
}

// resetShare replaces a share-partition's state. A failure between its two steps leaves the
// finished records to be delivered again, and loses none.
func (h *Handler) resetShare(ctx context.Context, key state.Key, before state.State, start int64, ranges finished.Ranges) error {
	store, ok := h.ShareStore.(share.Persister)
	if !ranges.ValidFrom(start) || len(ranges) > 0 && !ok {
		return kerr.InvalidRequest
	}
	next := state.State{StateEpoch: before.StateEpoch + 1, LeaderEpoch: before.LeaderEpoch, StartOffset: -1, DeliveryComplete: int32(ranges.Count())}
	if err := h.ShareStore.Initialize(ctx, key, next.StateEpoch, start); err != nil || len(ranges) == 0 {
		return err
	}
	for _, r := range ranges {
		next.Batches = append(next.Batches, state.Batch{First: r.First, Last: r.Last, State: deliveryAcknowledged, DeliveryCount: 1})
	}
	return store.Write(ctx, key, next)
}
