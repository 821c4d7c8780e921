package mirror

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"odradek/internal/mirror/follow"
	"odradek/internal/mirror/stall"
)

// The remedies for what a target can't accept.
const (
	RejectedSettingRemedy = "change that at the source, or leave the topic out with --exclude"
	OldRecordsRemedy      = "let them expire, produce them to a new topic, or leave the topic out with --exclude"
)

// planObstacles adds to the plan's problems what the verification would reject, and what is known
// before producers are stopped.
func (s *Switch) planObstacles(ctx context.Context, v *survey) error {
	mirrors := topicSet{}
	var uncopied []string
	for _, name := range s.Topics {
		if info, exists := v.target[name]; !exists {
			uncopied = append(uncopied, name)
		} else if s.checkMirror(name, v.source[name], info, v.copied) == nil {
			mirrors[name] = info
		}
	}
	rejected, settingsErr := s.link.rejectedSettings(ctx, mirrors.names())
	rejectedNew, newErr := s.link.rejectedInitialSettings(ctx, uncopied)
	mismatched, logsErr := s.link.mismatchedLogs(ctx, mirrors.names())
	fewer, replicasErr := s.fewerReplicas(ctx)
	s.Problems = slices.Concat(s.Problems, rejected, rejectedNew, mismatched, fewer)
	err := errors.Join(settingsErr, newErr, logsErr, replicasErr, s.planProtection(ctx), s.planFormats(ctx, mirrors))
	if len(s.Problems) > 0 {
		return nil // one of them, such as a missing permission, may be the cause of err
	}
	return err
}

// verifyNoObstacles repeats the plan's checks, also for the mirrors that were created since. It omits
// that of record formats, because the mirror has just copied the records.
func (s *Switch) verifyNoObstacles(ctx context.Context) error {
	rejected, settingsErr := s.link.rejectedSettings(ctx, s.Topics)
	mismatched, logsErr := s.link.mismatchedLogs(ctx, s.Topics)
	fewer, replicasErr := s.fewerReplicas(ctx)
	if problems := slices.Concat(rejected, mismatched, fewer); len(problems) > 0 {
		return permanentf("%s", strings.Join(problems, "; "))
	}
	return errors.Join(settingsErr, logsErr, replicasErr)
}

// rejectedSettings returns a problem for each topic whose settings differ, and which the mirror can't correct.
func (l *Link) rejectedSettings(ctx context.Context, topics []string) (problems []string, err error) {
	differences, err := l.SettingDifferences(ctx, topics)
	if err != nil {
		return nil, err
	}
	changes, texts := map[string][]kadm.AlterConfig{}, map[string][]string{}
	for _, d := range differences {
		changes[d.Topic] = append(changes[d.Topic], kadm.AlterConfig{Op: kadm.SetConfig, Name: d.Key, Value: &d.Source})
		texts[d.Topic] = append(texts[d.Topic], d.Key+"="+d.Source)
	}
	for _, topic := range slices.Sorted(maps.Keys(changes)) {
		responses, err := l.target.ValidateAlterTopicConfigs(ctx, changes[topic], topic)
		if err != nil {
			return problems, fmt.Errorf("target: %w", err)
		}
		stall.Progress(ctx)
		for _, r := range responses {
			if isBlockedByProtection(r.Err, r.ErrMessage) {
				source, err := describeSettings(ctx, l.sourceClient, []string{topic})
				if err != nil {
					return problems, fmt.Errorf("source: %w", err)
				}
				if isProtected(source[topic].Configs) {
					continue // updateSettings lifts the protection for the change
				}
			}
			if rejectsSetting(r.Err) {
				problems = append(problems, fmt.Sprintf("the target rejects %s of topic %s (%v): %s",
					strings.Join(texts[topic], ", "), topic, withMessage(r.Err, r.ErrMessage), RejectedSettingRemedy))
			}
		}
	}
	return problems, nil
}

func rejectsSetting(err error) bool {
	return errors.Is(err, kerr.InvalidConfig) || errors.Is(err, kerr.PolicyViolation)
}

