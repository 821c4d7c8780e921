package workload

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"odradek/broker/base/pause"
	"odradek/linearizability/history"
)

// replaceNewer creates the deleted topic again, and after a delay gives the name back to the deleted
// one. A producer writes to the newer topic throughout. It returns that topic's new name.
func (r *renewer) replaceNewer(ctx context.Context, as *Process, delay time.Duration) (displaced string, err error) {
	name, original := r.plan.Topic.Name, r.id
	if err := r.create(ctx); err != nil {
		return "", err
	}
	newer := r.id
	r.id = original
	client, err := r.Process.client(kgo.MaxVersions(kversion.V4_3_0())) // Produce has topic IDs since 4.1
	if err != nil {
		return "", err
	}
	defer client.Close()
	var producer sync.WaitGroup
	defer producer.Wait()
	writing, stop := context.WithCancel(ctx)
	defer stop()
	producer.Go(func() {
		for n := 0; pause.For(writing, renewPause/4); n++ {
			r.sendByID(writing, client, as, newer, n)
		}
	})
	pause.For(ctx, delay)
	// The next producer must not find the newer topic on a lagging node. Meanwhile, a delayed request
	// may delete the restored one again.
	for known := false; !known && err == nil; {
		err = r.restore(ctx, name)
		limited, cancel := context.WithTimeout(ctx, time.Minute/2)
		r.awaitMetadata(limited)
		known = limited.Err() == nil
		cancel()
	}
	if err = errors.Join(err, r.replaceProducer()); err != nil {
		return "", err
	}
	return nameOtherThan(ctx, client, newer, name)
}

// nameOtherThan waits until a node reports a topic's new name, which depends on the nodes' releases.
func nameOtherThan(ctx context.Context, client *kgo.Client, topicID [16]byte, former string) (string, error) {
	for {
		resp, err := (&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{TopicID: topicID}}}).RequestWith(ctx, client)
		if err == nil && len(resp.Topics) == 1 && len(resp.Topics[0].Partitions) > 0 && resp.Topics[0].Topic != nil && *resp.Topics[0].Topic != former {
			return *resp.Topics[0].Topic, nil
		}
		if !pause.For(ctx, retryBackoffMin) {
			return "", fmt.Errorf("find the new name of the replaced topic %s: %w", former, cmp.Or(err, ctx.Err()))
		}
	}
}

// sendByID makes one attempt to write the nth record. A producer that looked up the topic by name
// would leave it unknown which of the two topics must have the record.
func (r *renewer) sendByID(ctx context.Context, client *kgo.Client, as *Process, topicID [16]byte, n int) {
	leader, partition := findLeader(ctx, client, topicID, n)
	if leader == nil {
		return
	}
	value := as.Name + "-" + strconv.Itoa(n)
	id := as.invoke(history.Event{Op: history.Send, Topic: r.plan.Topic.Name, Partition: -1, Value: value, Acks: history.AcksAll})
	sent, err := produceOnce(ctx, leader, topicID, partition, value)
	as.delivered(id, sent, err)
}

// findLeader returns the partition for a topic's nth record, and its leader, or nil if that is unknown.
func findLeader(ctx context.Context, client *kgo.Client, topicID [16]byte, n int) (*kgo.Broker, int32) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	described, err := (&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{TopicID: topicID}}}).RequestWith(ctx, client)
	if err != nil || len(described.Topics) != 1 || len(described.Topics[0].Partitions) == 0 {
		return nil, 0
	}
	partition := described.Topics[0].Partitions[n%len(described.Topics[0].Partitions)]
	if partition.Leader < 0 {
		return nil, 0
	}
	return client.Broker(int(partition.Leader)), partition.Partition
}

// produceOnce sends a value without retries, and returns its partition and offset.
func produceOnce(ctx context.Context, leader *kgo.Broker, topicID [16]byte, partition int32, value string) (*kgo.Record, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	req := kmsg.NewPtrProduceRequest()
	req.Acks, req.Topics = -1, []kmsg.ProduceRequestTopic{{TopicID: topicID, Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: partition, Records: singleBatch(padded(value, renewValue))}}}}
	sent := &kgo.Record{Partition: partition}
	resp, err := req.RequestWith(ctx, leader)
	if err == nil {
		result := resp.Topics[0].Partitions[0]
		sent.Offset, err = result.BaseOffset, kerr.ErrorForCode(result.ErrorCode)
	}
	return sent, err
}

// singleBatch encodes a value as a batch without a producer ID.
func singleBatch(value []byte) []byte {
	record, nowMs := kmsg.Record{Value: value}, time.Now().UnixMilli()
	record.Length = int32(len(record.AppendTo(nil)) - 1) // a length of 0 takes one byte
	batch := kmsg.RecordBatch{
		PartitionLeaderEpoch: -1, Magic: 2, NumRecords: 1, Records: record.AppendTo(nil),
		FirstTimestamp: nowMs, MaxTimestamp: nowMs, ProducerID: -1, ProducerEpoch: -1, FirstSequence: -1,
	}
	return encodeBatch(&batch)
}
