// Command billing produces a payment for every order, with franz-go.
//
// It has a bug: it relies on the idempotent producer to charge each order once. Idempotence removes
// only the duplicates of the producer's own retries. If an instance dies after it has produced a
// payment and before it has committed the order's offset, the order is charged again.
//
// With FIXED=1, the payments and the offsets are committed in one transaction.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"os/signal"
	"syscall"

	"github.com/twmb/franz-go/pkg/kgo"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	options := []kgo.Opt{
		kgo.SeedBrokers("localhost:9092"),
		kgo.ConsumerGroup("billing"),
		kgo.ConsumeTopics("orders"),
		kgo.DefaultProduceTopic("payments"),
	}
	run := bill
	if os.Getenv("FIXED") == "1" {
		run = billInTransactions
	}
	if err := run(ctx, options); err != nil && ctx.Err() == nil {
		log.Fatal(err)
	}
}

func payments(orders kgo.Fetches) (records []*kgo.Record) {
	for order := range orders.RecordsAll() {
		records = append(records, &kgo.Record{Key: order.Key, Value: fmt.Appendf(nil, `{"paid":%s}`, order.Value)})
	}
	return records
}

func bill(ctx context.Context, options []kgo.Opt) error {
	client, err := kgo.NewClient(options...)
	if err != nil {
		return err
	}
	defer client.Close()
	for ctx.Err() == nil {
		orders := client.PollFetches(ctx)
		if err := client.ProduceSync(ctx, payments(orders)...).FirstErr(); err != nil {
			return fmt.Errorf("produce payments: %w", err)
		}
	}
	return nil
}

func billInTransactions(ctx context.Context, options []kgo.Opt) error {
	instance, err := os.Hostname()
	if err != nil {
		return err
	}
	session, err := kgo.NewGroupTransactSession(append(options, kgo.TransactionalID(instance), kgo.FetchIsolationLevel(kgo.ReadCommitted()))...)
	if err != nil {
		return err
	}
	defer session.Close()
	for ctx.Err() == nil {
		orders := session.PollFetches(ctx)
		if orders.NumRecords() == 0 {
			continue
		}
		if err := session.Begin(); err != nil {
			return fmt.Errorf("begin a transaction: %w", err)
		}
		produced := session.ProduceSync(ctx, payments(orders)...).FirstErr() == nil
		// After an abort, the session fetches the same orders again.
		if _, err := session.End(ctx, kgo.TransactionEndTry(produced)); err != nil {
			return fmt.Errorf("end a transaction: %w", err)
		}
	}
	return nil
}
