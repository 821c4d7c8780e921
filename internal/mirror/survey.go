package mirror

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// TopicState describes the progress of a topic's mirror.
type TopicState struct {
	Topic string `json:"topic"`
	// State is one of:
	//   - "mirror" or "paused"
	//   - "copied", if the target assigns its own offsets
	//   - "missing", if the target has no such topic
	//   - "ordinary", if the target's topic is not a mirror
	//   - "recreated", if it mirrors a topic that was deleted
	State      string           `json:"state"`
	Partitions []PartitionState `json:"partitions"`
	// Gaps are the records that the source deleted before they were copied. GapsIncomplete is set if
	// the user may not read the gaps that were recorded.
	Gaps           []Gap `json:"gaps,omitempty"`
	GapsIncomplete bool  `json:"gaps_incomplete,omitempty"`
}

// PartitionState describes the progress of a partition's mirror.
type PartitionState struct {
	Partition int32 `json:"partition"`
	SourceEnd int64 `json:"source_end"`
	// MirrorEnd is the source offset up to which the partition is copied, or -1 if it has no
	// mirror.
	MirrorEnd int64 `json:"mirror_end"`
	// Behind is the number of source offsets that are not copied yet. LagMs is the age of the first
	// record that is not copied.
	Behind int64 `json:"behind"`
	LagMs  int64 `json:"lag_ms"`
}

// Behind returns the number of offsets that the mirror lacks, and the age of the oldest missing
// record.
func (t *TopicState) Behind() (offsets int64, lag time.Duration) {
	for _, p := range t.Partitions {
		offsets, lag = offsets+p.Behind, max(lag, time.Duration(p.LagMs)*time.Millisecond)
	}
	return offsets, lag
}

// HoldsOffsets reports whether the topic keeps the offsets of groups from being copied for long.
func (t *TopicState) HoldsOffsets() bool {
	behind, lag := t.Behind()
	isLong := lag >= heldQuiet || lag == 0 // or the source is too slow to report it
	return behind > 0 && (t.State == statePaused || isLong && (t.State == stateMirror || t.State == stateCopied))
}

// surveyWait limits the wait for the records whose timestamps determine the lag.
const surveyWait = 5 * time.Second

// Survey compares the selected topics of a cluster with their mirrors. It needs no running mirror
// process. name is the mirror's name, as in Options.
func Survey(ctx context.Context, source, target []kgo.Opt, s Selection, name string) ([]TopicState, error) {
	l, err := Open(ctx, Options{Source: source, Target: target, Selection: s, Name: name})
	if err != nil {
		return nil, err
	}
	defer l.Close()
	topics, err := l.source.ListTopics(ctx)
	if err != nil {
		return nil, fmt.Errorf("source: %w", err)
	}
	selected := slices.DeleteFunc(topics.Names(), func(name string) bool { return !s.Topic(name) })
	if err := s.CheckSource(selected); err != nil {
		return nil, err
	}
	offsets, err := l.readOffsets(ctx, selected)
	if err != nil {
		return nil, err
	}
	denied := l.store.Refresh(ctx)
	if denied != nil && !errors.Is(denied, kerr.TopicAuthorizationFailed) {
		return nil, fmt.Errorf("target: %w", denied)
	}
	gaps := map[string][]Gap{}
	for _, gap := range l.gapsOf(offsets) {
		gaps[gap.Topic] = append(gaps[gap.Topic], gap)
	}
	all, next := make([]TopicState, len(offsets)), map[string]map[int32]kgo.Offset{}
	for i, t := range offsets {
		all[i] = TopicState{Topic: t.name, State: t.state, Gaps: gaps[t.name], GapsIncomplete: denied != nil}
		for _, p := range t.partitions {
			from := max(p.source.Start, p.copied)
			state := PartitionState{Partition: p.Index, SourceEnd: p.source.End, MirrorEnd: p.copied, Behind: max(p.source.End-from, 0)}
			if p.sourceErr != nil {
				state.SourceEnd = -1
			}
			if state.Behind > 0 {
				if next[t.name] == nil {
					next[t.name] = map[int32]kgo.Offset{}
				}
				next[t.name][p.Index] = kgo.NewOffset().At(from)
			}
			all[i].Partitions = append(all[i].Partitions, state)
		}
	}
	return all, measureLags(ctx, source, all, next)
}

// measureLags sets LagMs for each partition that is behind, from the timestamp of its first
// uncopied record. next holds the offsets of those records.
func measureLags(ctx context.Context, source []kgo.Opt, all []TopicState, next map[string]map[int32]kgo.Offset) error {
	waiting := 0
	for _, partitions := range next {
		waiting += len(partitions)
	}
	if waiting == 0 {
		return nil
	}
	client, err := kgo.NewClient(append(source[:len(source):len(source)], kgo.ConsumePartitions(next), kgo.FetchMaxPartitionBytes(1))...)
	if err != nil {
		return err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, surveyWait)
	defer cancel()
	ages := map[string]map[int32]int64{}
	for waiting > 0 && ctx.Err() == nil {
		client.PollFetches(ctx).EachPartition(func(p kgo.FetchTopicPartition) {
			if _, known := ages[p.Topic][p.Partition]; known || len(p.Records) == 0 {
				return
			}
			if ages[p.Topic] == nil {
				ages[p.Topic] = map[int32]int64{}
			}
			ages[p.Topic][p.Partition] = max(time.Since(p.Records[0].Timestamp).Milliseconds(), 0)
			waiting--
		})
	}
	for i := range all {
		for j := range all[i].Partitions {
			p := &all[i].Partitions[j]
			p.LagMs = ages[all[i].Topic][p.Partition]
		}
	}
	return nil
}
