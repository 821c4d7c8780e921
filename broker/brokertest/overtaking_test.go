package brokertest_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"odradek/broker/brokertest"
	"odradek/broker/protocol/changes"
	batches "odradek/broker/record"
)

// pipeliner is an idempotent producer of the topic t. It sends each batch when the test says so.
type pipeliner struct {
	*undoCluster
	kafka *kgo.Client
	id    int64
}

// startPipeliner uses a single node, because all batches must reach the same leader.
func startPipeliner(t *testing.T, versions *kversion.Versions) pipeliner {
	c := &undoCluster{t: t, Cluster: start(t, brokertest.Topic("t", 1))}
	p := pipeliner{undoCluster: c, kafka: c.client(kgo.MaxVersions(versions))}
	var err error
	p.id, _, err = p.kafka.ProducerID(t.Context())
	c.must(nil, err)
	return p
}

// topicID returns the ID of the topic t, once its leader has opened the log.
func (p pipeliner) topicID() [16]byte {
	time.Sleep(time.Second) // in the bubble's time
	topics, err := p.admin().ListTopics(p.t.Context(), "t")
	p.must(nil, errors.Join(err, topics.Error()))
	return topics["t"].ID
}

func (p pipeliner) send(topicID [16]byte, sequence int32, want error) {
	p.t.Helper()
	builder := batches.NewBuilder()
	builder.ProducerID, builder.ProducerEpoch, builder.BaseSequence = p.id, 0, sequence
	builder.Append(batches.Record{Timestamp: time.Now().UnixMilli(), Value: fmt.Append(nil, sequence)})
	batch, err := builder.Build()
	p.must(nil, err)
	req := kmsg.NewPtrProduceRequest()
	req.Topics = []kmsg.ProduceRequestTopic{{Topic: "t", TopicID: topicID, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: batch}}}}
	resp, err := req.RequestWith(p.t.Context(), p.kafka.SeedBrokers()[0])
	p.must(nil, err)
	if got := kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode); got != want {
		p.t.Fatalf("batch %d: got the error %v, want %v", sequence, got, want)
	}
}

func TestBatchDoesNotOvertakeOneThatADeletionRejected(t *testing.T) {
	for versions, unknown := range map[*kversion.Versions]error{kversion.V3_9_0(): kerr.UnknownTopicOrPartition, kversion.V4_3_0(): kerr.UnknownTopicID} {
		inBubble(t, func(t *testing.T) {
			p := startPipeliner(t, versions)
			deleted := p.topicID()
			p.send(deleted, 0, nil)
			p.delete()
			p.send(deleted, 1, unknown)
			p.must(nil, p.CreateTopic("t", 1))
			newer := p.topicID()
			p.send(newer, 2, kerr.NotEnoughReplicas)
			p.send(newer, 3, kerr.NotEnoughReplicas)
			for sequence := range int32(3) {
				p.send(newer, 1+sequence, nil)
			}
			p.expect("t", "0:1 1:2 2:3")
		})
	}
}

func TestBatchDoesNotOvertakeOneThatWaitsAtTheDisplacedTopic(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		p := startPipeliner(t, kversion.V4_3_0())
		p.send(p.topicID(), 0, nil)
		p.recreate()
		p.hold(changes.HoldStart)
		p.must(nil, p.replace("t"))
		p.hold(changes.HoldRelease)
		restored := p.topicID()
		for _, sequence := range []int32{2, 1, 2} { // this node has not seen the first attempt of batch 1
			p.send(restored, sequence, kerr.NotEnoughReplicas)
		}
		p.send(restored, 1, nil)
		p.send(restored, 2, nil)
		p.expect("t", "0:0 1:1 2:2")
	})
}

func TestProducerThatGivesUpARejectedBatchContinuesAfterOneRetry(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		p := startPipeliner(t, kversion.V4_3_0())
		deleted := p.topicID()
		p.recreate()
		p.send(deleted, 7, kerr.UnknownTopicID)
		p.send(p.topicID(), 8, kerr.NotEnoughReplicas)
		p.send(p.topicID(), 8, nil)
	})
}
