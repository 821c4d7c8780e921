package brokertest_test

import (
	"errors"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/testutil"
	"odradek/broker/brokertest"
)

func TestFaultMatchesATopicThatARequestNamesByID(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := start(t, brokertest.Topic("t", 1), brokertest.Topic("payments", 1))
		c.Inject(brokertest.Fault{Key: kmsg.Produce, Error: kerr.InvalidRecord, Match: func(r kmsg.Request) bool {
			topic := r.(*kmsg.ProduceRequest).Topics[0]
			return topic.Topic == "payments" && topic.TopicID == c.TopicID("payments")
		}})
		client := newClient(t, c)
		produce(t, client, "a")
		if err := client.ProduceSync(t.Context(), &kgo.Record{Topic: "payments"}).FirstErr(); !errors.Is(err, kerr.InvalidRecord) {
			t.Errorf("a write to payments got %v, want INVALID_RECORD", err)
		}
	})
}

// DeleteTopics rejects a topic that has both a name and an ID.
func TestBrokerGetsTheRequestWithoutTheAddedNames(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := start(t, brokertest.Topic("t", 1))
		var named atomic.Bool
		c.Inject(brokertest.Fault{Key: kmsg.DeleteTopics, Match: func(r kmsg.Request) bool {
			name := r.(*kmsg.DeleteTopicsRequest).Topics[0].Topic
			named.Store(name != nil && *name == "t")
			return false
		}})
		req := kmsg.NewPtrDeleteTopicsRequest()
		req.Topics = []kmsg.DeleteTopicsRequestTopic{{TopicID: c.TopicID("t")}}
		resp, err := req.RequestWith(t.Context(), newClient(t, c))
		testutil.Must(t, err)
		if err := kerr.ErrorForCode(resp.Topics[0].ErrorCode); err != nil || !named.Load() {
			t.Errorf("got the error %v, and Match saw the name: %t; want no error, and the name", err, named.Load())
		}
	})
}
