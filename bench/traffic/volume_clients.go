package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/internal/base/pause"
)

func (v *volume) connect(options ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(append(options, kgo.SeedBrokers(v.addresses(plainPorts)...), kgo.MetadataMinAge(100*time.Millisecond),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0), kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.ProducerBatchMaxBytes(volumeRecordBytes+1000), kgo.MaxBufferedRecords(2000))...)
}

// poll waits until done returns true.
func poll(ctx context.Context, what string, done func() bool) error {
	for !done() {
		pause.For(ctx, 100*time.Millisecond)
		if ctx.Err() != nil {
			return fmt.Errorf("wait for %s: %w", what, ctx.Err())
		}
	}
	return nil
}

// every calls f periodically in the background, until stop returns.
func every(interval time.Duration, f func(turn int32)) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		for turn := int32(0); ctx.Err() == nil; turn++ {
			f(turn)
			pause.For(ctx, interval)
		}
	})
	return func() { cancel(); running.Wait() }
}

// observe makes the logs cold, and returns a producer's latencies during action, in microseconds.
func (v *volume) observe(ctx context.Context, action func() error) (*hdrhistogram.Histogram, error) {
	latency := hdrhistogram.New(1, rowTimeout.Microseconds(), 3)
	if err := cmp.Or(v.makeCold(ctx), v.fill(ctx, otherTopic, 3, 0, 0)); err != nil {
		return latency, err
	}
	producer, err := v.connect()
	if err != nil {
		return latency, err
	}
	defer producer.Close()
	failed := producer.ProduceSync(ctx, &kgo.Record{Topic: otherTopic}).FirstErr() // gets a producer ID
	stop := every(20*time.Millisecond, func(turn int32) {
		sent := time.Now()
		producer.Produce(ctx, &kgo.Record{Topic: otherTopic, Partition: turn % 3}, func(_ *kgo.Record, err error) {
			failed = cmp.Or(failed, err, latency.RecordValue(time.Since(sent).Microseconds()))
		})
	})
	err = action()
	stop()
	err = cmp.Or(err, producer.Flush(ctx))
	return latency, cmp.Or(err, failed)
}

// fill writes bytes, and at least one record to each partition, with timestamps that are ahead by the
// given time. One record in a hundred has the same key, so that compaction changes every segment.
func (v *volume) fill(ctx context.Context, topic string, partitions int32, bytes float64, ahead time.Duration) error {
	value, prefix := make([]byte, volumeRecordBytes), time.Now().UnixNano()
	result := kgo.AbortingFirstErrPromise(v.client)
	for round := range max(int(bytes/volumeRecordBytes)/int(partitions), 1) {
		key := []byte("k")
		if round%100 != 0 {
			key = fmt.Append(nil, prefix, round)
		}
		for index := range partitions {
			v.client.Produce(ctx, &kgo.Record{Topic: topic, Partition: index, Key: key, Value: value, Timestamp: time.Now().Add(ahead)}, result.Promise())
		}
	}
	return result.Err()
}

func repeated(partitions int32, replicas ...int32) [][]int32 {
	return slices.Repeat([][]int32{replicas}, int(partitions))
}

func (v *volume) create(ctx context.Context, name string, assignment [][]int32) error {
	topic := kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: -1, ReplicationFactor: -1}
	topic.Configs = []kmsg.CreateTopicsRequestTopicConfig{{Name: "min.insync.replicas", Value: new(fmt.Sprint(len(assignment[0]) - 1))}}
	for index, replicas := range assignment {
		topic.ReplicaAssignment = append(topic.ReplicaAssignment, kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: int32(index), Replicas: replicas})
	}
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics = append(req.Topics, topic)
	resp, err := req.RequestWith(ctx, v.client)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.Topics[0].ErrorCode)
}

func (v *volume) configure(ctx context.Context, topic, key, value string) error {
	responses, err := v.admin.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: key, Value: &value}}, topic)
	if err != nil {
		return err
	}
	return responses[0].Err
}

// reassign gives all partitions of the large topic the same replicas.
func (v *volume) reassign(ctx context.Context, replicas ...int32) error {
	var req kadm.AlterPartitionAssignmentsReq
	for index := range v.size.partitions {
		req.Assign(largeTopic, index, replicas)
	}
	responses, err := v.admin.AlterPartitionAssignments(ctx, req)
	if err = cmp.Or(err, responses.Error()); err != nil {
		return err
	}
	return poll(ctx, "the reassignment", func() bool {
		return v.allPartitions(ctx, func(p partitionState) bool { return slices.Equal(p.Replicas, replicas) }, largeTopic)
	})
}

type partitionState = kmsg.MetadataResponseTopicPartition

// allPartitions reports whether the topics' partitions meet a condition on node 3, which never stops.
func (v *volume) allPartitions(ctx context.Context, meets func(partitionState) bool, topics ...string) bool {
	req := kmsg.NewPtrMetadataRequest()
	for _, name := range topics {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	resp, err := req.RequestWith(ctx, v.client.Broker(3))
	return err == nil && !slices.ContainsFunc(resp.Topics, func(t kmsg.MetadataResponseTopic) bool {
		return t.ErrorCode != 0 || slices.ContainsFunc(t.Partitions, func(p partitionState) bool { return !meets(p) })
	})
}

func (v *volume) awaitISRs(ctx context.Context) error {
	return poll(ctx, "all replicas to be in sync", func() bool {
		return v.allPartitions(ctx, func(p partitionState) bool { return p.Leader >= 0 && len(p.ISR) == len(p.Replicas) }, largeTopic, expiringTopic, otherTopic)
	})
}

func (v *volume) electPreferred(ctx context.Context) error {
	return poll(ctx, "the preferred leaders", func() bool {
		_, err := v.admin.ElectLeaders(ctx, kadm.ElectPreferredReplica, nil)
		return err == nil && v.allPartitions(ctx, func(p partitionState) bool { return p.Leader == p.Replicas[0] }, largeTopic, expiringTopic, otherTopic)
	})
}
