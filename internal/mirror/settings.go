package mirror

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"

	"odradek/broker/config"
	"odradek/internal/admin/topicinfo"
)

// SettingDifference is a setting whose effective value differs between a topic and its mirror.
type SettingDifference struct{ Topic, Key, Source, Target string }

func (d SettingDifference) String() string {
	return fmt.Sprintf("topic %s: %s is %s on the source and %s on the target", d.Topic, d.Key, d.Source, d.Target)
}

// SettingDifferences compares the effective values of all copied topic settings on both clusters.
// It changes nothing. It ignores keys that the target does not know, and the timestamp settings
// that the mirror overrides until [Link.FinishTopics].
func (l *Link) SettingDifferences(ctx context.Context, topics []string) ([]SettingDifference, error) {
	all, err := l.readSettings(ctx, topics)
	if err != nil {
		return nil, err
	}
	var differences []SettingDifference
	for _, topic := range topics {
		settings := all[topic]
		found := settings.differences(topic)
		if settings.relax = !l.sameOffsets; settings.relax && len(found) > 0 {
			whileCopying := settings.differences(topic)
			found = slices.DeleteFunc(found, func(d SettingDifference) bool {
				return !slices.ContainsFunc(whileCopying, func(other SettingDifference) bool { return other.Key == d.Key })
			})
		}
		differences = append(differences, found...)
	}
	return differences, nil
}

func (s topicSettings) differences(topic string) (differences []SettingDifference) {
	want, _ := s.wanted()
	for _, key := range slices.Sorted(maps.Keys(want)) {
		for _, c := range s.target {
			if c.Key == key && !topicinfo.SameValue(c.MaybeValue(), want[key]) {
				differences = append(differences, SettingDifference{Topic: topic, Key: key, Source: want[key], Target: c.MaybeValue()})
			}
		}
	}
	return differences
}

// readSettings describes topics in both clusters.
func (l *Link) readSettings(ctx context.Context, topics []string) (map[string]topicSettings, error) {
	theirs, err := l.sourceSettings(ctx, topics)
	if err != nil {
		return nil, fmt.Errorf("settings of the source's topics: %w", err)
	}
	ours, err := describeSettings(ctx, l.targetClient, topics)
	if err != nil {
		return nil, fmt.Errorf("settings of the target's topics: %w", err)
	}
	mirrors, err := l.target.ListTopics(ctx)
	if err != nil {
		return nil, fmt.Errorf("topics of the target: %w", err)
	}
	all := map[string]topicSettings{}
	for _, topic := range topics {
		source, sourceErr := theirs.of(topic)
		target, targetErr := ours.of(topic)
		if err := cmp.Or(sourceErr, targetErr); err != nil {
			return nil, fmt.Errorf("topic %s: %w", topic, err)
		}
		if l.sameOffsets && valueOf(target, config.DeletionProtection) == "" { // odradek describes it only if it is set
			target = append(target, kadm.Config{Key: config.DeletionProtection, Value: new("false")})
		}
		all[topic] = topicSettings{source: source, target: target, replicas: mirrors[topic].Partitions.NumReplicas()}
	}
	return all, nil
}
