package mirror

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/pause"
	"odradek/broker/config"
	"odradek/broker/protocol/placed"
)

// fence is the method by which a switch keeps producers from writing to the source.
type fence string

const (
	// manual means that nothing blocks writes: the operator has to stop the producers.
	manual fence = "manual"
	// bySize sets sizeLimit on the source's topics.
	bySize fence = "size"
	// byACL denies writes to all but super users. It is combined with sizeLimit if possible.
	byACL fence = "acl"
	// readOnly sets mirror.source on the source's topics, which makes odradek reject writes to
	// them.
	readOnly fence = "read-only"
)

// applyTime is how long a broker may take to enforce a fence that it has received.
const applyTime = time.Second

// quietTime is how long the source must be unchanged before producers count as stopped.
func (e *switchEntry) quietTime() time.Duration {
	if e.Fence == readOnly || e.limited() {
		return applyTime
	}
	return 10 * time.Second
}

const (
	// switchingPrefix is the prefix of the mirror.source value that a source topic has during a
	// switch. The value matches no mirror's source, so a mirror in the opposite direction ignores
	// the topic.
	switchingPrefix = "switching/"
	// movedAway takes the place of the topic ID in the source topic's mirror.source after a switch
	// to a target that assigns its own offsets.
	movedAway = "moved"
)

// chooseFence returns the fence that the source supports and permits for the topics, apart from
// sizeLimit.
func (l *Link) chooseFence(ctx context.Context, topics []string) (fence, error) {
	supported, err := supportsMirrors(ctx, l.source)
	if supported || err != nil && !isPermanent(err) {
		return readOnly, err
	}
	if err != nil { // the user may have permissions only for these topics
		responses, err := validateReadOnly(ctx, l.source, topics)
		if err != nil || slices.ContainsFunc(responses, func(r kadm.AlterConfigsResponse) bool { return r.Err == nil }) {
			return readOnly, err
		}
	}
	if usesIAM(l.sourceClient) {
		return manual, nil
	}
	if _, err := describeACLs(ctx, l.sourceClient); !isPermanent(err) {
		return byACL, err
	}
	return manual, nil
}

// planFence chooses how the switch stops the producers.
func (s *Switch) planFence(ctx context.Context, history *switchHistory) (err error) {
	if s.entry.Fence, err = s.link.chooseFence(ctx, s.Topics); err != nil || s.entry.Fence == readOnly {
		return err
	}
	if err := s.planSizeLimit(ctx, history); err != nil {
		return err
	}
	if s.entry.Fence == byACL {
		return s.planRules(ctx, history)
	}
	if s.entry.limited() {
		s.entry.Fence = bySize
	}
	return nil
}

// validateReadOnly asks whether the fence readOnly can be set on the topics, and changes nothing.
func validateReadOnly(ctx context.Context, source *kadm.Client, topics []string) (kadm.AlterConfigsResponses, error) {
	change := []kadm.AlterConfig{{Op: kadm.SetConfig, Name: config.MirrorSource, Value: kadm.StringPtr(switchingPrefix + "plan")}}
	responses, err := source.ValidateAlterTopicConfigs(ctx, change, topics...)
	if err != nil {
		return nil, fmt.Errorf("test AlterConfigs on topics: %w", err)
	}
	return responses, nil
}

// raiseFence makes the topics of a switch read-only at the source.
func raiseFence(ctx context.Context, source *kgo.Client, e *switchEntry) error {
	switch e.Fence {
	case readOnly:
		values := map[string]string{}
		for _, topic := range e.Topics {
			values[topic.Name] = switchingPrefix + e.Switch
		}
		return setMirrorSources(ctx, source, values)
	case byACL:
		if err := changeFenceRules(ctx, source, e.Topics, createRules); err != nil {
			return err
		}
	}
	return setSizeLimit(ctx, source, e.Topics, true)
}

