package migrate

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/clamp"
	"odradek/broker/base/passing"
	"odradek/broker/base/pause"
	"odradek/chaos"
)

// Dial opens a connection, as for kgo.Dialer.
type Dial = func(ctx context.Context, network, address string) (net.Conn, error)

const (
	dialTimeout    = 2 * time.Second
	attemptTimeout = 3 * time.Second
	retryPause     = 200 * time.Millisecond
)

// cluster is one of the two clusters, with the operator's own client.
type cluster struct {
	name   string
	kind   chaos.PeerKind
	seeds  []string
	dial   Dial
	client *kgo.Client
	admin  *kadm.Client
}

func connect(name string, kind chaos.PeerKind, seeds []string, dial Dial) (*cluster, error) {
	c := &cluster{name: name, kind: kind, seeds: seeds, dial: dial}
	var err error
	if c.client, err = kgo.NewClient(c.options(dial)...); err != nil {
		return nil, err
	}
	c.admin = kadm.NewClient(c.client)
	c.admin.SetTimeoutMillis(int32(attemptTimeout.Milliseconds()))
	return c, nil
}

// options returns client options that are close to those of the command line.
func (c *cluster) options(dial Dial, more ...kgo.Opt) []kgo.Opt {
	return append([]kgo.Opt{
		kgo.SeedBrokers(c.seeds...), kgo.MetadataMinAge(100 * time.Millisecond), kgo.DisableClientMetrics(), kgo.AlwaysRetryEOF(),
		kgo.RequestTimeoutOverhead(attemptTimeout),
		kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
			ctx, cancel := context.WithTimeout(ctx, dialTimeout)
			defer cancel()
			conn, err := dial(ctx, network, address)
			if err == nil && c.kind != chaos.PeerOdradek {
				conn = kafkaConn{conn}
			}
			return conn, err
		}),
	}, more...)
}

// kafkaConn makes an odradek broker reject the topic setting mirror.source, as Apache Kafka does.
// It replaces that key with an unknown one in outgoing requests.
type kafkaConn struct{ net.Conn }

func (c kafkaConn) Write(request []byte) (int, error) {
	if key := keyOf(request); key == kmsg.CreateTopics || key == kmsg.IncrementalAlterConfigs {
		request = bytes.ReplaceAll(request, []byte(MirrorSource), []byte("mirror.absent"))
	}
	return c.Conn.Write(request)
}

// keyOf returns the API key of a request. franz-go sends each request with one Write.
func keyOf(request []byte) kmsg.Key { return kmsg.Key(binary.BigEndian.Uint16(request[4:])) }

// isRejection reports whether a broker has rejected a request with a permanent error.
func isRejection(err error) bool {
	return passing.IsPermanent(err) && !errors.Is(err, kerr.InvalidReplicationFactor)
}

// persist calls fn until it succeeds, is rejected, or ctx is done.
func persist(ctx context.Context, fn func(context.Context) error) error {
	return passing.RetryUnless(ctx, isRejection, clamp.Forever, retryPause, func() error {
		attempt, cancel := context.WithTimeout(ctx, attemptTimeout)
		defer cancel()
		return fn(attempt)
	})
}

// brokers returns the brokers that are not fenced, and fails if there are none.
func (c *cluster) brokers(ctx context.Context) (kadm.BrokerDetails, error) {
	brokers, err := c.admin.ListBrokers(ctx)
	if err != nil || len(brokers) == 0 {
		return nil, errors.Join(err, kerr.BrokerNotAvailable)
	}
	return brokers, nil
}

// topicState identifies a topic and its size.
type topicState struct {
	id         [16]byte
	partitions int32
}

// topics returns the migration's topics once all brokers agree on them.
func (c *cluster) topics(ctx context.Context) (agreed map[string]topicState, err error) {
	err = persist(ctx, func(ctx context.Context) error {
		brokers, err := c.brokers(ctx)
		if err != nil {
			return err
		}
		for i, broker := range brokers {
			response, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, c.client.Broker(int(broker.NodeID)))
			if err != nil {
				return err
			}
			seen := map[string]topicState{}
			for _, t := range response.Topics {
				if isMigrated(*t.Topic) {
					seen[*t.Topic] = topicState{t.TopicID, int32(len(t.Partitions))}
				}
			}
			if i > 0 && !maps.Equal(seen, agreed) {
				return fmt.Errorf("the brokers of %s disagree on its topics", c.name)
			}
			agreed = seen
		}
		return nil
	})
	return agreed, err
}

