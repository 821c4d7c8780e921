package mirror

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/passing"
	"odradek/broker/base/pause"
	"odradek/broker/config"
	"odradek/broker/protocol/paging"
	"odradek/internal/mirror/follow"
	"odradek/internal/mirror/stall"
)

// A switch inspects clusters with the raw protocol requests in this file. It can't use kadm, which
// caches metadata, omits topics that have errors, and can't address a particular broker.

// topicInfo is a topic as one broker describes it.
type topicInfo struct {
	id      kadm.TopicID
	leaders []int32 // by partition; -1 if it has none
	configs []kadm.Config
}

func (t topicInfo) mirrorSource() string { return valueOf(t.configs, config.MirrorSource) }

// topicSet holds topics by name.
type topicSet map[string]topicInfo

func (t topicSet) names() []string { return slices.Sorted(maps.Keys(t)) }

// leaders returns the brokers that lead any of the partitions, or an error if one has no leader.
func (t topicSet) leaders() ([]int32, error) {
	var all []int32
	for _, name := range t.names() {
		if index := slices.Index(t[name].leaders, -1); index >= 0 {
			return nil, fmt.Errorf("%s-%d: %w", name, index, kerr.LeaderNotAvailable)
		}
		all = append(all, t[name].leaders...)
	}
	slices.Sort(all)
	return slices.Compact(all), nil
}

// ledBy returns the topics in which a broker leads any partition.
func (t topicSet) ledBy(leader int32) topicSet {
	led := maps.Clone(t)
	maps.DeleteFunc(led, func(_ string, info topicInfo) bool { return !slices.Contains(info.leaders, leader) })
	return led
}

// nameFilter returns a filter that accepts the given names.
func nameFilter(names ...string) func(string) bool {
	sorted := slices.Sorted(slices.Values(names))
	return func(name string) bool {
		_, found := slices.BinarySearch(sorted, name)
		return found
	}
}

// listTopics returns the topics that pass a filter, without their settings.
func listTopics(ctx context.Context, broker kmsg.Requestor, filter func(string) bool) (topicSet, error) {
	return requestTopics(ctx, broker, kmsg.NewPtrMetadataRequest(), filter)
}

func requestTopics(ctx context.Context, broker kmsg.Requestor, request *kmsg.MetadataRequest, filter func(string) bool) (topicSet, error) {
	response, err := request.RequestWith(ctx, broker)
	if err != nil {
		return nil, err
	}
	stall.Progress(ctx)
	topics := topicSet{}
	for _, topic := range response.Topics {
		if topic.Topic == nil || topic.IsInternal || !filter(*topic.Topic) {
			continue
		}
		if err := kerr.ErrorForCode(topic.ErrorCode); err != nil {
			return nil, fmt.Errorf("topic %s: %w", *topic.Topic, err)
		}
		info := topicInfo{id: topic.TopicID, leaders: slices.Repeat([]int32{-1}, len(topic.Partitions))}
		for _, p := range topic.Partitions {
			if p.Partition >= 0 && int(p.Partition) < len(info.leaders) {
				info.leaders[p.Partition] = max(p.Leader, -1)
			}
		}
		topics[*topic.Topic] = info
	}
	return topics, nil
}

// describeTopics is like listTopics, but also returns each topic's settings: those named in keys,
// or all if keys is empty.
func describeTopics(ctx context.Context, broker kmsg.Requestor, filter func(string) bool, keys ...string) (topicSet, error) {
	topics, err := listTopics(ctx, broker, filter)
	if err != nil || len(topics) == 0 {
		return topics, err
	}
	request := kmsg.NewPtrDescribeConfigsRequest()
	for _, name := range topics.names() {
		request.Resources = append(request.Resources, kmsg.DescribeConfigsRequestResource{
			ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: name, ConfigNames: keys,
		})
	}
	response, err := paging.DescribeConfigs(ctx, broker, request)
	if passing.IsUnsupported(err) {
		return topics, nil
	} else if err != nil {
		return nil, err
	}
	stall.Progress(ctx)
	for _, resource := range response.Resources {
		if err := kerr.ErrorForCode(resource.ErrorCode); err != nil {
			return nil, fmt.Errorf("settings of topic %s: %w", resource.ResourceName, err)
		}
		info := topics[resource.ResourceName]
		for _, c := range resource.Configs {
			info.configs = append(info.configs, kadm.Config{Key: c.Name, Value: c.Value, Sensitive: c.IsSensitive, Source: c.Source})
		}
		topics[resource.ResourceName] = info
	}
	return topics, nil
}

