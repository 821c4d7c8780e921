package counts

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/protocol/admintest"
	"odradek/broker/record"
)

// createIdleTopic adds the topic "idle" and waits until its followers have caught up.
func (w *world) createIdleTopic(partitions, replicas int) {
	w.must(admintest.CreateTopic(w.t.Context(), w, admintest.Topic("idle", int32(partitions), int16(replicas))))
	time.Sleep(10 * time.Second)
}

// sessionConsumer has a fetch session of partition t-0 and all partitions of "idle".
type sessionConsumer struct {
	w   *world
	req *kmsg.FetchRequest
}

func (w *world) openFetchSession(idlePartitions int) *sessionConsumer {
	c := &sessionConsumer{w, kmsg.NewPtrFetchRequest()}
	c.req.Version, c.req.SessionEpoch, c.req.MinBytes, c.req.MaxWaitMillis = 12, 0, 1, 500
	c.setOffset("t", 0, 0)
	for index := range int32(idlePartitions) {
		c.setOffset("idle", index, 0)
	}
	c.fetch()
	return c
}

// setOffset names a partition in the next request.
func (c *sessionConsumer) setOffset(topic string, index int32, offset int64) {
	p := kmsg.NewFetchRequestTopicPartition()
	p.Partition, p.FetchOffset, p.PartitionMaxBytes = index, offset, 1<<20
	c.req.Topics = append(c.req.Topics, kmsg.FetchRequestTopic{Topic: topic, Partitions: []kmsg.FetchRequestTopicPartition{p}})
}

// fetch sends the next request and returns the partitions in its response.
func (c *sessionConsumer) fetch() (partitions []kmsg.FetchResponseTopicPartition) {
	resp := new(kmsg.FetchResponse)
	c.w.ask(c.req, resp)
	c.w.must(kerr.ErrorForCode(resp.ErrorCode))
	c.req.SessionID, c.req.SessionEpoch = resp.SessionID, c.req.SessionEpoch+1
	c.req.Topics, c.req.ForgottenTopics = nil, nil
	for _, topic := range resp.Topics {
		partitions = append(partitions, topic.Partitions...)
	}
	return partitions
}

func TestGrowthOfReplicatedProduceWithIdlePartitions(t *testing.T) {
	growth{small: 20, large: 200, maxRatio: 1.5, prepare: func(f *fixture, size int) func(int) {
		w := f.cluster(3)
		w.createTopic(3, nil)
		w.createIdleTopic(size, 3)
		batch := w.batch(record.None)
		return func(int) { w.produce(batch) }
	}}.check(t)
}

func TestGrowthOfConsumerFetchWithIdlePartitions(t *testing.T) {
	growth{small: 20, large: 200, maxRatio: 1.5, prepare: func(f *fixture, size int) func(int) {
		w := f.cluster(1)
		w.createTopic(1, nil)
		w.createIdleTopic(size, 1)
		batch, consumer := w.batch(record.None), w.openFetchSession(size)
		return func(i int) {
			w.produce(batch)
			if got := consumer.fetch(); len(got) != 1 || len(got[0].RecordBatches) != len(batch) {
				f.Fatalf("fetch %d: got %d partitions, want one with the new batch", i, len(got))
			}
			consumer.setOffset("t", 0, int64((i+1)*records))
			if got := consumer.fetch(); len(got) != 0 {
				f.Fatalf("fetch at the log's end: got %+v, want no partitions", got)
			}
		}
	}}.check(t)
}
