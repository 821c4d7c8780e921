package restore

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

	"odradek/broker/base/passing"
	"odradek/broker/tier/backup"
)

// groupKey identifies a consumer group or a share group.
type groupKey struct {
	name  string
	share bool
}

// groupTopic holds a group's offsets in one topic.
type groupTopic struct {
	name    string
	id      backup.TopicID
	offsets []backup.Offset
	// isNew is set if this run has created the topic.
	isNew bool
}

// restoreOffsets sets the group offsets that the target does not have yet. Others are kept and
// reported, so that a rerun never rewinds a consumer.
func (p *Plan) restoreOffsets(ctx context.Context, client *kgo.Client, created []*Topic, result *Result) error {
	ends, err := awaitLeaders(ctx, client, created, result)
	if err != nil {
		return err
	}
	var state *targetState
	err = retryRequest(ctx, func() (err error) {
		state, err = describeTarget(ctx, client)
		if err == nil && slices.ContainsFunc(created, func(t *Topic) bool { return state.topics[t.Name] == backup.TopicID{} }) {
			return kerr.UnknownTopicOrPartition // the broker's metadata is stale
		}
		return err
	})
	if err != nil {
		return err
	}
	groups := map[groupKey][]groupTopic{}
	var order []groupKey
	for _, t := range created {
		for _, o := range t.offsets {
			// An earlier run may have restored fewer records than a running source has by now.
			actual, exists := ends.Lookup(t.Name, o.Partition)
			if !exists {
				continue
			}
			if end := min(t.Partitions[o.Partition].End, actual.Offset); o.Offset > end {
				o.Offset, o.LeaderEpoch = end, -1
			}
			key := groupKey{o.Group, o.Share}
			if groups[key] == nil {
				order = append(order, key)
			}
			if topics := groups[key]; len(topics) == 0 || topics[len(topics)-1].name != t.Name {
				groups[key] = append(topics, groupTopic{name: t.Name, id: state.topics[t.Name], isNew: !t.Restored})
			}
			last := &groups[key][len(groups[key])-1]
			last.offsets = append(last.offsets, o)
		}
	}
	for _, key := range order {
		fetch, set := committedOffsets, commitOffsets
		if key.share {
			fetch, set = shareStartOffsets, setShareStartOffsets
		}
		var present map[topicPartition]int64
		err := retryRequest(ctx, func() (err error) {
			if present, err = fetch(ctx, client, key.name); err != nil {
				return err
			}
			if missing := without(groups[key], present); len(missing) > 0 {
				return set(ctx, client, key.name, missing)
			}
			return nil
		})
		p.reportKeptOffsets(key.name, groups[key], present, result)
		if errors.Is(err, kerr.UnknownMemberID) || errors.Is(err, kerr.NonEmptyGroup) {
			result.failf("The offsets of group %s were not restored, because it has members. Stop them and run the restore again.", key.name)
		} else if errors.Is(err, kerr.GroupIDNotFound) {
			result.failf("The offsets of group %s were not restored, because the target has a group of another type with that name.", key.name)
		} else if passing.IsRejection(err) {
			result.failf("The offsets of group %s were not all restored: %v", key.name, err)
		} else if err != nil {
			return fmt.Errorf("group %s: %w", key.name, err)
		}
	}
	return nil
}

// reportKeptOffsets reports the offsets that a group has on the target instead of the backup's. That is
// only a note if its consumers may have continued from offsets that an earlier run has restored.
func (p *Plan) reportKeptOffsets(group string, topics []groupTopic, present map[topicPartition]int64, result *Result) {
	var kept []string
	report := result.notef
	for _, t := range topics {
		for _, o := range t.offsets {
			if at, ok := present[topicPartition{t.name, o.Partition}]; ok && at != o.Offset {
				if kept = append(kept, fmt.Sprintf("%d instead of %d in %s-%d", at, o.Offset, t.name, o.Partition)); t.isNew || p.backupChosen {
					report = result.failf
				}
			}
		}
	}
	if len(kept) > 0 {
		report("The target's group %s keeps offsets that differ from the backup's: %s. Unless its consumers have continued from those of the backup, "+
			"they skip or repeat records: stop them, and use `odradek group --reset-offsets`.", group, strings.Join(kept, ", "))
	}
}

// topicPartition identifies a partition of the target.
type topicPartition struct {
	topic string
	index int32
}

// without returns the offsets of the partitions that are not in present.
func without(topics []groupTopic, present map[topicPartition]int64) (missing []groupTopic) {
	for _, t := range topics {
		t.offsets = slices.DeleteFunc(slices.Clone(t.offsets), func(o backup.Offset) bool {
			_, ok := present[topicPartition{t.name, o.Partition}]
			return ok
		})
		if len(t.offsets) > 0 {
			missing = append(missing, t)
		}
	}
	return missing
}

func committedOffsets(ctx context.Context, client *kgo.Client, group string) (map[topicPartition]int64, error) {
	fetched, err := kadm.NewClient(client).FetchOffsets(ctx, group)
	if err == nil {
		err = fetched.Error()
	}
	present := map[topicPartition]int64{}
	fetched.Each(func(o kadm.OffsetResponse) {
		if o.Err == nil && o.At >= 0 {
			present[topicPartition{o.Topic, o.Partition}] = o.At
		}
	})
	return present, err
}

func commitOffsets(ctx context.Context, client *kgo.Client, group string, topics []groupTopic) error {
	req := kmsg.NewPtrOffsetCommitRequest()
	req.Group = group
	for _, t := range topics {
		topic := kmsg.OffsetCommitRequestTopic{Topic: t.name, TopicID: t.id}
		for _, o := range t.offsets {
			p := kmsg.NewOffsetCommitRequestTopicPartition()
			p.Partition, p.Offset, p.LeaderEpoch, p.Metadata = o.Partition, o.Offset, o.LeaderEpoch, new(string(o.Metadata))
			topic.Partitions = append(topic.Partitions, p)
		}
		req.Topics = append(req.Topics, topic)
	}
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			err = cmp.Or(err, kerr.ErrorForCode(p.ErrorCode))
		}
	}
	return err
}

func setShareStartOffsets(ctx context.Context, client *kgo.Client, group string, topics []groupTopic) error {
	req := kmsg.NewPtrAlterShareGroupOffsetsRequest()
	req.GroupID = group
	for _, t := range topics {
		topic := kmsg.AlterShareGroupOffsetsRequestTopic{Topic: t.name}
		for _, o := range t.offsets {
			topic.Partitions = append(topic.Partitions, kmsg.AlterShareGroupOffsetsRequestTopicPartition{Partition: o.Partition, StartOffset: o.Offset})
		}
		req.Topics = append(req.Topics, topic)
	}
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return err
	}
	err = responseError(resp.ErrorCode, resp.ErrorMessage)
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			err = cmp.Or(err, responseError(p.ErrorCode, p.ErrorMessage))
		}
	}
	return err
}

func shareStartOffsets(ctx context.Context, client *kgo.Client, group string) (map[topicPartition]int64, error) {
	req := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
	req.Groups = []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: group}}
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return nil, err
	}
	started := map[topicPartition]int64{}
	for _, g := range resp.Groups {
		err = cmp.Or(err, responseError(g.ErrorCode, g.ErrorMessage))
		for _, t := range g.Topics {
			for _, p := range t.Partitions {
				if p.ErrorCode == 0 && p.StartOffset >= 0 {
					started[topicPartition{t.Topic, p.Partition}] = p.StartOffset
				}
				err = cmp.Or(err, responseError(p.ErrorCode, p.ErrorMessage))
			}
		}
	}
	return started, err
}
