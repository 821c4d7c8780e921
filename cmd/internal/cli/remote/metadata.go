package remote

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/quote"
)

// AutoCreateKey is the client key that lets RequireTopic create a topic.
const AutoCreateKey = "allow.auto.create.topics"

// RequireTopic returns a topic's partition count. It fails if the topic does not exist, or if
// partition is neither -1 nor a partition of the topic. Without this check, a client would silently
// wait for the topic or partition to be created, and the user would think it was empty.
//
// With allow.auto.create.topics=true, it lets the broker create the topic, and waits for that.
func (r *Cluster) RequireTopic(command *cobra.Command, client *kgo.Client, name string, partition int32) (partitions int, err error) {
	ctx, req := command.Context(), metadataRequest(name)
	req.AllowAutoTopicCreation = strings.EqualFold(r.Settings[AutoCreateKey], "true")
	retriable := func(err error) bool {
		unknown := errors.Is(err, kerr.UnknownTopicOrPartition)
		return IsTransient(err) || unknown && (req.AllowAutoTopicCreation || AnyBrokerKnows(ctx, client, []string{name}))
	}
	err = RetrierOf(command).While(ctx, retriable, func() error {
		resp, err := req.RequestWith(ctx, client)
		if err != nil {
			return err
		}
		topic := resp.Topics[0]
		switch err := kerr.ErrorForCode(topic.ErrorCode); {
		case errors.Is(err, kerr.UnknownTopicOrPartition):
			return Reword(err, fmt.Sprintf("there is no topic %s (create it with: odradek topic --create --topic %s)", name, quote.Shell(name)))
		case err != nil:
			return fmt.Errorf("topic %s: %w", name, err)
		case partition < -1 || int(partition) >= len(topic.Partitions):
			return fmt.Errorf("--partition %d: topic %s has partitions 0 to %d", partition, name, len(topic.Partitions)-1)
		}
		partitions = len(topic.Partitions)
		return nil
	})
	return partitions, err
}

// AnyBrokerKnows reports whether at least one broker has metadata for all of the topics.
func AnyBrokerKnows(ctx context.Context, client *kgo.Client, topics []string) bool {
	if len(topics) == 0 {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, QueryTimeout)
	defer cancel()
	return slices.ContainsFunc(client.DiscoveredBrokers(), func(broker *kgo.Broker) bool {
		resp, err := Metadata(ctx, broker, topics...)
		return err == nil && !slices.ContainsFunc(resp.Topics, func(t kmsg.MetadataResponseTopic) bool { return t.ErrorCode != 0 })
	})
}

// Metadata sends a Metadata request through a client or to a single broker. Without topics, the
// response lists only brokers.
func Metadata(ctx context.Context, requestor kmsg.Requestor, topics ...string) (*kmsg.MetadataResponse, error) {
	return metadataRequest(topics...).RequestWith(ctx, requestor)
}

func metadataRequest(topics ...string) *kmsg.MetadataRequest {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{}
	for _, name := range topics {
		topic := kmsg.NewMetadataRequestTopic()
		topic.Topic = kmsg.StringPtr(name)
		req.Topics = append(req.Topics, topic)
	}
	return req
}

// CheckLeaders returns an error that names the leaderless partitions of a topic, or nil if there
// are none. It checks only the given partition, unless that is -1.
func CheckLeaders(topic string, partitions []kmsg.MetadataResponseTopicPartition, partition int32) error {
	var names []string
	for _, p := range partitions {
		if p.Leader < 0 && (partition < 0 || p.Partition == partition) {
			names = append(names, fmt.Sprintf("%s-%d", topic, p.Partition))
		}
	}
	if names == nil {
		return nil
	}
	slices.Sort(names)
	return fmt.Errorf("%s: %w", strings.Join(names, ", "), ErrNoLeader)
}

// MinISRKey is the topic configuration key for the minimum ISR size.
const MinISRKey = "min.insync.replicas"
