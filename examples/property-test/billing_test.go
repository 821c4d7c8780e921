package billing

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"pgregory.net/rapid"

	"odradek/broker/brokertest"
)

// faults are the faults that the test can inject before an order.
var faults = map[string]func(*rapid.T, *brokertest.Cluster){
	"none": func(*rapid.T, *brokertest.Cluster) {},
	"reject a payment": func(_ *rapid.T, c *brokertest.Cluster) {
		c.Inject(brokertest.Fault{Key: kmsg.Produce, Times: 1, Error: kerr.TopicAuthorizationFailed, Match: func(r kmsg.Request) bool {
			return r.(*kmsg.ProduceRequest).Topics[0].Topic == "payments"
		}})
	},
	"lose the response to a commit": func(_ *rapid.T, c *brokertest.Cluster) {
		c.Inject(brokertest.Fault{Key: kmsg.OffsetCommit, Times: 1, DropResponse: true})
	},
	"slow a broker": func(t *rapid.T, c *brokertest.Cluster) { anyNode(t, c).SlowNetwork(50 * time.Millisecond) },
	"restart a broker": func(t *rapid.T, c *brokertest.Cluster) {
		node := anyNode(t, c)
		node.Kill()
		must(t, node.Start())
	},
}

// Each check has a new cluster and a fake clock, so its timeouts and backoffs take no real time.
func TestEveryOrderIsPaid(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) { rapid.SyncTest(t, checkEveryOrderIsPaid) })
}

func checkEveryOrderIsPaid(t *rapid.T) {
	c, err := brokertest.New(brokertest.InMemory(), brokertest.Nodes(3),
		brokertest.Topic("orders", 2, "min.insync.replicas=2"), brokertest.Topic("payments", 1, "min.insync.replicas=2"))
	must(t, err)
	t.Cleanup(func() { must(t, c.Close()) })
	connection := []kgo.Opt{kgo.SeedBrokers(c.Bootstrap()...), kgo.Dialer(c.Dial)}
	supervise(t, connection)

	shop, err := kgo.NewClient(append(connection, kgo.ConsumeTopics("payments"))...)
	must(t, err)
	t.Cleanup(shop.Close)
	unpaid := map[string]bool{}
	for i, fault := range rapid.SliceOfN(rapid.SampledFrom(slices.Sorted(maps.Keys(faults))), 1, 5).Draw(t, "faults") {
		faults[fault](t, c)
		order := fmt.Sprint("order-", i+1)
		must(t, shop.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Key: []byte(order)}).FirstErr())
		unpaid[order] = true
		if rapid.Bool().Draw(t, "pause") {
			time.Sleep(time.Second)
		}
	}

	// A member that could not leave its group blocks it for the session timeout of 45 s.
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	for len(unpaid) > 0 && ctx.Err() == nil {
		for payment := range shop.PollFetches(ctx).RecordsAll() {
			delete(unpaid, string(payment.Key))
		}
	}
	if len(unpaid) > 0 {
		// rapid reduces a failure only if a second run has the same message, and the affected orders
		// depend on the scheduling of goroutines.
		t.Log("unpaid:", slices.Sorted(maps.Keys(unpaid)))
		t.Fatal("an order has no payment")
	}
}

// supervise runs the service until the check ends, and restarts it after an error.
func supervise(t *rapid.T, connection []kgo.Opt) {
	ctx := t.Context()
	var service sync.WaitGroup
	service.Go(func() {
		for ctx.Err() == nil {
			t.Log("the service stopped:", Run(ctx, connection...))
			time.Sleep(time.Second)
		}
	})
	t.Cleanup(service.Wait)
}

func anyNode(t *rapid.T, c *brokertest.Cluster) *brokertest.Node {
	return c.Node(rapid.IntRange(1, 3).Draw(t, "node"))
}

func must(t *rapid.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