// liftFence reverts raiseFence, making the given source topics writable again. It does not check
// first whether the fence is in place, because the broker that responds may not have applied it
// yet.
func liftFence(ctx context.Context, source *kgo.Client, f fence, topics []movedTopic) error {
	switch f {
	case readOnly:
		values := map[string]string{}
		for _, topic := range topics {
			values[topic.Name] = topic.Previous
		}
		return setMirrorSources(ctx, source, values)
	case byACL:
		return errors.Join(liftSizeLimit(ctx, source, topics), changeFenceRules(ctx, source, topics, deleteRules))
	}
	return liftSizeLimit(ctx, source, topics)
}

// setMirrorSources sets mirror.source by topic name, as setTopicSettings does.
func setMirrorSources(ctx context.Context, client *kgo.Client, values map[string]string) error {
	settings := map[string][]setting{}
	for name, value := range values {
		settings[name] = []setting{{config.MirrorSource, value}}
	}
	return setTopicSettings(ctx, client, settings)
}

// setTopicSettings changes settings by topic name; an empty value removes its key. Topics that don't
// exist are skipped.
func setTopicSettings(ctx context.Context, client *kgo.Client, settings map[string][]setting) error {
	if len(settings) == 0 {
		return nil
	}
	request := kmsg.NewPtrIncrementalAlterConfigsRequest()
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: name}
		for _, s := range settings[name] {
			change := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: s.key, Op: kmsg.IncrementalAlterConfigOpDelete}
			if s.value != "" {
				change.Op, change.Value = kmsg.IncrementalAlterConfigOpSet, &s.value
			}
			resource.Configs = append(resource.Configs, change)
		}
		request.Resources = append(request.Resources, resource)
	}
	response, err := request.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	for _, resource := range response.Resources {
		if err := kerr.ErrorForCode(resource.ErrorCode); err != nil && !errors.Is(err, kerr.UnknownTopicOrPartition) {
			return fmt.Errorf("set %s of topic %s: %w", settings[resource.ResourceName][0].key, resource.ResourceName, err)
		}
	}
	return nil
}

// confirmFence fails unless every partition leader enforces the fence. Brokers apply metadata
// asynchronously, so a leader may accept records for some time after the controller's response.
func confirmFence(ctx context.Context, source *kgo.Client, e *switchEntry, topics topicSet) error {
	switch e.Fence {
	case readOnly:
		return confirmMirrors(ctx, source, topics, func(value string) bool { return value == switchingPrefix+e.Switch })
	case byACL:
		var denials []rule
		for _, name := range topics.names() {
			denials = append(denials, denyWrites(name))
		}
		if err := confirmRules(ctx, source, topics, denials, true); err != nil {
			return err
		}
	}
	return confirmSizeLimit(ctx, source, topics, e.Topics, true)
}

// confirmLifted returns an error if any partition leader of the topics still blocks writes with the
// fence.
func confirmLifted(ctx context.Context, source *kgo.Client, f fence, moved []movedTopic) error {
	topics, err := listTopics(ctx, source, nameFilter((&switchEntry{Topics: moved}).names()...))
	switch {
	case err != nil:
		return err
	case f == readOnly:
		return confirmMirrors(ctx, source, topics, func(value string) bool { return !strings.HasPrefix(value, switchingPrefix) })
	case f == byACL:
		if err := confirmRules(ctx, source, topics, fenceRules(moved), false); err != nil {
			return err
		}
	}
	return confirmSizeLimit(ctx, source, topics, moved, false)
}

// fenceIsAbsent reports whether no partition leader enforces the fence on the topics. It returns
// false if that can't be determined. It checks twice, because a broker may be about to apply a
// fence that another process has requested.
func fenceIsAbsent(ctx context.Context, source *kgo.Client, f fence, moved []movedTopic) bool {
	absent := func(ctx context.Context) error {
		topics, err := listTopics(ctx, source, nameFilter((&switchEntry{Topics: moved}).names()...))
		if err == nil && len(topics) < len(moved) {
			err = permanentf("a topic is not visible")
		}
		if err != nil {
			return err
		}
		return confirmLifted(ctx, source, f, moved)
	}
	wait := retryTimeout(attemptMin)
	return wait.retry(ctx, absent) == nil && pause.For(ctx, applyTime) && wait.retry(ctx, absent) == nil
}

