package proc

import (
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"odradek/broker/base/pause"
	"odradek/chaos/clients"
	"odradek/chaos/oracle"
	"odradek/linearizability/history"
)

// stallMax is how long pending work may go without advancing. It allows for a busy machine.
const stallMax = 2 * Patience / 3

// await waits until each pending item has finished or stalled, and reports those that have stalled.
func (r *run) await(ctx context.Context, pending func() ([]oracle.Item, error)) error {
	tracker := oracle.Tracker{StallMax: stallMax}
	for ; ctx.Err() == nil; pause.For(ctx, oracle.PollInterval) {
		items, err := pending()
		if err != nil {
			return err
		}
		stalled, settled := tracker.Observe(time.Since(r.started), items)
		for _, item := range stalled {
			r.violate(item.Check, item.Detail)
		}
		if settled {
			break
		}
	}
	return ctx.Err()
}

// awaitReaders waits until the consumers and groups have processed everything that was written.
func (r *run) awaitReaders(ctx context.Context) error {
	plan, observer := r.checkablePlan(), r.process(clients.ObserverName)
	var offsets buffer
	observer.History = history.NewRecorder(history.NewLineWriter(&offsets), observer.Name, func() int64 { return 0 })
	observing, stop := context.WithCancel(ctx)
	observed := make(chan error, 1)
	go func() { observed <- clients.Run(observing, observer, clients.List{Plan: &plan}.Observer(), r.started) }()
	err := r.await(ctx, func() (_ []oracle.Item, err error) {
		reading := oracle.Reading{Plan: &plan, Before: math.MaxInt64, Ledger: &r.ledger}
		if reading.History, err = oracle.Collect(&plan, r.text.bytes()); err != nil {
			return nil, err
		}
		if reading.Offsets, err = oracle.Collect(&plan, offsets.bytes()); err != nil {
			return nil, err
		}
		return slices.Concat(reading.PendingConsumers(), reading.PendingGroups()), nil
	})
	stop()
	return errors.Join(err, <-observed)
}

// awaitPartitions waits until every partition of the plan has a leader and a full ISR.
func (r *run) awaitPartitions(ctx context.Context) error {
	var topics []string
	for _, topic := range r.plan.Cluster.Topics {
		topics = append(topics, topic.Name)
	}
	admin := kadm.NewClient(r.watch.client)
	r.ledger.Examined("isr-not-full")
	return r.await(ctx, func() ([]oracle.Item, error) {
		r.watch.refresh(ctx, admin, topics...)
		metadata, _ := r.watch.last()
		states := map[history.Partition]oracle.PartitionState{}
		for _, topic := range topics {
			for index, p := range metadata.Topics[topic].Partitions {
				states[history.Partition{Topic: topic, Index: index}] = oracle.PartitionState{Leader: p.Leader, Replicas: p.Replicas, ISR: p.ISR, Progress: int64(len(p.ISR))}
			}
		}
		return oracle.PendingPartitions(&r.plan, states), nil
	})
}

// endsUnavailable reports whether the plan leaves a node down, and the remaining ones do not accept
// the input or do not lead every partition.
func (a *appRun) endsUnavailable() bool {
	left := a.plan.Left()
	unavailable := a.inputErr != nil
	metadata, _ := a.watch.last()
	metadata.Topics.EachPartition(func(p kadm.PartitionDetail) {
		unavailable = unavailable || p.Leader < 0 || slices.Contains(left, int(p.Leader))
	})
	return len(left) > 0 && unavailable
}
