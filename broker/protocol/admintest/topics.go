package admintest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/passing"
	"odradek/broker/metadata"
	"odradek/broker/protocol/errorcode"
)

const (
	// propagationTimeout limits the wait for a node's metadata to show a topic as it was requested.
	propagationTimeout = time.Minute
	pollInterval       = 100 * time.Millisecond
)

// Topic returns a topic whose replicas the controller places. Each config is "key=value".
func Topic(name string, partitions int32, replicationFactor int16, configs ...string) kmsg.CreateTopicsRequestTopic {
	topic := kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: partitions, ReplicationFactor: replicationFactor}
	for _, each := range configs {
		key, value, _ := strings.Cut(each, "=")
		topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: &value})
	}
	return topic
}

// AssignedTopic returns a topic with the given replicas for each partition. Each config is
// "key=value".
func AssignedTopic(name string, replicas [][]int32, configs ...string) kmsg.CreateTopicsRequestTopic {
	topic := Topic(name, -1, -1, configs...)
	for index, each := range replicas {
		topic.ReplicaAssignment = append(topic.ReplicaAssignment, kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: int32(index), Replicas: each})
	}
	return topic
}

// CreateTopic creates a topic through a broker. It fails with TOPIC_ALREADY_EXISTS if the topic
// existed before the call.
func CreateTopic(ctx context.Context, client kmsg.Requestor, topic kmsg.CreateTopicsRequestTopic) error {
	return createTopic(ctx, client, topic, func() (topicState, error) { return describeTopic(ctx, client, topic.Topic) })
}

// Controller is a node's connection to the active controller, which does not serve Metadata requests.
type Controller interface {
	kmsg.Requestor
	Image() *metadata.Image
}

// CreateTopicOnController is like CreateTopic, but bypasses the broker's listeners.
func CreateTopicOnController(ctx context.Context, controller Controller, topic kmsg.CreateTopicsRequestTopic) error {
	return createTopic(ctx, controller, topic, func() (topicState, error) {
		image := controller.Image()
		found := image.Topic(topic.Topic)
		if found == nil {
			return topicState{}, kerr.UnknownTopicOrPartition
		}
		state := topicState{configs: image.TopicConfig(topic.Topic)}
		for _, partition := range found.Partitions {
			state.replicas = append(state.replicas, partition.Replicas)
		}
		return state, nil
	})
}

func createTopic(ctx context.Context, client kmsg.Requestor, topic kmsg.CreateTopicsRequestTopic, describe func() (topicState, error)) error {
	if err := validateTopic(ctx, client, topic); err != nil {
		return err
	}
	rejection := sendCreateTopic(ctx, client, kmsg.NewPtrCreateTopicsRequest(), topic)
	if !errors.Is(rejection, kerr.TopicAlreadyExists) {
		return rejection
	}
	// A node that lags may lack the topic, or still have a deleted topic of the same name.
	err := passing.RetryUnless(ctx, func(error) bool { return false }, propagationTimeout, pollInterval, func() error {
		state, err := describe()
		if err != nil {
			return err
		}
		return state.compare(topic)
	})
	if err != nil {
		return fmt.Errorf("%w (comparing it with the request: %v)", rejection, err)
	}
	return nil
}

// validateTopic queries the active controller whether it would create a topic. Unlike a broker's
// metadata, its response is never stale.
func validateTopic(ctx context.Context, client kmsg.Requestor, topic kmsg.CreateTopicsRequestTopic) error {
	req := kmsg.NewPtrCreateTopicsRequest()
	req.ValidateOnly = true
	return sendCreateTopic(ctx, client, req, topic)
}

func sendCreateTopic(ctx context.Context, client kmsg.Requestor, req *kmsg.CreateTopicsRequest, topic kmsg.CreateTopicsRequestTopic) error {
	req.Topics = append(req.Topics, topic)
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	return errorcode.Err(resp.Topics[0].ErrorCode, resp.Topics[0].ErrorMessage)
}

// DeleteTopic deletes a topic. It fails with UNKNOWN_TOPIC_OR_PARTITION if the topic did not exist
// before the call.
func DeleteTopic(ctx context.Context, client kmsg.Requestor, name string) error {
	existed := errors.Is(validateTopic(ctx, client, Topic(name, 1, 1)), kerr.TopicAlreadyExists)
	req := kmsg.NewPtrDeleteTopicsRequest()
	req.TopicNames, req.Topics = []string{name}, []kmsg.DeleteTopicsRequestTopic{{Topic: &name}}
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	return acceptRepetition(errorcode.Err(resp.Topics[0].ErrorCode, resp.Topics[0].ErrorMessage), kerr.UnknownTopicOrPartition, existed)
}

// topicState is the part of a topic's metadata that a CreateTopics request determines.
type topicState struct {
	replicas [][]int32 // by partition
	configs  map[string]string
}

// compare returns an error that describes the first difference from a requested topic.
func (s topicState) compare(want kmsg.CreateTopicsRequestTopic) error {
	partitions := max(int(want.NumPartitions), len(want.ReplicaAssignment))
	if partitions > 0 && len(s.replicas) != partitions {
		return fmt.Errorf("it has %d partitions, want %d", len(s.replicas), partitions)
	}
	for index, replicas := range s.replicas {
		if want.ReplicationFactor > 0 && len(replicas) != int(want.ReplicationFactor) {
			return fmt.Errorf("partition %d has %d replicas, want %d", index, len(replicas), want.ReplicationFactor)
		}
	}
	for _, assigned := range want.ReplicaAssignment {
		if got := s.replicas[assigned.Partition]; !slices.Equal(got, assigned.Replicas) {
			return fmt.Errorf("partition %d has the replicas %v, want %v", assigned.Partition, got, assigned.Replicas)
		}
	}
	for _, config := range want.Configs {
		if got := s.configs[config.Name]; got != *config.Value {
			return fmt.Errorf("%s is %q, want %q", config.Name, got, *config.Value)
		}
	}
	return nil
}

func describeTopic(ctx context.Context, client kmsg.Requestor, name string) (topicState, error) {
	partitions, err := describePartitions(ctx, client, name)
	if err != nil {
		return topicState{}, err
	}
	state := topicState{replicas: make([][]int32, len(partitions)), configs: map[string]string{}}
	for _, partition := range partitions {
		state.replicas[partition.Partition] = partition.Replicas
	}
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: name}}
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return topicState{}, err
	}
	resource := resp.Resources[0]
	for _, config := range resource.Configs {
		if config.Source == kmsg.ConfigSourceDynamicTopicConfig && config.Value != nil {
			state.configs[config.Name] = *config.Value
		}
	}
	return state, errorcode.Err(resource.ErrorCode, resource.ErrorMessage)
}

func describePartitions(ctx context.Context, client kmsg.Requestor, topic string) ([]kmsg.MetadataResponseTopicPartition, error) {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics, req.AllowAutoTopicCreation = []kmsg.MetadataRequestTopic{{Topic: &topic}}, false
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return nil, err
	}
	return resp.Topics[0].Partitions, kerr.ErrorForCode(resp.Topics[0].ErrorCode)
}