// rejectedInitialSettings is like rejectedSettings for topics that have no mirror yet.
func (l *Link) rejectedInitialSettings(ctx context.Context, topics []string) (problems []string, err error) {
	if len(topics) == 0 {
		return nil, nil
	}
	described, err := l.sourceSettings(ctx, topics)
	if err != nil {
		return nil, fmt.Errorf("settings of the source's topics: %w", err)
	}
	defaults := l.targetDefaults(ctx)
	for _, topic := range topics {
		configs := map[string]*string{}
		for key, value := range (topicSettings{source: described[topic].Configs, target: defaults, replicas: 1}).initial() {
			// A key that the target does not have is only reported.
			if slices.ContainsFunc(defaults, func(c kadm.Config) bool { return c.Key == key }) {
				configs[key] = &value
			}
		}
		responses, err := l.target.ValidateCreateTopics(ctx, 1, 1, configs, topic)
		if err != nil {
			return problems, fmt.Errorf("target: %w", err)
		}
		stall.Progress(ctx)
		if r := responses[topic]; rejectsSetting(r.Err) {
			problems = append(problems, fmt.Sprintf("the target rejects the settings of topic %s (%v): %s", topic, withMessage(r.Err, r.ErrMessage), RejectedSettingRemedy))
		}
	}
	return problems, nil
}

// mismatchedLogs returns a problem for each mirror that copying can't make equal to its source: it has
// more partitions, or it has lost records that the source still has.
func (l *Link) mismatchedLogs(ctx context.Context, topics []string) (problems []string, err error) {
	// The target follows the source, so it is read first.
	target, targetStarts, err := listStarts(ctx, l.targetClient, topics)
	if err != nil {
		return nil, fmt.Errorf("target: %w", err)
	}
	source, sourceStarts, err := listStarts(ctx, l.sourceClient, topics)
	if err != nil {
		return nil, fmt.Errorf("source: %w", err)
	}
	for _, name := range source.names() {
		if theirs, ours := len(source[name].leaders), len(target[name].leaders); ours > theirs {
			problems = append(problems, fmt.Sprintf("topic %s has %d partitions at the source and %d at the target: add the missing ones at the source, or delete the mirror so that it is copied again", name, theirs, ours))
		}
	}
	for _, p := range sourceStarts.partitions() {
		if l.sameOffsets && targetStarts[p] > sourceStarts[p] {
			problems = append(problems, describeLaterStart(p, sourceStarts[p], targetStarts[p]))
		}
	}
	return problems, nil
}

func listStarts(ctx context.Context, client *kgo.Client, names []string) (topicSet, offsetSet, error) {
	topics, err := listTopics(ctx, client, nameFilter(names...))
	if err != nil {
		return nil, nil, err
	}
	starts, err := listOffsets(ctx, client, topics, logStart)
	return topics, starts, err
}

func describeLaterStart(p follow.Partition, source, target int64) string {
	return fmt.Sprintf("%s starts at offset %d at the source and at %d at the target: delete the records between them at the source too, or delete the mirror so that it is copied again",
		p, source, target)
}

// planFormats finds records of Kafka 0.10 or earlier among those that have not been copied.
func (s *Switch) planFormats(ctx context.Context, mirrors topicSet) error {
	if !s.link.sameOffsets {
		return nil
	}
	copied, err := listOffsets(ctx, s.link.targetClient, mirrors, highWatermark)
	if err != nil {
		return fmt.Errorf("target: %w", err)
	}
	old, unread, err := FindOldRecords(ctx, s.link.sourceClient, s.Topics, copied)
	if err != nil {
		return fmt.Errorf("source: %w", err)
	}
	if len(old) > 0 {
		s.problemf("records in the format of Kafka 0.10 or earlier can't be copied (%s): %s", summarize(old), OldRecordsRemedy)
	}
	if partitions := slices.SortedFunc(maps.Keys(unread), follow.Compare); len(partitions) > 0 {
		s.notef("the record format of %s was not checked: %v", summarize(partitions), unread[partitions[0]])
	}
	return nil
}
