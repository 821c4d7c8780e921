package brokertest_test

import (
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/brokertest"
)

// With a fake clock, starting a single broker and closing any cluster must take no time. Three
// brokers do take time to start, because raft's election involves timeouts.
func TestStartWaitsForNoTimer(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprint(nodes), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				c, err := brokertest.New(brokertest.InMemory(), brokertest.Nodes(nodes), brokertest.Topic("t", 3))
				if err != nil {
					t.Fatal(err)
				}
				if waited := time.Since(began); waited > 0 && nodes == 1 {
					t.Errorf("starting took %v of fake time, want 0", waited)
				}
				ended := time.Now()
				if err := c.Close(); err != nil {
					t.Fatal(err)
				}
				if waited := time.Since(ended); waited > 0 {
					t.Errorf("closing took %v of fake time, want 0", waited)
				}
			})
		})
	}
}

// The clock of a bubble stops while a goroutine waits for a sync.Mutex, so none may be held during a
// request to another node.
func TestConcurrentCallsWaitForASlowNetwork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := brokertest.Start(t, brokertest.InMemory(), brokertest.Nodes(3), brokertest.Topic("t", 3))
		node := c.Node(c.Controller().ID%3 + 1)
		node.SlowNetwork(100 * time.Millisecond)
		var calls sync.WaitGroup
		for i := range 20 {
			client, err := kgo.NewClient(kgo.SeedBrokers(node.Address()), kgo.Dialer(c.Dial))
			if err != nil {
				t.Fatal(err)
			}
			calls.Go(func() {
				defer client.Close()
				time.Sleep(time.Duration(i) * 10 * time.Millisecond)
				if _, _, err := client.ProducerID(t.Context()); err != nil {
					t.Error(err)
				}
			})
		}
		calls.Wait()
		for range 2 {
			calls.Go(func() {
				if err := node.Shutdown(); err != nil {
					t.Error(err)
				}
			})
		}
		calls.Wait()
	})
}