// offsetKind selects one of a partition's offsets.
type offsetKind int

const (
	logStart offsetKind = iota
	highWatermark
	lastStable
	// logEnd includes records that are not replicated yet, and may still be acknowledged.
	logEnd
)

// offsetSet holds one offset for each partition.
type offsetSet map[follow.Partition]int64

func (o offsetSet) partitions() []follow.Partition {
	return slices.SortedFunc(maps.Keys(o), follow.Compare)
}

// sums returns the sum of the offsets of each topic.
func (o offsetSet) sums() map[string]int64 {
	sums := map[string]int64{}
	for p, offset := range o {
		sums[p.Topic] += offset
	}
	return sums
}

// listOffsets returns the offset of the given kind for every partition of the topics. It fails if
// any offset is unavailable.
func listOffsets(ctx context.Context, client *kgo.Client, topics topicSet, kind offsetKind) (offsetSet, error) {
	const latest, earliest = -1, -2
	request, timestamp, expected := kmsg.NewPtrListOffsetsRequest(), int64(latest), 0
	switch kind {
	case logStart:
		timestamp = earliest
	case lastStable:
		request.IsolationLevel = 1
	case logEnd:
		request.ReplicaID = 0 // brokers hide unreplicated records only from consumers, which send -1
	}
	for _, name := range topics.names() {
		topic := kmsg.ListOffsetsRequestTopic{Topic: name}
		for index := range topics[name].leaders {
			p := kmsg.NewListOffsetsRequestTopicPartition()
			p.Partition, p.Timestamp = int32(index), timestamp
			topic.Partitions = append(topic.Partitions, p)
			expected++
		}
		request.Topics = append(request.Topics, topic)
	}
	return requestOffsets(ctx, client, request, expected)
}

// requestOffsets sends a ListOffsets request. It fails unless the response has offsets for the
// expected number of partitions.
func requestOffsets(ctx context.Context, client *kgo.Client, request *kmsg.ListOffsetsRequest, expected int) (offsetSet, error) {
	offsets := offsetSet{}
	if expected == 0 {
		return offsets, nil
	}
	response, err := request.RequestWith(ctx, client)
	if err != nil {
		return nil, err
	}
	stall.Progress(ctx)
	for _, topic := range response.Topics {
		for _, p := range topic.Partitions {
			partition := follow.Partition{Topic: topic.Topic, Index: p.Partition}
			if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
				return nil, fmt.Errorf("offsets of %s: %w", partition, err)
			}
			offsets[partition] = p.Offset
		}
	}
	if len(offsets) != expected {
		return nil, fmt.Errorf("got the offsets of %d partitions, expected %d", len(offsets), expected)
	}
	return offsets, nil
}

// permanentError marks an error that a retry can't fix.
type permanentError struct{ error }

func (e permanentError) Unwrap() error { return e.error }

func permanentf(format string, args ...any) error {
	return permanentError{fmt.Errorf(format, args...)}
}

// isPermanent reports whether a retry would fail in the same way.
func isPermanent(err error) bool {
	return errors.As(err, new(permanentError)) || passing.IsPermanent(err)
}

const (
	retryPause = 200 * time.Millisecond
	// attemptMin is the shortest time without progress after which retry cancels an attempt,
	// however short the retryTimeout is.
	attemptMin = 5 * time.Second
)

// retryTimeout is how long an operation is retried while a cluster is not ready.
type retryTimeout time.Duration

// retry calls fn until it succeeds, fails permanently, or the timeout expires. The timeout starts
// at the last progress (see stall.Progress) before the first failure, so it does not limit how much
// work fn does. An attempt is canceled after half the timeout without progress, so that a
// connection to a dead broker does not use up the whole timeout.
func (p retryTimeout) retry(ctx context.Context, fn func(context.Context) error) error {
	var deadline time.Time
	for {
		idle, err := stall.Run(ctx, max(time.Duration(p)/2, attemptMin), fn)
		if deadline.IsZero() {
			deadline = time.Now().Add(time.Duration(p) - idle)
		}
		if err == nil || isPermanent(err) || !time.Now().Before(deadline) {
			return err
		}
		if !pause.For(ctx, retryPause) {
			return context.Cause(ctx)
		}
	}
}

// isTransient reports whether an error is known to mean that a cluster is not ready.
func isTransient(err error) bool {
	if shards, ok := errors.AsType[*kadm.ShardErrors](err); ok && len(shards.Errs) > 0 {
		err = shards.Errs[0].Err
	}
	return passing.Is(err)
}
