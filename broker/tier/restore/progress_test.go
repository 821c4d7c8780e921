package restore_test

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/broker/brokertest"
	"odradek/broker/tier/restore"
	"odradek/broker/tier/store"
	"odradek/broker/tier/tiertest"
)

// interruptAtFirstCopy executes a plan, and cancels it before it has created a topic.
func interruptAtFirstCopy(t *testing.T, s store.Store, c *tiertest.Cluster) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	_, err := mustPlan(t, s, c, restore.Options{}).Execute(ctx, restore.Target{Client: c.Client, Progress: func(_, _ int64) { cancel() }})
	if !errors.Is(err, context.Canceled) {
		t.Fatalf("the restore returned %v, want it to be cancelled", err)
	}
}

func TestSurvivingProducerWaitsForAnInterruptedRestore(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s := &store.Memory{}
		startSource(t, s)
		c := tiertest.Start(t, s, brokertest.Set("auto.create.topics.enable", "true"))
		interruptAtFirstCopy(t, s, c)
		survivor := c.NewClient(kgo.AllowAutoTopicCreation(), kgo.UnknownTopicRetries(-1))
		for _, topic := range []string{"orders", "brand-new"} {
			survivor.Produce(t.Context(), &kgo.Record{Topic: topic, Value: []byte("survivor")}, nil)
		}
		time.Sleep(5 * time.Second)
		mustRestore(t, s, c, restore.Options{})
		must(t, survivor.Flush(t.Context()))
		c.WantRecords("orders", 0, "0:a", "1:b", "2:c", "3:survivor")
		c.WantRecords("brand-new", 0, "0:survivor")
		wantOffsets(t, c, "billing", "orders-0:2")
		wantText(t, mustPlan(t, s, c, restore.Options{}).Problems, "not empty") // the restore is complete
	})
}

func TestRerunContinuesPastTopicsThatClientsCreated(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s := &store.Memory{}
		source, _ := startSource(t, s, brokertest.Topic("audit", 1, tiertest.Tiered))
		source.Produce(nil, "audit", 0, "x")
		source.Backup()
		c := tiertest.Start(t, s)
		interruptAtFirstCopy(t, s, c)
		must(t, errors.Join(c.CreateTopic("audit", 1), c.CreateTopic("other", 1)))
		c.Produce(nil, "audit", 0, "own")
		result, err := mustPlan(t, s, c, restore.Options{}).Execute(t.Context(), restore.Target{Client: c.Client})
		must(t, err)
		wantText(t, result.Failures, "The topic audit and its group offsets, because a client has created")
		c.WantRecords("audit", 0, "0:own")
		wantOffsets(t, c, "billing", "orders-0:2")

		deleteTopic(t, c, "audit")
		mustRestore(t, s, c, restore.Options{})
		c.WantRecords("audit", 0, "0:x")
	})
}

func TestRestoreBacksOffWhileTheStoreThrottles(t *testing.T) {
	for name, sameStore := range map[string]bool{"one store": true, "two stores": false} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				from, to := &tiertest.Store{}, &tiertest.Store{}
				source, _ := startSource(t, from)
				must(t, source.Close())
				target := restore.Target{Store: to}
				if sameStore {
					to, target.Store = from, nil
				}
				c := tiertest.Start(t, to)
				target.Client = c.Client
				plan := mustPlan(t, from, c, restore.Options{})
				var rejected atomic.Int32
				start := time.Now()
				to.Intercept(func(operation, key string) error {
					// Each kind of request is throttled until a later time.
					seconds := 10
					if !strings.HasSuffix(key, ".backup") {
						seconds = map[string]int{"get": 40, "copy": 70, "put": 100}[operation]
					}
					if time.Since(start) > time.Duration(seconds)*time.Second {
						return nil
					}
					rejected.Add(1)
					return store.ErrThrottled
				})
				result, err := plan.Execute(t.Context(), target)
				if must(t, err); len(result.Failures) > 0 || rejected.Load() > 150 {
					t.Errorf("the restore has the failures %q after %d throttled requests, want none after at most 150", result.Failures, rejected.Load())
				}
				c.WantRecords("orders", 0, "0:a", "1:b", "2:c")
			})
		})
	}
}