// confirmMirrors checks that a change of mirror.source has taken effect. It returns an error unless
// every partition leader reports a value that expected accepts, and has applied that value to its
// replica.
func confirmMirrors(ctx context.Context, client *kgo.Client, topics topicSet, expected func(string) bool) error {
	leaders, err := topics.leaders()
	if err != nil {
		return err
	}
	for _, leader := range leaders {
		if err := confirmLeader(ctx, client, leader, topics.ledBy(leader), expected); err != nil {
			return err
		}
	}
	return nil
}

// confirmLeader is confirmMirrors for one broker and the topics in which it leads partitions.
func confirmLeader(ctx context.Context, client *kgo.Client, leader int32, topics topicSet, expected func(string) bool) error {
	broker := client.Broker(int(leader))
	led, err := describeTopics(ctx, broker, nameFilter(topics.names()...), config.MirrorSource)
	if err != nil {
		return err
	}
	for _, name := range topics.names() {
		if info, known := led[name]; !known || !slices.Equal(info.leaders, topics[name].leaders) || !expected(info.mirrorSource()) {
			return fmt.Errorf("topic %s: broker %d has not applied the change yet (%s=%q)", name, leader, config.MirrorSource, info.mirrorSource())
		}
	}
	return probeReplicas(ctx, broker, leader, led)
}

// probeReplicas checks that a leader has applied to its replicas the mirror.source that it reports
// in led. It sends each partition the empty write that a copier uses to query the end offset. The
// response shows whether the replica is a mirror, because an ordinary topic rejects such a write as
// invalid.
func probeReplicas(ctx context.Context, broker kmsg.Requestor, leader int32, led topicSet) error {
	request := kmsg.NewPtrProduceRequest()
	request.Acks, request.TimeoutMillis = -1, int32(attemptMin.Milliseconds())
	names := led.names()
	for _, name := range names {
		topic := kmsg.ProduceRequestTopic{Topic: name, TopicID: led[name].id}
		for index, node := range led[name].leaders {
			if node == leader {
				p := kmsg.ProduceRequestTopicPartition{Partition: int32(index)}
				placed.Mark(&p, placed.Place{After: placed.Unknown})
				topic.Partitions = append(topic.Partitions, p)
			}
		}
		request.Topics = append(request.Topics, topic)
	}
	response, err := request.RequestWith(ctx, broker)
	if err != nil {
		return err
	}
	for i, topic := range response.Topics[:min(len(response.Topics), len(names))] {
		expected := kerr.OffsetOutOfRange
		if led[names[i]].mirrorSource() == "" {
			expected = kerr.InvalidRequest
		}
		for _, p := range topic.Partitions {
			switch p.ErrorCode {
			case expected.Code:
			case kerr.ClusterAuthorizationFailed.Code, kerr.TopicAuthorizationFailed.Code:
				// The user may not send this write, so rely on the mirror.source that the leader
				// reports.
			default:
				return fmt.Errorf("%s-%d: broker %d has not applied the change of %s yet (%v)", names[i], p.Partition, leader, config.MirrorSource, kerr.ErrorForCode(p.ErrorCode))
			}
		}
	}
	return nil
}

// promotion holds the changes that turn a mirror into an ordinary topic.
var promotion = []kadm.AlterConfig{{Op: kadm.DeleteConfig, Name: config.MirrorSource}, {Op: kadm.DeleteConfig, Name: config.MirrorPaused}}

// confirmPromoted fails until every partition of the topics accepts records from producers.
func confirmPromoted(ctx context.Context, client *kgo.Client, names []string) error {
	topics, err := listTopics(ctx, client, nameFilter(names...))
	if err != nil {
		return err
	}
	return confirmMirrors(ctx, client, topics, func(value string) bool { return value == "" })
}
