package workload

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/clamp"
	"odradek/broker/base/passing"
	"odradek/broker/base/pause"
	"odradek/broker/protocol/placed"
	"odradek/chaos"
)

// createAtFirstOffset creates a topic whose partitions start at its FirstOffset. The topic starts as
// the mirror of one whose earlier records are deleted, and is then promoted.
func createAtFirstOffset(ctx context.Context, client *kgo.Client, topic chaos.Topic) error {
	admin := newAdmin(client)
	if topic.FirstOffset == 0 {
		return create(ctx, admin, topic)
	}
	promotion := []kadm.AlterConfig{{Op: kadm.DeleteConfig, Name: "mirror.source"}}
	for _, key := range slices.Sorted(maps.Keys(topic.Config)) {
		promotion = append(promotion, kadm.AlterConfig{Name: key, Value: new(topic.Config[key])})
	}
	topic.Config = map[string]string{"mirror.source": "simulation/" + topic.Name}
	if err := create(ctx, admin, topic); err != nil {
		return err
	}
	// A leader reports its new end offset, and later rejects the request because it knows of the promotion.
	if err := startPartitions(ctx, client, topic, kerr.OffsetOutOfRange); err != nil {
		return err
	}
	err := passing.RetryUnless(ctx, passing.IsPermanent, clamp.Forever, retryBackoffMin, func() error {
		results, err := admin.AlterTopicConfigs(ctx, promotion, topic.Name)
		if err == nil {
			_, err = results.On(topic.Name, func(r *kadm.AlterConfigsResponse) error { return r.Err })
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("promote topic %s: %w", topic.Name, err)
	}
	return startPartitions(ctx, client, topic, kerr.InvalidRequest)
}

// startPartitions requests that each leader start its empty log at the first offset, until it responds
// with the given error.
func startPartitions(ctx context.Context, client *kgo.Client, topic chaos.Topic, until *kerr.Error) error {
	for index := range int32(topic.Partitions) {
		for err := startPartition(ctx, client, topic, index); err != until; err = startPartition(ctx, client, topic, index) {
			if err != nil && !pause.For(ctx, retryBackoffMin) {
				return fmt.Errorf("start %s-%d at offset %d: %w", topic.Name, index, topic.FirstOffset, err)
			}
		}
	}
	return nil
}

func startPartition(ctx context.Context, client *kgo.Client, topic chaos.Topic, index int32) error {
	topics, err := newAdmin(client).ListTopics(ctx, topic.Name)
	if err != nil {
		return err
	}
	found, ok := topics[topic.Name].Partitions[index]
	if !ok || found.Leader < 0 {
		return kerr.LeaderNotAvailable
	}
	part := kmsg.ProduceRequestTopicPartition{Partition: index}
	placed.Mark(&part, placed.Place{Start: topic.FirstOffset})
	req := kmsg.NewPtrProduceRequest()
	req.Acks = -1
	req.Topics = []kmsg.ProduceRequestTopic{{Topic: topic.Name, TopicID: topics[topic.Name].ID, Partitions: []kmsg.ProduceRequestTopicPartition{part}}}
	resp, err := req.RequestWith(ctx, client.Broker(int(found.Leader)))
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
}
