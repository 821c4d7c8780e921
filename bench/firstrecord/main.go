// Command firstrecord is the franz-go client of the row first-record_rf1 of make bench-peer. The Java and
// Python programs next to it do the same.
//
// Each line of its input has the address of a new broker, and the milliseconds that its start took. It
// creates a topic there, produces a record, and consumes that in a group, as a test would. It then prints
// the milliseconds since the start of the broker.
package main

import (
	"context"
	"fmt"
	"log"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

func main() {
	for {
		var address string
		var startMs float64
		if _, err := fmt.Scanln(&address, &startMs); err != nil {
			return
		}
		elapsed, err := firstRecord(address)
		if err != nil {
			log.Fatal(err)
		}
		fmt.Printf("%.1f\n", startMs+elapsed.Seconds()*1000)
	}
}

func firstRecord(address string) (time.Duration, error) {
	began := time.Now()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	producer, err := kgo.NewClient(kgo.SeedBrokers(address))
	if err != nil {
		return 0, err
	}
	defer producer.Close()
	if _, err := kadm.NewClient(producer).CreateTopic(ctx, 1, 1, nil, "first"); err != nil {
		return 0, err
	}
	if err := producer.ProduceSync(ctx, &kgo.Record{Topic: "first", Value: []byte("x")}).FirstErr(); err != nil {
		return 0, err
	}
	consumer, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.ConsumerGroup("first"), kgo.ConsumeTopics("first"))
	if err != nil {
		return 0, err
	}
	defer consumer.Close()
	err = consumer.PollFetches(ctx).Err()
	return time.Since(began), err
}
