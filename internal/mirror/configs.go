package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/passing"
	"odradek/broker/config"
	"odradek/broker/protocol/paging"
	"odradek/internal/admin/topicinfo"
	"odradek/internal/mirror/stall"
)

const (
	timestampTypeKey   = "message.timestamp.type"
	timestampBeforeKey = "message.timestamp.before.max.ms"
	timestampAfterKey  = "message.timestamp.after.max.ms"
	// timestampDifferenceKey is the limit in both directions that Kafka had before 4.0.
	timestampDifferenceKey = "message.timestamp.difference.max.ms"
)

var unlimited = strconv.FormatInt(math.MaxInt64, 10)

// inherited lists the topic settings that can delete, change or reject records. Their effective
// values are copied even if the source topic only inherits them from the broker. The two clusters
// may have different defaults, and Kafka labels some configured values, such as
// log.retention.hours, as defaults.
var inherited = []string{
	"cleanup.policy", "compression.type", "delete.retention.ms", "max.compaction.lag.ms", "max.message.bytes", "min.compaction.lag.ms",
	"retention.bytes", "retention.ms", "unclean.leader.election.enable", timestampAfterKey, timestampBeforeKey, timestampTypeKey,
}

// relaxed holds settings that override the source's while records are copied to a target that
// assigns its own offsets. Without them, the target could replace the timestamps of copied records,
// or reject the records as too old.
var relaxed = map[string]string{timestampTypeKey: "CreateTime", timestampBeforeKey: unlimited}

// assumedSettings stand for those of a cluster that lacks DescribeConfigs. The target's default retention
// could delete records that the source keeps. assumedKey marks them.
var assumedSettings = []kadm.Config{{Key: assumedKey, Value: new("true")}, {Key: "retention.ms", Value: new("-1")}, {Key: "retention.bytes", Value: new("-1")}}

const assumedKey = "(assumed)"

// isMirrorKey reports whether a key configures mirroring itself.
func isMirrorKey(key string) bool { return key == config.MirrorSource || key == config.MirrorPaused }

// omissionReason returns why a topic setting is not copied, or "" if it is copied.
func omissionReason(key, value string, replicas int) string {
	switch {
	case strings.HasSuffix(key, ".replication.throttled.replicas"), key == config.MovingReplicas, key == config.ReplicationGoal,
		key == config.PinnedTopic, key == config.ThrottleUndo:
		return "it refers to nodes of the source"
	case strings.HasPrefix(key, "remote.") || strings.HasPrefix(key, "local.retention."):
		return "it configures tiered storage"
	case key == config.DeletionProtection && !strings.EqualFold(value, "true"):
		return "the mirror never removes a protection"
	case key == "internal.segment.bytes":
		return "it is meant for tests"
	case key == "min.insync.replicas":
		if n, err := strconv.Atoi(value); err == nil && n > replicas {
			return "the mirror has fewer replicas"
		}
	}
	return ""
}

// topicSettings is the input from which a mirror's settings are derived.
type topicSettings struct {
	// source and target are the topic's settings as each cluster describes them. If the target
	// topic does not exist yet, target holds the target cluster's defaults.
	source, target []kadm.Config
	replicas       int // of the target's topic
	relax          bool
}

// wanted returns the effective values that the target's topic must have, and a remark for each
// setting of the source that is not copied.
func (s topicSettings) wanted() (want map[string]string, remarks []string) {
	want = map[string]string{}
	if valueOf(s.source, assumedKey) != "" {
		remarks = append(remarks, "the source does not offer Kafka's request for settings, so the copy has unlimited retention: set its retention and cleanup.policy after the switch")
	}
	for _, c := range s.source {
		own := c.Source == kmsg.ConfigSourceDynamicTopicConfig
		if c.Value == nil || c.Sensitive || isMirrorKey(c.Key) || c.Key == timestampDifferenceKey || !own && !slices.Contains(inherited, c.Key) && !s.needsDurability(c.Key) {
			continue
		}
		if reason := omissionReason(c.Key, *c.Value, s.replicas); reason != "" {
			remarks = append(remarks, fmt.Sprintf("%s=%s is not copied: %s", c.Key, *c.Value, reason))
			continue
		}
		want[c.Key] = *c.Value
	}
	if difference := valueOf(s.source, timestampDifferenceKey); difference != "" {
		for _, key := range []string{timestampBeforeKey, timestampAfterKey} {
			if cmp.Or(want[key], unlimited) == unlimited {
				want[key] = difference
			}
		}
	}
	// segment.bytes also limits the size of a batch, so the target needs the source's value if its
	// own is below max.message.bytes.
	if segment := valueOf(s.source, "segment.bytes"); segment != "" {
		isSet := slices.ContainsFunc(s.target, func(c kadm.Config) bool {
			return c.Key == "segment.bytes" && c.Source == kmsg.ConfigSourceDynamicTopicConfig && c.MaybeValue() == segment
		})
		if isSet || parseIntOr(valueOf(s.target, "segment.bytes"), math.MaxInt64) < parseIntOr(want["max.message.bytes"], 0) {
			want["segment.bytes"] = segment
		}
	}
	for _, key := range slices.Sorted(maps.Keys(relaxed)) {
		if value, ok := want[key]; s.relax && ok && value != relaxed[key] {
			remarks = append(remarks, fmt.Sprintf("%s=%s is not set until the switch: the target would reject or change older records", key, value))
			want[key] = relaxed[key]
		}
	}
	if valueOf(s.target, timestampDifferenceKey) != "" {
		limit := max(parseIntOr(want[timestampBeforeKey], math.MaxInt64), parseIntOr(want[timestampAfterKey], math.MaxInt64))
		want[timestampDifferenceKey] = strconv.FormatInt(limit, 10)
	}
	return want, remarks
}

