package mirror

import (
	"context"
	"errors"
	"maps"
	"math"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/config"
	"odradek/internal/admin/groups"
	"odradek/internal/mirror/follow"
)

// The functions in this file predict what a mirror to odradek would do. They need only the source, and
// change nothing.

// SettingsForecast is what would become of one topic's settings.
type SettingsForecast struct {
	Err      error    // why the settings can't be read
	Rejected []string // the errors for values that would make a switch fail
	Omitted  []string // remarks on the settings that would not be copied
	// FormatVersion is the effective message.format.version, which only Kafka 3 and earlier have.
	FormatVersion string
}

// ForecastSettings checks the settings that would be copied against those that this release accepts.
func ForecastSettings(ctx context.Context, source *kgo.Client, topics []string) (map[string]SettingsForecast, error) {
	described, err := describeSettings(ctx, source, topics)
	if err != nil && !errors.Is(err, kerr.TopicAuthorizationFailed) {
		return nil, err
	}
	forecasts := map[string]SettingsForecast{}
	for _, topic := range topics {
		configs, err := described.of(topic)
		want, remarks := topicSettings{source: configs, replicas: math.MaxInt}.wanted()
		f := SettingsForecast{Err: err, Omitted: remarks, FormatVersion: valueOf(configs, "message.format.version")}
		for _, key := range slices.Sorted(maps.Keys(want)) {
			switch err := config.Check(config.ScopeTopic, key, want[key]); {
			case errors.Is(err, config.ErrUnknownKey):
				f.Omitted = append(f.Omitted, key+" is not copied: odradek has no such setting")
			case err != nil:
				f.Rejected = append(f.Rejected, err.Error())
			}
		}
		if len(f.Rejected) == 0 {
			if err := (config.Layers{}).CheckTopic(want); err != nil {
				f.Rejected = []string{err.Error()}
			}
		}
		forecasts[topic] = f
	}
	return forecasts, nil
}

// FindOldRecords returns the partitions that have records in the format of Kafka 0.10 or earlier, and
// the errors for those that could not be read. It skips the records before the offsets in copied, and
// reads only the first and the last of the others, because a topic's format rarely changes twice.
func FindOldRecords(ctx context.Context, source *kgo.Client, topics []string, copied map[follow.Partition]int64) (old []follow.Partition, unread map[follow.Partition]error, err error) {
	listed, err := follow.ListBounds(ctx, source, topics)
	if err != nil {
		return nil, nil, err
	}
	var partitions []follow.Partition
	for _, topic := range topics {
		for index := range max(listed.Partitions(topic), 1) {
			partitions = append(partitions, follow.Partition{Topic: topic, Index: index})
		}
	}
	var mu sync.Mutex
	unread = map[follow.Partition]error{}
	err = inParallel(ctx, len(partitions), func(ctx context.Context, i int) error {
		p, isOld := partitions[i], false
		bounds, err := listed.Of(p)
		first := max(bounds.Start, copied[p])
		for _, offset := range slices.Compact([]int64{first, bounds.End - 1}) {
			if first < bounds.End && !isOld && err == nil {
				isOld, err = follow.HasOldFormat(ctx, source, p, offset)
			}
		}
		mu.Lock()
		defer mu.Unlock()
		if isOld {
			old = append(old, p)
		} else if err != nil {
			unread[p] = err
		}
		return nil
	})
	slices.SortFunc(old, follow.Compare)
	return old, unread, err
}

// ForecastACLs returns the ACLs that a mirror of the topics would narrow or omit, by the reason. It assumes
// that every group of the source has a position in one of the topics.
func ForecastACLs(ctx context.Context, source *kgo.Client, topics []string) (map[string][]string, error) {
	rules, err := describeACLs(ctx, source)
	if err != nil {
		return nil, err
	}
	listed, err := groups.ListByID(ctx, source)
	if err != nil {
		return nil, err
	}
	state := aclState{source: rules, scope: map[aclResource]aclMode{}}
	for _, topic := range topics {
		state.scope[aclResource{kmsg.ACLResourceTypeTopic, topic}] = copyACLs
	}
	for group := range listed {
		state.scope[aclResource{kmsg.ACLResourceTypeGroup, group}] = copyACLs
	}
	plan, byReason := planACLs(state), map[string][]string{}
	for _, r := range sortedRules(rules) {
		reason := uncopiedReason(r, state, plan)
		if reason == "" && r.isFenceDenial() {
			reason = fenceLikeReason
		}
		if reason != "" {
			byReason[reason] = append(byReason[reason], r.String())
		}
	}
	return byReason, nil
}