func isMigrated(topic string) bool {
	return topic == chaos.SchemasTopic || strings.HasPrefix(topic, chaos.MigratedPrefix)
}

// await returns when the topics of all brokers satisfy a condition.
func (c *cluster) await(ctx context.Context, condition func(map[string]topicState) bool) error {
	for {
		topics, err := c.topics(ctx)
		if err != nil || condition(topics) {
			return err
		}
		if !pause.For(ctx, retryPause) {
			return ctx.Err()
		}
	}
}

// create creates a topic, which is compacted if its name has the compacted prefix.
func (c *cluster) create(ctx context.Context, name string, partitions int32) error {
	configs := map[string]*string{"segment.ms": kadm.StringPtr("1000")}
	if c.name == peerName {
		configs["retention.ms"] = kadm.StringPtr("86400000") // the plan's cluster relies on its default
	}
	if _, compacted := new(chaos.Migration).Owns(name); compacted {
		configs["cleanup.policy"], configs["min.cleanable.dirty.ratio"] = kadm.StringPtr("compact"), kadm.StringPtr("0.01")
	}
	err := persist(ctx, func(ctx context.Context) error {
		_, err := c.admin.CreateTopic(ctx, partitions, int16(len(c.seeds)), configs, name)
		return err
	})
	if err != nil && !errors.Is(err, kerr.TopicAlreadyExists) {
		return fmt.Errorf("create topic %s at %s: %w", name, c.name, err)
	}
	return c.await(ctx, func(topics map[string]topicState) bool { return topics[name].partitions > 0 })
}

// delete deletes a topic by its ID, so that a delayed request cannot delete a re-created topic of
// the same name.
func (c *cluster) delete(ctx context.Context, name string, topic topicState) error {
	err := persist(ctx, func(ctx context.Context) error {
		request := kmsg.NewPtrDeleteTopicsRequest()
		request.Topics, request.TimeoutMillis = []kmsg.DeleteTopicsRequestTopic{{TopicID: topic.id}}, int32(attemptTimeout.Milliseconds())
		response, err := request.RequestWith(ctx, c.client)
		if err != nil || response.Topics[0].ErrorCode == kerr.UnknownTopicID.Code {
			return err
		}
		return kerr.ErrorForCode(response.Topics[0].ErrorCode)
	})
	if err != nil {
		return fmt.Errorf("delete topic %s at %s: %w", name, c.name, err)
	}
	return c.await(ctx, func(topics map[string]topicState) bool { return topics[name].id != topic.id })
}

// offset lists one offset of a partition.
func offset(ctx context.Context, list func(context.Context, ...string) (kadm.ListedOffsets, error), topic string, index int32) (at int64, err error) {
	err = persist(ctx, func(ctx context.Context) error {
		listed, err := list(ctx, topic)
		found, ok := listed.Lookup(topic, index)
		if at = found.Offset; err == nil && !ok {
			return errors.Join(listed.Error(), kerr.UnknownTopicOrPartition)
		}
		return errors.Join(err, found.Err)
	})
	return at, err
}

// settings returns a topic's effective settings.
func (c *cluster) settings(ctx context.Context, topic string) (values map[string]string, err error) {
	err = persist(ctx, func(ctx context.Context) error {
		described, err := c.admin.DescribeTopicConfigs(ctx, topic)
		if err != nil {
			return err
		}
		values = map[string]string{}
		for _, config := range described[0].Configs {
			if slices.Contains(reportedSettings, config.Key) {
				values[config.Key] = config.MaybeValue()
			}
		}
		return described[0].Err
	})
	return values, err
}

// MirrorSource is the setting that only mirrors have.
const MirrorSource = "mirror.source"

const (
	messageBytesKey     = "max.message.bytes"
	messageBytesDefault = "1048588"
)

var reportedSettings = []string{
	MirrorSource, "cleanup.policy", "retention.ms", "retention.bytes", "delete.retention.ms", messageBytesKey, "segment.ms",
	"message.timestamp.type", "message.timestamp.after.max.ms", "message.timestamp.before.max.ms",
}
