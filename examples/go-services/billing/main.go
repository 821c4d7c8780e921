// Command billing charges every order at a payment provider over HTTP, with franz-go.
//
// It has a bug: it retries a charge that failed, although a charge without a response may have been
// executed. An order is also charged again if an instance dies before it has committed the offset.
//
// With FIXED=1, it sends the order as the idempotency key, so the provider ignores a repeated charge.
package main

import (
	"bytes"
	"context"
	"fmt"
	"log"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	client, err := kgo.NewClient(kgo.SeedBrokers(os.Getenv("BROKER")), kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"), kgo.AutoCommitMarks())
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()
	for ctx.Err() == nil {
		for order := range client.PollFetches(ctx).RecordsAll() {
			for err := charge(ctx, order); err != nil; err = charge(ctx, order) {
				if ctx.Err() != nil {
					return
				}
				log.Printf("%s: %v", order.Key, err)
				time.Sleep(200 * time.Millisecond)
			}
			client.MarkCommitRecords(order)
		}
	}
}

var provider = &http.Client{Timeout: 2 * time.Second}

func charge(ctx context.Context, order *kgo.Record) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, os.Getenv("PROVIDER_URL")+"/charges", bytes.NewReader(order.Value))
	if err != nil {
		return err
	}
	if os.Getenv("FIXED") == "1" {
		request.Header.Set("Idempotency-Key", string(order.Key))
	}
	response, err := provider.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("charge: %s", response.Status)
	}
	return nil
}
