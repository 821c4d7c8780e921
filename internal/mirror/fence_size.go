package mirror

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/base/pause"
	"odradek/internal/mirror/follow"
)

const messageBytesKey = "max.message.bytes"

// sizeLimit holds the topic settings with which Kafka rejects the records of every user.
//
// A limit of 0 would also reject transaction markers, which Kafka's coordinator never retries, so
// their transactions would hang. A marker has 78 bytes, and is never compressed. The smallest batch
// of records has 68 bytes, but more than 80 once the broker has compressed it with gzip.
var sizeLimit = []setting{{messageBytesKey, "80"}, {"compression.type", "gzip"}}

// savedSettings holds what sizeLimit replaces on a topic.
type savedSettings struct {
	Values map[string]string `json:"values"`
	// Own lists the keys that were set on the topic itself.
	Own []string `json:"own,omitempty"`
	// Kept is set if an earlier, finished switch has set the limit. It then outlasts an undo.
	Kept bool `json:"kept,omitempty"`
}

func hasSizeLimit(configs []kadm.Config) bool {
	return valueOf(configs, messageBytesKey) == sizeLimit[0].value
}

// limited reports whether a switch sets sizeLimit.
func (e *switchEntry) limited() bool { return len(e.Topics) > 0 && e.Topics[0].Saved != nil }

func sizeLimitChanges() (changes []kadm.AlterConfig) {
	for _, s := range sizeLimit {
		changes = append(changes, kadm.AlterConfig{Op: kadm.SetConfig, Name: s.key, Value: &s.value})
	}
	return changes
}

// planSizeLimit adds sizeLimit to the fence. If the source rejects it, producers can't be stopped
// for certain, which the operator has to accept.
func (s *Switch) planSizeLimit(ctx context.Context, history *switchHistory) error {
	responses, err := s.link.source.ValidateAlterTopicConfigs(ctx, sizeLimitChanges(), s.Topics...)
	for i := 0; err == nil && i < len(responses); i++ {
		err = withMessage(responses[i].Err, responses[i].ErrMessage)
	}
	if err == nil {
		return s.saveSettings(ctx, history)
	}
	if !isPermanent(err) {
		return err
	}
	unstopped := "producers"
	if s.entry.Fence == byACL {
		unstopped = "super users and IAM identities"
	}
	if s.options.AcceptWritableSource {
		s.notef("%s can still write to the source after the switch, and their records will not be copied", unstopped)
	} else {
		s.problemf("%s could still write to the source after the switch, because %s can't be lowered there (%v): "+
			"grant AlterConfigs on the topics, or stop the producers yourself and use --accept-writable-source", unstopped, messageBytesKey, err)
	}
	return nil
}

// saveSettings notes in the switch's entry the settings that sizeLimit will replace.
func (s *Switch) saveSettings(ctx context.Context, history *switchHistory) error {
	described, err := describeSettings(ctx, s.link.sourceClient, s.Topics)
	if err != nil {
		return err
	}
	for i := range s.entry.Topics {
		topic := &s.entry.Topics[i]
		configs, err := described.of(topic.Name)
		saved := savedSettings{Values: map[string]string{}}
		if err == nil && hasSizeLimit(configs) {
			c, moved := history.moved[topic.Name]
			saved.Kept = moved && !c.released
			configs, err = history.withoutSizeLimit(topic.Name, configs)
		}
		if err != nil {
			return fmt.Errorf("topic %s: %w", topic.Name, err)
		}
		for _, each := range sizeLimit {
			saved.Values[each.key] = valueOf(configs, each.key)
			if isSetOnTopic(configs, each.key) {
				saved.Own = append(saved.Own, each.key)
			}
		}
		topic.Saved = &saved
	}
	return nil
}

// refreshSaved repeats saveSettings, because the mirror may have needed hours to catch up.
func (s *Switch) refreshSaved(ctx context.Context) error {
	if !s.entry.limited() {
		return nil
	}
	history, err := s.log.read(ctx)
	if err != nil {
		return err
	}
	return s.saveSettings(ctx, history)
}

// withoutSizeLimit returns the settings that a topic had before a switch set sizeLimit.
func (h *switchHistory) withoutSizeLimit(topic string, configs []kadm.Config) ([]kadm.Config, error) {
	for _, c := range []claim{h.claims[topic], h.moved[topic]} {
		if c.movedTopic == nil || c.Saved == nil {
			continue
		}
		configs = slices.Clone(configs)
		for i, config := range configs {
			if value, saved := c.Saved.Values[config.Key]; saved {
				configs[i].Value, configs[i].Source = &value, kmsg.ConfigSourceDefaultConfig
			}
			if slices.Contains(c.Saved.Own, config.Key) {
				configs[i].Source = kmsg.ConfigSourceDynamicTopicConfig
			}
		}
		return configs, nil
	}
	return nil, permanentf("a switch has lowered its %s, but %s lacks the earlier value: set that and compression.type at the source", messageBytesKey, JournalTopic)
}

// sourceSettings is describeSettings for the source, without the settings of a fence. If those were
// copied, they would stop the producers on the target too.
func (l *Link) sourceSettings(ctx context.Context, topics []string) (describedSettings, error) {
	described, err := describeSettings(ctx, l.sourceClient, topics)
	var history *switchHistory
	var unread error
	for name, topic := range described {
		if !hasSizeLimit(topic.Configs) {
			continue
		}
		if history == nil && unread == nil {
			history, unread = switchLog{client: l.sourceClient}.read(ctx)
		}
		if topic.Err = asPending("a switch has changed them", unread); unread == nil {
			topic.Configs, topic.Err = history.withoutSizeLimit(name, topic.Configs)
		}
		described[name] = topic
	}
	return described, err
}

