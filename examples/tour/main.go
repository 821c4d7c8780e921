// Command tour writes two transactions to the topic transfers, for docs/tour.md. It commits the first,
// and aborts the second.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: tour HOST:PORT")
	}
	if err := run(os.Args[1]); err != nil {
		log.Fatal(err)
	}
}

func run(address string) error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	client, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.TransactionalID("tour"), kgo.DefaultProduceTopic("transfers"))
	if err != nil {
		return err
	}
	defer client.Close()

	if err := transact(ctx, client, kgo.TryCommit, "ann pays 10", "bob receives 10"); err != nil {
		return err
	}
	fmt.Println("committed the first transaction")
	if err := transact(ctx, client, kgo.TryAbort, "ann pays 99"); err != nil {
		return err
	}
	fmt.Println("aborted the second transaction")
	return nil
}

// transact writes values in one transaction, and then commits or aborts it.
func transact(ctx context.Context, client *kgo.Client, end kgo.TransactionEndTry, values ...string) error {
	if err := client.BeginTransaction(); err != nil {
		return err
	}
	for _, value := range values {
		if err := client.ProduceSync(ctx, kgo.StringRecord(value)).FirstErr(); err != nil {
			return err
		}
	}
	return client.EndTransaction(ctx, end)
}
