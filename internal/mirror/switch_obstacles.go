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

	"odradek/internal/mirror/follow"
	"odradek/internal/mirror/stall"
)

// planObstacles adds the settings and records that the target can't accept to the plan's problems.
func (s *Switch) planObstacles(ctx context.Context, v *survey) error {
	source, target := topicSet{}, topicSet{}
	for _, name := range s.Topics {
		source[name] = v.source[name]
		if info, exists := v.target[name]; exists {
			target[name] = info
		}
	}
	problems, err := s.link.rejectedSettings(ctx, target.names())
	s.Problems = append(s.Problems, problems...)
	if err == nil && s.link.sameOffsets {
		err = s.planFormats(ctx, source, target)
	}
	if len(s.Problems) > 0 {
		return nil // one of them, such as a missing permission, may be the cause of err
	}
	return err
}

// verifySettings repeats the plan's check of the settings, also for the mirrors that were created since.
func (s *Switch) verifySettings(ctx context.Context) error {
	problems, err := s.link.rejectedSettings(ctx, s.Topics)
	if len(problems) > 0 {
		return permanentf("%s", strings.Join(problems, "; "))
	}
	return err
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
			if errors.Is(r.Err, kerr.InvalidConfig) || errors.Is(r.Err, kerr.PolicyViolation) {
				problems = append(problems, fmt.Sprintf("the target rejects %s of topic %s (%v): change that at the source, or leave the topic out with --exclude",
					strings.Join(texts[topic], ", "), topic, withMessage(r.Err, r.ErrMessage)))
			}
		}
	}
	return problems, nil
}

// planFormats finds the logs that start with records of Kafka 0.10 or earlier. It reads only those of
// which nothing has been copied.
func (s *Switch) planFormats(ctx context.Context, source, target topicSet) error {
	starts, startsErr := listOffsets(ctx, s.link.sourceClient, source, logStart)
	ends, endsErr := listOffsets(ctx, s.link.sourceClient, source, highWatermark)
	if err := errors.Join(startsErr, endsErr); err != nil {
		return fmt.Errorf("source: %w", err)
	}
	copied, err := listOffsets(ctx, s.link.targetClient, target, highWatermark)
	if err != nil {
		return fmt.Errorf("target: %w", err)
	}
	var old []follow.Partition
	for _, p := range starts.partitions() {
		if start := starts[p]; copied[p] <= start && start < ends[p] && follow.HasOldFormat(ctx, s.link.sourceClient, p, start) {
			old = append(old, p)
		}
		stall.Progress(ctx)
	}
	if len(old) > 0 {
		s.problemf("records in the format of Kafka 0.10 or earlier can't be copied (%s): let them expire, produce them to a new topic, or leave the topic out with --exclude", summarize(old))
	}
	return nil
}