// liftSizeLimit restores the saved settings. A topic that was created again keeps its own, unless the
// limit has reached it.
func liftSizeLimit(ctx context.Context, client *kgo.Client, topics []movedTopic) error {
	filter := nameFilter((&switchEntry{Topics: topics}).names()...)
	current, err := listTopics(ctx, client, filter)
	isRecreated := func(t movedTopic) bool {
		info, exists := current[t.Name]
		return exists && !strings.HasSuffix(t.Source, SourceOf("", info.id))
	}
	if err == nil && slices.ContainsFunc(topics, isRecreated) && pause.For(ctx, applyTime) {
		current, err = describeTopics(ctx, client, filter, messageBytesKey)
	}
	if err = cmp.Or(err, ctx.Err()); err != nil {
		return err
	}
	topics = slices.DeleteFunc(slices.Clone(topics), func(t movedTopic) bool { return isRecreated(t) && !hasSizeLimit(current[t.Name].configs) })
	return setSizeLimit(ctx, client, topics, false)
}

// setSizeLimit sets sizeLimit on the topics whose settings were saved or, unless set, restores these.
func setSizeLimit(ctx context.Context, client *kgo.Client, topics []movedTopic, set bool) error {
	values := map[string][]setting{}
	for _, topic := range topics {
		switch {
		case topic.Saved == nil:
		case set:
			values[topic.Name] = sizeLimit
		case !topic.Saved.Kept:
			for _, each := range sizeLimit {
				own := setting{key: each.key}
				if slices.Contains(topic.Saved.Own, each.key) {
					own.value = topic.Saved.Values[each.key]
				}
				values[topic.Name] = append(values[topic.Name], own)
			}
		}
	}
	return setTopicSettings(ctx, client, values)
}

// confirmSizeLimit checks that every partition leader has sizeLimit on the topics whose settings
// were saved or, unless present, on none of those from which it is lifted.
func confirmSizeLimit(ctx context.Context, client *kgo.Client, topics topicSet, moved []movedTopic, present bool) error {
	changed := topicSet{}
	for _, topic := range moved {
		if info, exists := topics[topic.Name]; exists && topic.Saved != nil && (present || !topic.Saved.Kept) {
			changed[topic.Name] = info
		}
	}
	leaders, err := changed.leaders()
	if err != nil {
		return err
	}
	for _, leader := range leaders {
		led := changed.ledBy(leader)
		described, err := describeSettings(ctx, client.Broker(int(leader)), led.names())
		if err != nil {
			return err
		}
		for _, name := range led.names() {
			configs, err := described.of(name)
			applied := !hasSizeLimit(configs)
			if present {
				applied = !slices.ContainsFunc(sizeLimit, func(s setting) bool { return valueOf(configs, s.key) != s.value })
			}
			if err != nil || !applied {
				return errors.Join(fmt.Errorf("topic %s: broker %d has not applied the change of %s yet, or it was changed again", name, leader, messageBytesKey), err)
			}
		}
	}
	return nil
}

// skipNewMarkers removes from the source's last stable offsets and end offsets the markers that
// were appended to a partition after it had settled.
func (s *Switch) skipNewMarkers(ctx context.Context, stable, ends offsetSet) error {
	if !s.entry.limited() {
		return nil
	}
	if err := skipMarkers(ctx, s.link.sourceClient, s.settled, ends); err != nil {
		return err
	}
	s.settled = offsetSet{}
	for p, end := range ends {
		if stable[p] >= end {
			stable[p], s.settled[p] = end, end
		}
	}
	return nil
}

// skipMarkers lowers each offset in ends to the one in base if only transaction markers lie between
// them. Under sizeLimit, a producer can still start a transaction, and each attempt leaves a marker.
func skipMarkers(ctx context.Context, client *kgo.Client, base, ends offsetSet) error {
	grown := slices.DeleteFunc(base.partitions(), func(p follow.Partition) bool { return ends[p] <= base[p] })
	skipped := make([]bool, len(grown))
	err := inParallel(ctx, len(grown), func(ctx context.Context, i int) (err error) {
		skipped[i], err = hasOnlyMarkers(ctx, client, grown[i], base[grown[i]], ends[grown[i]])
		return err
	})
	for i, p := range grown {
		if skipped[i] {
			ends[p] = base[p]
		}
	}
	return err
}

// hasOnlyMarkers reports whether the readable part of a range of offsets has no records.
func hasOnlyMarkers(ctx context.Context, client *kgo.Client, p follow.Partition, from, to int64) (bool, error) {
	bounds, err := follow.BoundsOf(ctx, client, p)
	if err != nil {
		return false, err
	}
	for batch, err := range follow.Scan(ctx, client, p, max(from, bounds.Start), min(to, bounds.End)) {
		if errors.Is(err, kerr.OffsetOutOfRange) {
			return false, fmt.Errorf("%w: %v", errPending, err) // retention has just deleted the start
		}
		if err != nil || !batch.IsControl() {
			return false, err
		}
	}
	return true, nil
}

// isUnchanged reports whether a topic has received no records since its switch was committed. ends
// holds the topic's current end offsets.
func (t *movedTopic) isUnchanged(ctx context.Context, source *kgo.Client, ends offsetSet) (bool, error) {
	base, now := offsetSet{}, offsetSet{}
	for index := int32(0); ; index++ {
		p := follow.Partition{Topic: t.Name, Index: index}
		end, exists := ends[p]
		if !exists {
			break
		}
		if now[p] = end; int(index) < len(t.Ends) {
			base[p] = t.Ends[index]
		}
	}
	err := skipMarkers(ctx, source, base, now)
	return now.sums()[t.Name] == t.End, err
}
