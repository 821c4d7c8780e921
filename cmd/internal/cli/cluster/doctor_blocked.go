package cluster

import (
	"context"
	"maps"
	"slices"

	"odradek/broker/protocol/paging"
	"odradek/cmd/internal/cli/remote"
	"odradek/internal/admin/doctor"
	"odradek/internal/admin/groups"
)

// findBlocked moves the partitions in which a group has reached an open transaction from Stuck to
// Blocked. Markers and aborted records can lie between the two, so it compares lags and not offsets.
func (e *examination) findBlocked(ctx context.Context) error {
	open, err := e.firstOpenTransactions(ctx)
	if err != nil || len(open) == 0 {
		return err
	}
	running, err := remote.ListTransactions(ctx, e.client, -1, producerIDs(open))
	if err != nil {
		return err
	}
	names := map[int64]string{}
	for _, t := range running {
		names[t.ProducerID] = t.TxnID
	}
	for i := range e.snapshot.Groups {
		g := &e.snapshot.Groups[i]
		lags := map[doctor.StuckPartition][]groups.Row{} // at the group's offset, and at the transaction's
		for _, p := range g.Stuck {
			if t, ok := open[remote.Partition{Topic: p.Topic, Index: p.Index}]; ok {
				for _, offset := range []int64{p.Offset, t.CurrentTransactionStartOffset} {
					lags[p] = append(lags[p], groups.Row{Topic: p.Topic, Partition: p.Index, Current: offset})
				}
			}
		}
		if err := groups.Measure(ctx, e.client, slices.Collect(maps.Values(lags))...); err != nil {
			return err
		}
		g.Stuck = slices.DeleteFunc(g.Stuck, func(p doctor.StuckPartition) bool {
			if at := lags[p]; at == nil || at[0].Lag == 0 || at[0].Lag != at[1].Lag {
				return false
			}
			id := open[remote.Partition{Topic: p.Topic, Index: p.Index}].ProducerID
			g.Blocked = append(g.Blocked, doctor.BlockedPartition{StuckPartition: p, ProducerID: id, TransactionalID: names[id]})
			return true
		})
	}
	return nil
}

// firstOpenTransactions returns the earliest open transaction of each partition with a stuck member.
func (e *examination) firstOpenTransactions(ctx context.Context) (map[remote.Partition]remote.ActiveProducer, error) {
	var stuck []remote.Partition
	for _, g := range e.snapshot.Groups {
		for _, p := range g.Stuck {
			stuck = append(stuck, remote.Partition{Topic: p.Topic, Index: p.Index})
		}
	}
	open := map[remote.Partition]remote.ActiveProducer{}
	return open, paging.InParts(stuck, func(part []remote.Partition) error {
		producers, err := remote.DescribeProducers(ctx, e.client, -1, part...)
		for _, p := range producers {
			at, start := remote.Partition{Topic: p.Topic, Index: p.Partition}, p.CurrentTransactionStartOffset
			if first, ok := open[at]; start >= 0 && (!ok || start < first.CurrentTransactionStartOffset) {
				open[at] = p
			}
		}
		return err
	})
}

func producerIDs(open map[remote.Partition]remote.ActiveProducer) (ids []int64) {
	for _, p := range open {
		ids = append(ids, p.ProducerID)
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}
