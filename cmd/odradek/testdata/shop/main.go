// Command shop is a service for the tests of `odradek chaos`. It produces an order for each HTTP
// request. It also charges each order at a provider, and then appends it to two files.
package main

import (
	"context"
	"fmt"
	"log"
	"net"
	"net/http"
	"os"
	"path"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

// orders is the number of orders after which the program exits, which ends the run early.
const orders = 20

func main() {
	ctx := context.Background()
	ledger, err := os.OpenFile(os.Getenv("LEDGER"), os.O_WRONLY|os.O_APPEND, 0) // the setup has created it
	check(err)
	journal, err := os.Create(os.Getenv("DIR") + "/journal")
	check(err)
	provider, err := os.ReadFile(os.Getenv("DIR") + "/provider.txt")
	check(err)
	call(http.MethodGet, os.Getenv("REGISTRY")+"/subjects", "")
	listener, err := net.Listen("tcp", os.Getenv("LISTEN"))
	check(err)
	client, err := kgo.NewClient(kgo.SeedBrokers(os.Getenv("BROKER")), kgo.ConsumeTopics("orders"),
		kgo.DialTLS(), kgo.SASL(scram.Auth{User: "shop", Pass: "secret"}.AsSha512Mechanism()),
		kgo.MetadataMinAge(100*time.Millisecond), kgo.FetchMaxWait(300*time.Millisecond))
	check(err)
	go func() {
		check(http.Serve(listener, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			check(client.ProduceSync(ctx, &kgo.Record{Topic: "orders", Key: []byte(path.Base(r.URL.Path))}).FirstErr())
		})))
	}()
	for done := map[string]bool{}; len(done) < orders; {
		for _, order := range client.PollFetches(ctx).Records() {
			call(http.MethodPost, string(provider)+"/charges", string(order.Key))
			fmt.Fprintf(ledger, "%s\r\n", order.Key)
			fmt.Fprintf(journal, "%s\n", order.Key)
			done[string(order.Key)] = true
		}
	}
}

// call repeats a request until it succeeds.
func call(method, url, order string) {
	request, err := http.NewRequest(method, url, nil)
	check(err)
	request.Header.Set("Order-ID", order)
	for ; ; time.Sleep(50 * time.Millisecond) {
		if response, err := http.DefaultClient.Do(request); err == nil && response.Body.Close() == nil && response.StatusCode == http.StatusOK {
			return
		}
	}
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
