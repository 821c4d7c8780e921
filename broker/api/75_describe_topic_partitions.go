package api

import (
	"context"
	"iter"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"odradek/broker/metadata"
	"odradek/broker/protocol/topicname"
)

// DescribeTopicPartitions, key 75, version 0, returns one page of partitions with their eligible
// leader replicas (KIP-966). Topics are sorted by name, and the cursor identifies the first
// partition of the next page.
func (h *Handler) describeTopicPartitions(_ context.Context, c call, req *kmsg.DescribeTopicPartitionsRequest) *kmsg.DescribeTopicPartitionsResponse {
	resp := kmsg.NewPtrDescribeTopicPartitionsResponse()
	img := h.Controller.Image()
	names, err := pageTopics(img, req)
	if err != nil {
		for _, requested := range req.Topics {
			topic := kmsg.NewDescribeTopicPartitionsResponseTopic()
			topic.Topic, topic.ErrorCode = &requested.Topic, codeOf(err)
			resp.Topics = append(resp.Topics, topic)
		}
		return resp
	}
	left := int(max(min(h.node.DescribePartitionsMax, req.ResponsePartitionLimit), 1))
	for name := range names {
		if len(req.Topics) == 0 && !h.canDescribe(c, ResourceTopic, name) {
			continue
		}
		first := int32(0)
		if req.Cursor != nil && req.Cursor.Topic == name {
			first = req.Cursor.Partition
		}
		if left == 0 {
			resp.NextCursor = cursorAt(name, first)
			break
		}
		topic := h.describeTopic(c, img, name, first, left)
		resp.Topics = append(resp.Topics, topic)
		left -= len(topic.Partitions)
		if next := first + int32(len(topic.Partitions)); left == 0 && img.Topic(name).Partition(next) != nil {
			resp.NextCursor = cursorAt(name, next)
			break
		}
	}
	return resp
}

// pageTopics returns the requested topics, or all topics, starting at the cursor.
func pageTopics(img *metadata.Image, req *kmsg.DescribeTopicPartitionsRequest) (iter.Seq[string], error) {
	var cursor kmsg.DescribeTopicPartitionsRequestCursor
	if req.Cursor != nil {
		cursor = *req.Cursor
	}
	if cursor.Partition < 0 {
		return nil, kerr.InvalidRequest
	}
	if len(req.Topics) == 0 {
		return img.TopicNames(cursor.Topic), nil
	}
	var names []string
	for _, requested := range req.Topics {
		names = append(names, requested.Topic)
	}
	slices.Sort(names)
	names = slices.Compact(names)
	at, found := slices.BinarySearch(names, cursor.Topic)
	if req.Cursor != nil && !found {
		return nil, kerr.InvalidRequest
	}
	return slices.Values(names[at:]), nil
}

func cursorAt(topic string, partition int32) *kmsg.DescribeTopicPartitionsResponseNextCursor {
	cursor := kmsg.NewDescribeTopicPartitionsResponseNextCursor()
	cursor.Topic, cursor.Partition = topic, partition
	return &cursor
}

func (h *Handler) describeTopic(c call, img *metadata.Image, name string, first int32, limit int) kmsg.DescribeTopicPartitionsResponseTopic {
	result := kmsg.NewDescribeTopicPartitionsResponseTopic()
	result.Topic = &name
	topic := img.Topic(name)
	switch {
	case !h.authorizeTopic(c, OpDescribe, name):
		result.ErrorCode = kerr.TopicAuthorizationFailed.Code
		return result
	case topic == nil && !topicname.Valid(name):
		result.ErrorCode = kerr.InvalidTopicException.Code
	case topic == nil:
		result.ErrorCode = kerr.UnknownTopicOrPartition.Code
	}
	result.AuthorizedOperations = h.authorizedOperations(c, ResourceTopic, name)
	if topic == nil {
		return result
	}
	result.TopicID, result.IsInternal = topic.ID, isInternal(name)
	end := min(int64(len(topic.Partitions)), int64(first)+int64(limit))
	for index := int64(first); index < end; index++ {
		result.Partitions = append(result.Partitions, describePartition(c, img, topic, int32(index)))
	}
	return result
}

func describePartition(c call, img *metadata.Image, topic *metadata.Topic, index int32) kmsg.DescribeTopicPartitionsResponseTopicPartition {
	p := topic.Partitions[index]
	result := kmsg.NewDescribeTopicPartitionsResponseTopicPartition()
	result.Partition, result.LeaderID, result.LeaderEpoch = index, p.Leader, p.LeaderEpoch
	result.Replicas, result.ISR, result.OfflineReplicas = p.Replicas, reportedISR(img, p), c.offline(img, p.Replicas)
	// These must be empty rather than null, or Java's admin client fails.
	result.EligibleLeaderReplicas, result.LastKnownELR = append([]int32{}, p.ELR...), []int32{}
	if p.LastKnownLeader >= 0 {
		result.LastKnownELR = []int32{p.LastKnownLeader}
	}
	if _, found := c.endpoint(img, p.Leader); !found {
		result.LeaderID, result.ErrorCode = metadata.NoLeader, kerr.LeaderNotAvailable.Code
	}
	return result
}
