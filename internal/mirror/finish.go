package mirror

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"odradek/broker/base/pause"
	"odradek/internal/mirror/follow"
	"odradek/internal/mirror/stall"
)

// settleTime is how long the target's brokers may take to show changed settings.
const settleTime = 10 * time.Second

// finishedTopic is a state topic entry which records that a switch has handed a topic over to the
// target. It is needed for targets that assign their own offsets, because their topics have no
// mirror.source whose removal would show the handover. The entry is valid as long as the source
// topic's ID and end offsets are unchanged.
type finishedTopic struct {
	Source string  `json:"source"`
	Ends   []int64 `json:"ends"`
}

func finishedKey(topic string) string { return "finished/" + topic }

// FinishTopics is the last step of a switch to a target that assigns its own offsets. It marks the
// topics as handed over, so that no mirror process changes their settings, group offsets or ACLs
// again. It then restores the source's timestamp settings, which were relaxed during the copy. It
// does nothing if the target supports mirror topics.
func (l *Link) FinishTopics(ctx context.Context, topics []string) error {
	if l.sameOffsets || len(topics) == 0 {
		return nil
	}
	source, err := l.source.ListTopics(ctx, topics...)
	if err != nil {
		return fmt.Errorf("topics of the source: %w", err)
	}
	current, err := l.describeFinished(ctx, source, topics)
	if err != nil {
		return err
	}
	state := map[string]any{}
	for topic, finished := range current {
		state[finishedKey(topic)] = finished
	}
	if err := l.store.Put(ctx, state); err != nil {
		return fmt.Errorf("target: %w", err)
	}
	for deadline := (time.Time{}); ; {
		all, err := l.readSettings(ctx, topics)
		if err != nil {
			return err
		}
		var differences []SettingDifference
		for _, topic := range topics {
			differences = append(differences, all[topic].differences(topic)...)
		}
		if len(differences) == 0 {
			return nil
		}
		if !deadline.IsZero() && time.Now().After(deadline) {
			return errors.New(differences[0].String())
		}
		if err := applySettings(ctx, differences, l.target.AlterTopicConfigs); err != nil {
			return err
		}
		if deadline.IsZero() {
			deadline = time.Now().Add(settleTime)
		}
		if !pause.For(ctx, catchUpInterval) {
			return ctx.Err()
		}
	}
}

// probeState tests that [Link.FinishTopics] can write to the state topic, by deleting an unused key.
func (l *Link) probeState(ctx context.Context) error {
	if l.sameOffsets {
		return nil
	}
	err := l.store.Put(ctx, map[string]any{finishedKey(""): nil})
	if errors.Is(err, kerr.TopicAuthorizationFailed) {
		return fmt.Errorf("the user of the target needs Create and Write on topic %s, to record the handover: %w", stateTopic(l.sourceID), err)
	}
	if err != nil {
		return fmt.Errorf("target: %w", err)
	}
	return nil
}

// probeFinish tests that the target accepts the changes of [Link.FinishTopics], without making them.
func (l *Link) probeFinish(ctx context.Context, topics []string) error {
	all, err := l.readSettings(ctx, topics)
	if err != nil {
		return err
	}
	var differences []SettingDifference
	for _, topic := range topics {
		differences = append(differences, all[topic].differences(topic)...)
	}
	if err := applySettings(ctx, differences, l.target.ValidateAlterTopicConfigs); err != nil {
		return err
	}
	return l.probeState(ctx)
}

// applySettings sends the source's values to the target, with one request for each distinct value.
func applySettings(ctx context.Context, differences []SettingDifference, send func(context.Context, []kadm.AlterConfig, ...string) (kadm.AlterConfigsResponses, error)) error {
	var order []setting
	topics := map[setting][]string{}
	for _, d := range differences {
		s := setting{d.Key, d.Source}
		if topics[s] == nil {
			order = append(order, s)
		}
		topics[s] = append(topics[s], d.Topic)
	}
	for _, s := range order {
		responses, err := send(ctx, []kadm.AlterConfig{{Op: kadm.SetConfig, Name: s.key, Value: &s.value}}, topics[s]...)
		if err != nil {
			return fmt.Errorf("set %s on the target: %w", s.key, err)
		}
		for _, r := range responses {
			if r.Err != nil {
				return fmt.Errorf("%s of the target's topic %s can't be set to %s: %w", s.key, r.Name, s.value, withMessage(r.Err, r.ErrMessage))
			}
		}
		stall.Progress(ctx)
	}
	return nil
}

// ReopenTopics undoes [Link.FinishTopics]: the topics are mirrored again.
func (l *Link) ReopenTopics(ctx context.Context, topics []string) error {
	if l.sameOffsets {
		return nil
	}
	if err := l.refreshState(ctx); err != nil {
		return err
	}
	state := map[string]any{}
	for _, topic := range topics {
		if l.store.Get(finishedKey(topic), new(finishedTopic)) {
			state[finishedKey(topic)] = nil
		}
	}
	return l.store.Put(ctx, state)
}

// finishedTopics reports, for each source topic, whether a switch has handed it over to the target
// and the source topic is unchanged since.
func (l *Link) finishedTopics(ctx context.Context, source kadm.TopicDetails) (map[string]bool, error) {
	if l.sameOffsets {
		return nil, nil
	}
	if err := l.refreshState(ctx); err != nil {
		return nil, err
	}
	names := slices.DeleteFunc(source.Names(), func(name string) bool { return !l.store.Get(finishedKey(name), new(finishedTopic)) })
	current, err := l.describeFinished(ctx, source, names)
	finished := map[string]bool{}
	for name, now := range current {
		var stored finishedTopic
		finished[name] = l.store.Get(finishedKey(name), &stored) && stored.Source == now.Source && slices.Equal(stored.Ends, now.Ends)
	}
	return finished, err
}

func (l *Link) describeFinished(ctx context.Context, source kadm.TopicDetails, topics []string) (map[string]finishedTopic, error) {
	listed, err := follow.ListBounds(ctx, l.sourceClient, topics)
	if err != nil {
		return nil, fmt.Errorf("source: %w", err)
	}
	current := map[string]finishedTopic{}
	for _, topic := range topics {
		finished := finishedTopic{Source: SourceOf(l.sourceID, source[topic].ID)}
		for index := range listed.Partitions(topic) {
			bounds, err := listed.Of(follow.Partition{Topic: topic, Index: index})
			if err != nil {
				return nil, fmt.Errorf("source: %w", err)
			}
			finished.Ends = append(finished.Ends, bounds.End)
		}
		current[topic] = finished
	}
	return current, nil
}
