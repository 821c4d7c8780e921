// Command incidents charges every order over HTTP and produces a receipt, with franz-go.
//
// It survives the whole checklist. With BUG set to the name of an incident, it makes a common mistake
// that this incident exposes.
package main

import (
	"context"
	"errors"
	"log"
	"net/http"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

var bug = os.Getenv("BUG")

func main() {
	running, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	consuming, stopConsuming := context.WithCancel(running)
	client, err := kgo.NewClient(options(stopConsuming)...)
	if err != nil {
		log.Fatal(err)
	}
	log.Print("the consumer ends: ", consume(consuming, client))
	client.Close()
	<-running.Done() // as if an HTTP server kept the process alive
}

func options(stopConsuming func()) []kgo.Opt {
	all := []kgo.Opt{
		kgo.SeedBrokers(strings.Split(os.Getenv("KAFKA_BROKERS"), ",")...), kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"),
		kgo.DisableAutoCommit(), kgo.SessionTimeout(10 * time.Second), kgo.RebalanceTimeout(15 * time.Second),
	}
	switch bug {
	case "backlog-at-start":
		return append(all, kgo.ConsumeStartOffset(kgo.NewOffset().AtEnd()))
	case "leader-change":
		return append(all, kgo.DisableIdempotentWrite(), kgo.RequiredAcks(kgo.LeaderAck()))
	case "send-retried":
		return append(all, kgo.DisableIdempotentWrite(), kgo.RecordRetries(0))
	case "brokers-unreachable":
		return append(all, kgo.DisableIdempotentWrite(), kgo.RecordDeliveryTimeout(2*time.Minute))
	case "long-pause":
		return append(all, kgo.OnPartitionsLost(func(context.Context, *kgo.Client, map[string][]int32) { stopConsuming() }))
	}
	return all
}

func consume(ctx context.Context, client *kgo.Client) error {
	for ctx.Err() == nil {
		orders := client.PollFetches(ctx).Records()
		if bug == "kill-after-commit" {
			client.CommitRecords(ctx, orders...)
		}
		for _, order := range orders {
			if err := errors.Join(charge(ctx, order), sendReceipt(ctx, client, order)); err != nil {
				if bug == "rolling-deployment" { // commits what it has fetched, not what it has finished
					client.CommitUncommittedOffsets(context.Background())
				}
				return err
			}
		}
		// After a failed commit, the orders are delivered again, or a later commit covers them.
		if err := client.CommitRecords(context.Background(), orders...); err != nil && bug == "commit-rejected" {
			return err
		}
	}
	return ctx.Err()
}

var provider = &http.Client{Timeout: 2 * time.Second}

func charge(ctx context.Context, order *kgo.Record) error {
	key := string(order.Key)
	if bug == "kill-before-commit" { // covers retries, but not a second delivery
		key = time.Now().String()
	}
	for started := time.Now(); ; time.Sleep(time.Second) {
		err := post(string(order.Key), key)
		if err == nil {
			return nil
		}
		log.Printf("%s: %v", order.Key, err)
		if bug == "dependency-down" && time.Since(started) > time.Minute || bug == "rebalance-in-outage" && ctx.Err() != nil {
			return nil
		}
		if ctx.Err() != nil {
			return err
		}
	}
}

func post(order, key string) error {
	time.Sleep(20 * time.Millisecond) // stands for the work on an order
	request, err := http.NewRequest(http.MethodPost, os.Getenv("PROVIDER_URL")+"/charges/"+order, nil)
	if err != nil {
		return err
	}
	request.Header.Set("Idempotency-Key", key)
	response, err := provider.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK && bug != "dependency-flaky" {
		return errors.New(response.Status)
	}
	return nil
}

func sendReceipt(ctx context.Context, client *kgo.Client, order *kgo.Record) error {
	if bug == "rolling-deployment" && ctx.Err() != nil {
		return ctx.Err()
	}
	for ; ; time.Sleep(time.Second) {
		err := client.ProduceSync(context.Background(), &kgo.Record{Topic: "receipts", Key: order.Key}).FirstErr()
		if err == nil || bug == "send-refused" || bug == "send-retried" {
			return nil
		}
		if bug == "brokers-unreachable" || ctx.Err() != nil {
			return err
		}
	}
}
