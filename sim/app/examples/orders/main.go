// Command orders processes orders, with a bug that simulations find: its workers commit offsets
// before the orders are processed, so an order is lost if its worker dies in between. With the
// argument "fixed", they commit afterwards.
//
//	odradek sim --app sim/app/examples/orders --seeds 1..20
//	odradek sim --app sim/app/examples/orders --seeds 1..20 --app-arg fixed
package main

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/sim/app"
)

const (
	orders, done = "orders", "done"
	partitions   = 4
)

func main() {
	app.Main(func(ctx context.Context, a *app.App) error {
		for _, topic := range []string{orders, done} {
			if err := a.CreateTopic(ctx, topic, partitions); err != nil {
				return err
			}
		}
		if a.Instance == 1 {
			return sell(ctx, a)
		}
		return work(ctx, a, slices.Contains(a.Args, "fixed"))
	})
}

// sell places ten orders a second during the faults, and then checks that all accepted orders were
// processed.
func sell(ctx context.Context, a *app.App) error {
	client, err := kgo.NewClient(a.Options()...)
	if err != nil {
		return err
	}
	defer client.Close()
	over := make(chan bool, 1)
	go func() {
		over <- a.Eventually(ctx, "every order is done", func(ctx context.Context) (bool, string) { return allDone(ctx, a) })
	}()
	for {
		select {
		case <-over:
			return nil
		case <-time.After(100 * time.Millisecond):
			if a.FaultsOver() {
				continue
			}
			order := fmt.Sprintf("order-%d", time.Now().UnixNano())
			client.Produce(ctx, &kgo.Record{Topic: orders, Value: []byte(order)}, nil)
		}
	}
}

// allDone compares the processed orders with those placed. Duplicates are harmless here.
func allDone(ctx context.Context, a *app.App) (bool, string) {
	ordered, err := a.ReadAll(ctx, orders)
	if err != nil {
		return false, err.Error()
	}
	finished, err := a.ReadAll(ctx, done)
	if err != nil {
		return false, err.Error()
	}
	known := map[string]bool{}
	for _, r := range finished {
		known[string(r.Value)] = true
	}
	a.Sometimes("an order is done twice", len(finished) > len(known))
	for _, r := range ordered {
		if !known[string(r.Value)] {
			return false, fmt.Sprintf("%s is not done", r.Value)
		}
	}
	return len(ordered) > 0, "nothing was ordered"
}

// work processes orders.
func work(ctx context.Context, a *app.App, fixed bool) error {
	client, err := kgo.NewClient(a.Options(
		kgo.ConsumerGroup("workers"), kgo.ConsumeTopics(orders), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
		kgo.DisableAutoCommit(), kgo.BlockRebalanceOnPoll(), kgo.SessionTimeout(2*time.Second), kgo.HeartbeatInterval(300*time.Millisecond),
	)...)
	if err != nil {
		return err
	}
	defer client.Close()
	for ctx.Err() == nil {
		records := client.PollRecords(ctx, 20).Records()
		if !fixed {
			_ = client.CommitRecords(ctx, records...) // the bug
		}
		for _, r := range records {
			if err := do(ctx, client, r); err != nil {
				return err
			}
		}
		if fixed {
			_ = client.CommitRecords(ctx, records...) // if this fails, the order is only processed again
		}
		client.AllowRebalance()
	}
	return nil
}

// do processes an order, and retries until it has recorded that the order is done.
func do(ctx context.Context, client *kgo.Client, order *kgo.Record) error {
	time.Sleep(80 * time.Millisecond)
	for {
		err := client.ProduceSync(ctx, &kgo.Record{Topic: done, Value: order.Value}).FirstErr()
		if err == nil || ctx.Err() != nil {
			return err
		}
	}
}
