package brokertest_test

import (
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"odradek/broker/protocol/changes"
	batches "odradek/broker/record"
)

func (c *undoCluster) hold(change changes.Hold) {
	c.must(changes.CallAll[any](c.t.Context(), c.client(), changes.OpHold, changes.Target{Name: "t", Hold: change}))
}

// startHeld returns a cluster whose topic t has been restored under a hold, 15 seconds ago.
func startHeld(t *testing.T) *undoCluster {
	c := startUndo(t)
	produce(t, c.client(), "a")
	c.recreate()
	c.hold(changes.HoldStart)
	c.must(nil, c.replace("t"))
	return c
}

// heldProducer returns a client that addresses t by name, and makes few attempts in quick succession.
func (c *undoCluster) heldProducer(options ...kgo.Opt) *kgo.Client {
	return c.client(append(options, kgo.MaxVersions(kversion.V3_7_0()), kgo.DisableIdempotentWrite(), kgo.RecordRetries(3), kgo.ProducerLinger(0),
		kgo.MetadataMinAge(10*time.Millisecond), kgo.RetryBackoffFn(func(int) time.Duration { return 10 * time.Millisecond }))...)
}

func TestHoldDelaysProducersThatWouldNotRetry(t *testing.T) {
	for _, acks := range []kgo.Acks{kgo.NoAck(), kgo.LeaderAck()} {
		inBubble(t, func(t *testing.T) {
			c := startHeld(t)
			c.hold(changes.HoldStart)
			result := make(chan error, 1)
			c.heldProducer(kgo.RequiredAcks(acks)).Produce(t.Context(), &kgo.Record{Topic: "t", Value: []byte("b")}, func(_ *kgo.Record, err error) { result <- err })
			c.expect("t", "0:a")
			c.hold(changes.HoldRelease)
			c.must(nil, <-result)
			c.expect("t", "0:a 1:b")
		})
	}
}

func TestHoldOutlastsAnInterruptedUndo(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := startHeld(t)
		time.Sleep(changes.HoldDuration + time.Minute)
		leader := c.heldProducer().Broker(int(c.Leader("t", 0).ID))
		send := func() error {
			builder := batches.NewBuilder()
			builder.Append(batches.Record{Timestamp: time.Now().UnixMilli(), Value: []byte("b")})
			batch, err := builder.Build()
			c.must(nil, err)
			req := kmsg.NewPtrProduceRequest()
			req.Acks, req.Topics = -1, []kmsg.ProduceRequestTopic{{Topic: "t", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch}}}}
			resp, err := req.RequestWith(t.Context(), leader)
			if err != nil {
				return err
			}
			return kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
		}
		if err := send(); !errors.Is(err, kerr.NotEnoughReplicas) {
			t.Fatalf("writing before the append: got %v, want the retriable NOT_ENOUGH_REPLICAS", err)
		}
		c.hold(changes.HoldRelease)
		if send() == nil {
			t.Error("a request was accepted that may have overtaken the rejected one")
		}
		c.must(nil, send())
		c.expect("t", "0:a 1:b")
	})
}
