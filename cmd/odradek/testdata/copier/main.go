// Command copier is a service for the tests of `odradek chaos --app`. It copies the records of orders
// to payments, or serves the prices that it needs for that.
package main

import (
	"context"
	"flag"
	"io"
	"log"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

var (
	listen = flag.String("listen", "", "serve prices at this address instead of copying")
	prices = flag.String("prices", "", "URL from which to get the value of each payment")
	twice  = flag.String("twice", "", "key to copy twice")
	count  = flag.Int("count", -1, "exit after this many orders")
)

func main() {
	flag.Parse()
	if *listen != "" {
		log.Fatal(http.ListenAndServe(*listen, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "42") })))
	}
	ctx := context.Background()
	client, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(os.Getenv("KAFKA_BOOTSTRAP_SERVERS"), ",")...),
		kgo.ConsumerGroup("copier"), kgo.InstanceID(os.Getenv("HOSTNAME")), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit(),
		kgo.MetadataMinAge(100*time.Millisecond), kgo.HeartbeatInterval(300*time.Millisecond), kgo.FetchMaxWait(300*time.Millisecond))
	check(err)
	for *count != 0 {
		orders := client.PollFetches(ctx).Records()
		for _, order := range orders {
			pay := func() {
				check(client.ProduceSync(ctx, &kgo.Record{Topic: "payments", Key: order.Key, Value: price()}).FirstErr())
			}
			if pay(); string(order.Key) == *twice {
				pay()
			}
			*count--
		}
		check(client.CommitRecords(ctx, orders...))
	}
}

func price() []byte {
	if *prices == "" {
		return nil
	}
	for ; ; time.Sleep(50 * time.Millisecond) {
		if response, err := http.Get(*prices); err == nil {
			defer response.Body.Close()
			value, err := io.ReadAll(response.Body)
			check(err)
			return value
		}
	}
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
