package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/internal/base/passing"
	"odradek/internal/tier/backup"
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
}

// restoreOffsets sets the group offsets that the target does not have yet. Others are kept, so that
// a rerun never rewinds a consumer.
func restoreOffsets(ctx context.Context, client *kgo.Client, created []*Topic, result *Result) error {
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
				groups[key] = append(topics, groupTopic{name: t.Name, id: state.topics[t.Name]})
			}
			last := &groups[key][len(groups[key])-1]
			last.offsets = append(last.offsets, o)
		}
	}
	for _, key := range order {
		restore := restoreConsumerGroup
		if key.share {
			restore = restoreShareGroup
		}
		err := retryRequest(ctx, func() error { return restore(ctx, client, key.name, groups[key]) })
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

// topicPartition identifies a partition of the target.
type topicPartition struct {
	topic string
	index int32
}

// without returns the offsets of the partitions that are not in present.
func without(topics []groupTopic, present map[topicPartition]bool) (missing []groupTopic) {
	for _, t := range topics {
		t.offsets = slices.DeleteFunc(slices.Clone(t.offsets), func(o backup.Offset) bool { return present[topicPartition{t.name, o.Partition}] })
		if len(t.offsets) > 0 {
			missing = append(missing, t)
		}
	}
	return missing
}

func restoreConsumerGroup(ctx context.Context, client *kgo.Client, group string, topics []groupTopic) error {
	fetched, err := kadm.NewClient(client).FetchOffsets(ctx, group)
	if err == nil {
		err = fetched.Error()
	}
	if err != nil {
		return err
	}
	present := map[topicPartition]bool{}
	fetched.Each(func(o kadm.OffsetResponse) { present[topicPartition{o.Topic, o.Partition}] = o.At >= 0 })
	req := kmsg.NewPtrOffsetCommitRequest()
	req.Group = group
	for _, t := range without(topics, present) {
		topic := kmsg.OffsetCommitRequestTopic{Topic: t.name, TopicID: t.id}
		for _, o := range t.offsets {
			p := kmsg.NewOffsetCommitRequestTopicPartition()
			p.Partition, p.Offset, p.LeaderEpoch, p.Metadata = o.Partition, o.Offset, o.LeaderEpoch, new(string(o.Metadata))
			topic.Partitions = append(topic.Partitions, p)
		}
		req.Topics = append(req.Topics, topic)
	}
	if len(req.Topics) == 0 {
		return nil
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

func restoreShareGroup(ctx context.Context, client *kgo.Client, group string, topics []groupTopic) error {
	present, err := startedShares(ctx, client, group)
	if err != nil {
		return err
	}
	req := kmsg.NewPtrAlterShareGroupOffsetsRequest()
	req.GroupID = group
	for _, t := range without(topics, present) {
		topic := kmsg.AlterShareGroupOffsetsRequestTopic{Topic: t.name}
		for _, o := range t.offsets {
			topic.Partitions = append(topic.Partitions, kmsg.AlterShareGroupOffsetsRequestTopicPartition{Partition: o.Partition, StartOffset: o.Offset})
		}
		req.Topics = append(req.Topics, topic)
	}
	if len(req.Topics) == 0 {
		return nil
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

// startedShares returns the partitions in which a share group has a start offset.
func startedShares(ctx context.Context, client *kgo.Client, group string) (map[topicPartition]bool, error) {
	req := kmsg.NewPtrDescribeShareGroupOffsetsRequest()
	req.Groups = []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: group}}
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return nil, err
	}
	started := map[topicPartition]bool{}
	for _, g := range resp.Groups {
		err = cmp.Or(err, responseError(g.ErrorCode, g.ErrorMessage))
		for _, t := range g.Topics {
			for _, p := range t.Partitions {
				started[topicPartition{t.Topic, p.Partition}] = p.StartOffset >= 0
				err = cmp.Or(err, responseError(p.ErrorCode, p.ErrorMessage))
			}
		}
	}
	return started, err
}