func parseIntOr(text string, fallback int64) int64 {
	if n, err := strconv.ParseInt(text, 10, 64); err == nil {
		return n
	}
	return fallback
}

// changes returns the alterations that give the target's topic the wanted values. It leaves keys
// that are not copied unchanged.
func (s topicSettings) changes() (changes []kadm.AlterConfig) {
	want, _ := s.wanted()
	for _, c := range s.target {
		_, wanted := want[c.Key]
		if !wanted && c.Source == kmsg.ConfigSourceDynamicTopicConfig && c.Value != nil && CopiesKey(c.Key) && omissionReason(c.Key, *c.Value, s.replicas) == "" {
			changes = append(changes, kadm.AlterConfig{Op: kadm.DeleteConfig, Name: c.Key})
		}
	}
	for key, value := range want {
		if !slices.ContainsFunc(s.target, func(c kadm.Config) bool {
			return c.Key == key && c.Value != nil && topicinfo.SameValue(*c.Value, value)
		}) {
			changes = append(changes, kadm.AlterConfig{Op: kadm.SetConfig, Name: key, Value: &value})
		}
	}
	slices.SortFunc(changes, func(a, b kadm.AlterConfig) int { return strings.Compare(a.Name, b.Name) })
	return changes
}

// initial returns the settings with which to create the target topic. It omits a setting if the
// source uses its default and the target's default is the same.
func (s topicSettings) initial() map[string]string {
	want, _ := s.wanted()
	maps.DeleteFunc(want, func(key, value string) bool {
		isSet := slices.ContainsFunc(s.source, func(c kadm.Config) bool { return c.Key == key && c.Source != kmsg.ConfigSourceDefaultConfig })
		return !isSet && value != "" && topicinfo.SameValue(valueOf(s.target, key), value)
	})
	return want
}

// valueOf returns a setting's value, or "" if it has none.
func valueOf(settings []kadm.Config, key string) string {
	for i := range settings {
		if settings[i].Key == key {
			return settings[i].MaybeValue()
		}
	}
	return ""
}

func isProtected(settings []kadm.Config) bool {
	return strings.EqualFold(valueOf(settings, config.DeletionProtection), "true")
}

// isBlockedByProtection reports whether a change of settings was rejected because the topic is protected.
func isBlockedByProtection(err error, message string) bool {
	return errors.Is(err, kerr.PolicyViolation) && strings.Contains(message, config.DeletionProtection)
}

func isCompacted(settings []kadm.Config) bool {
	return strings.Contains(valueOf(settings, "cleanup.policy"), "compact")
}

// describeSettings returns the settings of topics by name. If the user may not read some of them, it
// returns TOPIC_AUTHORIZATION_FAILED with a complete result, whereas kadm would drop the others.
func describeSettings(ctx context.Context, client kmsg.Requestor, topics []string) (describedSettings, error) {
	if len(topics) == 0 {
		return nil, nil
	}
	request := kmsg.NewPtrDescribeConfigsRequest()
	for _, name := range topics {
		request.Resources = append(request.Resources, kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: name})
	}
	response, err := paging.DescribeConfigs(ctx, client, request)
	stall.Progress(ctx)
	byName := describedSettings{}
	if passing.IsUnsupported(err) {
		for _, name := range topics {
			byName[name] = kadm.ResourceConfig{Name: name, Configs: assumedSettings}
		}
		return byName, nil
	} else if err != nil {
		return nil, err
	}
	for _, resource := range response.Resources {
		topic := kadm.ResourceConfig{Name: resource.ResourceName, Err: kerr.ErrorForCode(resource.ErrorCode)}
		for _, c := range resource.Configs {
			topic.Configs = append(topic.Configs, kadm.Config{Key: c.Name, Value: c.Value, Sensitive: c.IsSensitive, Source: c.Source})
		}
		if byName[topic.Name] = topic; resource.ErrorCode == kerr.TopicAuthorizationFailed.Code {
			err = fmt.Errorf("topic %s: %w", topic.Name, topic.Err)
		}
	}
	return byName, err
}

type describedSettings map[string]kadm.ResourceConfig

func (d describedSettings) of(topic string) ([]kadm.Config, error) {
	described, ok := d[topic]
	if !ok {
		described.Err = kerr.UnknownTopicOrPartition
	}
	if described.Err != nil {
		return nil, fmt.Errorf("its settings can't be read: %w", described.Err)
	}
	return described.Configs, nil
}
