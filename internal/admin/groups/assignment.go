package groups

import (
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/protocol/topicname"
)

// A member writes the assignment of a classic group, and no broker checks it. Four bytes of it become
// a row of several hundred, so what can't be a partition is dropped first.

// uncheckedMax is the number of partitions up to which an assignment is shown without asking whether
// they exist. That includes topics that were just deleted, or that the user may not describe.
const uncheckedMax = 1000

// classicAssignments returns the partitions of each member.
func classicAssignments(ctx context.Context, client *kgo.Client, members []kadm.DescribedGroupMember) ([]kadm.TopicsSet, error) {
	assigned, names, count := make([][]kmsg.ConsumerMemberAssignmentTopic, len(members)), map[string]bool{}, 0
	for i, m := range members {
		assignment, ok := m.Assigned.AsConsumer()
		if !ok {
			continue
		}
		for _, t := range assignment.Topics {
			if topicname.Valid(t.Topic) && len(t.Partitions) > 0 {
				assigned[i], names[t.Topic], count = append(assigned[i], t), true, count+len(t.Partitions)
			}
		}
	}
	exists := func(string, int32) bool { return true }
	if count > uncheckedMax {
		counts, err := countPartitions(ctx, client, slices.Sorted(maps.Keys(names)))
		if err != nil {
			return nil, err
		}
		exists = func(topic string, index int32) bool { return index >= 0 && int(index) < counts[topic] }
	}
	sets := make([]kadm.TopicsSet, len(members))
	for i, topics := range assigned {
		sets[i] = kadm.TopicsSet{}
		for _, t := range topics {
			for _, index := range t.Partitions {
				if exists(t.Topic, index) {
					sets[i].Add(t.Topic, index)
				}
			}
		}
	}
	return sets, nil
}

// countPartitions returns the number of partitions of the topics that exist and that the user may
// describe.
func countPartitions(ctx context.Context, client *kgo.Client, topics []string) (map[string]int, error) {
	req := kmsg.NewPtrMetadataRequest()
	for _, name := range topics {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return nil, err
	}
	counts := map[string]int{}
	for _, t := range resp.Topics {
		counts[stringOrEmpty(t.Topic)] = len(t.Partitions)
	}
	return counts, nil
}
