package api

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/metadata"
)

// repetitionsMax is how often a response describes the same resource. Kafka responds to every
// repetition, but a small request could then get a huge response by naming a large resource many
// times.
const repetitionsMax = 4

// repetitions counts how often a request has named each resource.
type repetitions[K comparable] map[K]int

// excessive counts a mention of a resource, and reports whether it exceeds repetitionsMax.
func (r repetitions[K]) excessive(resource K) bool {
	r[resource]++
	return r[resource] > repetitionsMax
}

func limitNames(names []string) []string {
	return slices.DeleteFunc(names, repetitions[string]{}.excessive)
}

// mention is a topic in a request, with the group for which it is requested, if any.
type mention struct {
	group, topic string
	topicID      metadata.UUID
}

// mentions counts the partitions in a request. Each topic has its own map, so that its name is not
// hashed for every partition.
type mentions map[mention]repetitions[int32]

func (m mentions) limit(topic mention, partitions []int32) []int32 {
	return limitPartitions(m, topic, partitions, func(index int32) int32 { return index })
}

func limitPartitions[P any](m mentions, topic mention, partitions []P, index func(P) int32) []P {
	if len(partitions) == 0 {
		return partitions
	}
	seen := m[topic]
	if seen == nil {
		seen = repetitions[int32]{}
		m[topic] = seen
	}
	return slices.DeleteFunc(partitions, func(p P) bool { return seen.excessive(index(p)) })
}

// limitRepetitions removes the excessive repetitions from a request whose work depends on the
// size of the resources. Metadata, DescribeConfigs and the fetches have Kafka's own rules for duplicates.
func limitRepetitions(req kmsg.Request) {
	switch req := req.(type) {
	case *kmsg.DescribeGroupsRequest:
		req.Groups = limitNames(req.Groups)
	case *kmsg.ConsumerGroupDescribeRequest:
		req.Groups = limitNames(req.Groups)
	case *kmsg.ShareGroupDescribeRequest:
		req.GroupIDs = limitNames(req.GroupIDs)
	case *kmsg.StreamsGroupDescribeRequest:
		req.Groups = limitNames(req.Groups)
	case *kmsg.DescribeTransactionsRequest:
		req.TransactionalIDs = limitNames(req.TransactionalIDs)
	case *kmsg.DescribeProducersRequest:
		seen := mentions{}
		for i, t := range req.Topics {
			req.Topics[i].Partitions = seen.limit(mention{topic: t.Topic}, t.Partitions)
		}
	case *kmsg.ListOffsetsRequest:
		seen := mentions{}
		for i, t := range req.Topics {
			req.Topics[i].Partitions = limitPartitions(seen, mention{topic: t.Topic}, t.Partitions,
				func(p kmsg.ListOffsetsRequestTopicPartition) int32 { return p.Partition })
		}
	case *kmsg.AlterShareGroupOffsetsRequest:
		seen := mentions{}
		for i, t := range req.Topics {
			req.Topics[i].Partitions = limitPartitions(seen, mention{topic: t.Topic}, t.Partitions,
				func(p kmsg.AlterShareGroupOffsetsRequestTopicPartition) int32 { return p.Partition })
		}
	case *kmsg.DeleteShareGroupOffsetsRequest:
		seen := repetitions[string]{}
		req.Topics = slices.DeleteFunc(req.Topics, func(t kmsg.DeleteShareGroupOffsetsRequestTopic) bool { return seen.excessive(t.Topic) })
	case *kmsg.OffsetFetchRequest:
		seen, whole := mentions{}, repetitions[string]{}
		for i, t := range req.Topics {
			req.Topics[i].Partitions = seen.limit(mention{topic: t.Topic}, t.Partitions)
		}
		req.Groups = slices.DeleteFunc(req.Groups, func(g kmsg.OffsetFetchRequestGroup) bool {
			for i, t := range g.Topics {
				g.Topics[i].Partitions = seen.limit(mention{g.Group, t.Topic, t.TopicID}, t.Partitions)
			}
			return g.Topics == nil && whole.excessive(g.Group)
		})
	case *kmsg.DescribeShareGroupOffsetsRequest:
		seen, whole := mentions{}, repetitions[string]{}
		req.Groups = slices.DeleteFunc(req.Groups, func(g kmsg.DescribeShareGroupOffsetsRequestGroup) bool {
			for i, t := range g.Topics {
				g.Topics[i].Partitions = seen.limit(mention{group: g.GroupID, topic: t.Topic}, t.Partitions)
			}
			return g.Topics == nil && whole.excessive(g.GroupID)
		})
	}
}
