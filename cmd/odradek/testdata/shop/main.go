// Command shop is a service for the tests of `odradek chaos`. It produces an order for each HTTP
// request. It also charges each order at a provider, and then appends it to a file.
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
)

// orders is the number of orders after which the program exits, which ends the run early.
const orders = 20

func main() {
	ctx := context.Background()
	ledger, err := os.OpenFile(os.Getenv("LEDGER"), os.O_WRONLY|os.O_APPEND, 0) // the setup has created it
	check(err)
	call(http.MethodGet, os.Getenv("REGISTRY")+"/subjects", "")
	listener, err := net.Listen("tcp", os.Getenv("LISTEN"))
	check(err)
	client, err := kgo.NewClient(kgo.SeedBrokers(os.Getenv("BROKER")), kgo.ConsumeTopics("orders"),
		kgo.MetadataMinAge(100*time.Millisecond), kgo.FetchMaxWait(300*time.Millisecond))
	check(err)
	go func() {
		check(http.Serve(listener, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			check(client.ProduceSync(ctx, &kgo.Record{Topic: "orders", Key: []byte(path.Base(r.URL.Path))}).FirstErr())
		})))
	}()
	for done := map[string]bool{}; len(done) < orders; {
		for _, order := range client.PollFetches(ctx).Records() {
			call(http.MethodPost, os.Getenv("PROVIDER")+"/charges", string(order.Key))
			fmt.Fprintf(ledger, "%s\r\n", order.Key)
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
